import { claimedSlotsOf } from '../../../core/model/cluster-facts';
import { Failure, throwIfCancelled } from '../../../core/model/failure';
import { TOPOLOGY_LAB_CLIENT_NAME } from '../../../core/model/parse/client-list';
import { text } from '../../../core/model/text';
import { runIdOf } from '../../../core/model/topology';
import { ServerError } from '../../../core/redis/reply';
import { scaleTimeout } from '../../../core/time-limits';
import { cancelableDelay } from '../../../core/wait';
import type { OperationScope } from '../../nodes/operation-scope';
import { isExpectedError, isServerRequestError } from '../../nodes/server-errors';
import { findDataMasters, type TopologyWithMasters } from '../data-masters';
import { openRestoreTarget, type RestoreTarget } from '../restore/restore-target';

/** Keys are no longer where they were when the operation began. */
export class MastersChangedFailure extends Failure {
  constructor(topologyName: string) {
    super(text('The masters or slots of {0} keep changing', topologyName), {
      next: text('Wait until it is ready.'),
      remedies: ['retry', 'openDashboard'],
    });
  }
}

/** The errors with which servers reply during a failover or a slot move, to a command or within a script. */
const TRANSIENT_ERROR_PATTERN =
  /\b(MOVED|ASK|TRYAGAIN|CLUSTERDOWN|LOADING|READONLY|MASTERDOWN|UNBLOCKED|NOREPLICAS)\b|non local key|cluster is down|migrat|replica instances/;

function isTransientError(error: unknown): boolean {
  if (error instanceof MastersChangedFailure) return true;
  if (error instanceof ServerError) return TRANSIENT_ERROR_PATTERN.test(error.message);
  return (
    isServerRequestError(error) || (error instanceof Failure && TRANSIENT_ERROR_PATTERN.test(error.why ?? ''))
  );
}

/** Sentinels with default settings need 30 s to begin a failover. In ms. */
const FAILOVER_WAIT_TIMEOUT_MS = 60_000;
const RETRY_INTERVAL_MS = 250;

const slotLayoutKeyOf = ({ masters }: TopologyWithMasters): string =>
  JSON.stringify(masters.map((node) => [node.id, runIdOf(node), claimedSlotsOf(node)]).sort());

/** Connections to the masters of a topology, which follow failovers and slot moves. */
export class MasterConnections {
  #target: RestoreTarget;
  #slotLayoutKey: string;
  readonly #close = (): void => this.#target.close();

  /** @throws Failure if a slot has no owner */
  constructor(
    private readonly scope: OperationScope,
    masters: TopologyWithMasters,
  ) {
    this.#target = openRestoreTarget(scope.monitor, masters, TOPOLOGY_LAB_CLIENT_NAME);
    this.#slotLayoutKey = slotLayoutKeyOf(masters);
    // Otherwise, a frozen server would delay a cancellation by minutes.
    scope.operation.signal.addEventListener('abort', this.#close);
  }

  get target(): RestoreTarget {
    return this.#target;
  }

  /** Asks the nodes. @throws MastersChangedFailure if a master was replaced or restarted, or if slots have moved; Failure */
  async assertUnchanged(): Promise<void> {
    const current = await this.#findMasters();
    if (current instanceof Error || slotLayoutKeyOf(current) !== this.#slotLayoutKey)
      throw new MastersChangedFailure(this.#target.topology.name);
  }

  /**
   * Runs `action`, and again with the new masters if a failover or a slot move gets in its way.
   * @param canRetry false once repeating cannot help, whatever the masters do
   * @throws what `action` throws; Failure if the topology does not settle; Cancelled
   */
  async retryIfMastersChange<T>(
    action: (target: RestoreTarget) => Promise<T>,
    canRetry: () => boolean,
  ): Promise<T> {
    const { signal, reportStep: step } = this.scope.operation;
    for (let remainingMs = scaleTimeout(FAILOVER_WAIT_TIMEOUT_MS); ;) {
      try {
        return await action(this.#target);
      } catch (error) {
        throwIfCancelled(signal);
        if (!isTransientError(error) || !canRetry() || remainingMs <= 0) throw error;
        step(text('Waiting for the masters of {0}', this.#target.topology.name));
        const deadline = performance.now() + remainingMs;
        await this.#reconnect(deadline);
        remainingMs = deadline - performance.now();
      }
    }
  }

  async #reconnect(deadline: number): Promise<void> {
    const { monitor, operation } = this.scope;
    for (;;) {
      await cancelableDelay(RETRY_INTERVAL_MS, operation.signal);
      try {
        const masters = await findDataMasters(monitor, this.#target.topology.id);
        const target = openRestoreTarget(monitor, masters, TOPOLOGY_LAB_CLIENT_NAME);
        this.#close();
        this.#target = target;
        this.#slotLayoutKey = slotLayoutKeyOf(masters);
        return;
      } catch (error) {
        if (!isExpectedError(error) || performance.now() > deadline) throw error;
      }
    }
  }

  /** @returns the failure if a shard has no master now, or has two */
  #findMasters(): Promise<TopologyWithMasters | Failure> {
    return findDataMasters(this.scope.monitor, this.#target.topology.id).catch((error: unknown) => {
      if (error instanceof Failure) return error;
      throw error;
    });
  }

  [Symbol.dispose](): void {
    this.scope.operation.signal.removeEventListener('abort', this.#close);
    this.#close();
  }
}
