/** Deals with the commands whose server the text does not name. In a text about several, `127.0.0.1:6379` is each in turn. */

import { groupBy } from '../../core/model/util/collections';
import { hostArgIndex } from '../console/addresses';
import { parseClusterToolLine } from '../console/cluster-tool-command';
import { isCommand } from '../console/typed-command';
import {
  type Alias,
  type AliasFact,
  aliasOfAddress,
  isLocalOrNoHost,
  isSentinelPort,
  isUnparsedAlias,
  splitAlias,
  unnamedAlias,
} from './aliases';
import { DEFAULT_ADDRESS, IMPLIED_SERVER } from './author-session';
import { headingAlias, type TutorialRole } from './headings';
import { masterNamedBy, mayBeNoCommand, type PastedCommand } from './pasted-command';

/** For all other commands, one node of a cluster is as good as another. */
const NODE_SPECIFIC_COMMAND_PATTERN =
  /^(?:cluster (?!info|nodes|slots|shards|keyslot)|shutdown|debug|config|flush|keys|scan|dbsize|role|info(?! cluster))/i;

/** A role, a port or an address. A text without any may well have one server, which is then the console's. */
const SERVER_HINT_PATTERN = /[主从]|master|primary|slave|replica(?!t)|\b[67]\d{3}\b|\d\.\d+\.\d+\.\d/i;

const isDefault = (server: Alias | undefined): boolean =>
  server === IMPLIED_SERVER || server === DEFAULT_ADDRESS;

const isOtherPort = (alias: Alias = ''): boolean =>
  /^:\d/.test(alias) && alias !== DEFAULT_ADDRESS && !isSentinelPort(splitAlias(alias).port);

/** @param firstInterruptionIndex the position of the first command after a server was stopped */
export function placeUnnamedCommands(
  rawCommands: readonly PastedCommand[],
  facts: readonly AliasFact[],
  firstInterruptionIndex: number,
): PastedCommand[] {
  const commands = markSampleCommands(resolveSharedPorts(rawCommands), facts);
  const isUnnamed = createUnnamedPredicate(commands, facts);
  // The default address stands for a server of its own only next to other addresses.
  const hasAddresses = commands.some(
    ({ server = '', args }) =>
      /^:\d/.test(server) || (!isCommand(args, 'CLUSTER') && hostArgIndex(args) !== undefined),
  );
  const placed = commands.map((command, i): PastedCommand => {
    const { server, form, line } = command;
    // After a failover, the sentinels have written such lines.
    if (i >= firstInterruptionIndex && form === 'config' && !server && masterNamedBy(command))
      return { ...command, server: unnamedAlias(line, i + 1) };
    return server === IMPLIED_SERVER
      ? { ...command, server: hasAddresses ? DEFAULT_ADDRESS : undefined }
      : command;
  });
  const firstWiringIndex = commands.findIndex(masterNamedBy);
  const promotionIndex = commands.findIndex(({ args }) => isCommand(args, 'REPLICAOF NO', 'SLAVEOF NO'));
  const roleChangeIndex =
    promotionIndex < 0 ? firstInterruptionIndex : Math.min(promotionIndex + 1, firstInterruptionIndex);
  const hasNamedReplicas = commands.some((one) => masterNamedBy(one) && one.server && !isUnnamed(one));
  const unnamed = commands.flatMap((command, at) => (isUnnamed(command) ? { ...command, at } : []));
  let replicaNumber = 0;
  for (const visit of groupBy(unnamed, (one) => one.visit).flatMap(splitMixedVisit)) {
    const [{ at, args, visit: { intro, role: headingRole } = {}, server }] = visit;
    // Until the text has connected them, its replicas are all alike.
    const isJoining = visit.some(masterNamedBy) && headingRole !== 'master' && at < roleChangeIndex;
    let placement: Partial<PastedCommand> = {
      server: unnamedAlias(intro ?? args[0] ?? '', at + 1),
      role: roleOfVisit(visit, at < firstWiringIndex, at >= roleChangeIndex),
    };
    if (isJoining && !server && visit.length === 1 && commands.length > 1) placement = { form: 'config' };
    else if (isJoining && !hasNamedReplicas)
      placement = {
        server: `replica${++replicaNumber}`,
        ...(visit.length === commands.length && { isOfAnyReplica: true }),
      };
    for (const one of visit) placed[one.at] = { ...one, ...placement };
  }
  return placed;
}

/** The names that answer as master and as replica with no change in between, such as that of a container on each machine. */
export function findSharedAliases(
  commands: readonly PastedCommand[],
  firstInterruptionIndex: number,
): ReadonlySet<Alias | undefined> {
  const beforeInterruption = commands.slice(0, firstInterruptionIndex);
  const named = beforeInterruption
    .slice(beforeInterruption.findLastIndex(changesRole) + 1)
    .filter(({ server = ':' }) => !server.includes(':'));
  return new Set(
    groupBy(named, ({ server }) => server).flatMap((serverCommands) =>
      rolesIn(serverCommands).length > 1 ? [serverCommands[0].server] : [],
    ),
  );
}

