/** Replaces the tutorial's addresses, ids and names in a command with ours. */

import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, sentinelViewsOf } from '../../core/model/topology';
import { clusterNodeIdOf, formatHostPortArgs, hostArgIndex, nodeIdArgIndex } from '../console/addresses';
import {
  type ClusterToolCall,
  replaceNodeIdsInCall,
  toClusterToolArgs,
} from '../console/cluster-tool-command';
import {
  configLineToSentinelConfigSet,
  configLineToSentinelSet,
  parseSlotRangeCommand,
} from '../console/rewrite';
import { matchesCommandName } from '../console/typed-command';
import { currentBuiltInStep, EXERCISE_MASTER_NAME } from '../goals/exercise-steps';
import {
  formatServerAlias,
  type PastedServerAlias,
  serverAliasForAddress,
  serverAliasForAddressText,
} from './aliases';
import type { MatchedPaste } from './paste-context';
import type { PastedCommand } from './pasted-command';
import { expandBraces } from './shell-line';

export const chooseNodeMessage = (alias: PastedServerAlias): Text =>
  text('choose the node for {0}', formatServerAlias(alias));

/** The argument that stands for another server: its position, its number of words, and its alias. */
export function findServerArgument(
  args: readonly string[],
): { at: number; length: number; alias: PastedServerAlias } | undefined {
  const idIndex = nodeIdArgIndex(args);
  const nodeId = args[idIndex ?? -1];
  if (idIndex !== undefined && nodeId) return { at: idIndex, length: 1, alias: nodeId };
  const hostIndex = hostArgIndex(args);
  const [host, port = ''] = hostIndex === undefined ? [] : args.slice(hostIndex);
  if (hostIndex === undefined || !host || !/^\d+$/.test(port)) return undefined;
  // CLUSTER MEET may also name the tutorial's bus port.
  return {
    at: hostIndex,
    length: matchesCommandName(args, 'CLUSTER MEET') ? args.length - hostIndex : 2,
    alias: serverAliasForAddress(host, port),
  };
}

interface RewrittenCommand {
  readonly args: readonly string[];
  readonly replacedWords: string[];
  readonly whyCannotRun?: Text | undefined;
  readonly argumentNode?: NodeSnapshot;
  /** Where `redis-cli --cluster` runs. */
  readonly clusterToolNode?: NodeSnapshot | undefined;
}

export function rewriteClusterToolCallForTopology(
  call: ClusterToolCall,
  { nodeOf, topology }: MatchedPaste,
): RewrittenCommand {
  const blockingReasons: Text[] = [];
  const localValueFor = (
    alias: PastedServerAlias,
    original: string,
    readValue: (node: NodeSnapshot) => string | undefined,
  ): string => {
    const node = nodeOf(alias);
    const value = node && readValue(node);
    if (!value)
      blockingReasons.push(node ? text('{0} is not responding', node.name) : chooseNodeMessage(alias));
    return value ?? original;
  };
  const addressOf = (node: NodeSnapshot): string => formatHostPortArgs(node).replace(' ', ':');
  const addresses =
    call.addresses.length > 0
      ? call.addresses.map((address) => localValueFor(serverAliasForAddressText(address), address, addressOf))
      : dataNodes(topology).map(addressOf);
  const args = toClusterToolArgs({
    ...replaceNodeIdsInCall(call, (id) => localValueFor(id, id, clusterNodeIdOf)),
    addresses,
  });
  const replacedArgs = toClusterToolArgs(call).filter((word) => !args.includes(word));
  const clusterToolNode = nodeOf(serverAliasForAddressText(call.addresses[0] ?? ''));
  return {
    args,
    replacedWords: replacedArgs.map(formatServerAlias),
    whyCannotRun: blockingReasons[0],
    clusterToolNode,
  };
}

const MASTER_NAME_SUBCOMMAND_PATTERN =
  /^(?:set|monitor|master|primary|replicas|slaves|sentinels|ckquorum|failover|get-(?:master|primary)-addr-by-name)$/i;

