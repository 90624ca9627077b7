import { isStopped } from '../../core/model/capabilities';
import { errorMessage } from '../../core/model/failure';
import { SENDER_KEY, STOPPED, STOPPED_BY_RESTORE, type Traffic } from '../../core/model/sample-traffic';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';
import { type KeyRouter, nodeError } from './key-router';
import { nextCommand } from './sample-data';
import { lackOfRoom } from './sample-keys';

/** Why sample traffic has ended. */
export type Ending = { readonly reason: PlainReason } | { readonly reason: 'memory'; readonly lack: Text };

export type PlainReason =
  'stopped' | 'keysRemoved' | 'replaced' | 'restore' | 'topologyStopped' | 'topologyGone';

export interface TrafficCounts {
  succeeded: number;
  failed: number;
  lastError?: string;
}

const BATCH_MS = 50;

const CHECK_MS = 1000;

/** After the process stood still for longer, the commands that it missed are not made up for. ms */
const CATCH_UP_MS = 500;

/**
 * Reads and writes the sample keys until there is a reason to stop. Commands that fail are counted and not repeated. No
 * batch waits for an earlier one, so a shard that is down does not hold up the others.
 * @param counts updated as replies arrive
 */
export async function sendTraffic(
  router: KeyRouter,
  sender: string,
  traffic: Traffic,
  counts: TrafficCounts,
  signal: AbortSignal,
): Promise<Ending> {
  let due = 0;
  let last = performance.now();
  const sendBatch = async (): Promise<undefined> => {
    const now = performance.now();
    due += (Math.min(now - last, CATCH_UP_MS) * traffic.rate) / 1000;
    last = now;
    if (due < 1) return;
    const commands = Array.from({ length: Math.floor(due) }, () => nextCommand(traffic, Math.random));
    due -= commands.length;
    const errors = (await router.send(commands)).filter((outcome) => outcome instanceof Error);
    counts.succeeded += commands.length - errors.length;
    counts.failed += errors.length;
    if (errors.length > 0) counts.lastError = errorMessage(errors.at(-1));
  };
  const timers: NodeJS.Timeout[] = [];
  router.monitor.attention(sender, router.topologyId);
  try {
    return await new Promise<Ending>((resolve, reject) => {
      const follow = (work: Promise<Ending | undefined>): void => {
        work.then((ending) => ending && resolve(ending), reject);
      };
      const check = (): void => {
        follow(checkSender(router, sender));
        for (const node of router.topology?.nodes ?? []) follow(checkNode(router, node));
      };
      timers.push(
        setInterval(() => follow(sendBatch()), BATCH_MS),
        setInterval(check, CHECK_MS),
      );
      signal.addEventListener('abort', () => resolve({ reason: 'stopped' }));
    });
  } finally {
    for (const timer of timers) clearInterval(timer);
    router.monitor.attention(sender, undefined);
  }
}

async function checkSender(router: KeyRouter, sender: string): Promise<Ending | undefined> {
  const { topology } = router;
  if (!topology) return { reason: 'topologyGone' };
  if (isStopped(topology)) return { reason: 'topologyStopped' };
  const [current] = await router.send([['GET', SENDER_KEY]]);
  if (current === sender || current instanceof Error) return undefined;
  if (current === STOPPED) return { reason: 'stopped' };
  if (current === null) return { reason: 'keysRemoved' };
  return { reason: current === STOPPED_BY_RESTORE ? 'restore' : 'replaced' };
}

async function checkNode(router: KeyRouter, node: NodeSnapshot): Promise<Ending | undefined> {
  if (node.answer.kind !== 'data') return undefined;
  const { server, replication, cluster } = node.answer;
  try {
    if (replication.role === 'master') {
      const lack = server.maxMemory > 0 ? await lackOfRoom(router, node) : undefined;
      return lack && { reason: 'memory', lack };
    }
    // With a connection to the replicas, dashboards still show the traffic while the only master is down.
    if (!cluster) await router.to(node).run(['ROLE']);
  } catch (error) {
    router.monitor.log.debug(`sample traffic on ${node.name}: ${errorMessage(nodeError(error))}`);
  }
  return undefined;
}