function createUnnamedPredicate(
  commands: readonly PastedCommand[],
  facts: readonly AliasFact[],
): (command: PastedCommand) => boolean {
  const replicaOfCommands = commands.filter(masterNamedBy);
  const isOneMachine =
    replicaOfCommands.length > 0
      ? replicaOfCommands.some((one) => masterNamedBy(one)?.startsWith(':') || isOtherPort(one.server))
      : commands.some(({ server, args }) =>
          isCommand(args, 'SENTINEL')
            ? isCommand(args, 'SENTINEL MONITOR') && isLocalOrNoHost(args[3])
            : isOtherPort(server),
        );
  const isOneOfSeveral = ({ visit }: PastedCommand): boolean => SERVER_HINT_PATTERN.test(visit?.intro ?? '');
  const showsSeveral =
    replicaOfCommands.length > 0 || commands.some((one) => !mayBeNoCommand(one) && isOneOfSeveral(one));
  const isPublished = facts.some(({ aliases }) => aliases.includes(DEFAULT_ADDRESS));
  const isCluster =
    replicaOfCommands.length === 0 &&
    commands.some(({ args }) => isCommand(args, 'CLUSTER') || parseClusterToolLine(args));
  return (command) => {
    const { server, visit, args, line, form, mayHaveMoved, isAtDefault, doubt } = command;
    if (!visit || doubt === 'sample' || isCommand(args, 'SENTINEL', 'INFO SENTINEL', 'AUTH')) return false;
    if (isCluster && !NODE_SPECIFIC_COMMAND_PATTERN.test(line)) return false;
    const hasSeveral = showsSeveral || isOneOfSeveral(command);
    if (!server) return hasSeveral;
    if (!isDefault(server)) return mayHaveMoved === true && !(isUnparsedAlias(server) && visit.isOpened);
    if (replicaOfCommands.length === 0 && server === DEFAULT_ADDRESS && !mayHaveMoved) return false;
    const isCalled = form === 'shell' || visit.isOpened;
    if (isOneMachine) return mayHaveMoved === true && !isAtDefault && !isCalled;
    return hasSeveral && !(isPublished && isCalled && !masterNamedBy(command));
  };
}

const rolesIn = (commands: readonly PastedCommand[]): TutorialRole[] => [
  ...new Set(commands.flatMap(({ shownRole }) => shownRole ?? [])),
];

const changesRole = ({ args }: PastedCommand): boolean => isCommand(args, 'REPLICAOF', 'SLAVEOF');

/** Commands that cannot all have run on one server count one by one. */
function splitMixedVisit<T extends PastedCommand>(visit: readonly [T, ...T[]]): (readonly [T, ...T[]])[] {
  const changes = visit.filter(changesRole);
  const isRepeated = changes.some(({ line }, i) => line === changes[i - 1]?.line);
  return isRepeated || (changes.length === 0 && rolesIn(visit).length > 1)
    ? visit.map((one) => [one])
    : [visit];
}

/** The role that the replies show, or that is the heading. Undefined if they disagree. */
function roleOfVisit(
  visit: readonly PastedCommand[],
  isUnwired: boolean,
  hasChanged: boolean,
): TutorialRole | undefined {
  const headingRole = visit[0]?.visit?.role;
  if (visit.some(masterNamedBy)) return undefined;
  if (visit.some(changesRole)) return hasChanged ? undefined : 'replica';
  // Every server is a master before it is connected.
  if (isUnwired) return headingRole === 'master' ? headingRole : undefined;
  const [replyRole] = rolesIn(visit);
  // After a failover, “the master” may be the old or the new one.
  if (!replyRole) return hasChanged ? undefined : headingRole;
  return (headingRole ?? replyRole) === replyRole ? replyRole : undefined;
}

/** Marks each REPLICAOF that has no server, and whose master the rest of the text does not have. */
function markSampleCommands(
  commands: readonly PastedCommand[],
  facts: readonly AliasFact[],
): readonly PastedCommand[] {
  const namedMasters = new Set(commands.map(masterNamedBy));
  // A sample above the master's file looks like a part of it.
  const isOwned = ({ server, form }: PastedCommand): boolean =>
    server !== undefined && !(form === 'config' && namedMasters.has(server));
  const masters = commands.flatMap((one) => (isOwned(one) && masterNamedBy(one)) || []);
  if (masters.length === 0) return commands;
  const knownAliases = new Set([
    ...masters,
    ...commands.map(({ server }) => server),
    ...facts.flatMap(({ subject, aliases }) => [subject, ...aliases]),
  ]);
  return commands.map((command) => {
    const master = masterNamedBy(command);
    return master && !knownAliases.has(master) ? { ...command, doubt: 'sample' } : command;
  });
}

/** A port that several machines of a cluster have does not name a server. */
function resolveSharedPorts(commands: readonly PastedCommand[]): PastedCommand[] {
  const calls = commands.flatMap(({ args }) => parseClusterToolLine(args) ?? []);
  const createAliases = (calls.findLast(({ action }) => action === 'create')?.addresses ?? []).map(
    aliasOfAddress,
  );
  return commands.map((command, i) => {
    const { server = '', line } = command;
    const { name, port } = splitAlias(server);
    if (port === undefined || !/^[:<]/.test(server) || createAliases.includes(server)) return command;
    const aliasesWithPort = createAliases.filter((one) => one.endsWith(`:${port}`) && !one.startsWith(':'));
    // A port that only one machine has is already one of its aliases.
    if (aliasesWithPort.length < (name ? 1 : 2)) return command;
    const machine = splitAlias(headingAlias(command.visit?.intro ?? '') ?? '').name;
    if (aliasesWithPort.includes(`${machine}:${port}`)) return { ...command, server: `${machine}:${port}` };
    const fitsAnyNode =
      !NODE_SPECIFIC_COMMAND_PATTERN.test(line) && !/master|primary|slave|replica/i.test(name);
    return {
      ...command,
      server: fitsAnyNode ? aliasesWithPort[0] : unnamedAlias(`${port}> ${command.args[0]}`, i + 1),
    };
  });
}
