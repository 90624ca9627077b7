import { randomUUID } from 'node:crypto';
import { topologyCreationEffects } from '../model/health/effects';
import { joinNames } from '../model/node-names';
import type { OperationEffects, RunningOperation, TopologySnapshot } from '../model/snapshot';
import { type Text, text } from '../model/text';

/**
 * Servers go on connecting after an operation has succeeded. Sentinels are the slowest: they need about 12 s to make a
 * replica of an old master. A symptom that lasts longer than this is a problem. In ms.
 */
const STABILIZATION_GRACE_MS = 20_000;

const creationOperationOf = (topology: TopologySnapshot): RunningOperation => ({
  doing: topology.manualMode ? text('Starting') : text('Being created'),
  effects: topologyCreationEffects(topology),
  since: 0,
});

/** The operations of this and other processes. Each is kept until its servers have had time to stabilize. */
export class RunningOperations {
  /** Identifies the announcements of the operations that begin here, as their `originId`. */
  readonly originId: string = randomUUID();
  readonly #topologyIdByOperation = new Map<RunningOperation, string>();

  constructor(private readonly onChange: (topologyId: string) => void) {}

  /** Oldest first; undefined if there are none. */
  forTopology(topology: TopologySnapshot): readonly RunningOperation[] | undefined {
    const operations = [...this.#topologyIdByOperation].flatMap(([operation, id]) =>
      id === topology.id ? [operation] : [],
    );
    if (topology.state === 'creating') operations.push(creationOperationOf(topology));
    return operations.length > 0 ? operations : undefined;
  }

  isRemoving(topologyId: string): boolean {
    return [...this.#topologyIdByOperation].some(
      ([{ effects }, id]) => id === topologyId && effects.removesAll,
    );
  }

  /**
   * @returns a function that ends the operation; its argument says whether the effects may last a little longer. Only
   * its first call counts
   */
  begin(
    topologyId: string,
    progressText: Text,
    effects: OperationEffects,
  ): (needsTimeToStabilize: boolean) => void {
    const operation = { doing: progressText, effects, since: Date.now() };
    this.#topologyIdByOperation.set(operation, topologyId);
    this.onChange(topologyId);
    return (needsTimeToStabilize) => {
      if (!this.#topologyIdByOperation.delete(operation)) return;
      if (needsTimeToStabilize) this.#keepDuringGracePeriod(topologyId, operation);
      else
        for (const [other, id] of this.#topologyIdByOperation)
          if (id === topologyId && other.endedAt) this.#topologyIdByOperation.delete(other);
      this.onChange(topologyId);
    };
  }

  /** Records a creation or an addition that has succeeded between two listings. */
  recordCompletions(before: TopologySnapshot | undefined, after: TopologySnapshot): void {
    if (before?.state === 'creating' && after.state === 'complete')
      this.#keepDuringGracePeriod(after.id, creationOperationOf(after));
    const joinedNodes =
      before?.joiningNodes?.filter(({ id }) => after.nodes.some((node) => node.id === id)) ?? [];
    if (joinedNodes.length === 0) return;
    this.#keepDuringGracePeriod(after.id, {
      doing: text('Adding {0}', joinNames(joinedNodes)),
      effects: { starts: joinedNodes.map(({ id }) => id) },
      since: Date.now(),
    });
  }

  forget(operation: RunningOperation): void {
    const topologyId = this.#topologyIdByOperation.get(operation);
    this.#topologyIdByOperation.delete(operation);
    if (topologyId !== undefined) this.onChange(topologyId);
  }

  #keepDuringGracePeriod(topologyId: string, operation: RunningOperation): void {
    const endedOperation = { ...operation, endedAt: Date.now() };
    this.#topologyIdByOperation.set(endedOperation, topologyId);
    setTimeout(() => this.forget(endedOperation), STABILIZATION_GRACE_MS).unref();
  }
}
