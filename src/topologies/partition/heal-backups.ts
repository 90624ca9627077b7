import type { Engine } from '../../core/docker/engine';
import { listBackups } from '../../core/docker/volumes/volumes';
import { isLoadingData } from '../../core/model/answers/node-answers';
import type { Backup } from '../../core/model/backup';
import { Failure, NOTHING_CHANGED } from '../../core/model/failure';
import type { DataLoss } from '../../core/model/losses/data-loss';
import { countOwnWrites } from '../../core/model/losses/own-writes';
import { refuseLoss } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { masterOf, observedRole, replicationOf } from '../../core/model/topology';
import { backUpNode, discardBackup } from '../backup/create-backup';
import { readOwnWrites } from '../lost-writes/read-own-writes';
import type { Task } from '../nodes/node-handle';
import { ShardReader } from '../start-stop/newest-copy/shard-reader';
import { othersInShard } from './plan-heal';

export interface NodeBackup {
  readonly node: string;
  readonly backup: string;
}

export const streamOf = (node: NodeSnapshot | undefined): string | undefined =>
  node && replicationOf(node)?.replicationId;

/** For a node without a backlog that tells, such as a master that has restarted. @throws Failure, Cancelled */
async function hasSameData(
  { monitor, topology, operation }: Task,
  winner: NodeSnapshot,
  node: NodeSnapshot,
): Promise<boolean> {
  if (!observedRole(winner)) return false;
  const reader = new ShardReader(monitor, topology, { nodes: [node, winner], named: undefined }, operation);
  return reader.mayOverwrite(winner.id, node.id).finally(() => reader.close());
}

/** The backups that a heal makes of running nodes. */
export class HealBackups {
  /** By node id, with the node as it was then. */
  readonly #made = new Map<string, { readonly node: NodeSnapshot; readonly backup: Backup }>();
  /** By node id. */
  readonly #failures = new Map<string, Text>();
  /** By node id, the replication ids of the masters that have no writes of their own. */
  readonly #idleStreams = new Map<string, string>();
  readonly #compared: string[] = [];
  /** By node id, the id of the master that replaces it. */
  readonly #winners = new Map<string, string>();

  /** @param since when the partition began, in ms since 1970 */
  constructor(
    private readonly task: Task,
    private readonly since: number,
  ) {}

