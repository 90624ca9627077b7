import { homedir } from 'node:os';
import { resolveEngineEndpoint } from '../../src/core/docker/endpoint';
import { silentLog } from '../../src/core/model/log';
import { NEVER_ABORTED } from '../../src/core/model/operation-context';
import type { Spec } from '../../src/core/model/spec';
import { createEngineMonitor, createHeadlessApplication } from '../../src/features';
import { BUNDLED_EXERCISES } from '../../src/learn/exercises/course';
import { specForExercise, startExercise } from '../../src/learn/exercises/exercise';
import { setUpTopology, withFreePorts } from '../../src/topologies/create/create';
import { removeTopology } from '../../src/topologies/removal/remove-topology';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { uniqueName } from '../lab/run-record';
import type { Say } from '../lab/say';

const IMAGE = 'redis:8.8';
const GOAL_MS = 5000;

/** Each exercise of the course until its first step is open, beside a plain creation of the same topology. */
export async function run(say: Say): Promise<BenchResult> {
  const endpoint = () => resolveEngineEndpoint({ env: process.env, home: homedir() });
  const app = createHeadlessApplication(
    createEngineMonitor({ endpoint, log: silentLog }),
    'a benchmark',
    '0',
  );
  const work = { signal: NEVER_ABORTED, reportStep() {} };
  const rows: BenchRow[] = [];
  try {
    for (const [what, plan] of Object.entries(BUNDLED_EXERCISES)) {
      const time = async (create: (spec: Spec) => Promise<string>): Promise<number> => {
        const spec = await withFreePorts(app, specForExercise(plan, uniqueName('bench-learn'), IMAGE));
        const began = performance.now();
        const id = await create(spec);
        const ms = Math.round(performance.now() - began);
        await removeTopology({ monitor: app.monitor, operation: work }, id);
        return ms;
      };
      const theirs = await time((spec) => setUpTopology(app, spec, undefined, work));
      const ours = await time((spec) => startExercise(app, spec, work, plan));
      say(`${what}: ${ours} ms, a plain creation ${theirs} ms`);
      const met = ours - theirs <= GOAL_MS;
      rows.push({ what, ours, theirs, unit: 'ms', goal: `<= theirs + ${GOAL_MS} ms`, met, runs: 1 });
    }
  } finally {
    await app.close();
  }
  return { section: 'exercises', rows };
}
