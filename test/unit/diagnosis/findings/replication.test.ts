import { expect, test } from 'vitest';
import type { NodeSnapshot, ServerFacts, UnreachableReason } from '../../../../src/core/model/snapshot';
import { requireContainer } from '../../../../src/core/model/topology';
import { requiredSamplingDurationMs } from '../../../../src/diagnosis/findings/sampling-duration';
import {
  answering,
  changed,
  config,
  container,
  evidence,
  findingsOf,
  inContainer,
  replication,
  replicaWith,
  rulesOf,
  saidOf,
  stopped,
  withConfig,
  withEvidence,
} from '../../../fixtures/offline/broken';
import { master } from '../../../fixtures/offline/observed';

test('a healthy replication has no finding', () => {
  expect(rulesOf(replication())).toEqual([]);
});

/** A server with users, where nobody comes in without a name. */
const byName = {
  authRules: { defaultUserAccess: 'closed', users: ['admin', 'replication'] },
  masterLogin: { user: 'replication' },
} as const;
const down = { linkStatus: 'down', linkDownSeconds: 9, lastIoSeconds: undefined } as const;
const to = (masterHost: string, masterPort: number) => ({ ...down, masterHost, masterPort });
type Change = (n: NodeSnapshot) => NodeSnapshot;
const both =
  (...changes: Change[]): Change =>
  (n) =>
    changes.reduce((at, change) => change(at), n);

const MB = 1024 * 1024;
const counters = { at: 60_000, fullSyncs: 2, offset: 100, replicationId: 'x', systemMemoryBytes: 1_000_000 };
const withServer =
  (change: Partial<ServerFacts>): Change =>
  (n) =>
    n.pollResult.kind === 'data'
      ? { ...n, pollResult: { ...n.pollResult, server: { ...n.pollResult.server, ...change } } }
      : n;
const older = withServer({ version: '7.0.1' });
const large = withServer({ usedMemory: 400_000 });
const withoutAppendOnlyFile = withServer({ isAofEnabled: false });

const silent =
  (reason: UnreachableReason): Change =>
  (n) => ({ ...n, pollResult: { kind: 'unreachable', since: 0, reason, cause: 'no reply within 1000 ms' } });

