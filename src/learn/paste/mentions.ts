import type { TopologySnapshot } from '../../core/model/snapshot';
import { nodeIdArgIndex } from '../console/addresses';
import { parseClusterToolLine, replaceNodeIdsInCall } from '../console/cluster-tool-command';
import { matchesCommandName } from '../console/typed-command';
import {
  isClusterNodeId,
  isPlaceholderAlias,
  type PastedServerAlias,
  type ServerAliasGroup,
  serverAliasForAddressText,
  splitServerAlias,
} from './aliases';
import { PASTE_LIMITS } from './lines';
import type { ServerAliasMention } from './match-servers';
import type { ParsedPaste } from './paste';
import { type PastedCommand, replicaOfMasterAlias } from './pasted-command';
import { findServerArgument } from './rewrite-command';
import { isCommandAcceptedBySentinels } from './sentinel-files';

export function serverMentionsInPaste(paste: ParsedPaste): ServerAliasMention[] {
  const firstReplicaOfIndex = paste.commands.findIndex(replicaOfMasterAlias);
  const firstInterruptionIndex = paste.lifecycleSteps[0]?.nextCommandIndex ?? paste.commands.length;
  const serversQueriedAsSentinel = new Set(
    paste.commands
      .filter(({ args }) => matchesCommandName(args, 'SENTINEL', 'INFO SENTINEL'))
      .map(({ server }) => server),
  );
  return paste.commands.flatMap((command, i) => {
    const isClusterCommand =
      matchesCommandName(command.args, 'CLUSTER') || parseClusterToolLine(command.args) !== undefined;
    // Before that, every server is a master. After a failover, it has another role than at first.
    const roleInReply =
      firstReplicaOfIndex >= 0 && i > firstReplicaOfIndex && i < firstInterruptionIndex
        ? command.roleInReply
        : undefined;
    const role = replicaOfMasterAlias(command) && i < firstInterruptionIndex ? 'replica' : roleInReply;
    return serverMentionsInCommand(command).map((mention) => ({
      ...mention,
      isClusterCommand,
      mustBeDataNode:
        mention.alias !== command.server ||
        role === 'replica' ||
        !(
          command.expectsError ||
          isCommandAcceptedBySentinels(command.args) ||
          serversQueriedAsSentinel.has(command.server)
        ),
      roleOnceConnected: mention.alias === command.server ? role : undefined,
    }));
  });
}

export function serverMentionsInCommand({
  server,
  args,
  sourceForm,
  uncertainty,
}: PastedCommand): ServerAliasMention[] {
  if (uncertainty === 'sample') return [];
  const call = parseClusterToolLine(args);
  if (call) {
    const mentions = call.addresses.map(
      (address, i): ServerAliasMention => ({
        alias: serverAliasForAddressText(address),
        usedAs: call.subcommand === 'add-node' && i === 0 ? 'joining' : undefined,
      }),
    );
    replaceNodeIdsInCall(call, (alias) => `${mentions.push({ alias })}`);
    return mentions;
  }
  const serverArgument = findServerArgument(args);
  const isForSentinel = matchesCommandName(args, 'SENTINEL') && sourceForm !== 'bare';
  const namesMaster = matchesCommandName(args, 'REPLICAOF', 'SLAVEOF', 'SENTINEL MONITOR');
  const joiningUsage =
    serverArgument && matchesCommandName(args, 'REPLICAOF', 'SLAVEOF', 'CLUSTER MEET')
      ? 'joining'
      : undefined;
  return [
    ...(server
      ? [
          {
            alias: server,
            usedAs: isForSentinel ? 'sentinel' : isPlaceholderAlias(server) ? undefined : joiningUsage,
          } as const,
        ]
      : []),
    ...(serverArgument
      ? [{ alias: serverArgument.alias, usedAs: namesMaster ? 'master' : joiningUsage } as const]
      : []),
  ];
}

/** The servers of the `--cluster create` that the rest of the text is about. Others may be mere examples. */
export function findClusterCreateAliases(
  commands: readonly PastedCommand[],
  mentions: readonly ServerAliasMention[],
  { nodes }: TopologySnapshot,
): PastedServerAlias[] {
  const mentionCount = (aliases: readonly PastedServerAlias[]): number =>
    mentions.filter(({ alias }) => aliases.includes(alias)).length;
  const lists = commands
    .flatMap(({ args }) => parseClusterToolLine(args) ?? [])
    .filter(({ subcommand: action, addresses }) => action === 'create' && addresses.length <= nodes.length)
    .map(({ addresses }) => addresses.map(serverAliasForAddressText));
  return lists.sort((a, b) => mentionCount(b) - mentionCount(a))[0] ?? [];
}

/** A comment such as `# 7001 --> 7000` says whose id a command has. */
export function inferNodeIdPortFromComment(
  { args, comment, server }: PastedCommand,
  aliasGroups: readonly ServerAliasGroup[],
): ServerAliasGroup[] {
  const id = args[nodeIdArgIndex(args) ?? -1] ?? '';
  const ports = new Set((comment.match(/(?<!\d)\d{4,5}(?!\d)/g) ?? []).map(Number));
  const mentionsCommandServerPort = ports.delete(splitServerAlias(server ?? '').port ?? 0);
  const isIdAlreadyGrouped = (): boolean =>
    aliasGroups.length > PASTE_LIMITS.servers || aliasGroups.some(({ primaryAlias }) => primaryAlias === id);
  return isClusterNodeId(id) && mentionsCommandServerPort && ports.size === 1 && !isIdAlreadyGrouped()
    ? [{ primaryAlias: id, aliases: [`:${[...ports][0]}`] }]
    : [];
}
