/** The data that a server keeps besides its keys: function libraries and search indexes. */

import { keyCountIn } from '../../core/model/parse/info';
import { hasSearchModule } from '../../core/model/parse/non-key-data';
import type { RedisCommand } from '../../core/redis/reply';
import {
  type ConnectedServer,
  queryConfigValue,
  queryInfo,
  replyField,
  replyItems,
  runIfSupported,
} from '../nodes/keyspace';
import type { FunctionLibrary, NonKeyData } from './libraries-and-indexes';

/** The code of function libraries by name, both with one character for each byte. */
export type FunctionLibraries = ReadonlyMap<string, string>;

/** Servers before 7.0 have none. */
export async function listFunctionLibraries(server: ConnectedServer): Promise<FunctionLibrary[]> {
  return replyItems(await runIfSupported(server, ['FUNCTION', 'LIST', 'WITHCODE'])).map((library) => {
    const code = replyField(library, 'library_code');
    return {
      name: String(replyField(library, 'library_name')),
      code: Buffer.isBuffer(code) ? code.toString('latin1') : '',
      functions: replyItems(replyField(library, 'functions')).map((one) => String(replyField(one, 'name'))),
    };
  });
}

export const readFunctionLibraryCode = async (server: ConnectedServer): Promise<FunctionLibraries> =>
  new Map((await listFunctionLibraries(server)).map(({ name, code }) => [name, code]));

export const functionLoadCommands = (libraries: readonly FunctionLibrary[]): RedisCommand[] =>
  libraries.map(({ code }) => ['FUNCTION', 'LOAD', Buffer.from(code, 'latin1')]);

export const listSearchIndexes = async (server: ConnectedServer): Promise<string[]> =>
  replyItems(await runIfSupported(server, ['FT._LIST']))
    .map(String)
    .sort();

/** From this release candidate of 8.4 on, RediSearch adds its indexes to an atomic migration (src/notifications.c). */
const MIN_INDEX_MIGRATION_VERSION = 80_390;

/** Lists only what INFO shows to be there, since a login may lack the right to these commands. */
export async function readNonKeyData(id: string, server: ConnectedServer): Promise<NonKeyData> {
  const info = await queryInfo(server);
  const libraries = Number(info.get('number_of_libraries')) > 0 ? await listFunctionLibraries(server) : [];
  const nonKeyData = {
    id,
    name: server.name,
    libraries,
    indexes: hasSearchModule(info) ? await listSearchIndexes(server) : [],
  };
  if (nonKeyData.indexes.length === 0) return nonKeyData;
  if ((await queryConfigValue(server, 'search.use-coordinator')) === 'yes')
    return { ...nonKeyData, indexPropagation: 'coordinator' };
  const [, version] = /^name=search,ver=(\d+)/m.exec(info.get('module') ?? '') ?? [];
  const migratesIndexes = !info.has('valkey_version') && Number(version) >= MIN_INDEX_MIGRATION_VERSION;
  return migratesIndexes ? { ...nonKeyData, indexPropagation: 'atomicMigration' } : nonKeyData;
}

export const hasKeysFunctionsOrIndexes = async (server: ConnectedServer): Promise<boolean> =>
  keyCountIn(await queryInfo(server, 'keyspace')) > 0 ||
  (await readFunctionLibraryCode(server)).size > 0 ||
  (await listSearchIndexes(server)).length > 0;
