import { Failure, throwIfCancelled } from '../../core/model/failure';
import { joinNames } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { ClusterView } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { type BytesReply, ServerError } from '../../core/redis/reply';
import { poll } from '../../core/wait';
import {
  functionLoadCommands,
  listFunctionLibraries,
  readFunctionLibraryCode,
} from '../compare-data/non-key-data';
import { waitForLinkUp } from '../create/configure-replication';
import { waitForClusterAgreement } from '../create/form-cluster';
import { replyField, replyItems } from '../nodes/keyspace';
import { type NodeHandle, readClusterView } from '../nodes/node-handle';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import { functionsNotCopiedFailure } from '../slots/copy-non-key-data';
import { nonConflictingLibraries } from '../slots/plans/plan-non-key-data';

const MEET_TIMEOUT_MS = 60_000;

/** A new replica first copies all of its master's data. */
export const FULL_SYNC_TIMEOUT_MS = 600_000;

/**
 * Adds running, empty servers to a cluster: all nodes meet, new masters get the functions of the others, and new
 * replicas copy their master's data. Completed steps are skipped, so it may be repeated.
 * @param masterFor the master that a new replica follows
 * @throws Failure naming the node that did not respond as expected; Cancelled
 */
export async function joinCluster(
  existingNodes: readonly NodeHandle[],
  newNodes: readonly NodeHandle[],
  masterFor: (replica: NodeHandle) => NodeHandle,
  operation: OperationContext,
): Promise<void> {
  if (existingNodes.length === 0) throw new Failure(text('No cluster node is responding'));
  operation.reportStep(text('Joining the cluster'));
  await meetNewNodes(existingNodes, newNodes, operation.signal);
  const masters = existingNodes.filter(({ role }) => role === 'master');
  for (const newMaster of newNodes.filter((a) => a.role === 'master'))
    await copyFunctions(masters, newMaster);
  const replicas = newNodes.filter((a) => a.role === 'replica');
  await Promise.all(
    replicas.map(async (replica) => {
      const master = masterFor(replica);
      operation.reportStep(text('{0} synchronizes with {1}', replica.name, master.name));
      await clusterReplicate(replica, master);
      await waitForLinkUp(replica, operation.signal, FULL_SYNC_TIMEOUT_MS, master);
    }),
  );
  operation.reportStep(text('Waiting until all nodes agree'));
  await waitForClusterAgreement([...existingNodes, ...newNodes], operation.signal);
  await waitForShardIds([...existingNodes, ...newNodes], operation.signal);
}

/** Introduces every new node to every existing one directly: learning of it by gossip takes seconds. */
async function meetNewNodes(
  existingNodes: readonly NodeHandle[],
  newNodes: readonly NodeHandle[],
  signal: AbortSignal,
): Promise<void> {
  const allNodes = [...existingNodes, ...newNodes];
  const meetCommands = newNodes.map((m) => ['CLUSTER', 'MEET', m.address, String(m.port)]);
  let round = 0;
  await waitUntil(
    text('waiting for the nodes to discover each other'),
    async () => {
      const views = await Promise.all(allNodes.map(readClusterView));
      const ids = views.map((v) => v.myId);
      const pendingNodes = allNodes.filter((node, i) => {
        const knownIds = views[i]?.peers.filter((p) => !p.flags.includes('handshake')).map((p) => p.id) ?? [];
        return (
          !ids.every((id) => knownIds.includes(id)) ||
          (newNodes.includes(node) && lacksMasterOfReplica(views[i], views))
        );
      });
      if (pendingNodes.length === 0) return true;
      if (round++ % 40 === 0)
        await Promise.all(existingNodes.map((m) => m.connection.runAllSettled(meetCommands)));
      return new ConditionNotMet(`${joinNames(pendingNodes)} do not know all other nodes yet`);
    },
    { signal, timeoutMs: MEET_TIMEOUT_MS, pollIntervalMs: 50 },
  );
}

/**
 * Whether a node does not know yet which master one of the replicas follows, because it met the replica first. If it became
 * a second replica now, it could take that master for orphaned, and move to it after 5 s (cluster_legacy.c,
 * clusterHandleSlaveMigration).
 */