test.each<[string, Record<string, Change>, string[]]>([
  ['a replica of itself', { n1: answering(replicaWith(0, to('10.0.0.3', 6380))) }, ['link-to-itself']],
  [
    'two replicas of each other',
    {
      n1: answering(replicaWith(0, to('10.0.0.4', 6381))),
      n2: answering(replicaWith(0, to('10.0.0.3', 6380))),
    },
    ['link-ring'],
  ],
  ['a wrong port', { n1: answering(replicaWith(0, to('10.0.0.2', 9999))) }, ['link-wrong-port']],
  ['an address of nobody', { n1: answering(replicaWith(0, to('10.9.9.9', 6379))) }, ['link-refused']],
  [
    'no password',
    {
      n0: withConfig(byName),
      n2: withConfig(byName),
      n1: both(answering(replicaWith(0, down)), withConfig({ ...byName, masterLogin: undefined })),
    },
    ['link-without-password'],
  ],
  [
    'a user whom the master does not know',
    {
      n0: withConfig(byName),
      n2: withConfig(byName),
      n1: both(answering(replicaWith(0, down)), withConfig({ ...byName, masterLogin: { user: 'gone' } })),
    },
    ['link-wrong-password'],
  ],
  [
    'a user whom it knows',
    {
      n0: withConfig(byName),
      n2: withConfig(byName),
      n1: both(answering(replicaWith(0, down)), withConfig(byName)),
    },
    ['link-unexplained'],
  ],
  [
    'a wrong password',
    {
      n1: both(
        answering(replicaWith(0, down)),
        withEvidence({ linkError: 'Unable to AUTH to MASTER: -WRONGPASS invalid' }),
      ),
    },
    ['link-wrong-password'],
  ],
  [
    'protected mode',
    {
      n1: both(
        answering(replicaWith(0, down)),
        withEvidence({ linkError: '-DENIED Redis is running in protected mode' }),
      ),
    },
    ['link-protected-mode'],
  ],
  ['no link, for no reason that is known', { n1: answering(replicaWith(0, down)) }, ['link-unexplained']],
  ['a link that is being made', { n1: answering(replicaWith(0, { ...down, syncInProgress: true })) }, []],
  ['two masters', { n2: answering(master()) }, ['two-masters']],
  [
    'no master',
    { n0: stopped, n1: answering(replicaWith(0, down)), n2: answering(replicaWith(0, down)) },
    ['no-master'],
  ],
  ['a replica of a replica', { n2: answering(replicaWith(1, {})) }, ['chained-replica']],
  [
    'a replica that takes writes',
    { n1: answering(replicaWith(0, { readOnly: false })) },
    ['writable-replica'],
  ],
  [
    'a backlog for a second',
    {
      n0: withEvidence({
        earlierCounters: counters,
        counters: { ...counters, at: 120_000, offset: 100 + 60_000 },
      }),
    },
    ['small-backlog'],
  ],
  [
    'a burst of writes in the first seconds',
    {
      n0: withEvidence({
        earlierCounters: { ...counters, at: 118_000 },
        counters: { ...counters, at: 120_000, offset: 100 + 60_000 },
      }),
    },
    [],
  ],
  [
    'full copies again and again',
    {
      n0: withEvidence({ earlierCounters: counters, counters: { ...counters, at: 120_000, fullSyncs: 14 } }),
    },
    ['sync-loop'],
  ],
  [
    'full copies of a start',
    { n0: withEvidence({ earlierCounters: counters, counters: { ...counters, at: 120_000, fullSyncs: 4 } }) },
    [],
  ],
  [
    'a master that forgets and restarts',
    {
      n0: (n) => ({
        ...n,
        evidence: evidence({
          config: { ...config, hasPersistence: false },
          container: { ...container, restartPolicy: 'always' },
        }),
      }),
    },
    ['no-persistence'],
  ],
  [
    'an append-only file that the next start ignores',
    { n0: withEvidence({ persistenceAtStart: 'rdb' }) },
    ['outdated-at-start'],
  ],
  [
    'an outdated append-only file that the next start loads',
    { n0: both(withoutAppendOnlyFile, withEvidence({ persistenceAtStart: 'aof' })) },
    ['outdated-at-start'],
  ],
  [
    'no append-only file, now or at the next start',
    { n0: both(withoutAppendOnlyFile, withEvidence({ persistenceAtStart: 'rdb' })) },
    [],
  ],
  ['a master that forgets and stays down', { n0: withConfig({ hasPersistence: false }) }, []],
  ['too few replicas to write', { n0: withConfig({ minReplicasToWrite: 3 }) }, ['too-few-good-replicas']],
  ['as many as it wants', { n0: withConfig({ minReplicasToWrite: 2 }) }, []],
  ['different versions', { n1: older }, ['mixed-versions']],
  ['large without a limit', { n0: large }, ['unlimited-memory']],
  ['one name, two images', { n1: inContainer({ imageId: 'sha256:2' }) }, ['differing-images']],
  [
    'restarting',
    { n1: both(stopped, (n) => ({ ...n, container: { ...requireContainer(n), state: 'restarting' } })) },
    ['restarting'],
  ],
  ['killed for memory', { n1: both(stopped, inContainer({ oomKilled: true })) }, ['out-of-memory']],
  ['busy without end', { n1: both(silent('timeout'), withEvidence({ cpuCoresUsed: 0.98 })) }, ['hanging']],
  ['silent, but not busy', { n1: both(silent('timeout'), withEvidence({ cpuCoresUsed: 0.02 })) }, []],
  ['busy, but its port is closed', { n1: both(silent('refused'), withEvidence({ cpuCoresUsed: 0.98 })) }, []],
  [
    'paused',
    { n1: both(stopped, (n) => ({ ...n, container: { ...requireContainer(n), state: 'paused' } })) },
    ['paused'],
  ],
  [
    'a port taken',
    { n1: both(stopped, inContainer({ portConflict: { port: 6380, by: 'x' } })) },
    ['port-taken'],
  ],
  ['no volume', { n1: inContainer({ mounts: [] }) }, ['no-volume']],
  ['a stopped replica is no finding', { n1: stopped }, []],
])('%s', (_, changes, rules) => {
  expect(rulesOf(changed(replication(), changes))).toEqual(rules);
});

test.each([
  ['without a limit', {}, {}, 300],
  ['with enough memory', { maxMemory: 2000 * MB }, {}, 200],
  ['with enough memory in its container', { maxMemory: 2000 * MB }, { memoryLimit: 1000 * MB }, 100],
  ['with too little memory', { maxMemory: 100 * MB }, {}, undefined],
])('a backlog takes no more than a tenth of the memory: %s', (_, server, limits, megabytes) => {
  const written = { ...counters, at: 120_000, offset: 100 + 300 * MB };
  const busy = withEvidence({
    earlierCounters: counters,
    counters: written,
    container: { ...container, ...limits },
  });
  const [found] = findingsOf(changed(replication(), { n0: both(busy, withServer(server)) }));
  expect(found?.rule).toBe('small-backlog');
  expect(found?.remedy).toMatchObject(
    megabytes === undefined
      ? { kind: 'advice' }
      : { repair: { kind: 'enlargeBacklog', bytes: megabytes * MB } },
  );
});

test('a single diagnosis measures again before it takes the current rate for too much for the backlog', () => {
  const busy = changed(replication(), {
    n0: withEvidence({ counters: { ...counters, currentBytesPerSecond: MB } }),
  });
  expect(rulesOf(busy)).toEqual(['small-backlog']);
  expect(requiredSamplingDurationMs(busy, busy, findingsOf(busy))).toBeGreaterThan(2000);
});

test('sentences name nodes and addresses', () => {
  const t = changed(replication(), { n1: answering(replicaWith(0, to('10.0.0.2', 9999))) });
  expect(saidOf(t)).toEqual(['n1 replicates 10.0.0.2:9999: the host is right, but the port is wrong']);
});
