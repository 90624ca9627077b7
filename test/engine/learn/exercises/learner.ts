import { expect, onTestFinished } from 'vitest';
import type { ClosableApplication } from '../../../../src/core/application';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { render } from '../../../../src/core/model/text';
import type { ExercisePlan } from '../../../../src/core/stored/exercise-plan';
import { createHeadlessApplication } from '../../../../src/features';
import { specForExercise, startExercise } from '../../../../src/learn/exercises/exercise';
import {
  fillExercisePlaceholders,
  requireSelectedNodes,
} from '../../../../src/learn/exercises/runner/plan-nodes';
import { checkAndCompleteCurrentStep } from '../../../../src/learn/exercises/runner/runner';
import { withFreePortRanges } from '../../../../src/topologies/create/choose-ports';
import { runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { Fixture, work } from '../../../fixtures/fixture';
import { nextPorts } from '../../../lab/port-blocks';
import { uniqueName } from '../../../lab/run-record';
import { PATIENCE, Typist } from '../console/typist';

export function openWindow(): ClosableApplication {
  const app = createHeadlessApplication(new Fixture().monitor, 'a window', '1.0.0');
  onTestFinished(() => app.close());
  return app;
}

export async function freeSpec(app: ClosableApplication, plan: ExercisePlan, image = 'redis:8.8') {
  const spec = { ...specForExercise(plan, uniqueName('t-course'), image), ...nextPorts() };
  return withFreePortRanges(await app.monitor.connect(), spec);
}

/** Someone who does an exercise in the console. Nodes and placeholders are those of its file. */
export async function learnerOf(plan: ExercisePlan | undefined) {
  const app = openWindow();
  const id = await startExercise(app, await freeSpec(app, requireTopologyExists(plan)), work(), plan);
  const typist = new Typist(app, id);
  typist.agrees = true;
  onTestFinished(async () => {
    typist.session.close();
    await removeTopologyResources(await app.monitor.connect(), id);
  });
  const topology = () => requireTopologyExists(app.monitor.store.get(id));
  const look = async () => {
    const missing = await checkAndCompleteCurrentStep(app, id, NEVER_ABORTED);
    return missing ? render(missing) : `${topology().exercise?.done} done`;
  };
  return {
    app,
    id,
    topology,
    /** What the console says of a command on a node. */
    says: async (index: number, line: string) => (await typist.type(index, line)).says,
    /** Waits until the panel says this, or `N done`. */
    reads: (words: string) => expect.poll(look, { ...PATIENCE, interval: 300 }).toContain(words),
    start: (on: string) =>
      runNodeAction(
        app,
        'start',
        requireSelectedNodes(on, topology()).map((node) => ({ node, topology: topology() })),
        work(),
      ),
    async type(on: string, line: string): Promise<string> {
      const replies = [];
      for (const node of requireSelectedNodes(on, await app.monitor.queryNodesOrThrow(id))) {
        const index = typist.nodes.findIndex((one) => one.id === node.id);
        replies.push(...(await typist.type(index, fillExercisePlaceholders(line, topology()))).reply);
      }
      return replies.join('\n');
    },
  };
}
