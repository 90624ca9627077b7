/** Reads the lines of a tutorial that call `redis-cli --cluster`, or its predecessor redis-trib.rb. */

import { isSupported, readToolCall, splitAddress, type ToolCall } from '../console/cluster-tool-command';
import { expandBraces, type ShellWord } from './shell-line';

export const isTrib = (program: string): boolean => /(?:^|[/\\])redis-trib(?:\.rb)?$/.test(program);

/** `variable`: only a shell or the author knows its addresses. `mode`: the console does not run it. */
export function readTool(program: string, args: readonly ShellWord[]): ToolCall | 'variable' | 'mode' {
  const values = args.flatMap(({ value, kind }) => (kind === 'range' && expandBraces(value)) || value);
  const call = readToolCall(
    isTrib(program) ? ['--cluster', ...values.map((word) => word.replace(/^--/, '--cluster-'))] : values,
  );
  if (!call || !isSupported(call)) return 'mode';
  const { action, addresses, operands, options } = call;
  const variables = new Set(args.flatMap(({ value, kind }) => (kind === 'variable' ? value : [])));
  const isVariable = (word: string): boolean => variables.has(word);
  if ([...operands, ...options.flat()].some(isVariable)) return 'variable';
  const areClear = addresses.every(splitAddress) && new Set(addresses).size === addresses.length;
  if (areClear && addresses.length > 0) return call;
  // A script collects the addresses of all its servers. Without any, the call stands for all of ours.
  const areAll = addresses.some(isVariable) || (addresses.length > 2 && addresses.every(splitAddress));
  return action === 'create' && areAll ? { ...call, addresses: [] } : 'variable';
}

const QUESTIONS = {
  '--cluster-slots': /^How many slots do you want to move.*\? *(\d+)/,
  '--cluster-to': /^What is the receiving node ID\? *([\da-f]{40})/,
  '--cluster-from': /^Source node #\d+: *(all|[\da-f]{40})/,
};

/** Turns what the author answered to a question of `reshard` into its option. */
export function withAnswer(call: ToolCall, line: string): ToolCall {
  const options = new Map(call.options.map(([name = '', ...values]) => [name, values]));
  for (const [name, question] of Object.entries(QUESTIONS)) {
    const answer = question.exec(line)?.[1];
    if (answer) options.set(name, [[...(options.get(name) ?? []), answer].join()]);
  }
  return { ...call, options: [...options].map(([name, values]) => [name, ...values]) };
}
