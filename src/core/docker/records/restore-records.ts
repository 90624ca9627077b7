/**
 * While a restore or an import replaces the data of a topology, an empty volume says so. Nothing else would show that the
 * data is incomplete if the process dies. A second one says which nodes clients are locked out of, which begins earlier
 * and may end later.
 */

import { randomUUID } from 'node:crypto';
import { LOCKOUT_PREFIX } from '../../model/config/acl-rules';
import type { TopologySnapshot, UnfinishedRestore } from '../../model/snapshot';
import { isRecord, parseJson } from '../../model/util/json';
import type { Engine } from '../engine';
import { LABEL, writeTopologyLabels } from '../labels';
import {
  createVolume,
  hasVolume,
  listVolumesWith,
  removeVolume,
  type VolumeRow,
  withLabel,
} from '../volumes/volumes';

/** How the names of these volumes begin. */
export const RESTORE_VOLUME = 'redis-topology-lab-restore-';

export interface RestoreRecord extends UnfinishedRestore {
  readonly topology: string;
  /** When it began, ms since 1970. */
  readonly at: number;
  /** The lease of the process that is at work; undefined once it has given up. */
  readonly creator: string | undefined;
  /** Set if it records a lockout, and says nothing about the data. */
  readonly lockout?: Lockout | undefined;
}

interface Lockout {
  /** The name of the temporary user. */
  readonly loader: string;
  readonly nodes: readonly LockedNode[];
}

export interface LockedNode {
  readonly id: string;
  /** Its `rdbcompression`, if the restore may turn that off. */
  readonly compression: string | undefined;
}

export type LockoutRecord = RestoreRecord & { readonly lockout: Lockout };

type Owner = Pick<TopologySnapshot, 'id' | 'name' | 'file' | 'origin'>;

async function write(
  engine: Engine,
  owner: Owner,
  content: Omit<RestoreRecord, 'volume'>,
): Promise<RestoreRecord> {
  const volume = RESTORE_VOLUME + randomUUID().slice(0, 8);
  const { id: topology, name, file, origin } = owner;
  const labels = {
    // With these, it is removed with the topology.
    ...(origin === 'created' && writeTopologyLabels({ topology, name, file })),
    [LABEL.restoring]: JSON.stringify(content),
  };
  await createVolume(engine, { name: volume, labels });
  return { ...content, volume };
}

/** Call before any data is deleted. @throws Failure */
export const beginRestore = (
  engine: Engine,
  owner: Owner,
  what: Pick<RestoreRecord, 'source' | 'backup' | 'at' | 'creator'>,
): Promise<RestoreRecord> => write(engine, owner, { ...what, topology: owner.id });

/** Call before any user is restricted. @throws Failure */
export const beginLockout = async (
  engine: Engine,
  owner: Owner,
  what: Pick<LockoutRecord, 'source' | 'at' | 'creator' | 'lockout'>,
): Promise<LockoutRecord> => ({
  ...(await write(engine, owner, { ...what, backup: undefined, topology: owner.id })),
  lockout: what.lockout,
});

/** Records that a lockout has ended, except on these nodes. @throws Failure */
export async function narrowLockout(
  engine: Engine,
  owner: Owner,
  { volume, lockout, ...content }: LockoutRecord,
  nodes: readonly LockedNode[],
): Promise<void> {
  if (content.creator === undefined && nodes.length > 0 && nodes.length === lockout.nodes.length) return;
  if (nodes.length > 0 && (await hasVolume(engine, volume)))
    await write(engine, owner, { ...content, creator: undefined, lockout: { ...lockout, nodes } });
  await removeVolume(engine, volume);
}

/** @throws Failure */
export const readLockouts = async (engine: Engine, topologyId: string): Promise<LockoutRecord[]> =>
  (await readRestoreRecords(engine)).filter(
    (record): record is LockoutRecord => record.topology === topologyId && record.lockout !== undefined,
  );

/** Records that this process has given up, unless another has replaced the data since. @throws Failure */
export async function abandonRestore(
  engine: Engine,
  owner: Owner,
  { volume, ...content }: RestoreRecord,
): Promise<void> {
  if (!(await hasVolume(engine, volume))) return;
  await write(engine, owner, { ...content, creator: undefined });
  await removeVolume(engine, volume);
}

/** Call when a topology has all of the new data, which settles earlier attempts too. @throws Failure */
export async function finishRestores(engine: Engine, topologyId: string): Promise<void> {
  for (const { topology, volume, lockout } of await readRestoreRecords(engine))
    if (topology === topologyId && !lockout) await removeVolume(engine, volume);
}

/** Oldest first. @throws Failure */
export async function readRestoreRecords(engine: Engine): Promise<RestoreRecord[]> {
  return restoreRecordsIn(await listVolumesWith(engine, LABEL.restoring));
}

/** Oldest first. */
export function restoreRecordsIn(volumes: readonly VolumeRow[]): RestoreRecord[] {
  return withLabel(volumes, LABEL.restoring)
    .flatMap(({ name, labels }) => parse(name, labels[LABEL.restoring]) ?? [])
    .sort((a, b) => a.at - b.at);
}

/** Anyone can write labels, so an invalid one yields undefined, never an error. */
function parse(volume: string, json = ''): RestoreRecord | undefined {
  const value = parseJson(json);
  if (!isRecord(value)) return undefined;
  const { topology, source, at, backup, creator } = value;
  if (typeof topology !== 'string' || typeof source !== 'string' || typeof at !== 'number') return undefined;
  const lockout = parseLockout(value.lockout);
  return { volume, topology, source, at, backup: optional(backup), creator: optional(creator), lockout };
}

const optional = (word: unknown): string | undefined => (typeof word === 'string' ? word : undefined);

function parseLockout(value: unknown): Lockout | undefined {
  if (!isRecord(value) || !Array.isArray(value.nodes)) return undefined;
  const loader = optional(value.loader);
  // Users whose names begin like this are deleted.
  if (!loader?.startsWith(LOCKOUT_PREFIX)) return undefined;
  const nodes = value.nodes.filter(isRecord);
  return {
    loader,
    nodes: nodes.map((node) => ({ id: String(node.id), compression: optional(node.compression) })),
  };
}
