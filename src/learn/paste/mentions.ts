import { isCommand } from '../../core/model/parse/typed-command';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { idAt } from '../console/addresses';
import { toolCallIn, withIds } from '../console/cluster-tool-command';
import { type Alias, aliasOfAddress, type Fact, isNodeId, isUnread, splitAlias } from './aliases';
import { PASTE_LIMITS } from './lines';
import type { Mention } from './match-servers';
import type { Paste } from './paste';
import { masterNamedBy, type PastedCommand } from './pasted-command';
import { argumentIn } from './rewrite-command';
import { suitsSentinel } from './sentinel-files';

export function mentionsOf(paste: Paste): Mention[] {
  const firstWiring = paste.commands.findIndex(masterNamedBy);
  const interrupted = paste.interruptions[0]?.before ?? paste.commands.length;
  const askedAsSentinel = new Set(
    paste.commands
      .filter(({ words }) => isCommand(words, 'SENTINEL', 'INFO SENTINEL'))
      .map(({ server }) => server),
  );
  return paste.commands.flatMap((command, i) => {
    const isOfCluster = isCommand(command.words, 'CLUSTER') || toolCallIn(command.words) !== undefined;
    // Before that, every server is a master. After a failover, it has another role than at first.
    const shown = firstWiring >= 0 && i > firstWiring && i < interrupted ? command.shownRole : undefined;
    const role = masterNamedBy(command) && i < interrupted ? 'replica' : shown;
    return mentionsIn(command).map((mention) => ({
      ...mention,
      isOfCluster,
      hasData:
        mention.alias !== command.server ||
        role === 'replica' ||
        !(command.expectsError || suitsSentinel(command.words) || askedAsSentinel.has(command.server)),
      role: mention.alias === command.server ? role : undefined,
    }));
  });
}

export function mentionsIn({ server, words, form, doubt }: PastedCommand): Mention[] {
  if (doubt === 'sample') return [];
  const call = toolCallIn(words);
  if (call) {
    const found = call.addresses.map(
      (address, i): Mention => ({
        alias: aliasOfAddress(address),
        as: call.action === 'add-node' && i === 0 ? 'joining' : undefined,
      }),
    );
    withIds(call, (alias) => `${found.push({ alias })}`);
    return found;
  }
  const argument = argumentIn(words);
  const isForSentinel = isCommand(words, 'SENTINEL') && form !== 'bare';
  const namesMaster = isCommand(words, 'REPLICAOF', 'SLAVEOF', 'SENTINEL MONITOR');
  const joining =
    argument && isCommand(words, 'REPLICAOF', 'SLAVEOF', 'CLUSTER MEET') ? 'joining' : undefined;
  return [
    ...(server
      ? [{ alias: server, as: isForSentinel ? 'sentinel' : isUnread(server) ? undefined : joining } as const]
      : []),
    ...(argument ? [{ alias: argument.alias, as: namesMaster ? 'master' : joining } as const] : []),
  ];
}

/** The servers of the `--cluster create` that the rest of the text is about. Others may be mere examples. */
export function createdFrom(
  commands: readonly PastedCommand[],
  mentions: readonly Mention[],
  { nodes }: TopologySnapshot,
): Alias[] {
  const uses = (aliases: readonly Alias[]): number =>
    mentions.filter(({ alias }) => aliases.includes(alias)).length;
  const lists = commands
    .flatMap(({ words }) => toolCallIn(words) ?? [])
    .filter(({ action, addresses }) => action === 'create' && addresses.length <= nodes.length)
    .map(({ addresses }) => addresses.map(aliasOfAddress));
  return lists.sort((a, b) => uses(b) - uses(a))[0] ?? [];
}

/** A comment such as `# 7001 --> 7000` says whose id a command has. */
export function idInComment({ words, comment, server }: PastedCommand, facts: readonly Fact[]): Fact[] {
  const id = words[idAt(words) ?? -1] ?? '';
  const ports = new Set((comment.match(/(?<!\d)\d{4,5}(?!\d)/g) ?? []).map(Number));
  const hadOwn = ports.delete(splitAlias(server ?? '').port ?? 0);
  const isKnown = (): boolean =>
    facts.length > PASTE_LIMITS.servers || facts.some(({ subject }) => subject === id);
  return isNodeId(id) && hadOwn && ports.size === 1 && !isKnown()
    ? [{ subject: id, aliases: [`:${[...ports][0]}`] }]
    : [];
}
