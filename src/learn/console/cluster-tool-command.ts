/** Parses `redis-cli --cluster`, which is no command of a server: the console runs it in a node's container. */

import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, findNodeAt } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { EnteredCommand } from './command-line';
import { describeCommandDataLoss, whyNeedsTerminal } from './precautions';

/** How many of each action's first operands are addresses. `import` and `backup` reach beyond the topology. */
const ADDRESS_COUNT_BY_ACTION: Readonly<Record<string, number>> = {
  create: Number.POSITIVE_INFINITY,
  'add-node': 2,
  'del-node': 1,
  call: 1,
  'set-timeout': 1,
  check: 1,
  info: 1,
  fix: 1,
  reshard: 1,
  rebalance: 1,
};

const OPTIONS_WITH_VALUE =
  /^--cluster-(?:replicas|(?:master|primary)-id|from|to|slots|timeout|pipeline|threshold)$/;

const OPTIONS_WITH_NODE_IDS = /^--cluster-(?:(?:master|primary)-id|from|to)$/;

/** The console has its own connection and login. */
const IGNORED_OPTIONS_WITH_VALUE = /^(?:-[hpau]|--(?:user|pass|cacert|cacertdir|cert|key|sni))$/;

const IGNORED_FLAGS = /^(?:-c|--(?:tls|insecure|no-auth-warning|askpass|cluster-yes))$/;

export interface ClusterToolCall {
  readonly subcommand: string;
  /** `host:port` */
  readonly addresses: readonly string[];
  /** The arguments after the addresses, such as the command of `call`. */
  readonly operands: readonly string[];
  /** Each option with its values. */
  readonly options: readonly (readonly string[])[];
}

/** @param args those of redis-cli, in any order. Undefined if they are not for `--cluster`. */
export function parseClusterToolArgs(args: readonly string[]): ClusterToolCall | undefined {
  const clusterFlagIndex = args.indexOf('--cluster');
  const action = args[clusterFlagIndex + 1];
  if (clusterFlagIndex < 0 || action === undefined) return undefined;
  const rest = args.toSpliced(clusterFlagIndex, 2);
  const positionals: string[] = [];
  const options: string[][] = [];
  for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
    if (IGNORED_OPTIONS_WITH_VALUE.test(arg)) rest.shift();
    else if (arg.startsWith('-')) {
      if (!IGNORED_FLAGS.test(arg))
        options.push([arg, ...rest.splice(0, Number(OPTIONS_WITH_VALUE.test(arg)))]);
    } else if (options.at(-1)?.[0] === '--cluster-weight' && arg.includes('=')) options.at(-1)?.push(arg);
    else positionals.push(arg);
  }
  // Some actions take a host and a port as two words.
  if (/^[^:]+ \d+$/.test(positionals.join(' '))) positionals.splice(0, 2, positionals.join(':'));
  const addressCount = Object.hasOwn(ADDRESS_COUNT_BY_ACTION, action)
    ? (ADDRESS_COUNT_BY_ACTION[action] ?? 0)
    : 0;
  return {
    subcommand: action,
    addresses: positionals.slice(0, addressCount),
    operands: positionals.slice(addressCount),
    options,
  };
}

export const toClusterToolArgs = ({
  subcommand: action,
  addresses,
  operands,
  options,
}: ClusterToolCall): string[] => [
  'redis-cli',
  '--cluster',
  action,
  ...addresses,
  ...operands,
  ...options.flat(),
];

/** Parses a line of the console as a call of `redis-cli --cluster`; undefined if it is none. */
export const parseClusterToolLine = (args: readonly string[]): ClusterToolCall | undefined =>
  args[0] === 'redis-cli' ? parseClusterToolArgs(args.slice(1)) : undefined;

export const isSupportedClusterAction = ({ subcommand: action }: ClusterToolCall): boolean =>
  Object.hasOwn(ADDRESS_COUNT_BY_ACTION, action);

export function parseHostAndPort(
  address: string,
): { readonly host: string; readonly port: number } | undefined {
  const [, host, port] = /^(.*):(\d+)(?:@\d+)?$/.exec(address) ?? [];
  return host === undefined ? undefined : { host, port: Number(port) };
}

export function replaceNodeIdsInCall(
  call: ClusterToolCall,
  replace: (id: string) => string,
): ClusterToolCall {
  const replaceInList = (ids: string): string => (ids === 'all' ? ids : ids.split(',').map(replace).join());
  const replaceInOption = (name: string, value: string): string => {
    if (OPTIONS_WITH_NODE_IDS.test(name)) return replaceInList(value);
    return name === '--cluster-weight' ? value.replace(/^[^=]+/, replace) : value;
  };
  return {
    ...call,
    operands: call.subcommand === 'del-node' ? call.operands.map(replace) : call.operands,
    options: call.options.map(([name = '', ...values]) => [
      name,
      ...values.map((one) => replaceInOption(name, one)),
    ]),
  };
}

const hasOption = ({ options }: ClusterToolCall, option: string): boolean =>
  options.some(([name]) => name === option);

export const isReadOnlyClusterAction = ({ subcommand: action }: ClusterToolCall): boolean =>
  action === 'check' || action === 'info';

/** Why a call cannot run, whichever nodes it names. */
export function whyClusterToolCannotRun(
  call: ClusterToolCall,
  { shape }: TopologySnapshot,
): Text | undefined {
  const unknownOption = call.options.find(([name = '']) => !/^--(?:cluster-[a-z-]+|verbose)$/.test(name));
  if (shape !== 'cluster') return text('this topology is not a cluster');
  if (!isSupportedClusterAction(call) || unknownOption)
    return text('the console does not run {0}', unknownOption?.[0] ?? call.subcommand);
  // Without an answer, redis-cli would ask forever.
  if (
    call.subcommand === 'reshard' &&
    !['from', 'to', 'slots'].every((name) => hasOption(call, `--cluster-${name}`))
  )
    return text(
      'it needs --cluster-from, --cluster-to and --cluster-slots; or use {0}',
      userActionTitle('reshard'),
    );
  return call.subcommand === 'call' ? whyNeedsTerminal(call.operands) : undefined;
}

/** The node at each address of a call. The topology's login must go to no other server. */
export const nodesAtCallAddresses = (
  { addresses }: ClusterToolCall,
  topology: TopologySnapshot,
): (NodeSnapshot | undefined)[] =>
  addresses
    .map(parseHostAndPort)
    .map((address) => address && findNodeAt(topology, address.host, address.port));

/** Describes what a line of the console may destroy beyond the keys that it names; undefined if nothing. */
export function describeConsoleLineDataLoss(enteredCommand: EnteredCommand): Text | undefined {
  const call = parseClusterToolLine(enteredCommand.args);
  if (!call) return describeCommandDataLoss(enteredCommand);
  if (call.subcommand === 'del-node')
    return text('The node forgets its cluster. If it is a replica, it also deletes its keys.');
  if (call.subcommand === 'fix' || hasOption(call, '--cluster-replace'))
    return text('This command can delete keys that are not listed in its arguments.');
  const losesData = (node: NodeSnapshot): boolean =>
    describeCommandDataLoss({ ...enteredCommand, args: call.operands, node }) !== undefined;
  return call.subcommand === 'call' && dataNodes(enteredCommand.topology).some(losesData)
    ? text('It runs on every node, and can delete their data.')
    : undefined;
}
