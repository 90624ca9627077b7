import { isStopped } from '../../core/model/capabilities';
import { errorMessage } from '../../core/model/failure';
import {
  type SampleTrafficOptions,
  SENDER_KEY,
  SENDER_STOPPED,
  SENDER_STOPPED_BY_RESTORE,
} from '../../core/model/sample-traffic';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';
import { expectNodeError, type KeyRouter } from './key-router';
import { randomTrafficCommand } from './sample-data';
import { checkFreeMemory } from './sample-keys';

/** Why sample traffic has ended. */
export type TrafficEnd =
  { readonly reason: SimpleEndReason } | { readonly reason: 'memory'; readonly memoryShortage: Text };

export type SimpleEndReason =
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
): Promise<TrafficEnd> {
  let dueCommands = 0;
  let lastBatchAt = performance.now();
  const sendBatch = async (): Promise<undefined> => {
    const now = performance.now();
    dueCommands += (Math.min(now - lastBatchAt, MAX_CATCH_UP_DURATION_MS) * traffic.rate) / 1000;
    lastBatchAt = now;
    if (dueCommands < 1) return;
    const commands = Array.from({ length: Math.floor(dueCommands) }, () =>
      randomTrafficCommand(traffic, Math.random),
    );
    dueCommands -= commands.length;
    const errors = (await router.send(commands)).filter((outcome) => outcome instanceof Error);
    counts.succeeded += commands.length - errors.length;
    counts.failed += errors.length;
    if (errors.length > 0) counts.lastError = errorMessage(errors.at(-1));
  };
  const timers: NodeJS.Timeout[] = [];
  router.monitor.setViewing(senderId, router.topologyId);
  try {
    return await new Promise<TrafficEnd>((resolve, reject) => {
      const resolveIfEnded = (pendingEnd: Promise<TrafficEnd | undefined>): void => {
        pendingEnd.then((ending) => ending && resolve(ending), reject);
      };
      const check = (): void => {
        resolveIfEnded(checkSender(router, senderId));
        for (const node of router.topology?.nodes ?? []) resolveIfEnded(checkNode(router, node));
      };
      timers.push(
        setInterval(() => resolveIfEnded(sendBatch()), BATCH_INTERVAL_MS),
        setInterval(check, CHECK_INTERVAL_MS),
      );
      signal.addEventListener('abort', () => resolve({ reason: 'stopped' }));
    });
  } finally {
    for (const timer of timers) clearInterval(timer);
    router.monitor.setViewing(senderId, undefined);
  }
}

async function checkSender(router: KeyRouter, senderId: string): Promise<TrafficEnd | undefined> {
  const { topology } = router;
  if (!topology) return { reason: 'topologyGone' };
  if (isStopped(topology)) return { reason: 'topologyStopped' };
  const [currentSender] = await router.send([['GET', SENDER_KEY]]);
  if (currentSender === senderId || currentSender instanceof Error) return undefined;
  if (currentSender === SENDER_STOPPED) return { reason: 'stopped' };
  if (currentSender === null) return { reason: 'keysRemoved' };
  return { reason: currentSender === SENDER_STOPPED_BY_RESTORE ? 'restore' : 'replaced' };
}

async function checkNode(router: KeyRouter, node: NodeSnapshot): Promise<TrafficEnd | undefined> {
  if (node.answer.kind !== 'data') return undefined;
  const { server, replication, cluster } = node.answer;
  try {
    if (replication.role === 'master') {
      const memoryShortage = server.maxMemory > 0 ? await checkFreeMemory(router, node) : undefined;
      return memoryShortage && { reason: 'memory', memoryShortage };
    }
    // With a connection to the replicas, dashboards still show the traffic while the only master is down.
    if (!cluster) await router.connectionTo(node).run(['ROLE']);
  } catch (error) {
    router.monitor.log.debug(`sample traffic on ${node.name}: ${errorMessage(expectNodeError(error))}`);
  }
  return undefined;
}
