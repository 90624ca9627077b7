/** Deals with the commands whose server the text does not name. In a text about several, `127.0.0.1:6379` is each in turn. */

import { groupBy } from '../../core/model/util/collections';
import { hostArgIndex } from '../console/addresses';
import { parseClusterToolLine } from '../console/cluster-tool-command';
import { matchesCommandName } from '../console/typed-command';
import {
  isLocalOrNoHost,
  isPlaceholderAlias,
  isSentinelPort,
  type PastedServerAlias,
  placeholderAliasForUnnamedServer,
  type ServerAliasGroup,
  serverAliasForAddressText,
  splitServerAlias,
} from './aliases';
import { DEFAULT_ADDRESS_ALIAS, DEFAULT_CLI_SERVER_ALIAS } from './author-tracker';
import { serverAliasInHeading, type TutorialRole } from './headings';
import { mayNotBeCommand, type PastedCommand, replicaOfMasterAlias } from './pasted-command';

/** For all other commands, one node of a cluster is as good as another. */
const NODE_SPECIFIC_COMMAND_PATTERN =
  /^(?:cluster (?!info|nodes|slots|shards|keyslot)|shutdown|debug|config|flush|keys|scan|dbsize|role|info(?! cluster))/i;

/** A role, a port or an address. A text without any may well have one server, which is then the console's. */
const SERVER_HINT_PATTERN = /[主从]|master|primary|slave|replica(?!t)|\b[67]\d{3}\b|\d\.\d+\.\d+\.\d/i;

const isDefaultServerAlias = (server: PastedServerAlias | undefined): boolean =>
  server === DEFAULT_CLI_SERVER_ALIAS || server === DEFAULT_ADDRESS_ALIAS;

const isNonDefaultDataPortAlias = (alias: PastedServerAlias = ''): boolean =>
  /^:\d/.test(alias) && alias !== DEFAULT_ADDRESS_ALIAS && !isSentinelPort(splitServerAlias(alias).port);

/** @param firstInterruptionIndex the position of the first command after a server was stopped */
export function assignServersToUnnamedCommands(
  rawCommands: readonly PastedCommand[],
  aliasGroups: readonly ServerAliasGroup[],
  firstInterruptionIndex: number,
): PastedCommand[] {
  const commands = flagSyntaxExamples(resolveSharedPorts(rawCommands), aliasGroups);
  const isUnnamed = createUnnamedPredicate(commands, aliasGroups);
  // The default address stands for a server of its own only next to other addresses.
  const hasAddresses = commands.some(
    ({ server = '', args }) =>
      /^:\d/.test(server) || (!matchesCommandName(args, 'CLUSTER') && hostArgIndex(args) !== undefined),
  );
  const assignedCommands = commands.map((command, i): PastedCommand => {
    const { server, sourceForm, line } = command;
    // After a failover, the sentinels have written such lines.
    if (i >= firstInterruptionIndex && sourceForm === 'config' && !server && replicaOfMasterAlias(command))
      return { ...command, server: placeholderAliasForUnnamedServer(line, i + 1) };
    return server === DEFAULT_CLI_SERVER_ALIAS
      ? { ...command, server: hasAddresses ? DEFAULT_ADDRESS_ALIAS : undefined }
      : command;
  });
  const firstReplicaOfIndex = commands.findIndex(replicaOfMasterAlias);
  const promotionIndex = commands.findIndex(({ args }) =>
    matchesCommandName(args, 'REPLICAOF NO', 'SLAVEOF NO'),
  );
  const roleChangeIndex =
    promotionIndex < 0 ? firstInterruptionIndex : Math.min(promotionIndex + 1, firstInterruptionIndex);
  const hasNamedReplicas = commands.some((one) => replicaOfMasterAlias(one) && one.server && !isUnnamed(one));
  const unnamedCommands = commands.flatMap((command, at) => (isUnnamed(command) ? { ...command, at } : []));
  let replicaNumber = 0;
  for (const sectionCommands of groupBy(unnamedCommands, (one) => one.section).flatMap(
    splitMultiServerSection,
  )) {
    const [{ at, args, section: { introLine, role: headingRole } = {}, server }] = sectionCommands;
    // Until the text has connected them, its replicas are all alike.
    const becomesReplica =
      sectionCommands.some(replicaOfMasterAlias) && headingRole !== 'master' && at < roleChangeIndex;
    let serverAssignment: Partial<PastedCommand> = {
      server: placeholderAliasForUnnamedServer(introLine ?? args[0] ?? '', at + 1),
      unnamedServerRole: roleOfSection(sectionCommands, at < firstReplicaOfIndex, at >= roleChangeIndex),
    };
    if (becomesReplica && !server && sectionCommands.length === 1 && commands.length > 1)
      serverAssignment = { sourceForm: 'config' };
    else if (becomesReplica && !hasNamedReplicas)
      serverAssignment = {
        server: `replica${++replicaNumber}`,
        ...(sectionCommands.length === commands.length && { isForAnyReplica: true }),
      };
    for (const one of sectionCommands) assignedCommands[one.at] = { ...one, ...serverAssignment };
  }
  return assignedCommands;
}

