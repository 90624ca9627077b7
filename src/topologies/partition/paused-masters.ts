import { readCurrentContainerRun, recordWritePausedNodes } from '../../core/docker/records/partition-records';
import { requireDefined } from '../../core/model/failure';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { NodeConnection } from '../../core/redis/connection';
import { timeLimits } from '../../core/time-limits';
import { openDedicatedConnection } from '../nodes/node-handle';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { CLIENT_UNPAUSE_COMMAND, writePauseCommands } from '../nodes/pause-commands';
import { rethrowAsFailure } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';

/**
 * A pause that lapsed while this process is suspended, or gone, would let a master accept writes that it later
 * discards.
 */
const INDEFINITE_PAUSE_DURATION_MS = 365 * 24 * 3600 * 1000;

/** The nodes whose writes a heal has paused. They are recorded first, so that a later heal takes them over. */
export class WritePausedMasters {
  /** By node id. */
  readonly #connections = new Map<string, NodeConnection>();

  /** @param alreadyPausedIds the nodes that an interrupted heal has paused, which may be replicas by now */
  constructor(
    private readonly scope: TopologyOperationScope,
    alreadyPausedIds: readonly string[],
  ) {
    for (const node of scope.topology.nodes.filter(({ id }) => alreadyPausedIds.includes(id)))
      this.#connections.set(node.id, openDedicatedConnection(scope.monitor, node));
  }

  /** @throws Failure */
  async pause(masters: readonly NodeSnapshot[]): Promise<void> {
    const { monitor, topology } = this.scope;
    const engine = await monitor.connect();
    const newlyPausedMasters = masters.filter((node) => !this.has(node));
    const containerRuns = await awaitAllThenThrow(
      newlyPausedMasters.map((node) => readCurrentContainerRun(engine, node)),
    );
    if (containerRuns.length > 0) await recordWritePausedNodes(engine, topology, containerRuns);
    for (const node of newlyPausedMasters)
      this.#connections.set(node.id, openDedicatedConnection(monitor, node));
    for (const node of masters)
      await this.#sendUnderLock(
        node,
        requireDefined(writePauseCommands('pause', INDEFINITE_PAUSE_DURATION_MS)[0]),
      ).catch(rethrowAsFailure(text('Writes could not be paused on {0}', node.name)));
  }

  has({ id }: NodeSnapshot): boolean {
    return this.#connections.has(id);
  }

  connectionTo({ id }: NodeSnapshot): NodeConnection {
    return requireDefined(this.#connections.get(id));
  }

  /** @param deadline by `performance.now()`: after it, the node stays paused @throws Failure, and connection errors */
  async resume(node: NodeSnapshot, deadline?: number): Promise<void> {
    if (!(await this.#sendUnderLock(node, CLIENT_UNPAUSE_COMMAND, deadline))) return;
    this.connectionTo(node).close();
    this.#connections.delete(node.id);
  }

  /** Nothing that takes time comes between the last check and the command. @returns whether it was sent */
  async #sendUnderLock(
    node: NodeSnapshot,
    command: readonly string[],
    deadline = Number.POSITIVE_INFINITY,
  ): Promise<boolean> {
    const connection = this.connectionTo(node);
    await connection.connect(timeLimits.slowReply);
    await this.scope.operation.assertLockHeld?.();
    if (performance.now() >= deadline) return false;
    await connection.run(command, timeLimits.slowReply);
    return true;
  }

  /** Resumes nothing. */
  [Symbol.dispose](): void {
    for (const connection of this.#connections.values()) connection.close();
  }
}
