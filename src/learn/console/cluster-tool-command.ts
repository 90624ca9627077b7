/** `redis-cli --cluster`, which is no command of a server: the console runs it in a node's container. */

import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, nodeAt } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { Typed } from './command-line';
import { lossBy, whyTerminal } from './precautions';

/** How many of each action's first operands are addresses. `import` and `backup` reach beyond the topology. */
const ADDRESSES: Readonly<Record<string, number>> = {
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

const WITH_VALUE = /^--cluster-(?:replicas|(?:master|primary)-id|from|to|slots|timeout|pipeline|threshold)$/;

const WITH_IDS = /^--cluster-(?:(?:master|primary)-id|from|to)$/;

/** The console has its own connection and login. */
const DROPPED_WITH_VALUE = /^(?:-[hpau]|--(?:user|pass|cacert|cacertdir|cert|key|sni))$/;

const DROPPED = /^(?:-c|--(?:tls|insecure|no-auth-warning|askpass|cluster-yes))$/;

export interface ToolCall {
  readonly action: string;
  /** `host:port` */
  readonly addresses: readonly string[];
  /** What follows them, such as the command of `call`. */
  readonly operands: readonly string[];
  /** Each with its values. */
  readonly options: readonly (readonly string[])[];
}

/** @param args those of redis-cli, in any order. Undefined if they are not for `--cluster`. */
export function readToolCall(args: readonly string[]): ToolCall | undefined {
  const at = args.indexOf('--cluster');
  const action = args[at + 1];
  if (at < 0 || action === undefined) return undefined;
  const rest = args.toSpliced(at, 2);
  const plain: string[] = [];
  const options: string[][] = [];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (DROPPED_WITH_VALUE.test(word)) rest.shift();
    else if (word.startsWith('-')) {
      if (!DROPPED.test(word)) options.push([word, ...rest.splice(0, Number(WITH_VALUE.test(word)))]);
    } else if (options.at(-1)?.[0] === '--cluster-weight' && word.includes('=')) options.at(-1)?.push(word);
    else plain.push(word);
  }
  // Some actions take a host and a port as two words.
  if (/^[^:]+ \d+$/.test(plain.join(' '))) plain.splice(0, 2, plain.join(':'));
  const count = Object.hasOwn(ADDRESSES, action) ? (ADDRESSES[action] ?? 0) : 0;
  return { action, addresses: plain.slice(0, count), operands: plain.slice(count), options };
}

export const toolWords = ({ action, addresses, operands, options }: ToolCall): string[] => [
  'redis-cli',
  '--cluster',
  action,
  ...addresses,
  ...operands,
  ...options.flat(),
];

/** The call that a line of the console is, if any. */
export const toolCallIn = (words: readonly string[]): ToolCall | undefined =>
  words[0] === 'redis-cli' ? readToolCall(words.slice(1)) : undefined;

export const isSupported = ({ action }: ToolCall): boolean => Object.hasOwn(ADDRESSES, action);

export function splitAddress(address: string): { readonly host: string; readonly port: number } | undefined {
  const [, host, port] = /^(.*):(\d+)(?:@\d+)?$/.exec(address) ?? [];
  return host === undefined ? undefined : { host, port: Number(port) };
}

/** Replaces the node ids in a call. */
export function withIds(call: ToolCall, replace: (id: string) => string): ToolCall {
  const each = (ids: string): string => (ids === 'all' ? ids : ids.split(',').map(replace).join());
  const inOption = (name: string, value: string): string => {
    if (WITH_IDS.test(name)) return each(value);
    return name === '--cluster-weight' ? value.replace(/^[^=]+/, replace) : value;
  };
  return {
    ...call,
    operands: call.action === 'del-node' ? call.operands.map(replace) : call.operands,
    options: call.options.map(([name = '', ...values]) => [
      name,
      ...values.map((one) => inOption(name, one)),
    ]),
  };
}

const has = ({ options }: ToolCall, option: string): boolean => options.some(([name]) => name === option);

export const onlyReads = ({ action }: ToolCall): boolean => action === 'check' || action === 'info';

/** Why a call cannot run, whichever nodes it names. */
export function whyNoTool(call: ToolCall, { shape }: TopologySnapshot): Text | undefined {
  const unknown = call.options.find(([name = '']) => !/^--(?:cluster-[a-z-]+|verbose)$/.test(name));
  if (shape !== 'cluster') return text('this topology is not a cluster');
  if (!isSupported(call) || unknown) return text('the console does not run {0}', unknown?.[0] ?? call.action);
  // Without an answer, redis-cli would ask forever.
  if (call.action === 'reshard' && !['from', 'to', 'slots'].every((name) => has(call, `--cluster-${name}`)))
    return text(
      'it needs --cluster-from, --cluster-to and --cluster-slots; or use {0}',
      userAction('reshard'),
    );
  return call.action === 'call' ? whyTerminal(call.operands) : undefined;
}

/** The node at each of its addresses. Its login must go to no other server. */
export const nodesOfCall = (
  { addresses }: ToolCall,
  topology: TopologySnapshot,
): (NodeSnapshot | undefined)[] =>
  addresses.map(splitAddress).map((at) => at && nodeAt(topology, at.host, at.port));

/** What a line of the console may destroy beyond the keys that it names; undefined if nothing. */
export function lossByLine(typed: Typed): Text | undefined {
  const call = toolCallIn(typed.words);
  if (!call) return lossBy(typed);
  if (call.action === 'del-node')
    return text('The node forgets its cluster. If it is a replica, it also deletes its keys.');
  if (call.action === 'fix' || has(call, '--cluster-replace'))
    return text('This command can delete keys that are not listed in its arguments.');
  const isLoss = (node: NodeSnapshot): boolean =>
    lossBy({ ...typed, words: call.operands, node }) !== undefined;
  return call.action === 'call' && dataNodes(typed.topology).some(isLoss)
    ? text('It runs on every node, and can delete their data.')
    : undefined;
}