/** The names that answer as master and as replica with no change in between, such as that of a container on each machine. */
export function findAliasesOfSeveralServers(
  commands: readonly PastedCommand[],
  firstInterruptionIndex: number,
): ReadonlySet<PastedServerAlias | undefined> {
  const beforeInterruption = commands.slice(0, firstInterruptionIndex);
  const commandsWithServerName = beforeInterruption
    .slice(beforeInterruption.findLastIndex(changesRole) + 1)
    .filter(({ server = ':' }) => !server.includes(':'));
  return new Set(
    groupBy(commandsWithServerName, ({ server }) => server).flatMap((serverCommands) =>
      rolesInReplies(serverCommands).length > 1 ? [serverCommands[0].server] : [],
    ),
  );
}

function createUnnamedPredicate(
  commands: readonly PastedCommand[],
  aliasGroups: readonly ServerAliasGroup[],
): (command: PastedCommand) => boolean {
  const replicaOfCommands = commands.filter(replicaOfMasterAlias);
  const isOneMachine =
    replicaOfCommands.length > 0
      ? replicaOfCommands.some(
          (one) => replicaOfMasterAlias(one)?.startsWith(':') || isNonDefaultDataPortAlias(one.server),
        )
      : commands.some(({ server, args }) =>
          matchesCommandName(args, 'SENTINEL')
            ? matchesCommandName(args, 'SENTINEL MONITOR') && isLocalOrNoHost(args[3])
            : isNonDefaultDataPortAlias(server),
        );
  const hasServerHintInIntro = ({ section }: PastedCommand): boolean =>
    SERVER_HINT_PATTERN.test(section?.introLine ?? '');
  const textHasSeveralServers =
    replicaOfCommands.length > 0 ||
    commands.some((one) => !mayNotBeCommand(one) && hasServerHintInIntro(one));
  const isDefaultPortPublished = aliasGroups.some(({ aliases }) => aliases.includes(DEFAULT_ADDRESS_ALIAS));
  const isCluster =
    replicaOfCommands.length === 0 &&
    commands.some(({ args }) => matchesCommandName(args, 'CLUSTER') || parseClusterToolLine(args));
  return (command) => {
    const {
      server,
      section,
      args,
      line,
      sourceForm,
      mayHaveSwitchedServer,
      isAtDefaultAddress,
      uncertainty,
    } = command;
    if (!section || uncertainty === 'sample' || matchesCommandName(args, 'SENTINEL', 'INFO SENTINEL', 'AUTH'))
      return false;
    if (isCluster && !NODE_SPECIFIC_COMMAND_PATTERN.test(line)) return false;
    const hasSeveralServers = textHasSeveralServers || hasServerHintInIntro(command);
    if (!server) return hasSeveralServers;
    if (!isDefaultServerAlias(server))
      return mayHaveSwitchedServer === true && !(isPlaceholderAlias(server) && section.showsCliStart);
    if (replicaOfCommands.length === 0 && server === DEFAULT_ADDRESS_ALIAS && !mayHaveSwitchedServer)
      return false;
    const showsCliCall = sourceForm === 'shell' || section.showsCliStart;
    if (isOneMachine) return mayHaveSwitchedServer === true && !isAtDefaultAddress && !showsCliCall;
    return hasSeveralServers && !(isDefaultPortPublished && showsCliCall && !replicaOfMasterAlias(command));
  };
}