export function rewriteCommandForTopology(
  command: PastedCommand,
  paste: MatchedPaste,
  mapMasterName: MasterNameMapper,
): RewrittenCommand {
  const { nodeOf, commandList: list } = paste;
  const originalArgs =
    configLineToSentinelSet(command.args) ?? configLineToSentinelConfigSet(command.args) ?? command.args;
  const [, subcommand = '', name] = originalArgs;
  const hasMasterName =
    name !== undefined &&
    matchesCommandName(originalArgs, 'SENTINEL') &&
    MASTER_NAME_SUBCOMMAND_PATTERN.test(subcommand);
  const localMasterName = hasMasterName
    ? mapMasterName(name, matchesCommandName(originalArgs, 'SENTINEL MONITOR'))
    : name;
  const args =
    localMasterName && localMasterName !== name ? originalArgs.with(2, localMasterName) : originalArgs;
  const replacedNames = args === originalArgs ? [] : originalArgs.slice(2, 3);
  const replaceArgs = (index: number, length: number, replacement: readonly string[]) => {
    const original = args.slice(index, index + length);
    return original.join(' ') === replacement.join(' ')
      ? { args, replacedWords: replacedNames }
      : {
          args: args.toSpliced(index, length, ...replacement),
          replacedWords: [...replacedNames, ...original.map(formatServerAlias)],
        };
  };
  const ranges = parseSlotRangeCommand(args);
  if (ranges) {
    const supportsRangeCommand = list.length === 0 || list.some(({ name }) => name === ranges.name);
    const slots = supportsRangeCommand
      ? []
      : ranges.pairs.flatMap(([from, to]) => expandBraces(`{${from}..${to}}`) ?? [from]);
    const rangeArgs = supportsRangeCommand
      ? [...ranges.name.split(' '), ...ranges.pairs.flat()]
      : [...args.slice(0, 2), ...slots];
    return { args: rangeArgs, replacedWords: args.slice(1) };
  }
  const serverArgument = findServerArgument(args);
  if (!serverArgument) return { args, replacedWords: replacedNames };
  const argumentNode = nodeOf(serverArgument.alias);
  if (!argumentNode)
    return { args, replacedWords: replacedNames, whyCannotRun: chooseNodeMessage(serverArgument.alias) };
  const localValue =
    serverArgument.length === 1 ? clusterNodeIdOf(argumentNode) : formatHostPortArgs(argumentNode);
  return localValue
    ? {
        ...replaceArgs(serverArgument.at, serverArgument.length, localValue.split(' ')),
        argumentNode,
      }
    : { args, replacedWords: replacedNames, whyCannotRun: text('{0} is not responding', argumentNode.name) };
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
  const monitorCommands = commands
    .filter(({ args }) => matchesCommandName(args, 'SENTINEL MONITOR'))
    .map(({ args: [, , name = '', host, port = ''] }) => ({
      name,
      address: /^\d+$/.test(port) && `${host} ${port}`,
    }));
  const monitorsWithAddress = monitorCommands.filter(({ address }) => address);
  const mainMonitorCommand =
    monitorsWithAddress.find(({ name }) => name === EXERCISE_MASTER_NAME) ?? monitorsWithAddress[0];
  // An exercise prescribes the name of one master.
  const namesToReplace = new Set(
    monitorCommands.flatMap(({ name, address }) =>
      currentBuiltInStep(topology) && (!address || address === mainMonitorCommand?.address) ? name : [],
    ),
  );
  const toLocalName = (name: string): string => (namesToReplace.has(name) ? EXERCISE_MASTER_NAME : name);
  const [firstName, secondName] = new Set([
    ...topology.nodes.flatMap(sentinelViewsOf).map(({ masterName }) => masterName),
    ...monitorCommands.map(({ name }) => toLocalName(name)),
  ]);
  return (tutorialName, isInMonitorCommand) =>
    isInMonitorCommand || secondName || !firstName ? toLocalName(tutorialName) : firstName;
}
