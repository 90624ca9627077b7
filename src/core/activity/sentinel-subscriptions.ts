import { errorMessage } from '../model/failure';
import type { TopologySource } from '../monitor/monitor-interfaces';
import type { ServerTarget } from '../redis/dial';
import { watchSentinelEvents } from '../redis/sentinel-events';

export type SentinelSubscriptionSource = Pick<
  TopologySource,
  'now' | 'store' | 'log' | 'isViewed' | 'targetTo'
>;

/** @param since when the subscription began, ms since 1970 */
type OnSentinelMessage = (nodeId: string, channel: string, payload: string, since: number) => void;

/** Subscribes to the sentinels of the topologies being viewed, with one connection each. */
export class SentinelSubscriptions {
  readonly #watches = new Map<string, { readonly key: string; readonly watch: { dispose(): void } }>();

  constructor(
    private readonly source: SentinelSubscriptionSource,
    private readonly onMessage: OnSentinelMessage,
  ) {}

  /** Starts and stops subscriptions to match the existing sentinels and what is being viewed. */
  sync(): void {
    const wantedTargets = new Map<string, ServerTarget>();
    for (const topology of this.source.store.topologies) {
      if (topology.shape !== 'sentinel' || !this.source.isViewed(topology.id)) continue;
      for (const { id, intendedRole: intended, container, pollResult } of topology.nodes) {
        const isUp = container ? container.state === 'running' : pollResult.kind === 'sentinel';
        if (intended !== 'sentinel' || !isUp) continue;
        const target = this.source.targetTo(id);
        if (target) wantedTargets.set(id, target);
      }
    }
    for (const [id, { key, watch }] of this.#watches) {
      if (wantedTargets.get(id)?.routesKey === key) continue;
      watch.dispose();
      this.#watches.delete(id);
    }
    for (const [id, target] of wantedTargets) {
      if (this.#watches.has(id)) continue;
      const since = this.source.now();
      const watch = watchSentinelEvents(target, {
        onMessage: (channel, payload) => this.onMessage(id, channel, payload, since),
        onError: (error) => this.source.log.debug(`events of ${target.name}: ${errorMessage(error)}`),
      });
      this.#watches.set(id, { key: target.routesKey, watch });
    }
  }

  dispose(): void {
    for (const { watch } of this.#watches.values()) watch.dispose();
    this.#watches.clear();
  }
}
