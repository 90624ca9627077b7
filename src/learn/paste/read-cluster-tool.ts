/** Reads the lines of a tutorial that call `redis-cli --cluster`, or its predecessor redis-trib.rb. */

import {
  type ClusterToolCall,
  isSupportedClusterAction,
  parseClusterToolArgs,
  parseHostAndPort,
} from '../console/cluster-tool-command';
import { expandBraces, type PastedShellWord } from './shell-line';

export const isRedisTrib = (program: string): boolean => /(?:^|[/\\])redis-trib(?:\.rb)?$/.test(program);

/** `variable`: only a shell or the author knows its addresses. `mode`: the console does not run it. */
export function parsePastedClusterTool(
  program: string,
  args: readonly PastedShellWord[],
): ClusterToolCall | 'variable' | 'mode' {
  const values = args.flatMap(({ value, kind }) => (kind === 'range' && expandBraces(value)) || value);
  const call = parseClusterToolArgs(
    isRedisTrib(program) ? ['--cluster', ...values.map((word) => word.replace(/^--/, '--cluster-'))] : values,
  );
  if (!call || !isSupportedClusterAction(call)) return 'mode';
  const { subcommand: action, addresses, operands, options } = call;
  const variables = new Set(args.flatMap(({ value, kind }) => (kind === 'variable' ? value : [])));
  const isVariable = (word: string): boolean => variables.has(word);
  if ([...operands, ...options.flat()].some(isVariable)) return 'variable';
  const areAddressesValid = addresses.every(parseHostAndPort) && new Set(addresses).size === addresses.length;
  if (areAddressesValid && addresses.length > 0) return call;
  // A script collects the addresses of all its servers. Without any, the call stands for all of ours.
  const meansAllNodes =
    addresses.some(isVariable) || (addresses.length > 2 && addresses.every(parseHostAndPort));
  return action === 'create' && meansAllNodes ? { ...call, addresses: [] } : 'variable';
}

const RESHARD_QUESTIONS = {
  '--cluster-slots': /^How many slots do you want to move.*\? *(\d+)/,
  '--cluster-to': /^What is the receiving node ID\? *([\da-f]{40})/,
  '--cluster-from': /^Source node #\d+: *(all|[\da-f]{40})/,
};

/** Turns what the author answered to a question of `reshard` into its option. */
export function withReshardAnswer(call: ClusterToolCall, line: string): ClusterToolCall {
  const options = new Map(call.options.map(([name = '', ...values]) => [name, values]));
  for (const [name, question] of Object.entries(RESHARD_QUESTIONS)) {
    const answer = question.exec(line)?.[1];
    if (answer) options.set(name, [[...(options.get(name) ?? []), answer].join()]);
  }
  return { ...call, options: [...options].map(([name, values]) => [name, ...values]) };
}
