import { expect, onTestFinished, test } from 'vitest';
import { statusLines } from '../../../src/cli/diagnosis/status-lines';
import type { Application } from '../../../src/core/application';
import { topologyCapabilities } from '../../../src/core/model/capabilities';
import { findActionRefusal } from '../../../src/core/model/conditions';
import { requireTopologyExists } from '../../../src/core/model/failure';
import { silentLog } from '../../../src/core/model/log';
import { NEVER_ABORTED } from '../../../src/core/model/operation-context';
import type { TopologySnapshot } from '../../../src/core/model/snapshot';
import { render } from '../../../src/core/model/text';
import { TopologyStore } from '../../../src/core/monitor/store';
import { Diagnostics } from '../../../src/diagnosis/evidence/diagnostics';
import { diagnoseWithClientAccess } from '../../../src/diagnosis/findings/diagnose';
import { describeUncheckedInputs } from '../../../src/diagnosis/findings/inputs';
import { verifyAndDiagnose } from '../../../src/diagnosis/findings/verify';
import { planRepairs } from '../../../src/diagnosis/repair/preview-repairs';
import { renderDiagnosisMarkdown } from '../../../src/diagnosis/reports/diagnostics-report';
import { effectCheckFor } from '../../../src/learn/console/effect-checks';
import { explainCommandError } from '../../../src/learn/console/explain-error';
import { BUNDLED_EXERCISES } from '../../../src/learn/exercises/course';
import { exerciseTrackerOf } from '../../../src/learn/exercises/exercise-tracker';
import { withExerciseManualMode } from '../../../src/learn/exercises/manual-mode';
import { clusterWithHole, movingSlots } from '../../page/snapshots/cluster';
import { type Happened, inExercise } from '../../page/snapshots/exercise';

const ASKED: Happened = { kind: 'help', step: 0, help: 'findings' };

const repairOf = (broken: typeof movingSlots, ...happened: Happened[]): TopologySnapshot =>
  withExerciseManualMode(
    inExercise(
      { ...broken(), spec: undefined },
      requireTopologyExists(BUNDLED_EXERCISES['slot-not-served']),
      ...happened,
    ),
  );

/** The diagnostics of a cluster with a gap in its slots, which a learner is looking at. */
function lookedAt() {
  const topology = repairOf(clusterWithHole);
  const store = new TopologyStore(exerciseTrackerOf);
  exerciseTrackerOf(store).addRecord(topology.id, requireTopologyExists(topology.exercise));
  store.setTopologies([topology]);
  const clock = { now: 0 };
  const diagnostics = new Diagnostics({
    store,
    log: silentLog,
    now: () => clock.now,
    queryNodes: async () => {},
    connectionTo: () => Promise.reject(new Error('refused')),
    targetTo: () => undefined,
    isViewed: () => true,
  });
  onTestFinished(() => diagnostics.dispose());
  return {
    id: topology.id,
    topology,
    store,
    clock,
    diagnostics,
    app: { diagnostics } as unknown as Application,
  };
}

test('findings and the outlook appear as soon as the learner asks, however long they must have lasted', async () => {
  const { id, store, clock, diagnostics } = lookedAt();
  for (; clock.now < 30_000; clock.now += 3000) expect(await diagnostics.examine(id)).toEqual([]);
  expect([
    diagnostics.findingsOf(id),
    diagnostics.failoverConditionsOf(id),
    diagnostics.describeUnchecked(id),
  ]).toEqual([[], [], undefined]);
  exerciseTrackerOf(store).addRecord(id, requireTopologyExists(repairOf(clusterWithHole, ASKED).exercise));
  expect(
    diagnostics
      .findingsOf(id)
      .map(({ what }) => render(what))
      .join(),
  ).toContain('unassigned');
  expect(diagnostics.failoverConditionsOf(id)).not.toEqual([]);
});

test('status and diagnostics show the symptom, and say that findings are hidden', async () => {
  const { id, app } = lookedAt();
  const diagnosis = await diagnoseWithClientAccess(app, id);
  const {
    topology,
    findings,
    uncheckedInputs = [],
    failoverConditions: conditions = [],
    clientAccess: access,
  } = diagnosis;
  expect([findings, conditions, access]).toEqual([[], [], undefined]);
  const status = statusLines(
    {
      ...diagnosis,
      name: 'orders',
      failoverConditions: conditions,
      notChecked: describeUncheckedInputs(uncheckedInputs),
    },
    true,
  );
  const report = renderDiagnosisMarkdown(topology, findings, {
    now: 0,
    engine: '',
    extensionVersion: '',
    uncheckedInputs,
  });
  for (const said of [status.join('\n'), report]) {
    expect(said).toMatch(/slots are not served.*hidden in this exercise/s);
    expect(said).not.toMatch(/Nothing found|unassigned|repair/i);
  }
});

test('a repair and a verification are refused with the reason', async () => {
  const { id, app, topology } = lookedAt();
  const refusal = { message: 'Findings are hidden in this exercise' };
  await expect(planRepairs(app, id, {})).rejects.toMatchObject(refusal);
  await expect(
    verifyAndDiagnose(app, topology, true, { signal: NEVER_ABORTED, reportStep() {} }),
  ).rejects.toMatchObject(refusal);
  expect(findActionRefusal(repairOf(clusterWithHole, ASKED), 'repair')).toBeUndefined();
});

test('neither a menu nor a refusal tells of an open slot', () => {
  const [hidden, shown] = [repairOf(movingSlots), repairOf(movingSlots, ASKED)];
  expect(topologyCapabilities(hidden)).not.toContain('unfinished');
  expect(topologyCapabilities(shown)).toContain('unfinished');
  expect(findActionRefusal(hidden, 'moveSlots')?.message).toBe('Findings are hidden in this exercise');
  expect(findActionRefusal(shown, 'moveSlots')?.message).toContain('being migrated');
});

test('the console explains a typing mistake, but not the fault', () => {
  const explanations = (topology: TopologySnapshot): boolean[] => {
    const typed = (line: string) => ({
      topology,
      node: requireTopologyExists(topology.nodes[0]),
      line,
      args: line.split(' '),
    });
    return [
      explainCommandError({ ...typed('DBSIZE;'), error: 'ERR unknown command', keys: [], commandList: [] }),
      explainCommandError({
        ...typed('GET a'),
        error: 'CLUSTERDOWN Hash slot not served',
        keys: [],
        commandList: [],
      }),
      effectCheckFor(typed('CLUSTER FAILOVER')),
    ].map(Boolean);
  };
  expect(explanations(repairOf(clusterWithHole))).toEqual([true, false, false]);
  expect(explanations(repairOf(clusterWithHole, ASKED))).toEqual([true, true, true]);
});
