import type { ContainerMount } from '../observed/evidence/container';
import type { DataNodeEvidence } from '../observed/evidence/data-node';
import type { ServerDataFile } from '../observed/evidence/engine';
import type { ServerEvidence } from '../observed/evidence/server';
import type { NodeSnapshot } from '../snapshot';
import { type Text, text } from '../text';
import { observedRole } from '../topology';
import { isWithinPath } from '../util/is-within-path';

/** The mount through which a path of a container leads, which is the innermost one. */
export const findMountOf = (path: string, mounts: readonly ContainerMount[]): ContainerMount | undefined =>
  mounts
    .filter(({ destination }) => isWithinPath(path, destination))
    .sort((a, b) => b.destination.length - a.destination.length)[0];

const joinPath = (...parts: (string | undefined)[]): string =>
  parts
    .filter(Boolean)
    .join('/')
    .replace(/\/+/g, '/')
    .replace(/(?<=.)\/$/, '');

/** A path of a container on the engine's host, or in a volume, whose name then comes first. */
export const mountSourcePath = (path: string, { source, subpath, destination }: ContainerMount): string =>
  joinPath(source, subpath, path.slice(destination.length));

/** The files that a running server writes, or would load at its next start. Empty if its settings are unknown. */
export function dataFilesOf(
  node: NodeSnapshot,
  { config, settings }: DataNodeEvidence & ServerEvidence,
  mounts: readonly ContainerMount[],
): ServerDataFile[] {
  const { container } = node;
  if (!container || !config || !settings) return [];
  const fileFor = (
    setting: ServerDataFile['setting'],
    isWritten: boolean,
    folder?: string,
  ): ServerDataFile[] => {
    const name = settings[setting];
    if (!name) return [];
    const path = name.startsWith('/') ? name : joinPath(config.dir, folder, name);
    const mount = findMountOf(path, mounts);
    const storageLocation =
      mount && mount.type !== 'tmpfs' ? mountSourcePath(path, mount) : `${container.name}:${path}`;
    return [
      {
        setting,
        hostPath: storageLocation,
        machine: container.machine,
        isWrittenByServer: isWritten && mount?.writable !== false,
      },
    ];
  };
  const usesAof = settings.appendonly === 'yes';
  // A replica also stores the snapshot of a full synchronization there.
  const writesRdb = Boolean(settings.save) || (!usesAof && observedRole(node) === 'replica');
  return [
    ...(writesRdb || !usesAof ? fileFor('dbfilename', writesRdb) : []),
    ...(usesAof ? fileFor('appendfilename', true, settings.appenddirname) : []),
    ...(settings['cluster-enabled'] === 'yes' ? fileFor('cluster-config-file', true) : []),
  ];
}

/** The mount that keeps a sentinel from saving its file. */
export function mountBlockingRewrite({ evidence }: NodeSnapshot, path: string) {
  const mounts = evidence?.container?.mounts ?? [];
  const folder = path.slice(0, path.lastIndexOf('/'));
  return (
    mounts.find((m) => m.destination === path) ??
    mounts.find((m) => !m.writable && isWithinPath(folder, m.destination))
  );
}

export const isAnonymousVolume = ({ source }: ContainerMount): boolean => /^[0-9a-f]{64}$/.test(source);

/** For a configuration file that an image or a script may have put into a volume only at the first start. */
export const describeConfigCopyInVolume = (path: string, volume: ContainerMount): Text =>
  text(
    'the volume {0} keeps its own {1} for the next container: change that too, unless a script replaces it at each start',
    volume.source,
    path,
  );
