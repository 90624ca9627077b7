import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Connections, waitFor } from './connections';
import type { Data } from './data';
import type { Programs } from './programs';
import { readData } from './read-data';
import type { Topology } from './topology';

export interface Backup {
  readonly name: string;
  readonly data: Data;
}

/** The name of the backup that a sequence makes itself, to restore it. */
export const savedName = (topology: Topology, step: number | ''): string => `${topology.name}-saved-${step}`;

/**
 * Reads the backups that the product has made of a topology unasked, and removes all.
 * @param areNeeded whether their contents matter; to read one takes seconds
 */
export async function takeBackups(
  topology: Topology,
  programs: Programs,
  connections: Connections,
  areNeeded: boolean,
): Promise<Backup[]> {
  const listed = await programs.succeed<{ id: string; name: string; topology: string }[]>('backups');
  const own = listed.filter((backup) => `${backup.name} ${backup.topology}`.includes(topology.name));
  const backups: Backup[] = [];
  for (const { id, name } of own.filter((one) => !one.name.startsWith(savedName(topology, ''))))
    backups.push({
      name,
      data: areNeeded ? await readBackup(id, topology, programs, connections) : new Map(),
    });
  if (own.length > 0) await programs.succeed('remove-backup', ...own.map(({ id }) => id));
  return backups;
}

/** That of a whole cluster has a file for each master. */
async function readBackup(
  id: string,
  topology: Topology,
  programs: Programs,
  connections: Connections,
): Promise<Data> {
  const folder = mkdtempSync(join(tmpdir(), `${topology.name}-`));
  try {
    const { files } = await programs.succeed<{ files: string[] }>('export-backup', id, folder);
    const parts: Data[] = [];
    for (const file of files.filter((one) => one.endsWith('.rdb')))
      parts.push(await readSnapshot(file, topology, programs, connections));
    if (parts.length === 0) throw new Error(`the backup ${id} has only the files ${files.join()}`);
    return new Map(parts.flatMap((part) => [...part]));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** A plain server loads the exported file. */
async function readSnapshot(
  file: string,
  { name, setup, sparePort: port }: Topology,
  programs: Programs,
  connections: Connections,
): Promise<Data> {
  const container = `${name}-reader`;
  const place = ['--name', container, '-p', `127.0.0.1:${port}:${port}`];
  const server = ['redis-server', '--port', `${port}`, '--dir', '/tmp', '--save', ''];
  await programs.docker('create', ...place, setup.image, ...server);
  try {
    chmodSync(file, 0o644);
    await programs.docker('cp', file, `${container}:/tmp/dump.rdb`);
    await programs.docker('start', container);
    const failure = await waitFor(30_000, async () => void (await connections.send(port, 'DBSIZE')));
    if (failure) throw new Error(`${file} does not load: ${failure}`);
    return await readData(connections, port);
  } finally {
    connections.close();
    await programs.docker('rm', '-fv', container);
  }
}
