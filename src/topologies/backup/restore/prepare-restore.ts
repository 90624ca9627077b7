import type { BackupShard } from '../../../core/model/backup';
import { Failure } from '../../../core/model/failure';
import { type Text, text } from '../../../core/model/text';
import type { ServerAccess } from '../../../core/monitor/roles';
import { ServerError } from '../../../core/redis/reply';
import { type Libraries, librariesOf } from '../../compare-data/beside-keys';
import { type Server, sum, tryIn } from '../../compare-data/keyspace';
import type { LoadedServer } from './loaded-server';
import { type ModuleDataPlan, planModuleData } from './module-data';
import type { Module } from './modules';
import { proveReadable } from './restore-keys';
import type { RestoreTarget } from './restore-target';
import { dropUnrestorableRules } from './time-series';

export interface RestorePlan {
  readonly from: readonly LoadedServer[];
  readonly to: RestoreTarget;
  /** The number of keys to restore. */
  readonly keys: number;
  readonly libraries: Libraries;
  readonly moduleData: ModuleDataPlan;
  /** What cannot be carried over, in whole sentences. */
  readonly losses: readonly Text[];
  /** The lowest maxmemory under which the data was saved; 0: none. Undefined if unknown. */
  readonly savedLimit: number | undefined;
}

/** Finds out what can be restored, and how. Changes nothing in the target. @throws Failure, Cancelled */
export async function planRestore(
  monitor: ServerAccess,
  from: readonly LoadedServer[],
  to: RestoreTarget,
  modules: readonly Module[],
  shards: readonly BackupShard[],
  signal: AbortSignal,
): Promise<RestorePlan> {
  await refuseDatabases(from, to);
  for (const server of from) await proveReadable(server, signal);
  const functions = await planFunctions(from);
  const moduleData = await planModuleData(monitor, from, to, modules);
  const rules = await dropUnrestorableRules(from, to, modules, signal);
  return {
    from,
    to,
    keys: sum(from.map(({ keys }) => sum(keys.values()))),
    libraries: functions.libraries,
    moduleData: moduleData.plan,
    savedLimit: shards.some(({ limit }) => limit === undefined)
      ? undefined
      : Math.min(...shards.map(({ limit = 0 }) => limit)),
    losses: [...from.flatMap(({ losses }) => losses), ...functions.losses, ...moduleData.losses, ...rules],
  };
}

/** Rejects data in databases that the target lacks: clusters usually have only database 0. */
async function refuseDatabases(from: readonly LoadedServer[], { masters }: RestoreTarget): Promise<void> {
  const highest = Math.max(0, ...from.flatMap(({ keys }) => [...keys.keys()]));
  if (highest === 0) return;
  for (const master of masters) {
    const [reply] = await tryIn(master, 0, [['SELECT', String(highest)]]);
    if (!(reply instanceof ServerError)) continue;
    throw new Failure(text('{0} has no database {1}, but the data has keys in it', master.name, highest), {
      why: reply.message,
      next: text(
        'Nothing was changed. Choose a topology that has this database; most clusters have only database 0.',
      ),
    });
  }
}

/** The libraries of all shards together, since any key may end up on any master. */
async function planFunctions(from: readonly Server[]): Promise<{ libraries: Libraries; losses: Text[] }> {
  const all = (await Promise.all(from.map(librariesOf))).flatMap((libraries) => [...libraries]);
  const libraries = new Map(all);
  const conflicts = new Set(all.filter(([name, code]) => libraries.get(name) !== code).map(([name]) => name));
  const losses = [...conflicts].map((name) =>
    text(
      'The shards have different versions of the function library {0}; only the last one is restored.',
      name,
    ),
  );
  return { libraries, losses };
}
