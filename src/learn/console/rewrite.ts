/** Commands in the forms that only a shell or a configuration file understands. */

import { matchesCommandName } from './typed-command';

/** `sentinel down-after-milliseconds NAME 5000` of sentinel.conf as a command; undefined for other lines. */
export function configLineToSentinelSet(args: readonly string[]): string[] | undefined {
  const [first = '', option = '', name, ...values] = args;
  const isSetting = /^(?:down-after-milliseconds|failover-timeout|parallel-syncs|auth-pass|auth-user)$/i.test(
    option,
  );
  return /^sentinel$/i.test(first) && isSetting && name !== undefined
    ? ['SENTINEL', 'SET', name, option, ...values]
    : undefined;
}

/** `sentinel resolve-hostnames yes` of sentinel.conf as a command; undefined for other lines. */
export const configLineToSentinelConfigSet = (args: readonly string[]): string[] | undefined =>
  matchesCommandName(args, 'SENTINEL') && /^(?:announce|resolve)-/i.test(args[1] ?? '')
    ? ['SENTINEL', 'CONFIG', 'SET', ...args.slice(1)]
    : undefined;

/** The command and the first and last slots for `ADDSLOTS {0..5460}` or `0-5460`; undefined if there is no such range. */
export function parseSlotRangeCommand(
  args: readonly string[],
): { readonly name: string; readonly pairs: readonly (readonly [string, string])[] } | undefined {
  const [, verb, rangeText = ''] = /^(?:cluster )?(add|del)slots(?:range)? (.*)/i.exec(args.join(' ')) ?? [];
  const ranges = rangeText
    .split(' ')
    .map((word) => /^[{[]?(\d+)(?:(?:\.{2,3}|[-–])(\d+))?[}\]]?$/.exec(word));
  if (!verb || !ranges.every(Boolean) || !ranges.some((range) => range?.[2])) return undefined;
  return {
    name: `CLUSTER ${verb.toUpperCase()}SLOTSRANGE`,
    pairs: ranges.map((range) => [range?.[1] ?? '', range?.[2] ?? range?.[1] ?? '']),
  };
}
