import { errorMessage, Failure } from '../../core/model/failure';
import { monitoredName } from '../../core/model/health/node-health';
import { namesOf } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import { parseInfo, replicationFacts } from '../../core/model/parse/info';
import type { SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { NodeControl } from '../../core/monitor/roles';
import { ServerError } from '../../core/redis/reply';
import { introduce, monitorCommands } from '../create/configure-sentinels';
import {
  type NodeHandle,
  type RemovedNode,
  readClusterView,
  readSentinelView,
  singleMaster,
} from '../nodes/node-handle';
import { savedMonitorOptions } from '../nodes/server-settings';
import { NotYet, waitUntil } from '../nodes/wait';
import { replicasOf } from './join-nodes';
import { isListedAt } from './plan-removal';

const FORGET_MS = 20_000;

/**
 * Makes every node of a cluster forget the removed nodes. CLUSTER FORGET goes to all at the same time: a node learns
 * about a forgotten one again from the gossip of a node that still knows it, unless it forgot it less than 60 s ago.
 * The removed servers must have stopped by then, or they would add the others again. Repeated until no node knows them.
 * @throws Failure naming the node that does not forget; Cancelled, NoRoute, NoReply
 */
export async function forgetInCluster(
  nodes: readonly NodeHandle[],
  removed: readonly RemovedNode[],
  signal: AbortSignal,
): Promise<void> {
  await waitUntil(
    text('waiting for every node to forget {0}', namesOf(removed)),
    async () => {
      const knowing = (await Promise.all(nodes.map((m) => forget(m, removed)))).filter(
        (w) => w !== undefined,
      );
      return knowing.length === 0 ? true : new NotYet(knowing.join('; '));
    },
    { signal, timeoutMs: FORGET_MS, everyMs: 100 },
  );
}

/** @returns which of them the node still knew, in words; undefined when none */
async function forget(node: NodeHandle, removed: readonly RemovedNode[]): Promise<string | undefined> {
  const view = await readClusterView(node);
  const known = view.peers.filter((p) => p.id !== view.myId && removed.some((l) => isListedAt(l, p)));
  if (known.length === 0) return undefined;
  const holder = known.find((p) => p.slots.length > 0);
  if (holder)
    throw new Failure(
      text('{0} still owns slots, so it cannot be removed from the cluster', `${holder.ip}:${holder.port}`),
      {
        why: `${node.name}: ${holder.id.slice(0, 8)} owns ${holder.slots.map((s) => s.join('-')).join(' ')}`,
        remedies: ['retry', 'showLog'],
      },
    );
  const replies = await node.connection.batch(known.map((p) => ['CLUSTER', 'FORGET', p.id]));
  const refused = replies.find((r) => r instanceof ServerError && !/unknown node/i.test(r.message));
  return refused instanceof ServerError
    ? `${node.name}: ${refused.message}`
    : `${node.name} knew ${known.map((p) => p.id.slice(0, 8)).join(', ')}`;
}

/** Time within which a master notices that a stopped replica is gone. In ms. */
const UNLINK_MS = 20_000;

/**
 * Makes every sentinel forget the removed replicas and sentinels, one sentinel after another. The next one only starts
 * when the previous one knows all remaining nodes again, so there is always a majority that can fail over.
 *
 * SENTINEL RESET would leave a sentinel without replicas, and so unable to fail over, until it polls the master again,
 * which takes up to 10 s. A sentinel that is told in one batch to REMOVE the master and MONITOR it again with the same
 * settings polls it immediately (measured: it knows the replicas within 0.1 s, compared to 5 s after RESET). The other
 * sentinels are introduced to it with the hello messages they would send within 2 s anyway.
 * @throws Failure with the sentinel and what it does not know; Cancelled between two sentinels; NoRoute, NoReply
 */
export async function forgetInSentinels(
  monitor: NodeControl,
  topology: TopologySnapshot,
  nodes: readonly NodeHandle[],
  removed: readonly RemovedNode[],
  operation: OperationContext,
): Promise<void> {
  const sentinels = nodes.filter((m) => m.role === 'sentinel');
  if (sentinels.length === 0) return;
  const login = await monitor.credentials.loginOf(topology.id, 'sentinel');
  const name = monitoredName(topology);
  const master = singleMaster(nodes);
  await unlinked(master, removed, operation.signal);
  for (const sentinel of sentinels) {
    const view = await readSentinelView(sentinel, name);
    if (!knows(view, removed)) continue;
    operation.step(text('{0} rediscovers the other nodes', sentinel.name));
    const saved = await savedMonitorOptions(await monitor.connect(), sentinel, name);
    const again = await monitorCommands(sentinel.connection, name, login);
    // Sent in one batch: after half of it, the sentinel would monitor nothing.
    const commands = [...again.master(master.address, master.port), ...again.settings, ...saved];
    for (const reply of await sentinel.connection.batch(commands))
      if (reply instanceof ServerError) throw new ServerError(`${sentinel.name}: ${errorMessage(reply)}`);
    await introduce(sentinels, master, await replicasOf(master), name, operation.signal);
    monitor.log.debug(`${sentinel.name} forgot ${namesOf(removed)}`);
  }
}

const knows = (view: SentinelView, removed: readonly RemovedNode[]) =>
  [...view.replicas, ...view.otherSentinels].some((p) => removed.some((l) => isListedAt(l, p)));

/**
 * Waits until the master no longer lists the removed replicas: a sentinel that polls it earlier would add them again.
 */
async function unlinked(
  master: NodeHandle,
  removed: readonly RemovedNode[],
  signal: AbortSignal,
): Promise<void> {
  await waitUntil(
    text('waiting for {0} to disconnect the removed replicas', master.name),
    async () => {
      const facts = replicationFacts(parseInfo(String(await master.connection.run(['INFO', 'replication']))));
      if (!facts) return new NotYet(`${master.name} names no role`);
      const replicas = facts.role === 'master' ? facts.replicas : [];
      const linked = removed.filter((l) => replicas.some((r) => isListedAt(l, r)));
      return linked.length === 0 ? true : new NotYet(`${namesOf(linked)}: still linked`);
    },
    { signal, timeoutMs: UNLINK_MS, everyMs: 50 },
  );
}
