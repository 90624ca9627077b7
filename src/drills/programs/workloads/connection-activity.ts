import type { ClientListEntry, CommandCount } from '../../../core/model/parse/client-list';
import { KNOWN_BLOCKING_COMMANDS } from '../../../core/model/parse/command-flags';
import { bullQueueOf } from '../bullmq';
import { type CounterDelta, isSetupOrHealthCommand, type NodeSample } from './node-sample';

/** The name of the group of a program's connections that receive messages of channels. */
export const SUBSCRIBER_CONNECTION_GROUP = ' subscription';

/** A sample, with what earlier samples have shown about its connections. */
export interface IndexedNodeSample extends NodeSample {
  readonly clientsById: ReadonlyMap<string, ClientListEntry>;
  readonly everServedClientIds: Set<string>;
}

interface ConnectionGroupUsage {
  /** Undefined if the server does not count commands for each connection. */
  readonly commandCount: number | undefined;
  /** How many of the connections have been served at some time. */
  readonly peakConnections: number;
}

/**
 * Whether a connection has just been used for work. Servers subtract whole seconds, so a connection that was used a
 * millisecond ago is listed as idle for a second if a new second has just begun.
 */
export const isClientActive = ({ kind, command, idleSeconds }: ClientListEntry): boolean =>
  kind !== 'subscriber' && idleSeconds <= 1 && !isSetupOrHealthCommand(command);

/** Whether a connection waits for data, or has just done so. A worker of BullMQ leaves it unused while it has jobs. */
export const isConsumerClient = (
  { name, command, isBlocked: blocked, idleSeconds }: ClientListEntry,
  { isMaster, blockingCommands: waiting = KNOWN_BLOCKING_COMMANDS }: NodeSample,
): boolean =>
  waiting.has(command) && (blocked || (isMaster && (idleSeconds <= 1 || bullQueueOf(name) !== undefined)));

/**
 * Commands per second. Connections that wait for data are left out: they are served all the time, however seldom they
 * send a command.
 */
export const usualCommandRate = (
  clients: readonly ClientListEntry[],
  { blockingCommands: waiting = KNOWN_BLOCKING_COMMANDS }: NodeSample,
): number =>
  clients
    .filter(({ kind, command }) => kind !== 'subscriber' && !waiting.has(command))
    .reduce((sum, { commandCount: commands = 0, ageSeconds }) => sum + commands / Math.max(1, ageSeconds), 0);

/**
 * Returns the groups of a program's connections that a node has served since the last sample, and whether it refused a
 * connection's commands.
 */
export function findServedConnectionGroups(
  clients: readonly ClientListEntry[],
  sample: IndexedNodeSample,
  previousSample: IndexedNodeSample | undefined,
  counterDelta: CounterDelta | undefined,
): { parts: Map<string, ConnectionGroupUsage>; isRefused: boolean } {
  const usageByGroup = new Map<string, ConnectionGroupUsage>();
  const servedGroups = new Set<string>();
  let isRefused = false;
  for (const client of clients) {
    const previousClient = previousSample?.clientsById.get(client.id);
    const counts =
      counterDelta && (counterDelta.commands.get(client.command) ?? { executed: 0, refusedOrFailed: 0 });
    const outcome = clientOutcomeOf(client, previousClient, counts, sample);
    const connectionGroup = client.kind === 'subscriber' ? SUBSCRIBER_CONNECTION_GROUP : client.name;
    if (outcome === 'served') {
      servedGroups.add(connectionGroup);
      sample.everServedClientIds.add(client.id);
    }
    isRefused ||= outcome === 'refused';
    const usageSoFar = usageByGroup.get(connectionGroup) ?? { commandCount: 0, peakConnections: 0 };
    usageByGroup.set(connectionGroup, {
      commandCount:
        usageSoFar.commandCount === undefined || client.commandCount === undefined
          ? undefined
          : usageSoFar.commandCount +
            Math.max(0, client.commandCount - (previousClient?.commandCount ?? client.commandCount)),
      peakConnections: usageSoFar.peakConnections + Number(sample.everServedClientIds.has(client.id)),
    });
  }
  return { parts: new Map([...usageByGroup].filter(([part]) => servedGroups.has(part))), isRefused };
}

/**
 * Returns whether a connection was served or refused since the last sample. Servers that count the commands of each
 * connection tell directly. On others, a connection was served if it was used in the last second and its node executed
 * the command that it sent last. A replica's counter also includes the writes that it received from its master, so on a
 * replica a refusal of that command decides.
 */
function clientOutcomeOf(
  client: ClientListEntry,
  previousClient: ClientListEntry | undefined,
  counts: CommandCount | undefined,
  { isMaster, blockingCommands: waiting = KNOWN_BLOCKING_COMMANDS }: NodeSample,
): 'served' | 'refused' | undefined {
  const isReplica = !isMaster;
  const { kind, isBlocked: blocked, command, idleSeconds, commandCount: commands } = client;
  // A write that is held back during a failover is blocked too.
  if (kind === 'subscriber' || (blocked && waiting.has(command))) return 'served';
  // A worker of BullMQ leaves this connection unused for as long as it has jobs.
  if (bullQueueOf(client.name) && waiting.has(command) && !isReplica && !counts?.refusedOrFailed)
    return 'served';
  if (!isClientActive(client)) return undefined;
  // The first sample of a node has nothing to compare with.
  if (!counts) return 'served';
  const { executed: done, refusedOrFailed: refused } = counts;
  // A command just before a second ends is seen only by the drop in idle time.
  const wasJustUsed = idleSeconds === 0 || idleSeconds < (previousClient?.idleSeconds ?? 0);
  if (commands !== undefined && previousClient?.commandCount !== undefined) {
    if (commands > previousClient.commandCount && (refused === 0 || done > 0)) return 'served';
  } else if (wasJustUsed && done > 0 && !(isReplica && refused > 0)) return 'served';
  return wasJustUsed && refused > 0 ? 'refused' : undefined;
}
