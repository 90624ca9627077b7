/** What a server keeps beside its keys. */

import { hasSearchModule } from '../../core/model/parse/beside-keys';
import { keysIn } from '../../core/model/parse/info';
import type { Command } from '../../core/redis/reply';
import type { BesideKeys, Library } from '../slots/plans/plan-carrying';
import { fieldOf, infoOf, listOf, runIfKnown, type Server, settingOf } from './keyspace';

/** The code of function libraries by name, both with one character for each byte. */
export type Libraries = ReadonlyMap<string, string>;

/** Servers before 7.0 have none. */
export async function listLibraries(server: Server): Promise<Library[]> {
  return listOf(await runIfKnown(server, ['FUNCTION', 'LIST', 'WITHCODE'])).map((library) => {
    const code = fieldOf(library, 'library_code');
    return {
      name: String(fieldOf(library, 'library_name')),
      code: Buffer.isBuffer(code) ? code.toString('latin1') : '',
      functions: listOf(fieldOf(library, 'functions')).map((one) => String(fieldOf(one, 'name'))),
    };
  });
}

export const librariesOf = async (server: Server): Promise<Libraries> =>
  new Map((await listLibraries(server)).map(({ name, code }) => [name, code]));

export const loadCommands = (libraries: readonly Library[]): Command[] =>
  libraries.map(({ code }) => ['FUNCTION', 'LOAD', Buffer.from(code, 'latin1')]);

export const indexesOf = async (server: Server): Promise<string[]> =>
  listOf(await runIfKnown(server, ['FT._LIST']))
    .map(String)
    .sort();

/** From this release candidate of 8.4 on, RediSearch adds its indexes to an atomic migration (src/notifications.c). */
const MIGRATES_INDEXES = 80_390;

/** Lists only what INFO shows to be there, since a login may lack the right to these commands. */
export async function readBesideKeys(id: string, server: Server): Promise<BesideKeys> {
  const info = await infoOf(server);
  const libraries = Number(info.get('number_of_libraries')) > 0 ? await listLibraries(server) : [];
  const found = {
    id,
    name: server.name,
    libraries,
    indexes: hasSearchModule(info) ? await indexesOf(server) : [],
  };
  if (found.indexes.length === 0) return found;
  if ((await settingOf(server, 'search.use-coordinator')) === 'yes')
    return { ...found, indexesSpreadBy: 'coordinator' };
  const [, version] = /^name=search,ver=(\d+)/m.exec(info.get('module') ?? '') ?? [];
  const migratesIndexes = !info.has('valkey_version') && Number(version) >= MIGRATES_INDEXES;
  return migratesIndexes ? { ...found, indexesSpreadBy: 'atomicMigration' } : found;
}

export const hasData = async (server: Server): Promise<boolean> =>
  keysIn(await infoOf(server, 'keyspace')) > 0 ||
  (await librariesOf(server)).size > 0 ||
  (await indexesOf(server)).length > 0;
