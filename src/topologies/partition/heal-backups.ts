import type { Engine } from '../../core/docker/engine';
import { listBackups } from '../../core/docker/volumes/volumes';
import type { Backup } from '../../core/model/backup';
import { Failure, NOTHING_CHANGED } from '../../core/model/failure';
import type { DataLoss } from '../../core/model/losses/data-loss';
import { countUnreplicatedWrites } from '../../core/model/losses/unreplicated-writes';
import { isLoadingData } from '../../core/model/poll-results/poll-results';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { masterOf, observedRole, replicationOf } from '../../core/model/topology';
import { readUnreplicatedWrites } from '../backlog/read-unreplicated-writes';
import { backUpNode, tryDeleteBackup } from '../backup/create-backup';
import { ShardAnalyzer } from '../newest-copy/shard-analyzer';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { otherNodesInShard } from './plan-heal';

export interface NodeBackup {
  readonly node: string;
  readonly backup: string;
}

export const replicationIdOf = (node: NodeSnapshot | undefined): string | undefined =>
  node && replicationOf(node)?.replicationId;

/**
 * Compares the data of a node whose backlog is of no help, such as a master that has restarted.
 * @throws Failure, Cancelled
 */
async function successorHasAllData(
  { monitor, topology, operation }: TopologyOperationScope,
  successor: NodeSnapshot,
  node: NodeSnapshot,
): Promise<boolean> {
  if (!observedRole(successor)) return false;
  const reader = new ShardAnalyzer(
    monitor,
    topology,
    { nodes: [node, successor], reportedMasterId: undefined },
    operation,
  );
  return reader.mayOverwrite(successor.id, node.id).finally(() => reader.close());
}

/** The backups that a heal makes of running nodes. */
export class PartitionHealBackups {
  /** The backups by node id, each with its node as it was then. */
  readonly #backups = new Map<string, { readonly node: NodeSnapshot; readonly backup: Backup }>();
  /** By node id. */
  readonly #failures = new Map<string, Text>();
  /** By node id, the replication ids of the masters that have no writes of their own. */
  readonly #replicationIdsWithoutNewWrites = new Map<string, string>();
  readonly #identicalNodeIds: string[] = [];
  /** By node id, the id of the master that replaces it. */
  readonly #successorIds = new Map<string, string>();

  /** @param partitionStartedAt in ms since 1970 */
  constructor(
    private readonly scope: TopologyOperationScope,
    private readonly partitionStartedAt: number,
  ) {}

