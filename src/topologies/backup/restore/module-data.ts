/**
 * What modules keep outside of keys, such as search indexes with their aliases, synonyms and dictionaries. FLUSHALL
 * deletes it, and no command returns all of it, but it is in every snapshot. So the masters load a snapshot without
 * keys, which suits any layout, before the keys are copied.
 */

import { isDeepStrictEqual } from 'node:util';
import { ownerOfFolder } from '../../../core/docker/files/file-owners';
import { putFiles } from '../../../core/docker/files/files';
import { Failure } from '../../../core/model/failure';
import { isKnownModule } from '../../../core/model/parse/beside-keys';
import { type Text, text } from '../../../core/model/text';
import { containerOf } from '../../../core/model/topology';
import { indexesOf } from '../../compare-data/beside-keys';
import { deleteKeys, fieldOf, runIfKnown, runOnEach, type Server } from '../../compare-data/keyspace';
import type { Work } from '../../nodes/node-handle';
import { dumpFileOf } from '../snapshots/consistent-save';
import { allowsDebug, reload, rewritten } from './load-snapshot';
import type { LoadedServer } from './loaded-server';
import type { Module } from './modules';
import type { Master, Restore } from './restore-target';

export type ModuleDataPlan =
  | { readonly kind: 'flush' }
  | { readonly kind: 'load'; readonly snapshot: Buffer; readonly indexes: readonly string[] }
  /** The masters do not allow DEBUG, so what they have could not be brought back: only their keys are deleted. */
  | { readonly kind: 'keep' };

/** Decides how the masters get the backup's module data, and names what they cannot get. Changes nothing. */
export async function planModuleData(
  { monitor, to }: Restore,
  from: readonly LoadedServer[],
  modules: readonly Module[],
): Promise<{ plan: ModuleDataPlan; losses: Text[] }> {
  const hasUnknown = modules.some(({ name }) => !isKnownModule(name));
  const saved = await Promise.all(from.map(async (server) => ({ server, indexes: await indexesOf(server) })));
  const [fullest] = [...saved].sort((a, b) => b.indexes.length - a.indexes.length);
  const isNeeded = fullest !== undefined && (hasUnknown || fullest.indexes.length > 0);
  const current = (await Promise.all(to.masters.map(indexesOf))).flat();
  if (!isNeeded && current.length === 0) return { plan: { kind: 'flush' }, losses: [] };
  const allowed = await Promise.all(to.masters.map((master) => allowsDebug(monitor, master)));
  if (allowed.includes(false)) {
    const lost = await indexesLackingIn(to.masters, from);
    const loss = text(
      'The search indexes {0} cannot be restored unless {1} has them already, or runs with "enable-debug-command local".',
      lost,
      to.topology.name,
    );
    return { plan: { kind: 'keep' }, losses: lost ? [loss] : [] };
  }
  if (!isNeeded) return { plan: { kind: 'flush' }, losses: [] };
  const { server, indexes } = fullest;
  const lost = await indexesLackingIn([server], from);
  const loss = text(
    'The search indexes {0} differ between the shards; only those of {1} are restored.',
    lost,
    server.name,
  );
  const snapshot = await server.snapshotWithoutKeys();
  return { plan: { kind: 'load', snapshot, indexes }, losses: lost ? [loss] : [] };
}

/** The names of saved indexes that one of the servers lacks or defines differently, separated by commas. */
async function indexesLackingIn(servers: readonly Server[], from: readonly Server[]): Promise<string> {
  const present = await Promise.all(servers.map(definitionsOf));
  const lacking = (await Promise.all(from.map(definitionsOf)))
    .flatMap((definitions) => [...definitions])
    .filter(([name, definition]) => present.some((own) => !isDeepStrictEqual(own.get(name), definition)));
  return [...new Set(lacking.map(([name]) => name))].join(', ');
}

const DEFINITION = ['index_options', 'index_definition', 'attributes', 'stopwords_list'];

async function definitionsOf(server: Server): Promise<Map<string, string>> {
  const names = await indexesOf(server);
  const infos = await runOnEach(server, 0, 'FT.INFO', names);
  return new Map(
    names.map((name, i) => [name, DEFINITION.map((field) => fieldOf(infos[i], field)).join(';')]),
  );
}

/** Deletes all keys of a master, and leaves it with the planned module data. @throws Failure, Cancelled */
export async function resetMaster(work: Work, master: Master, plan: ModuleDataPlan): Promise<void> {
  const { monitor, operation } = work;
  const { signal, proveLock } = operation;
  // Some setups disable FLUSHALL by renaming it.
  if (plan.kind === 'keep' || (await runIfKnown(master, ['FLUSHALL', 'SYNC'])) === null)
    await deleteKeys(master, signal, proveLock);
  if (plan.kind !== 'load') return;

  const engine = await monitor.connect();
  const { id } = containerOf(master.node);
  const { folder, file } = await dumpFileOf(master);
  const owner = await ownerOfFolder(engine, id, folder, signal);
  const files = [{ path: file, content: plan.snapshot, mode: 0o644, uid: 0, gid: 0, ...owner }];
  await reload(work, master, () => putFiles(engine, id, folder, files, { signal }));
  await rewritten(master, signal);
  if (!isDeepStrictEqual(await indexesOf(master), plan.indexes))
    throw new Failure(text('The search indexes of {0} differ from those in the backup', master.name));
}
