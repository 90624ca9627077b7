import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { ActivityLogs } from '../../../../src/core/activity/activity-logs';
import type { ActivityEntry } from '../../../../src/core/model/activity-entry';
import { clusterPeersOf } from '../../../../src/core/model/cluster-facts';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import {
  masterOf,
  observedRole,
  requireContainer,
  sentinelViewsOf,
} from '../../../../src/core/model/topology';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { Fixture, node, quickFailover, work } from '../../../fixtures/fixture';
import { onServers } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

let activityLogs: ActivityLogs;
let t: TopologySnapshot;
beforeEach(() => {
  activityLogs = new ActivityLogs(fixture.monitor);
});
afterEach(async () => {
  activityLogs.dispose();
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});

const lineOf = ({ what, details = [] }: Pick<ActivityEntry, 'what' | 'details'>): string =>
  [what, ...details].map((one) => render(one)).join(' | ');

/** Every entry and step, each with its details. */
const lines = (): string[] =>
  activityLogs.latestEntries(t.id, 200).flatMap((entry) => [entry, ...(entry.steps ?? [])].map(lineOf));

const told = (line: string | RegExp, timeout = 20_000): Promise<void> =>
  expect
    .poll(lines, { timeout })
    .toContainEqual(typeof line === 'string' ? line : expect.stringMatching(line));

const withRole = (role: string): NodeSnapshot[] => t.nodes.filter((n) => observedRole(n) === role);

/** Creates a topology, and returns its first master and that one's replicas once it is being watched. */
async function watch(shape: TopologyShape, image: string, changes: Partial<Spec>) {
  const { id } = await fixture.create(await fixture.spec(shape, image, changes));
  t = await fixture.see(id, 'healthy', 20_000, (s) => topologyHealth(s).level === 'ok' && s);
  for (const sentinel of withRole('sentinel'))
    await expect.poll(() => fixture.run(sentinel, 'CLIENT', 'LIST')).toContain(' psub=2 ');
  const master = node(t, (n) => observedRole(n) === 'master');
  const replicas = t.nodes.filter((n) => masterOf(n, t) === master);
  return { master, replicas: replicas as [NodeSnapshot, NodeSnapshot] };
}

/** As somebody else would do it. */
const container = async (one: NodeSnapshot) =>
  (await fixture.engine()).docker.getContainer(requireContainer(one).id);
const kill = async (one: NodeSnapshot): Promise<unknown> => (await container(one)).kill();

/** Disconnects the replicas, and writes this many kilobytes before they can be back. */
async function writeUnseen(master: NodeSnapshot, kilobytes: number): Promise<void> {
  const script = `for i=1,${kilobytes} do redis.call('SET','pad',string.rep('x',1000)) end`;
  const connection = await fixture.monitor.connectionTo(master.id);
  await connection.runAllSettled([
    ['MULTI'],
    ['CLIENT', 'KILL', 'TYPE', 'replica'],
    ['EVAL', script, '0'],
    ['EXEC'],
  ]);
}

const ORDER = 'The lowest replica-priority wins, then the highest offset, then the smallest run id.';

