import { listBackups } from '../../core/docker/volumes/volumes';
import type { Backup } from '../../core/model/backup';
import { Failure, NOTHING_CHANGED } from '../../core/model/failure';
import { refuseLoss } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole, replicationOf } from '../../core/model/topology';
import { backUpNode, discardBackup } from '../backup/create-backup';
import type { Task } from '../nodes/node-handle';

export interface NodeBackup {
  readonly node: string;
  readonly backup: string;
}

export const streamOf = (node: NodeSnapshot | undefined): string | undefined =>
  node && replicationOf(node)?.replicationId;

/** The backups that a heal makes of running nodes. */
export class HealBackups {
  /** By node id, with the node as it was then. */
  readonly #made = new Map<string, { readonly node: NodeSnapshot; readonly backup: Backup }>();
  /** By node id. */
  readonly #failures = new Map<string, Text>();

  /** @param since when the partition began, in ms since 1970 */
  constructor(
    private readonly task: Task,
    private readonly since: number,
  ) {}

  /** A sentence about each node that could not be backed up. */
  get failures(): Text[] {
    return [...this.#failures.values()];
  }

  /** Does nothing the second time. The writes of a master have to be paused. @throws LossRefused, Cancelled */
  async save(topology: TopologySnapshot, node: NodeSnapshot): Promise<void> {
    const { monitor, operation } = this.task;
    if (this.#made.has(node.id) || this.#failures.has(node.id)) return;
    try {
      const backup = await backUpNode(monitor, topology, node, operation, { isPaused: true });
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
    const own = [...this.#made.values()].map(({ backup }) => backup.id);
    const { saved } = await listBackups(await monitor.connect());
    return saved
      .filter(
        ({ id, at, topology: from }) => own.includes(id) || (from.id === topology.id && at >= this.since),
      )
      .toSorted((a, b) => a.at - b.at)
      .flatMap(({ name, shards: [shard] }) =>
        shard && name.startsWith(`${shard.node} before `) ? [{ node: shard.node, backup: name }] : [],
      );
  }
}