  /** A sentence about each node that could not be backed up. */
  get failureRemarks(): Text[] {
    return [...this.#failures.values()];
  }

  /** The ids of the nodes that were found to have the same contents as the masters that replace them. */
  get identicalNodeIds(): readonly string[] {
    return this.#identicalNodeIds;
  }

  /**
   * The losses of the masters that are replicas now: either the proof that a master had no writes of its own, or its
   * backup. The servers can add a count to that, unless the new master has restarted.
   */
  lossesIn(topology: TopologySnapshot): DataLoss[] {
    const at = this.scope.monitor.now();
    return topology.nodes.flatMap((node): DataLoss[] => {
      // While it loads its copy, a node does not tell whose replica it is.
      const successorId = isLoadingData(node)
        ? this.#successorIds.get(node.id)
        : masterOf(node, topology)?.id;
      if (!successorId) return [];
      const loss = { kind: 'discarded', node: node.id, heir: successorId, at } as const;
      const replicationIdWithoutNewWrites = this.#replicationIdsWithoutNewWrites.get(node.id);
      if (replicationIdWithoutNewWrites)
        return [{ ...loss, stream: replicationIdWithoutNewWrites, writes: { least: 0, most: 0 } }];
      const entry = this.#backups.get(node.id);
      const replicationId = entry && observedRole(entry.node) === 'master' && replicationIdOf(entry.node);
      return replicationId
        ? [{ ...loss, stream: replicationId, writes: { least: 0 }, backup: entry.backup.name }]
        : [];
    });
  }

  /**
   * Backs a node up, unless it has no writes of its own. It does so only once. The writes of a master have to be
   * paused.
   * @param successor undefined if any other node of its shard may replace it
   * @throws LossNotAcceptedFailure, Cancelled
   */
  async backUpIfNeeded(
    topology: TopologySnapshot,
    node: NodeSnapshot,
    successor: NodeSnapshot | undefined,
  ): Promise<void> {
    const { monitor, operation } = this.scope;
    if (successor) this.#successorIds.set(node.id, successor.id);
    if (this.#backups.has(node.id) || this.#failures.has(node.id)) return;
    try {
      const scope = { monitor, topology, operation };
      const unreplicatedWrites = await readUnreplicatedWrites(scope, node, { isPaused: true });
      const successors = successor ? [successor] : otherNodesInShard(node, topology);
      if (
        unreplicatedWrites &&
        successors.length > 0 &&
        successors.every(({ id }) => countUnreplicatedWrites(unreplicatedWrites, id) === 0)
      ) {
        this.#replicationIdsWithoutNewWrites.set(node.id, unreplicatedWrites.end.replicationId);
        return;
      }
      const isWriteCountUnknown =
        successor &&
        countUnreplicatedWrites(unreplicatedWrites, successor.id) === undefined &&
        !unreplicatedWrites?.overflowedBacklog;
      if (isWriteCountUnknown && (await successorHasAllData(scope, successor, node))) {
        this.#identicalNodeIds.push(node.id);
        return;
      }
      const backup = await backUpNode({ monitor, topology, operation }, node, {
        areWritesPaused: true,
        unreplicatedWrites,
      });
      this.#backups.set(node.id, { node, backup });
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      const loss = text('The previous data of {0} could not be backed up ({1}).', node.name, error.message);
      if (!(await this.#hasResynchronized(node))) assertLossAccepted(operation, [loss], NOTHING_CHANGED);
      this.#failures.set(node.id, loss);
    }
  }

  /** A node that a restart or an interrupted heal has reconnected may copy a master at any moment. Refusing then saves nothing. */
  async #hasResynchronized(node: NodeSnapshot): Promise<boolean> {
    const { monitor, topology } = this.scope;
    const currentNode = (await monitor.queryNodesOrThrow(topology.id, { retry: true })).nodes.find(
      ({ id }) => id === node.id,
    );
    const replication = currentNode && replicationOf(currentNode);
    return (
      replication?.role === 'replica' &&
      replication.linkStatus === 'up' &&
      replication.replicationId !== replicationIdOf(node)
    );
  }

  /** The nodes that still have the data of their backups. With another replication id, one has restarted or copied a master. */
  nodesUnchangedSinceBackup({ nodes }: TopologySnapshot): NodeSnapshot[] {
    return nodes.filter(
      (node) =>
        this.#backups.has(node.id) &&
        replicationIdOf(node) === replicationIdOf(this.#backups.get(node.id)?.node),
    );
  }

  /** Deletes the backups of the masters that have stayed masters, and whose role no node disputes. */
  async discardUnneededBackups(
    topology: TopologySnapshot,
    disputedMasters: readonly NodeSnapshot[],
  ): Promise<void> {
    const staysMaster = (node: NodeSnapshot): boolean =>
      observedRole(node) === 'master' && !disputedMasters.some(({ id }) => id === node.id);
    await this.#discard(this.nodesUnchangedSinceBackup(topology).filter(staysMaster));
  }

  discardAll(): Promise<void> {
    return this.#discard([...this.#backups.values()].map(({ node }) => node));
  }

  async #discard(nodes: readonly NodeSnapshot[]): Promise<void> {
    const { monitor } = this.scope;
    for (const { id } of nodes) {
      const entry = this.#backups.get(id);
      if (entry) await tryDeleteBackup(monitor, await monitor.connect(), entry.backup);
      this.#backups.delete(id);
    }
  }

  /** All backups of single nodes since the partition began: also those of an interrupted heal, and of a start. @throws Failure */
  async list(): Promise<NodeBackup[]> {
    const { monitor, topology } = this.scope;
    // The record may be from a machine whose clock is ahead.
    const since = Math.min(
      this.partitionStartedAt,
      ...[...this.#backups.values()].map(({ backup }) => backup.at),
    );
    return listNodeBackupsSince(await monitor.connect(), topology, since);
  }
}

/** The backups that were made of single nodes before their data was replaced, oldest first. @throws Failure */
export async function listNodeBackupsSince(
  engine: Engine,
  { id }: TopologySnapshot,
  since: number,
): Promise<NodeBackup[]> {
  return (await listBackups(engine)).completed
    .filter(({ at, topology }) => topology.id === id && at >= since)
    .toSorted((a, b) => a.at - b.at)
    .flatMap(({ name, shards: [shard] }) =>
      shard && name.startsWith(`${shard.node} before `) ? [{ node: shard.node, backup: name }] : [],
    );
}
