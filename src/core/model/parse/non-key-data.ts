/** What a server keeps beside its keys, according to INFO. */

type InfoFields = ReadonlyMap<string, string>;

/** Modules that keep no data outside of keys, or only along with search indexes. */
const KNOWN_MODULES = ['search', 'ft', 'timeseries', 'ReJSON', 'json', 'bf', 'vectorset', 'lua', 'ldap'];

export const isModuleWithOnlyKeyData = (name: string): boolean => KNOWN_MODULES.includes(name);

const modulesIn = (info: InfoFields): string[] =>
  [...(info.get('module') ?? '').matchAll(/^name=([^,]*)/gm)].map(([, name = '']) => name);

/** A server reports this field only on request, and not in every version, so whoever needs it adds it from FT._LIST. */
export const INDEX_COUNT_FIELD = 'search_number_of_indexes';

/** The older module `ft` keeps its indexes in keys. */
export const hasSearchModule = (info: InfoFields): boolean => modulesIn(info).includes('search');

export const hasUnknownModule = (info: InfoFields): boolean =>
  !modulesIn(info).every(isModuleWithOnlyKeyData);

export const hasFunctionsOrIndexes = (info: InfoFields): boolean =>
  Number(info.get('number_of_libraries')) > 0 || Number(info.get(INDEX_COUNT_FIELD)) > 0;

export const mayHaveNonKeyData = (info: InfoFields): boolean =>
  hasFunctionsOrIndexes(info) || hasSearchModule(info) || hasUnknownModule(info);
