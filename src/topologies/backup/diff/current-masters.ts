import { ownSlots } from '../../../core/model/cluster-facts';
import { Failure, throwIfCancelled } from '../../../core/model/failure';
import { OWN_CLIENT_NAME } from '../../../core/model/parse/client-list';
import { text } from '../../../core/model/text';
import { runIdOf } from '../../../core/model/topology';
import { ServerError } from '../../../core/redis/reply';
import { scaled } from '../../../core/time-limits';
import { rest } from '../../../core/wait';
import { isForeseen, isServerTrouble, type Work } from '../../nodes/node-handle';
import { type DataMasters, dataMasters } from '../data-masters';
import { openTarget, type RestoreTarget } from '../restore/restore-target';

/** Keys are no longer where they were when the work began. */
export class MastersChanged extends Failure {
  constructor(topology: string) {
    super(text('The masters or slots of {0} keep changing', topology), {
      next: text('Wait until it is ready.'),
      remedies: ['retry', 'openDashboard'],
    });
  }
}

/** What servers reply during a failover or a slot move, to a command or within a script. */
const PASSING =
  /\b(MOVED|ASK|TRYAGAIN|CLUSTERDOWN|LOADING|READONLY|MASTERDOWN|UNBLOCKED|NOREPLICAS)\b|non local key|cluster is down|migrat|replica instances/;

function isPassing(error: unknown): boolean {
  if (error instanceof MastersChanged) return true;
  if (error instanceof ServerError) return PASSING.test(error.message);
  return isServerTrouble(error) || (error instanceof Failure && PASSING.test(error.why ?? ''));
}

/** Sentinels with default settings need 30 s to begin a failover. In ms. */
const SETTLED_MS = 60_000;
const RETRY_MS = 250;

const layoutOf = ({ masters }: DataMasters): string =>
  JSON.stringify(masters.map((node) => [node.id, runIdOf(node), ownSlots(node)]).sort());

/** Connections to the masters of a topology, which follow failovers and slot moves. */
export class CurrentMasters {
  #target: RestoreTarget;
  #layout: string;
  readonly #close = (): void => this.#target.close();

  /** @throws Failure if a slot has no owner */
  constructor(
    private readonly work: Work,
    found: DataMasters,
  ) {
    this.#target = openTarget(work.monitor, found, OWN_CLIENT_NAME);
    this.#layout = layoutOf(found);
    // Otherwise, a frozen server would delay a cancellation by minutes.
    work.operation.signal.addEventListener('abort', this.#close);
  }

  get target(): RestoreTarget {
    return this.#target;
  }

  /** Asks the nodes. @throws MastersChanged if a master was replaced or restarted, or if slots have moved; Failure */
  async assertUnchanged(): Promise<void> {
    const now = await this.#find();
    if (now instanceof Error || layoutOf(now) !== this.#layout)
      throw new MastersChanged(this.#target.topology.name);
  }

  /**
   * Runs `act`, and again with the new masters if a failover or a slot move gets in its way.
   * @param canRetry false once repeating cannot help, whatever the masters do
   * @throws what `act` throws; Failure if the topology does not settle; Cancelled
   */
  async retry<T>(act: (target: RestoreTarget) => Promise<T>, canRetry: () => boolean): Promise<T> {
    const { signal, step } = this.work.operation;
    for (let patienceMs = scaled(SETTLED_MS); ;) {
      try {
        return await act(this.#target);
      } catch (error) {
        throwIfCancelled(signal);
        if (!isPassing(error) || !canRetry() || patienceMs <= 0) throw error;
        step(text('Waiting for the masters of {0}', this.#target.topology.name));
        const deadline = performance.now() + patienceMs;
        await this.#reconnect(deadline);
        patienceMs = deadline - performance.now();
      }
    }
  }

  async #reconnect(deadline: number): Promise<void> {
    const { monitor, operation } = this.work;
    for (;;) {
      await rest(RETRY_MS, operation.signal);
      try {
        const found = await dataMasters(monitor, this.#target.topology.id);
        const target = openTarget(monitor, found, OWN_CLIENT_NAME);
        this.#close();
        this.#target = target;
        this.#layout = layoutOf(found);
        return;
      } catch (error) {
        if (!isForeseen(error) || performance.now() > deadline) throw error;
      }
    }
  }

  /** @returns the failure if a shard has no master now, or has two */
  #find(): Promise<DataMasters | Failure> {
    return dataMasters(this.work.monitor, this.#target.topology.id).catch((error: unknown) => {
      if (error instanceof Failure) return error;
      throw error;
    });
  }

  [Symbol.dispose](): void {
    this.work.operation.signal.removeEventListener('abort', this.#close);
    this.#close();
  }
}
