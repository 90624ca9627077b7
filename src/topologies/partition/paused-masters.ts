import { presentRun, writePauseRecords } from '../../core/docker/records/partition-records';
import { existing } from '../../core/model/failure';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { NodeConnection } from '../../core/redis/connection';
import { timeLimits } from '../../core/time-limits';
import { pauseCommands, RELEASE } from '../failover/failover-plan';
import { failWith, ownConnection, type Task } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';

/** A pause that lapsed while this process stands still, or is gone, would let a doomed master accept writes. In ms. */
const UNTIL_RESUMED_MS = 365 * 24 * 3600 * 1000;

/** The nodes whose writes a heal has paused. They are recorded first, so that a later heal takes them over. */
export class PausedMasters {
  /** By node id. */
  readonly #connections = new Map<string, NodeConnection>();

  /** @param left the ids of the nodes that an interrupted heal has paused, which may be replicas by now */
  constructor(
    private readonly task: Task,
    left: readonly string[],
  ) {
    for (const node of task.topology.nodes.filter(({ id }) => left.includes(id)))
      this.#connections.set(node.id, ownConnection(task.monitor, node));
  }

  /** @throws Failure */
  async pause(masters: readonly NodeSnapshot[]): Promise<void> {
    const { monitor, topology } = this.task;
    const engine = await monitor.connect();
    const unrecorded = masters.filter((node) => !this.has(node));
    const runs = await settleAll(unrecorded.map((node) => presentRun(engine, node)));
    if (runs.length > 0) await writePauseRecords(engine, topology, runs);
    for (const node of unrecorded) this.#connections.set(node.id, ownConnection(monitor, node));
    for (const node of masters)
      await this.#order(node, existing(pauseCommands('pause', UNTIL_RESUMED_MS)[0])).catch(
        failWith(text('Writes could not be paused on {0}', node.name)),
      );
  }

  has({ id }: NodeSnapshot): boolean {
    return this.#connections.has(id);
  }

  connectionTo({ id }: NodeSnapshot): NodeConnection {
    return existing(this.#connections.get(id));
  }

  /** @param until by `performance.now()`: later than that, the node stays paused @throws Failure, or server trouble */
  async resume(node: NodeSnapshot, until?: number): Promise<void> {
    if (!(await this.#order(node, RELEASE, until))) return;
    this.connectionTo(node).close();
    this.#connections.delete(node.id);
  }

  /** Nothing that takes time comes between the last check and the command. @returns whether it was sent */
  async #order(
    node: NodeSnapshot,
    command: readonly string[],
    until = Number.POSITIVE_INFINITY,
  ): Promise<boolean> {
    const connection = this.connectionTo(node);
    await connection.connect(timeLimits.slowReply);
    await this.task.operation.proveLock?.();
    if (performance.now() >= until) return false;
    await connection.run(command, timeLimits.slowReply);
    return true;
  }

  /** Resumes nothing. */
  [Symbol.dispose](): void {
    for (const connection of this.#connections.values()) connection.close();
  }
}
