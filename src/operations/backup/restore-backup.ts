import { randomInt } from 'node:crypto';
import type { Engine } from '../../docker/engine';
import { listBackups } from '../../docker/volumes';
import { type Backup, nameBeforeRestore, totalKeys } from '../../domain/backup';
import { errorMessage, Failure } from '../../domain/failure';
import { formatCount } from '../../domain/format';
import { LockLost, NEVER, type OperationContext } from '../../domain/operation-context';
import { parseInfo } from '../../domain/parse/info';
import { randomPassword } from '../../domain/secrets';
import { text } from '../../domain/text';
import { withAllowedSizes } from '../../domain/validate-spec';
import type { EngineMonitor } from '../../monitor/engine-monitor';
import { ServerError } from '../../redis/reply';
import { choosePorts, createTopology } from '../create/create-topology';
import { explained } from '../node-handle';
import { removeByLabel } from '../remove-topology';
import { createBackup, type DataMasters, dataMasters, deleteBackup } from './create-backup';
import { type LoadedServer, loadedModules, withLoaded } from './loaded-server';
import {
  contentsOf,
  flushMasters,
  type MasterConnection,
  openDestination,
  proveReadable,
  type RestoreTarget,
  restoreFunctions,
  restoreKeys,
} from './restore-keys';

export interface Restored {
  readonly keys: number;
  /** Keys that have expired since the backup, and were not restored. */
  readonly expired: number;
}

/**
 * Replaces the data of a topology by a backup. The current data is backed up first, and restored on failure or
 * cancellation; if this window crashes, it stays in the list of backups. Keys go to the owner of their slot, so the
 * topology may have another shape than the one that was saved.
 * @throws Failure, Cancelled. The topology then has its previous data, or the failure names the backup that contains it
 */
export async function restoreBackup(
  monitor: EngineMonitor,
  backup: Backup,
  topologyId: string,
  operation: OperationContext,
): Promise<Restored> {
  const engine = await monitor.connect();
  const masters = await dataMasters(monitor, topologyId);
  const to = openDestination(monitor, masters);
  try {
    operation.step(text('Loading {0}', backup.name));
    const modules = await modulesOf(to);
    return await withLoaded(engine, masters, backup, modules, operation, async (from) => {
      await refuseDatabases(from, to);
      for (const { connection, keys } of from)
        for (const db of keys.keys()) await proveReadable(connection, db, operation.signal);
      await withSafetyBackup(monitor, masters, to, operation, () => replaceData(from, to, operation));
      return { keys: countOf(from), expired: Math.max(0, totalKeys(backup) - countOf(from)) };
    });
  } catch (error) {
    throw explained(text('{0} was not restored', backup.name), error);
  } finally {
    to.close();
    await monitor.askAll(topologyId);
  }
}

const modulesOf = async ({ doors: [first] }: RestoreTarget): Promise<string[]> =>
  first ? loadedModules(first.connection) : [];

/** Rejects backups that use databases the target lacks: clusters usually have only database 0. */
async function refuseDatabases(from: readonly LoadedServer[], { doors }: RestoreTarget): Promise<void> {
  const used = [...new Set(from.flatMap(({ keys }) => [...keys.keys()]))].filter((db) => db > 0);
  for (const { name, connection } of doors) {
    const replies = await connection.batch([...used, 0].map((db) => ['SELECT', String(db)]));
    const refused = used.find((_, i) => replies[i] instanceof ServerError);
    if (refused === undefined) continue;
    throw new Failure(text('{0} has no database {1}, but the backup contains keys in it', name, refused), {
      why: String(replies[used.indexOf(refused)]),
      next: text('Nothing was changed.'),
    });
  }
}

const countOf = (from: readonly LoadedServer[]) =>
  from.reduce((sum, { keys }) => sum + [...keys.values()].reduce((a, b) => a + b, 0), 0);

/**
 * Creates a topology like the one that was backed up, with the given name, free ports and new passwords, and restores
 * the backup into it. On failure or cancellation it is removed again.
 * @param restore restores into the new topology, by its id
 * @throws Failure, Cancelled
 */
export async function restoreAnew(
  monitor: EngineMonitor,
  backup: Backup,
  name: string,
  operation: OperationContext,
  restore = (id: string) => restoreBackup(monitor, backup, id, operation),
): Promise<{ id: string; restored: Restored }> {
  if (!backup.spec) {
    throw new Failure(
      text('{0} was not created by this extension, so it cannot be recreated', backup.topology.name),
      {
        next: text('Create a topology first, then restore the backup into it.'),
      },
    );
  }
  const engine = await monitor.connect();
  const spec = await choosePorts(engine, { ...withAllowedSizes(backup.spec), name });
  const secrets = spec.auth === 'password' ? { password: randomPassword((n) => randomInt(n)) } : {};
  const { id } = await createTopology(monitor, spec, secrets, operation);
  try {
    return { id, restored: await restore(id) };
  } catch (error) {
    if (error instanceof LockLost) throw error;
    operation.step(text('Cleaning up'));
    await removeByLabel(engine, id);
    await monitor.relist();
    throw error;
  }
}

/**
 * Runs `act`, which replaces the data of a topology. The current data is backed up first, and restored if `act` fails.
 * @throws whatever `act` throws, once the data is restored; Failure naming the backup if that was not possible
 */
