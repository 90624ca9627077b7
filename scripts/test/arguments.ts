import { parseArgs } from 'node:util';
import type { Wanted } from './plan';
import { parseShard, type Shard } from './shards';
import { TIERS } from './tier';
import { ENGINES, TEST_SETS } from './tier-run';

export interface TestArguments extends Wanted {
  readonly failed: boolean;
  readonly verbose: boolean;
  /** Print what would run, and run nothing. */
  readonly list: boolean;
  /** With --changed: what to compare with, if that was given. */
  readonly changed: { readonly ref: string | undefined } | undefined;
  readonly shard: Shard | undefined;
  /** With --strict: parts of the reasons for which a test may be left out. */
  readonly mayLack: readonly string[] | undefined;
}

const isTier = (word: string): boolean => TIERS.some(({ name }) => name === word);

/** @throws Error that says which options do not go together */
export function readArguments(words: readonly string[]): TestArguments {
  const [flag, string] = [{ type: 'boolean', default: false }, { type: 'string' }] as const;
  const { values, positionals } = parseArgs({
    // parseArgs has no optional values.
    args: words.map((word, i) => {
      const next = words[i + 1];
      const lacksRef = word === '--changed' && (next === undefined || next.startsWith('-') || isTier(next));
      return lacksRef ? '--changed=' : word;
    }),
    options: {
      ...{ set: string, changed: string, shard: string, title: { ...string, short: 't' } },
      ...{ on: string, strict: flag, 'may-lack': { ...string, multiple: true } },
      ...{ failed: flag, verbose: flag, list: flag },
    },
    allowPositionals: true,
  });
  const { title, failed, verbose, list, changed, shard } = values;
  const set = TEST_SETS.find((one) => one === (values.set ?? 'core'));
  if (!set) throw new Error(`--set must be one of ${TEST_SETS.join(', ')}.`);
  const on = ENGINES.find((one) => one === values.on);
  if (values.on !== undefined && !on) throw new Error(`--on must be one of ${ENGINES.join(', ')}.`);
  if (values['may-lack'] && !values.strict) throw new Error('--may-lack needs --strict.');
  const filters = positionals.filter((word) => !isTier(word));
  const choosers = Object.entries({ failed, changed: changed !== undefined, shard: shard !== undefined })
    .filter(([, isGiven]) => isGiven)
    .map(([name]) => `--${name}`);
  if (choosers.length + Number(filters.length > 0 || title !== undefined) > 1)
    throw new Error(`${choosers[0]} chooses the files itself. Combine it only with the names of tiers.`);
  if (changed !== undefined && set !== 'core')
    throw new Error('--changed adds long tests to `npm test`. Run `npm test -- --changed`.');
  return {
    ...{ set, named: positionals.filter(isTier), on, filters, title, failed, verbose, list },
    mayLack: values.strict ? (values['may-lack'] ?? []) : undefined,
    changed: changed === undefined ? undefined : { ref: changed || undefined },
    shard: shard === undefined ? undefined : parseShard(shard),
  };
}
