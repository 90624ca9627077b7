import { Failure, throwIfCancelled } from '../../core/model/failure';
import { namesOf } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import { fieldsOf } from '../../core/model/parse/sentinel';
import type { ClusterView } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { type BytesReply, ServerError } from '../../core/redis/reply';
import { poll } from '../../core/wait';
import { librariesOf, listLibraries, loadCommands } from '../compare-data/beside-keys';
import { fieldOf, listOf } from '../compare-data/keyspace';
import { linkUp } from '../create/configure-replication';
import { agreement } from '../create/form-cluster';
import { type NodeHandle, readClusterView } from '../nodes/node-handle';
import { NotYet, waitUntil } from '../nodes/wait';
import { notCopied } from '../slots/carry-beside-keys';
import { undisputedLibraries } from '../slots/plans/plan-carrying';

const MEET_MS = 60_000;

/** A new replica first copies all of its master's data. In ms. */
export const COPY_DATA_MS = 600_000;

/**
 * Adds running, empty servers to a cluster: all nodes meet, new masters get the functions of the others, and new
 * replicas copy their master's data. Completed steps are skipped, so it may be repeated.
 * @param masterFor the master that a new replica follows
 * @throws Failure naming the node that did not respond as expected; Cancelled
 */
export async function joinCluster(
  present: readonly NodeHandle[],
  added: readonly NodeHandle[],
  masterFor: (replica: NodeHandle) => NodeHandle,
  operation: OperationContext,
): Promise<void> {
  if (present.length === 0) throw new Failure(text('No cluster node is responding'));
  operation.step(text('Joining the cluster'));
  await meet(present, added, operation.signal);
  const masters = present.filter(({ role }) => role === 'master');
  for (const m of added.filter((a) => a.role === 'master')) await copyFunctions(masters, m);
  const replicas = added.filter((a) => a.role === 'replica');
  await Promise.all(
    replicas.map(async (r) => {
      const master = masterFor(r);
      operation.step(text('{0} synchronizes with {1}', r.name, master.name));
      await replicate(r, master);
      await linkUp(r, operation.signal, COPY_DATA_MS, master);
    }),
  );
  operation.step(text('Waiting until all nodes agree'));
  await agreement([...present, ...added], operation.signal);
  await shardIdsKnown([...present, ...added], operation.signal);
}

/** Introduces every new node to every existing one directly: learning of it by gossip takes seconds. */
async function meet(
  present: readonly NodeHandle[],
  added: readonly NodeHandle[],
  signal: AbortSignal,
): Promise<void> {
  const everyone = [...present, ...added];
  const introductions = added.map((m) => ['CLUSTER', 'MEET', m.address, String(m.port)]);
  let round = 0;
  await waitUntil(
    text('waiting for the nodes to discover each other'),
    async () => {
      const views = await Promise.all(everyone.map(readClusterView));
      const ids = views.map((v) => v.myId);
      const lonely = everyone.filter((node, i) => {
        const known = views[i]?.peers.filter((p) => !p.flags.includes('handshake')).map((p) => p.id) ?? [];
        return (
          !ids.every((id) => known.includes(id)) ||
          (added.includes(node) && overlooksReplica(views[i], views))
        );
      });
      if (lonely.length === 0) return true;
      if (round++ % 40 === 0) await Promise.all(present.map((m) => m.connection.batch(introductions)));
      return new NotYet(`${namesOf(lonely)} do not know all other nodes yet`);
    },
    { signal, timeoutMs: MEET_MS, everyMs: 50 },
  );
}

/**
 * Whether a node does not know yet which master one of the replicas follows, because it met the replica first. If it became
 * a second replica now, it could take that master for orphaned, and move to it after 5 s (cluster_legacy.c,
 * clusterHandleSlaveMigration).
 */
function overlooksReplica(view: ClusterView | undefined, all: readonly ClusterView[]): boolean {
  return all.some((own) => {
    const masterIn = (one: ClusterView | undefined) => one?.peers.find(({ id }) => id === own.myId)?.masterId;
    return masterIn(view) === undefined && all.some(({ myId }) => myId === masterIn(own));
  });
}

/** Makes a cluster node a replica of a master it already knows. @throws ServerError, NoRoute, NoReply */
export async function replicate(replica: NodeHandle, master: NodeHandle): Promise<void> {
  const { myId } = await readClusterView(master);
  const view = await readClusterView(replica);
  if (view.peers.find((p) => p.id === view.myId)?.masterId === myId) return;
  await replica.connection.run(['CLUSTER', 'REPLICATE', myId]);
}

/** Function libraries are code, rarely more than a few kilobytes in total. In ms. */
const COPY_MS = 30_000;

/**
 * Copies the functions of the other masters to a new one. Each master keeps its own copy, and clients call them on
 * whichever master owns their keys.
 * @throws Failure when they are rejected; NoRoute, NoReply, ServerError
 */
async function copyFunctions(masters: readonly NodeHandle[], to: NodeHandle): Promise<void> {
  const offered = undisputedLibraries((await Promise.all(masters.map(listLibraries))).flat());
  // An interrupted addition may have copied some already.
  const present = await librariesOf(to);
  const loads = loadCommands(offered.filter(({ name }) => !present.has(name)));
  if (loads.length === 0) return;
  const needed = await replicasNeeded(to);
  const need = (count: number) => ['CONFIG', 'SET', MIN_REPLICAS, String(count)];
  // The new master has no replica yet, and may never get one. It has no slots either, so no client can write meanwhile.
  const commands = needed > 0 ? [need(0), ...loads, need(needed)] : loads;
  const refusal = (await to.connection.batchBytes(commands, COPY_MS)).find((r) => r instanceof ServerError);
  if (refusal) throw notCopied(to.name, namesOf(masters), refusal);
}

const MIN_REPLICAS = 'min-replicas-to-write';

/** How many replicas a master needs to accept writes; 0 if it refuses CONFIG. @throws NoRoute, NoReply */
export async function replicasNeeded({ connection }: NodeHandle): Promise<number> {
  const [reply] = await connection.batch([['CONFIG', 'GET', MIN_REPLICAS]]);
  return Number(fieldsOf(reply)?.get(MIN_REPLICAS) ?? 0);
}

/** Nodes exchange pings within half the node timeout, which is rarely set higher than this. In ms. */
const TOLD_MS = 15_000;

/**
 * Waits until every node knows the shard id of every other. Since 7.2, a node invents a shard id for each node it meets
 * and writes it to nodes.conf until it learns the real one. If a Valkey 8.1 server is killed before that, it does not
 * start again unless we start it: "corrupted cluster config file" (core/model/config/shard-ids.ts). Nothing else depends on the ids,
 * so after the timeout nodes are left to learn them later.
 * @throws Cancelled
 */
async function shardIdsKnown(nodes: readonly NodeHandle[], signal: AbortSignal): Promise<void> {
  const areKnown = async (): Promise<boolean> => {
    throwIfCancelled(signal);
    const answers = await Promise.all(nodes.map((m) => m.connection.batchBytes([['CLUSTER', 'SHARDS']])));
    return !answers.some(([shards]) => hasLoneReplica(shards));
  };
  await poll(areKnown, Boolean, { signal, timeoutMs: TOLD_MS, everyMs: 100 });
}

/**
 * Whether some shard consists of replicas only, which means that its id is an invented one. Servers before 7.0 lack the
 * command.
 */
const hasLoneReplica = (shards: BytesReply | ServerError | undefined): boolean =>
  listOf(shards).some(
    (shard) => !listOf(fieldOf(shard, 'nodes')).some((node) => String(fieldOf(node, 'role')) === 'master'),
  );
