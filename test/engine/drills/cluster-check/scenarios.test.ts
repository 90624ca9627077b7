// @module-tag release
// @module-tag posix

import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createApplication } from '../../../../src/cli/core/application';
import { toPublicClusterCheck } from '../../../../src/cli/drills/cluster-check-json';
import { startTopologyInProcess } from '../../../../src/cli/library/start-topology';
import type { TestTopology } from '../../../../src/cli/library-types';
import { silentLog } from '../../../../src/core/model/log';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { startClusterCheck } from '../../../../src/drills/cluster-check/cluster-check';
import type { OutcomeOnCluster } from '../../../../src/drills/cluster-check/finding';
import { prepareProgramConnectionSettings } from '../../../../src/topologies/connection-code/program-access';
import { undoInterruptedChangesAndReadTopology } from '../../../../src/topologies/find-topologies';
import { forRelease, testRows } from '../../../fixtures/variants';
import { projectDir } from '../../../lab/paths';
import { type RunResult, tryRun } from '../../../lab/run';
import { uniqueName } from '../../../lab/run-record';
import { currentRedisPy } from '../programs/current-redis-py';
import { debianPython, nodeLibraries } from './libraries';

/** The worst outcome that the check reports, and what a real cluster does. `fixable`: it fails until the fix is applied. */
type Scenario = readonly [
  name: string,
  reported: OutcomeOnCluster | 'nothing',
  truth: 'works' | 'fixable' | 'fails',
];

/** Its concurrent commands sometimes arrive together, and then look like a pipeline. */
const CONCURRENT = 'rate-limiter-flexible';

const NODE: readonly Scenario[] = [
  ['BullMQ', 'refused', 'fixable'],
  ['BullMQ with its own prefix', 'refused', 'fixable'],
  ['BullMQ flow with a tag for each queue', 'refused', 'fixable'],
  ['Bull', 'refused', 'fixable'],
  ['Bottleneck', 'refused', 'fixable'],
  ['redlock on two resources', 'refused', 'fixable'],
  ['ioredis MGET', 'refused', 'fixable'],
  ['ioredis DEL of many keys', 'refused', 'fixable'],
  ['ioredis RENAME', 'refused', 'fixable'],
  ['ioredis ZUNIONSTORE', 'refused', 'fixable'],
  ['ioredis XREAD', 'refused', 'fixable'],
  ['ioredis transaction', 'refused', 'fixable'],
  ['ioredis script with an undeclared key', 'refused', 'fixable'],
  ['ioredis script without keys', 'refused', 'fixable'],
  ['ioredis SORT BY', 'refused', 'fixable'],
  ['ioredis second database', 'refused', 'fixable'],
  ['node-redis transaction', 'refused', 'fixable'],
  ['node-redis SINTER', 'refused', 'fixable'],
  ['ioredis WATCH of another slot', 'different', 'fixable'],
  ['ioredis SCRIPT LOAD', 'different', 'fixable'],
  ['ioredis FUNCTION LOAD', 'different', 'fixable'],
  ['ioredis KEYS', 'different', 'fixable'],
  ['ioredis KEYS in a script', 'different', 'fixable'],
  ['ioredis SCAN', 'different', 'fixable'],
  ['ioredis FLUSHDB', 'different', 'fixable'],
  ['ioredis keyspace notifications', 'different', 'fixable'],
  ['node-redis 5 KEYS', 'different', 'fixable'],
  ['bee-queue', 'refused', 'fails'],
  ['ioredis pipeline', 'depends', 'fixable'],
  ['connect-redis all and clear', 'depends', 'works'],
  ['Keyv in bulk', 'depends', 'works'],
  ['socket.io adapter', 'depends', 'works'],
  ['node-redis MGET', 'depends', 'works'],
  ['node-redis KEYS', 'depends', 'works'],
  ['BullMQ with a hash tag', 'nothing', 'works'],
  ['Bull with a hash tag', 'nothing', 'works'],
  ['redlock on one resource', 'nothing', 'works'],
  ['rate-limiter-flexible', 'nothing', 'works'],
  ['connect-redis get', 'nothing', 'works'],
  ['ioredis binary keys with one tag', 'nothing', 'works'],
  ['ioredis transaction in one slot', 'nothing', 'works'],
  ['ioredis script with an undeclared key in its slot', 'nothing', 'works'],
  ['ioredis SORT within a slot', 'nothing', 'works'],
];