const rolesInReplies = (commands: readonly PastedCommand[]): TutorialRole[] => [
  ...new Set(commands.flatMap(({ roleInReply }) => roleInReply ?? [])),
];

const changesRole = ({ args }: PastedCommand): boolean => matchesCommandName(args, 'REPLICAOF', 'SLAVEOF');

/** Commands that cannot all have run on one server count one by one. */
function splitMultiServerSection<T extends PastedCommand>(
  sectionCommands: readonly [T, ...T[]],
): (readonly [T, ...T[]])[] {
  const roleChanges = sectionCommands.filter(changesRole);
  const isRepeated = roleChanges.some(({ line }, i) => line === roleChanges[i - 1]?.line);
  return isRepeated || (roleChanges.length === 0 && rolesInReplies(sectionCommands).length > 1)
    ? sectionCommands.map((one) => [one])
    : [sectionCommands];
}

/** The role that the replies show, or that is the heading. Undefined if they disagree. */
function roleOfSection(
  sectionCommands: readonly PastedCommand[],
  isBeforeReplicaOf: boolean,
  isAfterRoleChange: boolean,
): TutorialRole | undefined {
  const headingRole = sectionCommands[0]?.section?.role;
  if (sectionCommands.some(replicaOfMasterAlias)) return undefined;
  if (sectionCommands.some(changesRole)) return isAfterRoleChange ? undefined : 'replica';
  // Every server is a master before it is connected.
  if (isBeforeReplicaOf) return headingRole === 'master' ? headingRole : undefined;
  const [replyRole] = rolesInReplies(sectionCommands);
  // After a failover, “the master” may be the old or the new one.
  if (!replyRole) return isAfterRoleChange ? undefined : headingRole;
  return (headingRole ?? replyRole) === replyRole ? replyRole : undefined;
}

/** Marks each REPLICAOF that has no server, and whose master the rest of the text does not have. */
function flagSyntaxExamples(
  commands: readonly PastedCommand[],
  aliasGroups: readonly ServerAliasGroup[],
): readonly PastedCommand[] {
  const namedMasters = new Set(commands.map(replicaOfMasterAlias));
  // A sample above the master's file looks like a part of it.
  const hasAssignedServer = ({ server, sourceForm }: PastedCommand): boolean =>
    server !== undefined && !(sourceForm === 'config' && namedMasters.has(server));
  const masters = commands.flatMap((one) => (hasAssignedServer(one) && replicaOfMasterAlias(one)) || []);
  if (masters.length === 0) return commands;
  const knownAliases = new Set([
    ...masters,
    ...commands.map(({ server }) => server),
    ...aliasGroups.flatMap(({ primaryAlias, aliases }) => [primaryAlias, ...aliases]),
  ]);
  return commands.map((command) => {
    const master = replicaOfMasterAlias(command);
    return master && !knownAliases.has(master) ? { ...command, uncertainty: 'sample' } : command;
  });
}

/** A port that several machines of a cluster have does not name a server. */
function resolveSharedPorts(commands: readonly PastedCommand[]): PastedCommand[] {
  const calls = commands.flatMap(({ args }) => parseClusterToolLine(args) ?? []);
  const createAliases = (
    calls.findLast(({ subcommand: action }) => action === 'create')?.addresses ?? []
  ).map(serverAliasForAddressText);
  return commands.map((command, i) => {
    const { server = '', line } = command;
    const { name, port } = splitServerAlias(server);
    if (port === undefined || !/^[:<]/.test(server) || createAliases.includes(server)) return command;
    const aliasesWithPort = createAliases.filter((one) => one.endsWith(`:${port}`) && !one.startsWith(':'));
    // A port that only one machine has is already one of its aliases.
    if (aliasesWithPort.length < (name ? 1 : 2)) return command;
    const machine = splitServerAlias(serverAliasInHeading(command.section?.introLine ?? '') ?? '').name;
    if (aliasesWithPort.includes(`${machine}:${port}`)) return { ...command, server: `${machine}:${port}` };
    const fitsAnyNode =
      !NODE_SPECIFIC_COMMAND_PATTERN.test(line) && !/master|primary|slave|replica/i.test(name);
    return {
      ...command,
      server: fitsAnyNode
        ? aliasesWithPort[0]
        : placeholderAliasForUnnamedServer(`${port}> ${command.args[0]}`, i + 1),
    };
  });
}
