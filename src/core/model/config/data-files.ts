import { type DataFile, isBelow, type Mount, type NodeEvidence } from '../observed/evidence';
import type { NodeSnapshot } from '../snapshot';
import { type Text, text } from '../text';
import { observedRole } from '../topology';

/** The mount through which a path of a container leads, which is the innermost one. */
export const mountAt = (path: string, mounts: readonly Mount[]): Mount | undefined =>
  mounts
    .filter(({ destination }) => isBelow(path, destination))
    .sort((a, b) => b.destination.length - a.destination.length)[0];

const joined = (...parts: (string | undefined)[]): string =>
  parts
    .filter(Boolean)
    .join('/')
    .replace(/\/+/g, '/')
    .replace(/(?<=.)\/$/, '');

/** A path of a container on the engine's host, or in a volume, whose name then comes first. */
export const sourceOf = (path: string, { source, subpath, destination }: Mount): string =>
  joined(source, subpath, path.slice(destination.length));

/** The files that a running server writes, or would load at its next start. Empty if its settings are unknown. */
export function dataFilesOf(
  node: NodeSnapshot,
  { config, settings }: Pick<NodeEvidence, 'config' | 'settings'>,
  mounts: readonly Mount[],
): DataFile[] {
  const { container } = node;
  if (!container || !config || !settings) return [];
  const file = (setting: DataFile['setting'], writes: boolean, folder?: string): DataFile[] => {
    const name = settings[setting];
    if (!name) return [];
    const path = name.startsWith('/') ? name : joined(config.dir, folder, name);
    const mount = mountAt(path, mounts);
    const place = mount && mount.type !== 'tmpfs' ? sourceOf(path, mount) : `${container.name}:${path}`;
    return [{ setting, place, machine: container.machine, writes: writes && mount?.writable !== false }];
  };
  const appends = settings.appendonly === 'yes';
  // A replica also stores the snapshot of a full synchronization there.
  const saves = Boolean(settings.save) || (!appends && observedRole(node) === 'replica');
  return [
    ...(saves || !appends ? file('dbfilename', saves) : []),
    ...(appends ? file('appendfilename', true, settings.appenddirname) : []),
    ...(settings['cluster-enabled'] === 'yes' ? file('cluster-config-file', true) : []),
  ];
}

/** The mount that keeps a sentinel from saving its file. */
export function blockingMount({ evidence }: NodeSnapshot, path: string) {
  const mounts = evidence?.container?.mounts ?? [];
  const folder = path.slice(0, path.lastIndexOf('/'));
  return (
    mounts.find((m) => m.destination === path) ??
    mounts.find((m) => !m.writable && isBelow(folder, m.destination))
  );
}

export const isAnonymous = ({ source }: Mount): boolean => /^[0-9a-f]{64}$/.test(source);

/** For a configuration file that an image or a script may have put into a volume only at the first start. */
export const keptInVolume = (path: string, volume: Mount): Text =>
  text(
    'the volume {0} keeps its own {1} for the next container: change that too, unless a script replaces it at each start',
    volume.source,
    path,
  );
