import { expect, onTestFinished, test } from 'vitest';
import { applicationOn } from '../../../src/app/application';
import { exerciseSpec, startExercise } from '../../../src/app/exercise/exercise';
import { layoutsOf } from '../../../src/app/reports/exercise-result';
import { byStep, solutionOf } from '../../../src/app/reports/exercise-steps';
import { currentStep, STEPS, type StepId, shortcomings } from '../../../src/domain/model/exercise/progress';
import { render } from '../../../src/domain/model/text';
import { keysOf } from '../../../src/domain/model/topology';
import { transcriptOf } from '../../../src/monitor/transcript';
import { choosePorts } from '../../../src/operations/create/choose-ports';
import { removeByLabel } from '../../../src/operations/removal/remove-topology';
import { Fixture, pollTopology, work } from '../../fixtures/fixture';
import { nextPorts } from '../../lab/port-blocks';
import { uniqueName } from '../../lab/run-record';
import { PATIENCE, Typist } from '../console/typist';

/** A replication exercise. Each line begins with the position of its node, and #1 is the address of node 1. */
async function begin() {
  const fixture = new Fixture();
  const app = applicationOn(fixture.monitor, 'a window', '0');
  const engine = await fixture.engine();
  const spec = { ...exerciseSpec('replication', uniqueName('t-learn'), 'redis:8.0'), ...nextPorts() };
  const me = new Typist(app, await startExercise(app, await choosePorts(engine, spec), work()));
  me.agrees = true;
  onTestFinished(async () => {
    me.session.close();
    await app.close();
    await removeByLabel(engine, me.id);
  });
  await pollTopology(fixture.monitor, me.id);
  return {
    now: () => fixture.get(me.id),
    reach: (step?: StepId) =>
      fixture.see(me.id, step ?? 'the end', 40_000, (now) => currentStep(now) === step),
    async type(...lines: string[]): Promise<void> {
      for (const line of lines)
        await me.type(
          Number(line[0]),
          line.slice(2).replace(/#(\d)/, (_, i) => me.address(Number(i))),
        );
    },
    async solution(): Promise<string[][]> {
      const entries = await transcriptOf(app.monitor, me.id).ofExercise();
      return byStep(entries, STEPS.replication, layoutsOf(fixture.get(me.id), entries)).map((step) =>
        solutionOf(step, true).map(({ node, line }) => {
          const general = line.replace(
            /[\d.]+ \d+$/,
            (at) => `#${[0, 1, 2].find((i) => me.address(i) === at)}`,
          );
          return `${me.nodes.findIndex(({ name }) => name === node)} ${general}`;
        }),
      );
    },
  };
}

test('a copied key ticks no step, and the report’s solution of a muddled attempt solves a fresh exercise', {
  timeout: 180_000,
}, async () => {
  const me = await begin();
  await me.type('0 replicaof #0', '1 replicaof #0', '0 replicaof no one', '2 set mine 1');
  await me.reach('secondReplica');
  await me.type('0 replicaof #2');
  await expect.poll(() => me.now().nodes.map(keysOf)[0], PATIENCE).toBe(1);
  await me.type('0 replicaof no one', '2 replicaof #0');
  await me.reach('write');
  await expect
    .poll(() => shortcomings('write', me.now()).map(({ what }) => render(what)), PATIENCE)
    .toEqual([expect.stringContaining('its keys may be copies')]);
  await me.type('0 set course redis');
  await me.reach();
  const solution = await me.solution();
  expect(solution).toEqual([
    ['1 replicaof #0', '0 replicaof no one'],
    ['0 replicaof #2', '0 replicaof no one', '2 replicaof #0'],
    ['0 set course redis'],
  ]);
  const you = await begin();
  await you.type(...solution.flat());
  await you.reach();
});
