import { errorMessage, Failure } from '../../core/model/failure';
import { parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { NoRouteError } from '../../core/redis/dial';
import { ConnectionLostError, ServerError, withReplyTimeout } from '../../core/redis/reply';
import { poll } from '../../core/wait';
import { awaitAllThenThrow } from '../../topologies/nodes/wait';
import { FAULT_DEFINITIONS, faultDisconnectsNode } from '../faults/faults';
import { runBlockingScript } from '../faults/scripts';
import { DrillClientConnections, WRITE_GAP_TOLERANCE_MS } from './drill-client';
import type { DrillPlan } from './plan-drill';
import { unresponsiveBeforeFaultHandler } from './read-drill-settings';

/** A server that does not reply for this long is silent. A bad connection is only away for a second. */
const UNRESPONSIVE_TIMEOUT_MS = 500;

const REPLY_TIMEOUT_MS = 5000;

/** How long a fault may take to show after the engine or the server has accepted it. */
const EFFECT_TIMEOUT_MS = 5000;

/** This is longer than any drill. */
const PENDING_PING_TIMEOUT_MS = 3_600_000;

/**
 * Observes on the servers themselves that a fault takes effect. Without that, clients that noticed nothing prove
 * nothing.
 */
export class FaultVerifier {
  readonly #monitor: RedisServerAccess;
  readonly #plan: DrillPlan;
  readonly #nodes: readonly NodeSnapshot[];
  readonly #connections: DrillClientConnections;
  readonly #runIds = new Map<NodeSnapshot, string | undefined>();
  /** A node that replied after it had fallen silent. */
  #returnedNode: NodeSnapshot | undefined;

  constructor(monitor: RedisServerAccess, { nodes }: TopologySnapshot, plan: DrillPlan) {
    this.#monitor = monitor;
    this.#plan = plan;
    this.#nodes = nodes.filter(
      (node) =>
        node.id === plan.victim.id || (plan.otherAffectedNodeIds.includes(node.id) && observedRole(node)),
    );
    this.#connections = new DrillClientConnections(monitor, !faultDisconnectsNode(plan.fault));
  }

  /** Connects before the fault, so that silence can only be its effect. @throws Failure */
  async open(): Promise<void> {
    for (const node of this.#nodes) {
      const info = await this.#queryInfo(node, 'server').catch(unresponsiveBeforeFaultHandler(node.name));
      this.#runIds.set(node, info.get('run_id'));
    }
  }

  /** Waits until the fault shows on every affected node. @throws Failure if it does not; Cancelled */
  async confirm(signal: AbortSignal): Promise<void> {
    await awaitAllThenThrow(
      this.#nodes.map(async (node) => {
        const pollOptions = { timeoutMs: EFFECT_TIMEOUT_MS, intervalMs: 50, signal };
        const effect = await poll(
          () => this.#checkEffect(node),
          (result) => result === true,
          pollOptions,
        );
        if (effect !== true)
          throw inconclusiveFailure(
            text('The drill proves nothing: its fault had no effect on {0}', node.name),
            effect,
          );
      }),
    );
  }

  /** @throws Failure if somebody else has ended the fault, which makes the outage look shorter than it would be */
  assertFaultStillActive(): void {
    if (this.#returnedNode && !FAULT_DEFINITIONS[this.#plan.fault].endsByItself)
      throw inconclusiveFailure(
        text(
          'The drill proves nothing: {0} came back before the drill ended the fault',
          this.#returnedNode.name,
        ),
      );
  }

  close(): void {
    this.#connections.close();
  }

  #checkEffect(node: NodeSnapshot): Promise<true | string> {
    return FAULT_DEFINITIONS[this.#plan.fault].checkEffect({
      checkExited: () => this.#checkExited(node),
      checkUnresponsive: () => this.#checkUnresponsive(node),
      checkSlowedBy: (scriptMs) => this.#checkSlow(node, scriptMs),
      info: (section) => this.#queryInfo(node, section),
    });
  }

  async #checkExited(node: NodeSnapshot): Promise<true | string> {
    try {
      const runId = (await this.#queryInfo(node, 'server', UNRESPONSIVE_TIMEOUT_MS)).get('run_id');
      return runId !== this.#runIds.get(node) || 'the same server process still replies';
    } catch (error) {
      // A reply that is merely late does not show that the process is gone.
      const isGone = error instanceof NoRouteError || error instanceof ConnectionLostError;
      return isGone || errorMessage(error);
    }
  }

  async #checkUnresponsive(node: NodeSnapshot): Promise<true | string> {
    const pingAnswered = this.#connections.run(node, ['PING'], PENDING_PING_TIMEOUT_MS).then(
      () => true,
      (error: unknown) => error instanceof ServerError && error.code !== 'BUSY',
    );
    if (await withReplyTimeout(UNRESPONSIVE_TIMEOUT_MS, pingAnswered).catch(() => false))
      return 'it still replies';
    void pingAnswered.then((isBack) => {
      if (isBack) this.#returnedNode = node;
    });
    return true;
  }

  async #checkSlow(node: NodeSnapshot, scriptMs: number): Promise<true | string> {
    let isOver = false;
    let longestMs = 0;
    const measure = async (): Promise<void> => {
      while (!isOver) {
        const sentAt = performance.now();
        await this.#connections.run(node, ['PING'], 3 * REPLY_TIMEOUT_MS);
        longestMs = Math.max(longestMs, performance.now() - sentAt);
      }
    };
    const script = runBlockingScript(this.#monitor, this.#plan.victim, scriptMs).finally(() => {
      isOver = true;
    });
    await awaitAllThenThrow([script, measure()]);
    return longestMs >= WRITE_GAP_TOLERANCE_MS || `it replies within ${Math.ceil(longestMs)} ms`;
  }

  async #queryInfo(
    node: NodeSnapshot,
    section: string,
    timeoutMs = REPLY_TIMEOUT_MS,
  ): Promise<ReadonlyMap<string, string>> {
    return parseInfo(String(await this.#connections.run(node, ['INFO', section], timeoutMs)));
  }
}

const inconclusiveFailure = (what: Text, why?: string): Failure =>
  new Failure(what, {
    why,
    next: text(
      'Make sure that nothing else controls the node and run the drill again, or choose another fault.',
    ),
    remedies: ['retry'],
  });