/** It does not tell the server its name. */
const DEBIAN_PYTHON: readonly Scenario[] = [
  ['celery', 'refused', 'fails'],
  ['rpoplpush', 'refused', 'fixable'],
  ['keys', 'different', 'fixable'],
  ['scan_iter', 'depends', 'works'],
  ['delete', 'depends', 'works'],
  ['pipeline', 'depends', 'works'],
];

const CURRENT_PYTHON: readonly Scenario[] = [
  ['mget', 'depends', 'fixable'],
  ['keys', 'different', 'fixable'],
  ['scan_iter', 'depends', 'works'],
  ['pipeline', 'depends', 'works'],
  ['lock', 'depends', 'works'],
];

const app = createApplication({}, silentLog);
const operation = { signal: NEVER_ABORTED, reportStep: () => {} };

let single: TestTopology;
let cluster: TestTopology;

beforeAll(async () => {
  const both = { image: 'redis:8.6', extraConfig: ['notify-keyspace-events E$'] };
  single = await startTopologyInProcess({ ...both, name: uniqueName('single'), replicas: 0 });
  cluster = await startTopologyInProcess({
    ...both,
    name: uniqueName('truth'),
    shape: 'cluster',
    replicasPerMaster: 0,
  });
});

afterAll(() => Promise.all([single?.remove(), cluster?.remove(), app.close()]));

async function empty({ nodes }: TestTopology): Promise<void> {
  for (const node of nodes) {
    const client = new Redis(node);
    await Promise.all([client.flushall(), client.script('FLUSH'), client.function('FLUSH')]).finally(() =>
      client.disconnect(),
    );
  }
}

async function compare(
  [name, reported, truth]: Scenario,
  program: string,
  file: string,
  env = {},
): Promise<void> {
  const runOn = (topology: TestTopology, more = {}): Promise<RunResult> =>
    tryRun(program, [join(projectDir, 'test/engine/drills/cluster-check', file), name], {
      timeoutMs: 40_000,
      env: { PATH: process.env.PATH, ...env, ...topology.env, ...more },
    });
  await Promise.all([empty(single), empty(cluster)]);
  // As `run --check-cluster` does it, but without a new server for each scenario.
  const { id } = await undoInterruptedChangesAndReadTopology(app, single.name, operation);
  const access = await prepareProgramConnectionSettings(app.monitor, id, tmpdir());
  const recording = await startClusterCheck(app, id, [], operation, { connectionSettings: access });
  onTestFinished(recording.close);
  const alone = await runOn(single, recording.variables);
  expect(alone.code, alone.stderr).toBe(0);
  const check = await recording.stop(operation);
  expect(check.forwardedShare).toBe('all');
  const { findings, verdict } = toPublicClusterCheck(check);
  const report = JSON.stringify(findings, null, 2);
  const real = await runOn(cluster);
  const [worst] = findings.filter(({ rule }) => name !== CONCURRENT || rule !== 'pipeline');
  expect([worst?.outcome ?? 'nothing', real.code], report + real.stderr).toEqual([
    reported,
    truth === 'works' ? 0 : 1,
  ]);
  const failsCheck = reported === 'refused' || reported === 'different';
  expect(verdict === 'failed', report).toBe(failsCheck);
  if (failsCheck) expect(real.code, 'a false alarm').not.toBe(0);
  if (truth !== 'fixable') return;
  await empty(cluster);
  const fixed = await runOn(cluster, { FIX: JSON.stringify(findings) });
  expect(fixed.code, report + fixed.stderr).toBe(0);
}

/** Every outcome and every truth, for each change. The other scenarios run before a release. */
const SAMPLE = ['BullMQ', 'ioredis KEYS', 'bee-queue', 'node-redis MGET', 'BullMQ with a hash tag'];
const NODE_ROWS = NODE.map((row) => (SAMPLE.includes(row[0]) ? row : forRelease(row)));

testRows(NODE_ROWS)('%s: reported as %s; on a cluster: %s', async (...scenario) =>
  compare(scenario, process.execPath, 'scenarios.cjs', { LIBRARIES: await nodeLibraries() }),
);

test.for(DEBIAN_PYTHON)(
  'Debian’s redis-py, %s: reported as %s; on a cluster: %s',
  { tags: ['release'] },
  async (scenario) => compare(scenario, await debianPython(), 'scenarios.py'),
);

test.for(CURRENT_PYTHON)(
  'current redis-py, %s: reported as %s; on a cluster: %s',
  { tags: ['release'] },
  async (scenario) => compare(scenario, await currentRedisPy(), 'scenarios.py'),
);