  /** A sentence about each node that could not be backed up. */
  get failures(): Text[] {
    return [...this.#failures.values()];
  }

  /** The ids of the nodes that were found to have the same contents as their winners. */
  get compared(): readonly string[] {
    return this.#compared;
  }

  /**
   * What became of the masters that are replicas now: the proof that one had no writes of its own, or else its backup. The
   * servers can add a count to that, unless the new master has restarted.
   */
  lossesIn(topology: TopologySnapshot): DataLoss[] {
    const at = this.task.monitor.now();
    return topology.nodes.flatMap((node): DataLoss[] => {
      // While it loads its copy, a node does not tell whose replica it is.
      const heir = isLoadingData(node) ? this.#winners.get(node.id) : masterOf(node, topology)?.id;
      if (!heir) return [];
      const loss = { kind: 'discarded', node: node.id, heir, at } as const;
      const idle = this.#idleStreams.get(node.id);
      if (idle) return [{ ...loss, stream: idle, writes: { least: 0, most: 0 } }];
      const made = this.#made.get(node.id);
      const stream = made && observedRole(made.node) === 'master' && streamOf(made.node);
      return stream ? [{ ...loss, stream, writes: { least: 0 }, backup: made.backup.name }] : [];
    });
  }

  /**
   * Backs a node up, unless it has no writes of its own. It does so only once. The writes of a master have to be paused.
   * @param winner undefined if any other node of its shard may replace it
   * @throws LossRefused, Cancelled
   */
  async save(
    topology: TopologySnapshot,
    node: NodeSnapshot,
    winner: NodeSnapshot | undefined,
  ): Promise<void> {
    const { monitor, operation } = this.task;
    if (winner) this.#winners.set(node.id, winner.id);
    if (this.#made.has(node.id) || this.#failures.has(node.id)) return;
    try {
      const task = { monitor, topology, operation };
      const ownWrites = await readOwnWrites(task, node, { isPaused: true });
      const heirs = winner ? [winner] : othersInShard(node, topology);
      if (ownWrites && heirs.length > 0 && heirs.every(({ id }) => countOwnWrites(ownWrites, id) === 0)) {
        this.#idleStreams.set(node.id, ownWrites.end.replicationId);
        return;
      }
      const isUncounted =
        winner && countOwnWrites(ownWrites, winner.id) === undefined && !ownWrites?.overflowedBacklog;
      if (isUncounted && (await hasSameData(task, winner, node))) {
        this.#compared.push(node.id);
        return;
      }
      const backup = await backUpNode(monitor, topology, node, operation, { isPaused: true, ownWrites });
      this.#made.set(node.id, { node, backup });
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      const loss = text('The previous data of {0} could not be backed up ({1}).', node.name, error.message);
      if (!(await this.#hasCopiedSince(node))) refuseLoss(operation, [loss], NOTHING_CHANGED);
      this.#failures.set(node.id, loss);
    }
  }

  /** A node that a restart or an interrupted heal has reconnected may copy a master at any moment. Refusing then saves nothing. */
  async #hasCopiedSince(node: NodeSnapshot): Promise<boolean> {
    const { monitor, topology } = this.task;
    const found = (await monitor.query(topology.id, { retry: true })).nodes.find(({ id }) => id === node.id);
    const now = found && replicationOf(found);
    return now?.role === 'replica' && now.link === 'up' && now.replicationId !== streamOf(node);
  }

  /** The nodes that still have the data of their backups. With another replication id, one has restarted or copied a master. */
  unchangedIn({ nodes }: TopologySnapshot): NodeSnapshot[] {
    return nodes.filter(
      (node) => this.#made.has(node.id) && streamOf(node) === streamOf(this.#made.get(node.id)?.node),
    );
  }

  /** Deletes the backups of the masters that have stayed masters, and that nobody doubts. */
  async discardNeedless(topology: TopologySnapshot, doubted: readonly NodeSnapshot[]): Promise<void> {
    const stays = (node: NodeSnapshot): boolean =>
      observedRole(node) === 'master' && !doubted.some(({ id }) => id === node.id);
    await this.#discard(this.unchangedIn(topology).filter(stays));
  }

  discardAll(): Promise<void> {
    return this.#discard([...this.#made.values()].map(({ node }) => node));
  }

  async #discard(nodes: readonly NodeSnapshot[]): Promise<void> {
    const { monitor } = this.task;
    for (const { id } of nodes) {
      const made = this.#made.get(id);
      if (made) await discardBackup(monitor, await monitor.connect(), made.backup);
      this.#made.delete(id);
    }
  }

  /** All backups of single nodes since the partition began: also those of an interrupted heal, and of a start. @throws Failure */
  async list(): Promise<NodeBackup[]> {
    const { monitor, topology } = this.task;
    // The record may be from a machine whose clock is ahead.
    const since = Math.min(this.since, ...[...this.#made.values()].map(({ backup }) => backup.at));
    return backupsSince(await monitor.connect(), topology, since);
  }
}

/** The backups that were made of single nodes before their data was replaced, oldest first. @throws Failure */
export async function backupsSince(
  engine: Engine,
  { id }: TopologySnapshot,
  since: number,
): Promise<NodeBackup[]> {
  return (await listBackups(engine)).saved
    .filter(({ at, topology }) => topology.id === id && at >= since)
    .toSorted((a, b) => a.at - b.at)
    .flatMap(({ name, shards: [shard] }) =>
      shard && name.startsWith(`${shard.node} before `) ? [{ node: shard.node, backup: name }] : [],
    );
}
