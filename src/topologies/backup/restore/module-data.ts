/**
 * The plan for the data that modules keep outside of keys, such as search indexes with their aliases, synonyms and
 * dictionaries. FLUSHALL deletes it, and no command returns all of it, but it is in every snapshot. So the masters load
 * a snapshot without keys, which suits any layout, before the keys are copied.
 */

import { isDeepStrictEqual } from 'node:util';
import { readFolderOwner } from '../../../core/docker/files/file-owners';
import { writeContainerFiles } from '../../../core/docker/files/files';
import { Failure } from '../../../core/model/failure';
import { isModuleWithOnlyKeyData } from '../../../core/model/parse/non-key-data';
import { type Text, text } from '../../../core/model/text';
import { requireContainer } from '../../../core/model/topology';
import { listSearchIndexes } from '../../compare-data/non-key-data';
import { readDumpFileLocation } from '../../data-files/consistent-save';
import {
  type ConnectedServer,
  deleteAllKeys,
  replyField,
  runIfSupported,
  runOnEachKey,
} from '../../nodes/keyspace';
import type { OperationScope } from '../../nodes/operation-scope';
import { allowsDebugCommand, reloadMasterFromRdb, waitForAofRewrite } from './load-snapshot';
import type { LoadedBackupServer } from './loaded-server';
import type { LoadedModule } from './modules';
import type { RestoreScope, RestoreTargetMaster } from './restore-target';

export type ModuleDataPlan =
  | { readonly kind: 'flush' }
  | { readonly kind: 'load'; readonly keylessRdb: Buffer; readonly indexes: readonly string[] }
  /** The masters do not allow DEBUG, so what they have could not be brought back: only their keys are deleted. */
  | { readonly kind: 'keep' };

/** Decides how the masters get the backup's module data, and names what they cannot get. Changes nothing. */
export async function planModuleData(
  { monitor, target }: RestoreScope,
  sources: readonly LoadedBackupServer[],
  modules: readonly LoadedModule[],
): Promise<{ plan: ModuleDataPlan; losses: Text[] }> {
  const hasUnknownModule = modules.some(({ name }) => !isModuleWithOnlyKeyData(name));
  const sourceIndexes = await Promise.all(
    sources.map(async (server) => ({ server, indexes: await listSearchIndexes(server) })),
  );
  const [sourceWithMostIndexes] = [...sourceIndexes].sort((a, b) => b.indexes.length - a.indexes.length);
  const hasModuleDataToRestore =
    sourceWithMostIndexes !== undefined && (hasUnknownModule || sourceWithMostIndexes.indexes.length > 0);
  const currentIndexes = (await Promise.all(target.masters.map(listSearchIndexes))).flat();
  if (!hasModuleDataToRestore && currentIndexes.length === 0) return { plan: { kind: 'flush' }, losses: [] };
  const debugAllowed = await Promise.all(target.masters.map((master) => allowsDebugCommand(monitor, master)));
  if (debugAllowed.includes(false)) {
    const lostIndexes = await indexesLackingIn(target.masters, sources);
    const loss = text(
      'The search indexes {0} cannot be restored unless {1} has them already, or runs with "enable-debug-command local".',
      lostIndexes,
      target.topology.name,
    );
    return { plan: { kind: 'keep' }, losses: lostIndexes ? [loss] : [] };
  }
  if (!hasModuleDataToRestore) return { plan: { kind: 'flush' }, losses: [] };
  const { server, indexes } = sourceWithMostIndexes;
  const differingIndexNames = await indexesLackingIn([server], sources);
  const loss = text(
    'The search indexes {0} differ between the shards; only those of {1} are restored.',
    differingIndexNames,
    server.name,
  );
  const snapshot = await server.createRdbWithoutKeys();
  return { plan: { kind: 'load', keylessRdb: snapshot, indexes }, losses: differingIndexNames ? [loss] : [] };
}

/** The names of saved indexes that one of the servers lacks or defines differently, separated by commas. */
async function indexesLackingIn(
  servers: readonly ConnectedServer[],
  sources: readonly ConnectedServer[],
): Promise<string> {
  const serverDefinitions = await Promise.all(servers.map(readIndexDefinitions));
  const lacking = (await Promise.all(sources.map(readIndexDefinitions)))
    .flatMap((definitions) => [...definitions])
    .filter(([name, definition]) =>
      serverDefinitions.some((definitions) => !isDeepStrictEqual(definitions.get(name), definition)),
    );
  return [...new Set(lacking.map(([name]) => name))].join(', ');
}

const DEFINITION_FIELDS = ['index_options', 'index_definition', 'attributes', 'stopwords_list'];

async function readIndexDefinitions(server: ConnectedServer): Promise<Map<string, string>> {
  const names = await listSearchIndexes(server);
  const infos = await runOnEachKey(server, 0, 'FT.INFO', names);
  return new Map(
    names.map((name, i) => [name, DEFINITION_FIELDS.map((field) => replyField(infos[i], field)).join(';')]),
  );
}

/** Deletes all keys of a master, and leaves it with the planned module data. @throws Failure, Cancelled */
export async function emptyMasterForRestore(
  scope: OperationScope,
  master: RestoreTargetMaster,
  plan: ModuleDataPlan,
): Promise<void> {
  const { monitor, operation } = scope;
  const { signal, assertLockHeld } = operation;
  // Some setups disable FLUSHALL by renaming it.
  if (plan.kind === 'keep' || (await runIfSupported(master, ['FLUSHALL', 'SYNC'])) === null)
    await deleteAllKeys(master, signal, assertLockHeld);
  if (plan.kind !== 'load') return;

  const engine = await monitor.connect();
  const { id } = requireContainer(master.node);
  const { folder, file } = await readDumpFileLocation(master);
  const owner = await readFolderOwner(engine, id, folder, signal);
  const files = [{ path: file, content: plan.keylessRdb, mode: 0o644, uid: 0, gid: 0, ...owner }];
  await reloadMasterFromRdb(scope, master, () => writeContainerFiles(engine, id, folder, files, { signal }));
  await waitForAofRewrite(master, signal);
  if (!isDeepStrictEqual(await listSearchIndexes(master), plan.indexes))
    throw new Failure(text('The search indexes of {0} differ from those in the backup', master.name));
}