async function withSafetyBackup(
  monitor: EngineMonitor,
  { topology, masters }: DataMasters,
  to: RestoreTarget,
  operation: OperationContext,
  act: () => Promise<unknown>,
): Promise<void> {
  const { keys, functions } = await contentsOf(to.doors);
  const engine = await monitor.connect();
  const { saved } = await listBackups(engine, operation.signal);
  const name = nameBeforeRestore(topology.name, monitor.now(), saved);
  const before =
    keys === 0 && !functions ? undefined : await createBackup(monitor, topology.id, name, operation);
  try {
    await act();
  } catch (error) {
    await undo(engine, { topology, masters }, to, before, operation, error);
    await forget(monitor, engine, before);
    throw error;
  }
  await forget(monitor, engine, before);
}

/** Deletes the safety backup. If that fails, it stays in the list of backups. */
async function forget(monitor: EngineMonitor, engine: Engine, before: Backup | undefined): Promise<void> {
  if (!before) return;
  await deleteBackup(engine, before.id).catch((error: unknown) =>
    monitor.log.warn(`"${before.name}" was not deleted: ${errorMessage(error)}`),
  );
}

/** Restores the previous data. @throws Failure with both causes and the name of the backup when that fails too */
async function undo(
  engine: Engine,
  masters: DataMasters,
  to: RestoreTarget,
  before: Backup | undefined,
  operation: OperationContext,
  first: unknown,
): Promise<void> {
  operation.step(text('Restoring the previous data'));
  const undoing: OperationContext = { ...operation, signal: NEVER, step: () => {} };
  try {
    if (before)
      await withLoaded(engine, masters, before, await modulesOf(to), undoing, (from) =>
        replaceData(from, to, undoing),
      );
    else await replaceData([], to, undoing);
  } catch (error) {
    throw new Failure(
      text(
        '{0} contains only part of the backup, and its previous data could not be restored',
        masters.topology.name,
      ),
      {
        why: `${errorMessage(first)}; ${errorMessage(error)}`,
        ...(before
          ? {
              next: text(
                'The previous data is kept as "{0}". Restore it once the cause is resolved.',
                before.name,
              ),
            }
          : {}),
        remedies: ['showLog'],
        cause: error,
      },
    );
  }
}

/** Progress is reported at this interval in ms, because each step is also logged. */
const STEP_EVERY_MS = 1000;

/** How long replicas may take to receive the last writes, in ms. */
const REPLICAS_MS = 30_000;

/**
 * Replaces all data of the target by that of the loaded servers, and checks that it has arrived. If it fails halfway,
 * the target has only part of the data: the caller restores the previous data.
 * @returns the number of restored keys
 * @throws Failure, Cancelled
 */
async function replaceData(
  from: readonly LoadedServer[],
  to: RestoreTarget,
  operation: OperationContext,
): Promise<number> {
  const total = from.reduce((sum, { keys }) => sum + [...keys.values()].reduce((a, b) => a + b, 0), 0);
  operation.step(text('Deleting the current data'));
  await operation.proveLock?.();
  await flushMasters(to.doors);
  await restoreFunctions(
    from.map(({ connection }) => connection),
    to.doors,
  );
  let count = 0;
  let toldAt = 0;
  const carried = (keys: number) => {
    count += keys;
    if (performance.now() - toldAt < STEP_EVERY_MS) return;
    toldAt = performance.now();
    operation.step(text('Restoring keys: {0} of {1}', formatCount(count), formatCount(total)));
  };
  const all = await Promise.allSettled(
    from.map(async ({ connection, keys }) => {
      for (const db of keys.keys()) await restoreKeys(connection, db, to, carried, operation);
    }),
  );
  for (const one of all) if (one.status === 'rejected') throw one.reason;
  operation.step(text('Checking that all keys were restored'));
  await prove(from, to);
  await Promise.all(to.doors.map(replicasHaveIt));
  return count;
}

/**
 * Waits until a master's replicas have received what was written. A timeout is ignored: the dashboard shows replicas
 * that lag.
 */
async function replicasHaveIt({ connection }: MasterConnection): Promise<void> {
  const info = parseInfo(String(await connection.run(['INFO', 'replication'])));
  const replicas = info.get('connected_slaves') ?? '0';
  await connection.run(['WAIT', replicas, String(REPLICAS_MS)], REPLICAS_MS + 5000);
}

/**
 * Compares the number of keys that never expire on both sides: servers evict keys when their memory is full, and
 * clients may delete some.
 */
async function prove(from: readonly LoadedServer[], to: RestoreTarget): Promise<void> {
  const source = from.map(({ connection }, i) => ({ name: String(i), connection }));
  const [wanted, there] = await Promise.all([contentsOf(source), contentsOf(to.doors)]);
  if (there.lasting >= wanted.lasting) return;
  const stats = await Promise.all(to.doors.map(({ connection }) => connection.run(['INFO', 'stats'])));
  const evicted = stats.some((info) => /^evicted_keys:[1-9]/m.test(String(info)));
  throw new Failure(text('{0} of {1} keys are missing', wanted.lasting - there.lasting, wanted.lasting), {
    why: evicted
      ? 'evicted_keys: the memory limit is too small for them'
      : 'a client deleted them in the meantime',
    next: evicted
      ? text('Raise the memory limit.')
      : text('Stop the programs that write to it, then try again.'),
    remedies: ['retry'],
  });
}
