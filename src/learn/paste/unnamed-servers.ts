/** Deals with the commands whose server the text does not name. In a text about several, `127.0.0.1:6379` is each in turn. */

import { isCommand } from '../../core/model/parse/typed-command';
import { groupBy } from '../../core/model/util/collections';
import { addressAt } from '../console/addresses';
import { toolCallIn } from '../console/cluster-tool-command';
import {
  type Alias,
  aliasOfAddress,
  type Fact,
  isLocal,
  isSentinelPort,
  isUnread,
  splitAlias,
  unplacedAlias,
} from './aliases';
import { DEFAULT_ADDRESS, IMPLIED } from './author-session';
import { headingAlias, type Role } from './headings';
import { masterNamedBy, mayBeNoCommand, type PastedCommand } from './pasted-command';

/** For all other commands, one node of a cluster is as good as another. */
const ABOUT_ONE_NODE =
  /^(?:cluster (?!info|nodes|slots|shards|keyslot)|shutdown|debug|config|flush|keys|scan|dbsize|role|info(?! cluster))/i;

/** A role, a port or an address. A text without any may well have one server, which is then the console's. */
const ONE_OF_SEVERAL = /[主从]|master|primary|slave|replica(?!t)|\b[67]\d{3}\b|\d\.\d+\.\d+\.\d/i;

const isDefault = (server: Alias | undefined): boolean => server === IMPLIED || server === DEFAULT_ADDRESS;

const isOtherPort = (alias: Alias = ''): boolean =>
  /^:\d/.test(alias) && alias !== DEFAULT_ADDRESS && !isSentinelPort(splitAlias(alias).port);

/** @param interrupted the position of the first command after a server was stopped */
export function placeUnnamed(
  read: readonly PastedCommand[],
  facts: readonly Fact[],
  interrupted: number,
): PastedCommand[] {
  const commands = withSamples(withSharedPorts(read), facts);
  const isUnnamed = unnamedTest(commands, facts);
  // The default address stands for a server of its own only next to other addresses.
  const hasAddresses = commands.some(
    ({ server = '', words }) =>
      /^:\d/.test(server) || (!isCommand(words, 'CLUSTER') && addressAt(words) !== undefined),
  );
  const placed = commands.map((command, i): PastedCommand => {
    const { server, form, line } = command;
    // After a failover, the sentinels have written such lines.
    if (i >= interrupted && form === 'config' && !server && masterNamedBy(command))
      return { ...command, server: unplacedAlias(line, i + 1) };
    return server === IMPLIED ? { ...command, server: hasAddresses ? DEFAULT_ADDRESS : undefined } : command;
  });
  const wired = commands.findIndex(masterNamedBy);
  const promoted = commands.findIndex(({ words }) => isCommand(words, 'REPLICAOF NO', 'SLAVEOF NO'));
  const changed = promoted < 0 ? interrupted : Math.min(promoted + 1, interrupted);
  const hasNamedReplicas = commands.some((one) => masterNamedBy(one) && one.server && !isUnnamed(one));
  const unnamed = commands.flatMap((command, at) => (isUnnamed(command) ? { ...command, at } : []));
  let joined = 0;
  for (const visit of groupBy(unnamed, (one) => one.visit).flatMap(splitMixed)) {
    const [{ at, words, visit: { intro, role: heading } = {}, server }] = visit;
    // Until the text has connected them, its replicas are all alike.
    const isJoining = visit.some(masterNamedBy) && heading !== 'master' && at < changed;
    let place: Partial<PastedCommand> = {
      server: unplacedAlias(intro ?? words[0] ?? '', at + 1),
      role: roleOf(visit, at < wired, at >= changed),
    };
    if (isJoining && !server && visit.length === 1 && commands.length > 1) place = { form: 'config' };
    else if (isJoining && !hasNamedReplicas)
      place = {
        server: `replica${++joined}`,
        ...(visit.length === commands.length && { isOfAnyReplica: true }),
      };
    for (const one of visit) placed[one.at] = { ...one, ...place };
  }
  return placed;
}

/** The names that answer as master and as replica with no change in between, such as that of a container on each machine. */
export function sharedNames(
  commands: readonly PastedCommand[],
  interrupted: number,
): ReadonlySet<Alias | undefined> {
  const steady = commands.slice(0, interrupted);
  const named = steady
    .slice(steady.findLastIndex(changesRole) + 1)
    .filter(({ server = ':' }) => !server.includes(':'));
  return new Set(
    groupBy(named, ({ server }) => server).flatMap((some) =>
      rolesIn(some).length > 1 ? [some[0].server] : [],
    ),
  );
}