function lacksMasterOfReplica(view: ClusterView | undefined, allViews: readonly ClusterView[]): boolean {
  return allViews.some((replicaView) => {
    const masterIn = (one: ClusterView | undefined) =>
      one?.peers.find(({ id }) => id === replicaView.myId)?.masterId;
    return masterIn(view) === undefined && allViews.some(({ myId }) => myId === masterIn(replicaView));
  });
}

/** Makes a cluster node a replica of a master it already knows. @throws ServerError, NoRouteError, NoReplyError */
export async function clusterReplicate(replica: NodeHandle, master: NodeHandle): Promise<void> {
  const { myId } = await readClusterView(master);
  const view = await readClusterView(replica);
  if (view.peers.find((p) => p.id === view.myId)?.masterId === myId) return;
  await replica.connection.run(['CLUSTER', 'REPLICATE', myId]);
}

/** Function libraries are code, rarely more than a few kilobytes in total. */
const FUNCTION_COPY_TIMEOUT_MS = 30_000;

/**
 * Copies the functions of the other masters to a new one. Each master keeps its own copy, and clients call them on
 * whichever master owns their keys.
 * @throws Failure when they are rejected; NoRouteError, NoReplyError, ServerError
 */
async function copyFunctions(masters: readonly NodeHandle[], newMaster: NodeHandle): Promise<void> {
  const libraries = nonConflictingLibraries((await Promise.all(masters.map(listFunctionLibraries))).flat());
  // An interrupted addition may have copied some already.
  const existingLibraries = await readFunctionLibraryCode(newMaster);
  const loadCommands = functionLoadCommands(libraries.filter(({ name }) => !existingLibraries.has(name)));
  if (loadCommands.length === 0) return;
  const minReplicas = await readMinReplicasToWrite(newMaster);
  const setMinReplicas = (count: number) => ['CONFIG', 'SET', MIN_REPLICAS_SETTING, String(count)];
  // The new master has no replica yet, and may never get one. It has no slots either, so no client can write meanwhile.
  const commands =
    minReplicas > 0 ? [setMinReplicas(0), ...loadCommands, setMinReplicas(minReplicas)] : loadCommands;
  const refusal = (await newMaster.connection.runAllSettledAsBytes(commands, FUNCTION_COPY_TIMEOUT_MS)).find(
    (r) => r instanceof ServerError,
  );
  if (refusal) throw functionsNotCopiedFailure(newMaster.name, joinNames(masters), refusal);
}

const MIN_REPLICAS_SETTING = 'min-replicas-to-write';

/** How many replicas a master needs to accept writes; 0 if it refuses CONFIG. @throws NoRouteError, NoReplyError */
export async function readMinReplicasToWrite({ connection }: NodeHandle): Promise<number> {
  const [reply] = await connection.runAllSettled([['CONFIG', 'GET', MIN_REPLICAS_SETTING]]);
  return Number(flatReplyToMap(reply)?.get(MIN_REPLICAS_SETTING) ?? 0);
}

/** Nodes exchange pings within half the node timeout, which is rarely set higher than this. */
const SHARD_ID_TIMEOUT_MS = 15_000;

/**
 * Waits until every node knows the shard id of every other. Since 7.2, a node invents a shard id for each node it meets
 * and writes it to nodes.conf until it learns the real one. If a Valkey 8.1 server is killed before that, it does not
 * start again unless we start it: "corrupted cluster config file" (core/model/config/shard-ids.ts). Nothing else depends on the ids,
 * so after the timeout nodes are left to learn them later.
 * @throws Cancelled
 */
async function waitForShardIds(nodes: readonly NodeHandle[], signal: AbortSignal): Promise<void> {
  const areShardIdsKnown = async (): Promise<boolean> => {
    throwIfCancelled(signal);
    const replies = await Promise.all(
      nodes.map((m) => m.connection.runAllSettledAsBytes([['CLUSTER', 'SHARDS']])),
    );
    return !replies.some(([shards]) => hasShardWithoutMaster(shards));
  };
  await poll(areShardIdsKnown, Boolean, { signal, timeoutMs: SHARD_ID_TIMEOUT_MS, intervalMs: 100 });
}

/**
 * Whether some shard consists of replicas only, which means that its id is an invented one. Servers before 7.0 lack the
 * command.
 */
const hasShardWithoutMaster = (shards: BytesReply | ServerError | undefined): boolean =>
  replyItems(shards).some(
    (shard) =>
      !replyItems(replyField(shard, 'nodes')).some((node) => String(replyField(node, 'role')) === 'master'),
  );