onServers('redis:8.8', (image) => {
  test('the activity says whether a resynchronization was partial or full, with its size and the reason', async () => {
    const { master, replicas } = await watch('replication', image, { replicas: 2 });
    const [one, other] = replicas;
    const again = ({ name }: NodeSnapshot): string => `^${name} is connected to ${master.name} again: `;
    // A megabyte that cannot be compressed.
    const fill = `for i=1,1024 do local v={} for j=1,1024 do v[j]=string.char(math.random(0,255)) end redis.call('SET',i,table.concat(v)) end`;
    await fixture.run(master, 'EVAL', fill, '0');
    await fixture.run(master, 'WAIT', '2', '1000');
    await fixture.run(master, 'CONFIG', 'SET', 'repl-backlog-size', '1mb');
    await fixture.run(master, 'CONFIG', 'SET', 'repl-diskless-sync', 'yes', 'repl-diskless-sync-delay', '0');

    await writeUnseen(master, 100);
    for (const replica of replicas)
      await told(
        RegExp(`${again(replica)}partial resynchronization, 10[01] KB \\| .* missed writes from its backlog`),
      );

    if (image.startsWith('valkey')) {
      for (const server of [master, one])
        await fixture.run(server, 'CONFIG', 'SET', 'dual-channel-replication-enabled', 'yes');
    }
    await writeUnseen(master, 3000);
    const beyond = `${master.name} refused a partial resynchronization: the missed writes were not in its backlog. Its repl-backlog-size is 1.0 MB.`;
    for (const replica of replicas)
      await told(RegExp(`${again(replica)}full resynchronization, about 1.0 MB \\| ${beyond}$`));

    // A replica that was a master for a moment has a history of its own. Through a file, the size is logged.
    await fixture.run(master, 'CONFIG', 'SET', 'repl-diskless-sync', 'no');
    const { replication } = other.pollResult as Extract<NodeSnapshot['pollResult'], { kind: 'data' }>;
    if (replication.role !== 'replica') throw new Error('no replica');
    await (await fixture.monitor.connectionTo(other.id)).runAllSettled([
      ['REPLICAOF', 'NO', 'ONE'],
      ['REPLICAOF', replication.masterHost, `${replication.masterPort}`],
    ]);
    await told(
      RegExp(
        `${again(other)}full resynchronization, 1.0 MB \\| .* did not know the replica’s replication id`,
      ),
    );
    await activityLogs.whenIdle();
    expect(lines().filter((line) => /resynchronization|refused/.test(line))).toHaveLength(5);
  });

  test('without a log, the counters tell the kind', { tags: ['release'] }, async () => {
    const { master } = await watch('replication', image, { replicas: 1 });
    await fixture.run(master, 'CONFIG', 'SET', 'loglevel', 'warning');
    await writeUnseen(master, 1);
    await told(`${master.name} served resynchronizations: 0 full, 1 partial`);
  });

  test('sentinels: the activity shows SDOWN, ODOWN, the votes, and that a replica won by its priority', async () => {
    const { master, replicas } = await watch('sentinel', image, quickFailover(2000));
    const [other, best] = replicas;
    await fixture.run(best, 'CONFIG', 'SET', 'replica-priority', '10');
    // The sentinels read it anew when they connect again.
    await fixture.run(best, 'CLIENT', 'KILL', 'TYPE', 'normal');
    await fixture.see(t.id, 'the priority', 15_000, ({ nodes }) =>
      nodes.flatMap(sentinelViewsOf).every((view) => view.replicas.some(({ priority }) => priority === 10)),
    );
    await kill(master);
    await told(RegExp(`^${master.name} → ${best.name}: a new master after ([2-9]|\\d\\d)[.\\d]* s$`), 60_000);
    await told(/ is down \(SDOWN: no reply for 2 s\)$/);
    await told(/ is down \(ODOWN: [23], with a quorum of 2\)$/);
    await told(/ leads the failover, with [23] of 3 votes \| A leader needs 2: /);
    await told(
      `${best.name} is chosen: it has the best priority | Its replica-priority is 10, and that of ${other.name} is 100. | ${ORDER}`,
    );
    await told(RegExp(`^${other.name} follows ${best.name}: partial resynchronization`));
  });

  test('sentinels: the greater offset wins', { tags: ['release'] }, async () => {
    const { master, replicas } = await watch('sentinel', image, quickFailover(2000));
    const [behind, ahead] = replicas;
    await fixture.run(behind, 'CONFIG', 'SET', 'masterauth', 'wrong');
    await writeUnseen(master, 100);
    await told(RegExp(`^${ahead.name} is connected to ${master.name} again`));
    await kill(master);
    await told(
      RegExp(
        `^${ahead.name} is chosen: it has the highest offset \\| It is 10\\d KB ahead of ${behind.name},`,
      ),
      60_000,
    );
  });

  test('sentinels: a failover whose cause we cannot see is timed from SDOWN and the wait for it, and the run id breaks a tie', {
    tags: ['release'],
  }, async () => {
    const { master, replicas } = await watch('sentinel', image, quickFailover(2000));
    const runIdOf = ({ pollResult }: NodeSnapshot): string =>
      'server' in pollResult ? pollResult.server.runId : '';
    const [first, second] = replicas.toSorted((a, b) => (runIdOf(a) < runIdOf(b) ? -1 : 1));
    // It answers us, but not the sentinels.
    await fixture.run(master, 'ACL', 'SETUSER', 'default', '-ping', '-publish');
    await told(
      RegExp(
        `^${master.name} → ${first?.name}: a new master after about [\\d.]+ s, including 2.0 s to detect the failure$`,
      ),
      60_000,
    );
    await told(
      `${first?.name} is chosen: it has the smallest run id | ${second?.name} has the same priority and offset. | ${ORDER}`,
    );
  });

  test('sentinels: a quorum without a majority elects nobody', { tags: ['release'] }, async () => {
    const { master } = await watch('sentinel', image, { ...quickFailover(2000), quorum: 1 });
    const [last, ...others] = withRole('sentinel');
    for (const one of [...others, master]) await kill(one);
    await told(
      `${last?.name} aborted the failover of ${master.name}: it got only 1 of 3 votes | ` +
        'A leader needs 2: a majority of all sentinels, and at least the quorum of 1. | ' +
        'It may try again 10 s after this attempt began: twice failover-timeout.',
    );
    const attempts = (): number[] =>
      activityLogs
        .latestEntries(t.id, 200)
        .flatMap(({ at, steps = [] }) =>
          steps.flatMap((step) => (/voted for/.test(lineOf(step)) ? at + step.offsetMs : [])),
        );
    await expect.poll(attempts, { timeout: 20_000 }).toHaveLength(2);
    const [began = 0, next = 0] = attempts();
    expect(next - began).toBeGreaterThanOrEqual(9900);
  });

  test('cluster: a replica that was disconnected for too long starts no election', {
    tags: ['release'],
  }, async () => {
    const { master, replicas } = await watch('cluster', image, { nodeTimeoutMs: 2000 });
    const [replica] = replicas;
    // Its data may be 3 s old, not counting the node timeout.
    const settings = ['cluster-replica-validity-factor', '1', 'repl-ping-replica-period', '1'];
    await fixture.run(replica, 'CONFIG', 'SET', ...settings, 'masterauth', 'wrong');
    await fixture.run(master, 'CLIENT', 'KILL', 'TYPE', 'replica');
    await expect
      .poll(() => fixture.run(replica, 'INFO', 'replication'))
      .toMatch(/link_down_since_seconds:[5-9]/);
    await kill(master);
    await told(
      RegExp(
        `^${replica.name} cannot start an election to replace ${master.name} \\| Its log says: “Disconnected from .*validity-factor`,
      ),
      40_000,
    );
  });

  test('cluster: the activity explains an election without a majority, and the votes and rank of the next', async () => {
    const { master, replicas } = await watch('cluster', image, { nodeTimeoutMs: 2000 });
    const [replica] = replicas;
    const voter = node(t, (n) => observedRole(n) === 'master' && n !== master);
    // Holds the elections back until a second master is away.
    for (const one of withRole('replica'))
      await fixture.run(one, 'CONFIG', 'SET', 'cluster-replica-no-failover', 'yes');
    await kill(master);
    await fixture.see(t.id, 'FAIL', 20_000, (s) =>
      clusterPeersOf(node(s, ({ id }) => id === replica.id)).some(({ flags }) => flags.includes('fail')),
    );
    await (await container(voter)).pause();
    await fixture.run(replica, 'CONFIG', 'SET', 'cluster-replica-no-failover', 'no');
    const needs = 'It needs 2: a majority of all masters with slots.';
    await told(
      `${replica.name} gets only 1 of 3 votes | ${needs} | ${voter.name} is not responding. | ` +
        'It may ask again 8.0 s after this attempt began: four times cluster-node-timeout, and at least 4 s.',
    );
    await told(RegExp(`: ${voter.name} is not responding \\(PFAIL\\)$`));
    // Its vote would still count for the first election, which lasts twice the node timeout.
    await new Promise((resolve) => setTimeout(resolve, 2000));
    await (await container(voter)).unpause();
    await told(
      `${replica.name} wins the election with 2 of 3 votes, at rank 0 | ${needs} | Rank 0 means that it knew of no replica with a higher offset.`,
    );
    await told(RegExp(`^A majority of the masters agree that ${master.name} is down \\(FAIL\\)`));
    expect(activityLogs.latestEntries(t.id, 200).filter(({ takeover }) => takeover)).toHaveLength(1);
  });
});
