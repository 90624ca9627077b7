import { areAllNodesStopped } from '../../core/model/container-capabilities';
import { errorMessage } from '../../core/model/failure';
import {
  type SampleTrafficOptions,
  TRAFFIC_SENDER_ID_KEY,
  TRAFFIC_STOPPED_BY_RESTORE_VALUE,
  TRAFFIC_STOPPED_VALUE,
} from '../../core/model/sample-traffic';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';
import { type KeyRouter, rethrowIfUnexpected } from './key-router';
import { randomTrafficCommand } from './sample-data';
import { findMemoryShortage } from './sample-keys';

/** Why sample traffic has ended. */
export type TrafficEndCause =
  | { readonly reason: TrafficEndReasonWithoutDetails }
  | { readonly reason: 'memory'; readonly memoryShortage: Text };

export type TrafficEndReasonWithoutDetails =
  'stopped' | 'keysRemoved' | 'replaced' | 'restore' | 'topologyStopped' | 'topologyGone';

export interface TrafficCounts {
  succeeded: number;
  failed: number;
  lastError?: string;
}

const BATCH_INTERVAL_MS = 50;

const CHECK_INTERVAL_MS = 1000;

/** If the process was stalled for longer than this, the commands that it missed are not sent afterwards. */
const MAX_CATCH_UP_DURATION_MS = 500;

/**
 * Reads and writes the sample keys until there is a reason to stop. Commands that fail are counted and not repeated. No
 * batch waits for an earlier one, so a shard that is down does not hold up the others.
 * @param counts updated as replies arrive
 */
export async function sendTraffic(
  router: KeyRouter,
  senderId: string,
  traffic: SampleTrafficOptions,
  counts: TrafficCounts,
  signal: AbortSignal,
): Promise<TrafficEndCause> {
  let dueCommandCount = 0;
  let lastBatchAt = performance.now();
  const sendBatch = async (): Promise<undefined> => {
    const now = performance.now();
    dueCommandCount += (Math.min(now - lastBatchAt, MAX_CATCH_UP_DURATION_MS) * traffic.rate) / 1000;
    lastBatchAt = now;
    if (dueCommandCount < 1) return;
    const commands = Array.from({ length: Math.floor(dueCommandCount) }, () =>
      randomTrafficCommand(traffic, Math.random),
    );
    dueCommandCount -= commands.length;
    const errors = (await router.send(commands)).filter((outcome) => outcome instanceof Error);
    counts.succeeded += commands.length - errors.length;
    counts.failed += errors.length;
    if (errors.length > 0) counts.lastError = errorMessage(errors.at(-1));
  };
  const timers: NodeJS.Timeout[] = [];
  router.monitor.setViewing(senderId, router.topologyId);
  try {
    return await new Promise<TrafficEndCause>((resolve, reject) => {
      const resolveIfEnded = (pendingEnd: Promise<TrafficEndCause | undefined>): void => {
        pendingEnd.then((ending) => ending && resolve(ending), reject);
      };
      const checkEndConditions = (): void => {
        resolveIfEnded(findReasonToStopSender(router, senderId));
        for (const node of router.topology?.nodes ?? [])
          resolveIfEnded(checkMasterMemoryOrConnectReplica(router, node));
      };
      timers.push(
        setInterval(() => resolveIfEnded(sendBatch()), BATCH_INTERVAL_MS),
        setInterval(checkEndConditions, CHECK_INTERVAL_MS),
      );
      signal.addEventListener('abort', () => resolve({ reason: 'stopped' }));
    });
  } finally {
    for (const timer of timers) clearInterval(timer);
    router.monitor.setViewing(senderId, undefined);
  }
}

async function findReasonToStopSender(
  router: KeyRouter,
  senderId: string,
): Promise<TrafficEndCause | undefined> {
  const { topology } = router;
  if (!topology) return { reason: 'topologyGone' };
  if (areAllNodesStopped(topology)) return { reason: 'topologyStopped' };
  const [currentSender] = await router.send([['GET', TRAFFIC_SENDER_ID_KEY]]);
  if (currentSender === senderId || currentSender instanceof Error) return undefined;
  if (currentSender === TRAFFIC_STOPPED_VALUE) return { reason: 'stopped' };
  if (currentSender === null) return { reason: 'keysRemoved' };
  return { reason: currentSender === TRAFFIC_STOPPED_BY_RESTORE_VALUE ? 'restore' : 'replaced' };
}

async function checkMasterMemoryOrConnectReplica(
  router: KeyRouter,
  node: NodeSnapshot,
): Promise<TrafficEndCause | undefined> {
  if (node.pollResult.kind !== 'data') return undefined;
  const { server, replication, cluster } = node.pollResult;
  try {
    if (replication.role === 'master') {
      const memoryShortage = server.maxMemory > 0 ? await findMemoryShortage(router, node) : undefined;
      return memoryShortage && { reason: 'memory', memoryShortage };
    }
    // With a connection to the replicas, dashboards still show the traffic while the only master is down.
    if (!cluster) await router.connectionTo(node).run(['ROLE']);
  } catch (error) {
    router.monitor.log.debug(`sample traffic on ${node.name}: ${errorMessage(rethrowIfUnexpected(error))}`);
  }
  return undefined;
}
