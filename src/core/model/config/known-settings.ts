/** The settings and sentinel statements of Redis and Valkey. scripts/known-settings.ts makes the table from real servers. */
import { serverSupports } from '../images/server-capabilities';
import type { ServerVersion } from '../images/server-version';
import table from './known-settings.json';

/** As a count of values, this stands for all higher ones too. */
export const OPEN_ENDED_VALUE_COUNT = 6;

/** The values that at least one version accepts for a setting. */
export interface SettingSyntax {
  readonly valueCounts: readonly number[];
  /** Set if the value is one of a fixed list of words. */
  readonly allowedWords?: readonly string[] | undefined;
  /** Set if the value is a number, with or without a unit. */
  readonly isNumber?: boolean | undefined;
  /** The lowest and the highest number that it takes, where the servers say so. */
  readonly range?: readonly number[] | undefined;
  /** Redis up to this version, such as `7.0`, does not have it. */
  readonly addedAfterVersion?: string | undefined;
}

/** The newest servers from which the table was made. */
export const NEWEST_KNOWN_VERSIONS: Readonly<Record<ServerVersion['product'], readonly [number, number]>> = {
  redis: [8, 8],
  valkey: [9, 1],
};

/** Some settings of later releases, from their documentation. */
const SETTINGS_OF_LATER_RELEASES: readonly (SettingSyntax & { readonly names: string })[] = [
  {
    valueCounts: [1],
    isNumber: true,
    addedAfterVersion: '8.8',
    names:
      'hash-min-template-entries,hash-max-template-entries,hash-rdb-load-min-template-entries,hash-rdb-load-max-template-entries,hash-rdb-load-template-disassembly-threshold',
  },
  {
    valueCounts: [1],
    allowedWords: ['no', 'yes'],
    addedAfterVersion: '8.10',
    names: 'bitmap-default-roaring,config-rewrite-source-aware',
  },
  { valueCounts: [1], addedAfterVersion: '8.10', names: 'tls-groups' },
];

/** The words that a server takes for a setting besides those in the table. */
export const settingValuesOfLaterReleases = (name: string, server: ServerVersion | undefined): string[] =>
  name === 'rdbcompression' && serverSupports(server, 'lz4Snapshots') ? ['lz4'] : [];

/** By the name in lower case, such as `appendonly` or `sentinel monitor`. */
export const KNOWN_SETTINGS: ReadonlyMap<string, SettingSyntax> = new Map(
  [...SETTINGS_OF_LATER_RELEASES, ...table].flatMap(({ names, ...syntax }) =>
    names.split(',').map((name) => [name, syntax] as const),
  ),
);

/** A module's settings have its name and a period before them, except those of the modules that come with Redis 8. */
export const isModuleSetting = (name: string): boolean =>
  /^[a-z][\w-]*\.[a-z_]|^(?:search|ts|bf|cf|json|vset)-/.test(name);
