/** Replaces the tutorial's addresses, ids and names in a command with ours. */

import { currentStep, MASTER_NAME } from '../../core/model/exercise-steps';
import { isCommand } from '../../core/model/parse/typed-command';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, viewsOf } from '../../core/model/topology';
import { addressAt, addressWords, clusterIdOf, idAt } from '../console/addresses';
import { type ToolCall, toolWords, withIds } from '../console/cluster-tool-command';
import { asSentinelConfig, asSentinelSet, slotRangesIn } from '../console/rewrite';
import { type Alias, addressAlias, aliasLabel, aliasOfAddress } from './aliases';
import type { MatchedPaste } from './paste-setting';
import type { PastedCommand } from './pasted-command';
import { expandBraces } from './shell-line';

export const choose = (alias: Alias): Text => text('choose the node for {0}', aliasLabel(alias));

/** The argument that stands for another server: its position, its number of words, and its alias. */
export function argumentIn(
  words: readonly string[],
): { at: number; length: number; alias: Alias } | undefined {
  const id = idAt(words);
  const given = words[id ?? -1];
  if (id !== undefined && given) return { at: id, length: 1, alias: given };
  const at = addressAt(words);
  const [host, port = ''] = at === undefined ? [] : words.slice(at);
  if (at === undefined || !host || !/^\d+$/.test(port)) return undefined;
  // CLUSTER MEET may also name the tutorial's bus port.
  return {
    at,
    length: isCommand(words, 'CLUSTER MEET') ? words.length - at : 2,
    alias: addressAlias(host, port),
  };
}

interface Rewritten {
  readonly words: readonly string[];
  readonly replaced: string[];
  readonly obstacle?: Text | undefined;
  readonly target?: NodeSnapshot;
  /** Where `redis-cli --cluster` runs. */
  readonly runsOn?: NodeSnapshot | undefined;
}

export function rewrittenTool(call: ToolCall, { nodeOf, topology }: MatchedPaste): Rewritten {
  const obstacles: Text[] = [];
  const ours = (alias: Alias, theirs: string, of: (node: NodeSnapshot) => string | undefined): string => {
    const node = nodeOf(alias);
    const word = node && of(node);
    if (!word) obstacles.push(node ? text('{0} is not responding', node.name) : choose(alias));
    return word ?? theirs;
  };
  const addressOf = (node: NodeSnapshot): string => addressWords(node).replace(' ', ':');
  const addresses =
    call.addresses.length > 0
      ? call.addresses.map((address) => ours(aliasOfAddress(address), address, addressOf))
      : dataNodes(topology).map(addressOf);
  const words = toolWords({ ...withIds(call, (id) => ours(id, id, clusterIdOf)), addresses });
  const replaced = toolWords(call).filter((word) => !words.includes(word));
  const runsOn = nodeOf(aliasOfAddress(call.addresses[0] ?? ''));
  return { words, replaced: replaced.map(aliasLabel), obstacle: obstacles[0], runsOn };
}

const NAMES_MASTER =
  /^(?:set|monitor|master|primary|replicas|slaves|sentinels|ckquorum|failover|get-(?:master|primary)-addr-by-name)$/i;

export function rewritten(command: PastedCommand, paste: MatchedPaste, nameOf: MasterNames): Rewritten {
  const { nodeOf, list } = paste;
  const given = asSentinelSet(command.words) ?? asSentinelConfig(command.words) ?? command.words;
  const [, subcommand = '', name] = given;
  const hasName = name !== undefined && isCommand(given, 'SENTINEL') && NAMES_MASTER.test(subcommand);
  const ourName = hasName ? nameOf(name, isCommand(given, 'SENTINEL MONITOR')) : name;
  const words = ourName && ourName !== name ? given.with(2, ourName) : given;
  const renamed = words === given ? [] : given.slice(2, 3);
  const replacing = (at: number, length: number, ours: readonly string[]) => {
    const theirs = words.slice(at, at + length);
    return theirs.join(' ') === ours.join(' ')
      ? { words, replaced: renamed }
      : { words: words.toSpliced(at, length, ...ours), replaced: [...renamed, ...theirs.map(aliasLabel)] };
  };
  const ranges = slotRangesIn(words);
  if (ranges) {
    const isListed = list.length === 0 || list.some(({ name }) => name === ranges.name);
    const slots = isListed
      ? []
      : ranges.pairs.flatMap(([from, to]) => expandBraces(`{${from}..${to}}`) ?? [from]);
    const ours = isListed
      ? [...ranges.name.split(' '), ...ranges.pairs.flat()]
      : [...words.slice(0, 2), ...slots];
    return { words: ours, replaced: words.slice(1) };
  }
  const argument = argumentIn(words);
  if (!argument) return { words, replaced: renamed };
  const target = nodeOf(argument.alias);
  if (!target) return { words, replaced: renamed, obstacle: choose(argument.alias) };
  const ours = argument.length === 1 ? clusterIdOf(target) : addressWords(target);
  return ours
    ? { ...replacing(argument.at, argument.length, ours.split(' ')), target }
    : { words, replaced: renamed, obstacle: text('{0} is not responding', target.name) };
}

/** The name under which our sentinels know a master of the text. `monitored`: it is the one in SENTINEL MONITOR. */
type MasterNames = (theirs: string, monitored: boolean) => string;

export function masterNames(commands: readonly PastedCommand[], topology: TopologySnapshot): MasterNames {
  const monitors = commands
    .filter(({ words }) => isCommand(words, 'SENTINEL MONITOR'))
    .map(({ words: [, , name = '', host, port = ''] }) => ({
      name,
      address: /^\d+$/.test(port) && `${host} ${port}`,
    }));
  const real = monitors.filter(({ address }) => address);
  const main = real.find(({ name }) => name === MASTER_NAME) ?? real[0];
  // An exercise prescribes the name of one master.
  const renamed = new Set(
    monitors.flatMap(({ name, address }) =>
      currentStep(topology) && (!address || address === main?.address) ? name : [],
    ),
  );
  const ours = (name: string): string => (renamed.has(name) ? MASTER_NAME : name);
  const [only, another] = new Set([
    ...topology.nodes.flatMap(viewsOf).map(({ masterName }) => masterName),
    ...monitors.map(({ name }) => ours(name)),
  ]);
  return (theirs, monitored) => (monitored || another || !only ? ours(theirs) : only);
}
