import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test } from 'vitest';
import { listLeaseVolumes } from '../../../../src/core/docker/volumes/volumes';
import { Failure } from '../../../../src/core/model/failure';
import { render, text } from '../../../../src/core/model/text';
import { observedRole } from '../../../../src/core/model/topology';
import { createHeadlessApplication } from '../../../../src/features';
import { tearDownTopology } from '../../../../src/topologies/create/create';
import { failOver } from '../../../../src/topologies/failover/failover';
import { type NodeActionName, runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import { runOperation } from '../../../../src/topologies/run-operation';
import { Fixture, node, work } from '../../../fixtures/fixture';

/** Two windows, each with its own engine connection. */
const [fixture, otherFixture] = [new Fixture(), new Fixture()];
const [here, there] = [
  createHeadlessApplication(fixture.monitor, 'shop (a)', '1.0.0'),
  createHeadlessApplication(otherFixture.monitor, 'shop (b)', '1.0.0'),
];
const children: ChildProcess[] = [];
afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
});
afterAll(async () => {
  await fixture.dispose();
  await otherFixture.dispose();
});

const failureOf = async (act: Promise<unknown>): Promise<Failure> => {
  const error = await act.catch((e: unknown) => e);
  if (!(error instanceof Failure)) throw new Error(`no failure: ${error}`);
  return error;
};

const told = ({ what, next }: Failure) => [render(what), next && render(next)];

/** Fails over in a process of its own, which stands still at a step. */
function failOverAndStop(id: string, replica: string, atStep: string) {
  const script = join(__dirname, 'fail-over-and-stop.ts');
  const child = spawn(process.execPath, ['--import', 'tsx', script, id, replica, atStep], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  children.push(child);
  let said = '';
  const reached = new Promise<void>((resolve) => {
    child.stdout.on('data', (data: Buffer) => {
      said += data;
      if (said.includes(atStep)) resolve();
    });
  });
  const over = new Promise<string>((resolve) => child.on('exit', () => resolve(said)));
  return { child, reached, over };
}

test('a second operation is refused, naming the running one with its age and place; faults are still allowed', {
  tags: ['core'],
}, async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:8.8', { replicas: 1 }));
  await otherFixture.monitor.refresh();
  const replica = node(t, (n) => observedRole(n) === 'replica');
  const began = Promise.withResolvers<void>();
  const end = Promise.withResolvers<void>();
  const running = runOperation(
    here,
    t,
    { progressTitle: text('Moving slots in {0}', t.name) },
    work(),
    async () => {
      began.resolve();
      await end.promise;
    },
  );
  await began.promise;

  const busy = `${t.name} is busy: Moving slots in ${t.name}`;
  expect(told(await failureOf(failOver(here, t, undefined, work())))).toEqual([
    busy,
    expect.stringMatching(/^That operation was started here \d+ ms ago\. /),
  ]);
  expect(told(await failureOf(failOver(there, t, undefined, work())))).toEqual([
    busy,
    expect.stringMatching(/^That operation was started [\d.]+ m?s ago in shop \(a\)\. /),
  ]);
  const act = (name: NodeActionName) =>
    runNodeAction(there, name, [{ node: replica, topology: otherFixture.get(t.id) }], work());
  expect(told(await failureOf(act('stop')))[0]).toBe(busy);
  for (const fault of ['pause', 'unpause', 'kill', 'start'] as const) await act(fault);
  expect(told(await failureOf(tearDownTopology(there, t, work())))[0]).toBe(busy);

  end.resolve();
  await running;
  await tearDownTopology(there, t, work());
  expect(await fixture.leftovers(t.id)).toEqual([]);
  expect(await listLeaseVolumes(await fixture.engine(), t.id)).toEqual([]);
});

test('a window that dies in the middle of an operation locks nobody out', async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  const replica = node(t, (n) => observedRole(n) === 'replica');
  const first = failOverAndStop(t.id, replica.id, 'Failing over');
  await first.reached;
  first.child.kill('SIGKILL');
  await first.over;
  const began = performance.now();
  const second = work();
  await failOver(here, t, replica.id, second);
  expect(performance.now() - began).toBeLessThan(15_000);
  if (process.platform === 'linux') expect(second.steps.join()).not.toContain('is still running');
  await tearDownTopology(here, t, work());
});

test('a process that was suspended during a failover gives up if another has taken over the lock', async () => {
  const t = await fixture.create(await fixture.spec('sentinel', 'redis:8.0', { replicas: 2 }));
  const [a, b] = t.nodes.filter((n) => observedRole(n) === 'replica');
  // From here on nothing but the lock is between it and the switch.
  const first = failOverAndStop(t.id, a?.id ?? '', 'voted for the failover');
  await first.reached;
  const stopped = performance.now();
  await failOver(here, t, b?.id, work());
  const stillFor = 15_000 - (performance.now() - stopped);
  await new Promise((resolve) => setTimeout(resolve, stillFor));
  first.child.kill('SIGCONT');
  expect(await first.over).toContain('another operation may have taken over');
  const now = await fixture.monitor.queryNodes(t.id);
  expect(now?.nodes.filter((n) => observedRole(n) === 'master').map((n) => n.id)).toEqual([b?.id]);
  await tearDownTopology(here, t, work());
});
