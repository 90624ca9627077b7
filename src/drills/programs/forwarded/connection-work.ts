import type { CommandCount, ListedClient } from '../../../core/model/parse/client-list';
import { KNOWN_WAITING } from '../../../core/model/parse/command-flags';
import { bullQueueOf } from '../bullmq';
import { type CounterDelta, isUpkeep, type NodeSample } from '../sampled/node-sample';

/** The part of a program that is connected to receive messages of channels. */
export const SUBSCRIPTION = ' subscription';

/** A sample, and what earlier ones have shown about its connections. */
export interface KnownSample extends NodeSample {
  readonly byId: ReadonlyMap<string, ListedClient>;
  /** Ids of the connections that have been served. */
  readonly used: Set<string>;
}

interface Work {
  /** Undefined if the server does not count them for each connection. */
  readonly commands: number | undefined;
  /** How many of the connections have been served at some time. */
  readonly connections: number;
}

/**
 * Whether a connection has just been used for work. Servers subtract whole seconds, so one that was used a millisecond ago
 * has been idle for a second if a new one has just begun.
 */
export const isActive = ({ kind, command, idleSeconds }: ListedClient): boolean =>
  kind !== 'subscriber' && idleSeconds <= 1 && !isUpkeep(command);

/** Whether a connection waits for data, or has just done so. A worker of BullMQ leaves it unused while it has jobs. */
export const isConsumer = (
  { name, command, blocked, idleSeconds }: ListedClient,
  { isMaster, waiting = KNOWN_WAITING }: NodeSample,
): boolean =>
  waiting.has(command) && (blocked || (isMaster && (idleSeconds <= 1 || bullQueueOf(name) !== undefined)));

/** Commands per second. Whoever waits for data is served all the time, however seldom it sends a command. */
export const usualRate = (
  clients: readonly ListedClient[],
  { waiting = KNOWN_WAITING }: NodeSample,
): number =>
  clients
    .filter(({ kind, command }) => kind !== 'subscriber' && !waiting.has(command))
    .reduce((sum, { commands = 0, ageSeconds }) => sum + commands / Math.max(1, ageSeconds), 0);

/** The parts of a program that a node has served since the last sample, and whether it refused a connection's commands. */
export function whatTheyDid(
  clients: readonly ListedClient[],
  now: KnownSample,
  before: KnownSample | undefined,
  growth: CounterDelta | undefined,
): { parts: Map<string, Work>; isRefused: boolean } {
  const all = new Map<string, Work>();
  const served = new Set<string>();
  let isRefused = false;
  for (const client of clients) {
    const earlier = before?.byId.get(client.id);
    const counts = growth && (growth.commands.get(client.command) ?? { done: 0, refused: 0 });
    const did = whatItDid(client, earlier, counts, now);
    const part = client.kind === 'subscriber' ? SUBSCRIPTION : client.name;
    if (did === 'served') {
      served.add(part);
      now.used.add(client.id);
    }
    isRefused ||= did === 'refused';
    const sum = all.get(part) ?? { commands: 0, connections: 0 };
    all.set(part, {
      commands:
        sum.commands === undefined || client.commands === undefined
          ? undefined
          : sum.commands + Math.max(0, client.commands - (earlier?.commands ?? client.commands)),
      connections: sum.connections + Number(now.used.has(client.id)),
    });
  }
  return { parts: new Map([...all].filter(([part]) => served.has(part))), isRefused };
}

/**
 * What a connection did since the last sample. Servers that count the commands of each connection tell directly. On others,
 * a connection was served if it was used in the last second and its node executed the command that it sent last. The
 * count of a replica also has the writes that it received from its master, so there a refusal of that command decides.
 */
function whatItDid(
  client: ListedClient,
  earlier: ListedClient | undefined,
  counts: CommandCount | undefined,
  { isMaster, waiting = KNOWN_WAITING }: NodeSample,
): 'served' | 'refused' | undefined {
  const isReplica = !isMaster;
  const { kind, blocked, command, idleSeconds, commands } = client;
  // A write that is held back during a failover is blocked too.
  if (kind === 'subscriber' || (blocked && waiting.has(command))) return 'served';
  // A worker of BullMQ leaves this connection unused for as long as it has jobs.
  if (bullQueueOf(client.name) && waiting.has(command) && !isReplica && !counts?.refused) return 'served';
  if (!isActive(client)) return undefined;
  // The first sample of a node has nothing to compare with.
  if (!counts) return 'served';
  const { done, refused } = counts;
  // A command just before a second ends is seen only by the drop in idle time.
  const isFresh = idleSeconds === 0 || idleSeconds < (earlier?.idleSeconds ?? 0);
  if (commands !== undefined && earlier?.commands !== undefined) {
    if (commands > earlier.commands && (refused === 0 || done > 0)) return 'served';
  } else if (isFresh && done > 0 && !(isReplica && refused > 0)) return 'served';
  return isFresh && refused > 0 ? 'refused' : undefined;
}