function unnamedTest(
  commands: readonly PastedCommand[],
  facts: readonly Fact[],
): (command: PastedCommand) => boolean {
  const links = commands.filter(masterNamedBy);
  const isOneMachine =
    links.length > 0
      ? links.some((one) => masterNamedBy(one)?.startsWith(':') || isOtherPort(one.server))
      : commands.some(({ server, words }) =>
          isCommand(words, 'SENTINEL')
            ? isCommand(words, 'SENTINEL MONITOR') && isLocal(words[3])
            : isOtherPort(server),
        );
  const isOneOfSeveral = ({ visit }: PastedCommand): boolean => ONE_OF_SEVERAL.test(visit?.intro ?? '');
  const showsSeveral =
    links.length > 0 || commands.some((one) => !mayBeNoCommand(one) && isOneOfSeveral(one));
  const isPublished = facts.some(({ aliases }) => aliases.includes(DEFAULT_ADDRESS));
  const isCluster =
    links.length === 0 && commands.some(({ words }) => isCommand(words, 'CLUSTER') || toolCallIn(words));
  return (command) => {
    const { server, visit, words, line, form, mayHaveMoved, isAtDefault, doubt } = command;
    if (!visit || doubt === 'sample' || isCommand(words, 'SENTINEL', 'INFO SENTINEL', 'AUTH')) return false;
    if (isCluster && !ABOUT_ONE_NODE.test(line)) return false;
    const hasSeveral = showsSeveral || isOneOfSeveral(command);
    if (!server) return hasSeveral;
    if (!isDefault(server)) return mayHaveMoved === true && !(isUnread(server) && visit.isOpened);
    if (links.length === 0 && server === DEFAULT_ADDRESS && !mayHaveMoved) return false;
    const isCalled = form === 'shell' || visit.isOpened;
    if (isOneMachine) return mayHaveMoved === true && !isAtDefault && !isCalled;
    return hasSeveral && !(isPublished && isCalled && !masterNamedBy(command));
  };
}

const rolesIn = (commands: readonly PastedCommand[]): Role[] => [
  ...new Set(commands.flatMap(({ shownRole }) => shownRole ?? [])),
];

const changesRole = ({ words }: PastedCommand): boolean => isCommand(words, 'REPLICAOF', 'SLAVEOF');

/** Commands that cannot all have run on one server count one by one. */
function splitMixed<T extends PastedCommand>(visit: readonly [T, ...T[]]): (readonly [T, ...T[]])[] {
  const changes = visit.filter(changesRole);
  const isRepeated = changes.some(({ line }, i) => line === changes[i - 1]?.line);
  return isRepeated || (changes.length === 0 && rolesIn(visit).length > 1)
    ? visit.map((one) => [one])
    : [visit];
}

/** The role that the replies show, or that is the heading. Undefined if they disagree. */
function roleOf(visit: readonly PastedCommand[], isUnwired: boolean, hasChanged: boolean): Role | undefined {
  const heading = visit[0]?.visit?.role;
  if (visit.some(masterNamedBy)) return undefined;
  if (visit.some(changesRole)) return hasChanged ? undefined : 'replica';
  // Every server is a master before it is connected.
  if (isUnwired) return heading === 'master' ? heading : undefined;
  const [shown] = rolesIn(visit);
  // After a failover, “the master” may be the old or the new one.
  if (!shown) return hasChanged ? undefined : heading;
  return (heading ?? shown) === shown ? shown : undefined;
}

/** Marks each REPLICAOF that has no server, and whose master the rest of the text does not have. */
function withSamples(commands: readonly PastedCommand[], facts: readonly Fact[]): readonly PastedCommand[] {
  const named = new Set(commands.map(masterNamedBy));
  // A sample above the master's file looks like a part of it.
  const isOwned = ({ server, form }: PastedCommand): boolean =>
    server !== undefined && !(form === 'config' && named.has(server));
  const masters = commands.flatMap((one) => (isOwned(one) && masterNamedBy(one)) || []);
  if (masters.length === 0) return commands;
  const known = new Set([
    ...masters,
    ...commands.map(({ server }) => server),
    ...facts.flatMap(({ subject, aliases }) => [subject, ...aliases]),
  ]);
  return commands.map((one) => {
    const master = masterNamedBy(one);
    return master && !known.has(master) ? { ...one, doubt: 'sample' } : one;
  });
}

/** A port that several machines of a cluster have does not name a server. */
function withSharedPorts(commands: readonly PastedCommand[]): PastedCommand[] {
  const calls = commands.flatMap(({ words }) => toolCallIn(words) ?? []);
  const created = (calls.findLast(({ action }) => action === 'create')?.addresses ?? []).map(aliasOfAddress);
  return commands.map((command, i) => {
    const { server = '', line } = command;
    const { name, port } = splitAlias(server);
    if (port === undefined || !/^[:<]/.test(server) || created.includes(server)) return command;
    const some = created.filter((one) => one.endsWith(`:${port}`) && !one.startsWith(':'));
    // A port that only one machine has is already one of its aliases.
    if (some.length < (name ? 1 : 2)) return command;
    const machine = splitAlias(headingAlias(command.visit?.intro ?? '') ?? '').name;
    if (some.includes(`${machine}:${port}`)) return { ...command, server: `${machine}:${port}` };
    const isAny = !ABOUT_ONE_NODE.test(line) && !/master|primary|slave|replica/i.test(name);
    return { ...command, server: isAny ? some[0] : unplacedAlias(`${port}> ${command.words[0]}`, i + 1) };
  });
}
