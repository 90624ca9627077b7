import type { TopologySnapshot } from '../../core/model/snapshot';
import { nodeIdArgIndex } from '../console/addresses';
import { parseClusterToolLine, replaceNodeIds } from '../console/cluster-tool-command';
import { isCommand } from '../console/typed-command';
import { type Alias, type AliasFact, aliasOfAddress, isNodeId, isUnparsedAlias, splitAlias } from './aliases';
import { PASTE_LIMITS } from './lines';
import type { AliasMention } from './match-servers';
import type { Paste } from './paste';
import { masterNamedBy, type PastedCommand } from './pasted-command';
import { findServerArgument } from './rewrite-command';
import { isSentinelCompatible } from './sentinel-files';

export function mentionsInPaste(paste: Paste): AliasMention[] {
  const firstWiringIndex = paste.commands.findIndex(masterNamedBy);
  const firstInterruptionIndex = paste.interruptions[0]?.before ?? paste.commands.length;
  const askedAsSentinel = new Set(
    paste.commands
      .filter(({ args }) => isCommand(args, 'SENTINEL', 'INFO SENTINEL'))
      .map(({ server }) => server),
  );
  return paste.commands.flatMap((command, i) => {
    const isOfCluster =
      isCommand(command.args, 'CLUSTER') || parseClusterToolLine(command.args) !== undefined;
    // Before that, every server is a master. After a failover, it has another role than at first.
    const roleInReply =
      firstWiringIndex >= 0 && i > firstWiringIndex && i < firstInterruptionIndex
        ? command.shownRole
        : undefined;
    const role = masterNamedBy(command) && i < firstInterruptionIndex ? 'replica' : roleInReply;
    return mentionsInCommand(command).map((mention) => ({
      ...mention,
      isOfCluster,
      hasData:
        mention.alias !== command.server ||
        role === 'replica' ||
        !(command.expectsError || isSentinelCompatible(command.args) || askedAsSentinel.has(command.server)),
      role: mention.alias === command.server ? role : undefined,
    }));
  });
}

export function mentionsInCommand({ server, args, form, doubt }: PastedCommand): AliasMention[] {
  if (doubt === 'sample') return [];
  const call = parseClusterToolLine(args);
  if (call) {
    const mentions = call.addresses.map(
      (address, i): AliasMention => ({
        alias: aliasOfAddress(address),
        as: call.action === 'add-node' && i === 0 ? 'joining' : undefined,
      }),
    );
    replaceNodeIds(call, (alias) => `${mentions.push({ alias })}`);
    return mentions;
  }
  const argument = findServerArgument(args);
  const isForSentinel = isCommand(args, 'SENTINEL') && form !== 'bare';
  const namesMaster = isCommand(args, 'REPLICAOF', 'SLAVEOF', 'SENTINEL MONITOR');
  const joining = argument && isCommand(args, 'REPLICAOF', 'SLAVEOF', 'CLUSTER MEET') ? 'joining' : undefined;
  return [
    ...(server
      ? [
          {
            alias: server,
            as: isForSentinel ? 'sentinel' : isUnparsedAlias(server) ? undefined : joining,
          } as const,
        ]
      : []),
    ...(argument ? [{ alias: argument.alias, as: namesMaster ? 'master' : joining } as const] : []),
  ];
}

/** The servers of the `--cluster create` that the rest of the text is about. Others may be mere examples. */
export function findClusterCreateAliases(
  commands: readonly PastedCommand[],
  mentions: readonly AliasMention[],
  { nodes }: TopologySnapshot,
): Alias[] {
  const mentionCount = (aliases: readonly Alias[]): number =>
    mentions.filter(({ alias }) => aliases.includes(alias)).length;
  const lists = commands
    .flatMap(({ args }) => parseClusterToolLine(args) ?? [])
    .filter(({ action, addresses }) => action === 'create' && addresses.length <= nodes.length)
    .map(({ addresses }) => addresses.map(aliasOfAddress));
  return lists.sort((a, b) => mentionCount(b) - mentionCount(a))[0] ?? [];
}

/** A comment such as `# 7001 --> 7000` says whose id a command has. */
export function idFactsInComment(
  { args, comment, server }: PastedCommand,
  facts: readonly AliasFact[],
): AliasFact[] {
  const id = args[nodeIdArgIndex(args) ?? -1] ?? '';
  const ports = new Set((comment.match(/(?<!\d)\d{4,5}(?!\d)/g) ?? []).map(Number));
  const hadOwnPort = ports.delete(splitAlias(server ?? '').port ?? 0);
  const isKnown = (): boolean =>
    facts.length > PASTE_LIMITS.servers || facts.some(({ subject }) => subject === id);
  return isNodeId(id) && hadOwnPort && ports.size === 1 && !isKnown()
    ? [{ subject: id, aliases: [`:${[...ports][0]}`] }]
    : [];
}
