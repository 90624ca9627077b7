/** Replaces the tutorial's addresses, ids and names in a command with ours. */

import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, sentinelViewsOf } from '../../core/model/topology';
import { addressArgsOf, clusterIdOf, hostArgIndex, nodeIdArgIndex } from '../console/addresses';
import { type ClusterToolCall, clusterToolArgs, replaceNodeIds } from '../console/cluster-tool-command';
import { asSentinelConfig, asSentinelSet, parseSlotRangeCommand } from '../console/rewrite';
import { isCommand } from '../console/typed-command';
import { currentBuiltInStep, EXERCISE_MASTER_NAME } from '../goals/exercise-steps';
import { type Alias, addressAlias, aliasLabel, aliasOfAddress } from './aliases';
import type { MatchedPaste } from './paste-context';
import type { PastedCommand } from './pasted-command';
import { expandBraces } from './shell-line';

export const chooseNodeMessage = (alias: Alias): Text => text('choose the node for {0}', aliasLabel(alias));

/** The argument that stands for another server: its position, its number of words, and its alias. */
export function findServerArgument(
  args: readonly string[],
): { at: number; length: number; alias: Alias } | undefined {
  const idIndex = nodeIdArgIndex(args);
  const nodeId = args[idIndex ?? -1];
  if (idIndex !== undefined && nodeId) return { at: idIndex, length: 1, alias: nodeId };
  const hostIndex = hostArgIndex(args);
  const [host, port = ''] = hostIndex === undefined ? [] : args.slice(hostIndex);
  if (hostIndex === undefined || !host || !/^\d+$/.test(port)) return undefined;
  // CLUSTER MEET may also name the tutorial's bus port.
  return {
    at: hostIndex,
    length: isCommand(args, 'CLUSTER MEET') ? args.length - hostIndex : 2,
    alias: addressAlias(host, port),
  };
}

interface RewrittenCommand {
  readonly args: readonly string[];
  readonly replaced: string[];
  readonly obstacle?: Text | undefined;
  readonly target?: NodeSnapshot;
  /** Where `redis-cli --cluster` runs. */
  readonly runsOn?: NodeSnapshot | undefined;
}

export function rewriteClusterToolCall(
  call: ClusterToolCall,
  { nodeOf, topology }: MatchedPaste,
): RewrittenCommand {
  const obstacles: Text[] = [];
  const localValueFor = (
    alias: Alias,
    original: string,
    readValue: (node: NodeSnapshot) => string | undefined,
  ): string => {
    const node = nodeOf(alias);
    const value = node && readValue(node);
    if (!value) obstacles.push(node ? text('{0} is not responding', node.name) : chooseNodeMessage(alias));
    return value ?? original;
  };
  const addressOf = (node: NodeSnapshot): string => addressArgsOf(node).replace(' ', ':');
  const addresses =
    call.addresses.length > 0
      ? call.addresses.map((address) => localValueFor(aliasOfAddress(address), address, addressOf))
      : dataNodes(topology).map(addressOf);
  const args = clusterToolArgs({
    ...replaceNodeIds(call, (id) => localValueFor(id, id, clusterIdOf)),
    addresses,
  });
  const replaced = clusterToolArgs(call).filter((word) => !args.includes(word));
  const runsOn = nodeOf(aliasOfAddress(call.addresses[0] ?? ''));
  return { args, replaced: replaced.map(aliasLabel), obstacle: obstacles[0], runsOn };
}

const MASTER_NAME_SUBCOMMAND_PATTERN =
  /^(?:set|monitor|master|primary|replicas|slaves|sentinels|ckquorum|failover|get-(?:master|primary)-addr-by-name)$/i;

export function rewriteCommand(
  command: PastedCommand,
  paste: MatchedPaste,
  nameOf: MasterNameMapper,
): RewrittenCommand {
  const { nodeOf, list } = paste;
  const originalArgs = asSentinelSet(command.args) ?? asSentinelConfig(command.args) ?? command.args;
  const [, subcommand = '', name] = originalArgs;
  const hasName =
    name !== undefined &&
    isCommand(originalArgs, 'SENTINEL') &&
    MASTER_NAME_SUBCOMMAND_PATTERN.test(subcommand);
  const localName = hasName ? nameOf(name, isCommand(originalArgs, 'SENTINEL MONITOR')) : name;
  const args = localName && localName !== name ? originalArgs.with(2, localName) : originalArgs;
  const replacedNames = args === originalArgs ? [] : originalArgs.slice(2, 3);
  const replaceArgs = (index: number, length: number, replacement: readonly string[]) => {
    const original = args.slice(index, index + length);
    return original.join(' ') === replacement.join(' ')
      ? { args, replaced: replacedNames }
      : {
          args: args.toSpliced(index, length, ...replacement),
          replaced: [...replacedNames, ...original.map(aliasLabel)],
        };
  };
  const ranges = parseSlotRangeCommand(args);
  if (ranges) {
    const isListed = list.length === 0 || list.some(({ name }) => name === ranges.name);
    const slots = isListed
      ? []
      : ranges.pairs.flatMap(([from, to]) => expandBraces(`{${from}..${to}}`) ?? [from]);
    const rangeArgs = isListed
      ? [...ranges.name.split(' '), ...ranges.pairs.flat()]
      : [...args.slice(0, 2), ...slots];
    return { args: rangeArgs, replaced: args.slice(1) };
  }
  const argument = findServerArgument(args);
  if (!argument) return { args, replaced: replacedNames };
  const target = nodeOf(argument.alias);
  if (!target) return { args, replaced: replacedNames, obstacle: chooseNodeMessage(argument.alias) };
  const localValue = argument.length === 1 ? clusterIdOf(target) : addressArgsOf(target);
  return localValue
    ? { ...replaceArgs(argument.at, argument.length, localValue.split(' ')), target }
    : { args, replaced: replacedNames, obstacle: text('{0} is not responding', target.name) };
}

/**
 * Returns the name under which our sentinels know a master of the text. `isInMonitorCommand`: the name stands in
 * SENTINEL MONITOR.
 */
type MasterNameMapper = (tutorialName: string, isInMonitorCommand: boolean) => string;

export function createMasterNameMapper(
  commands: readonly PastedCommand[],
  topology: TopologySnapshot,
): MasterNameMapper {
  const monitors = commands
    .filter(({ args }) => isCommand(args, 'SENTINEL MONITOR'))
    .map(({ args: [, , name = '', host, port = ''] }) => ({
      name,
      address: /^\d+$/.test(port) && `${host} ${port}`,
    }));
  const monitorsWithAddress = monitors.filter(({ address }) => address);
  const main =
    monitorsWithAddress.find(({ name }) => name === EXERCISE_MASTER_NAME) ?? monitorsWithAddress[0];
  // An exercise prescribes the name of one master.
  const namesToReplace = new Set(
    monitors.flatMap(({ name, address }) =>
      currentBuiltInStep(topology) && (!address || address === main?.address) ? name : [],
    ),
  );
  const toLocalName = (name: string): string => (namesToReplace.has(name) ? EXERCISE_MASTER_NAME : name);
  const [firstName, secondName] = new Set([
    ...topology.nodes.flatMap(sentinelViewsOf).map(({ masterName }) => masterName),
    ...monitors.map(({ name }) => toLocalName(name)),
  ]);
  return (tutorialName, isInMonitorCommand) =>
    isInMonitorCommand || secondName || !firstName ? toLocalName(tutorialName) : firstName;
}
