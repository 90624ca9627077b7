/**
 * The note that an operation stores before it changes a server for a while. topologies/temporary-changes writes the
 * note and undoes the change.
 */

/** The settings that operations change for a while. Their values are stored in labels, so none may be a secret. */
export const TEMPORARY_SETTINGS = [
  'cluster-allow-reads-when-down',
  'cluster-allow-replica-migration',
  'cluster-slot-migration-write-pause-timeout',
  'maxmemory',
  'maxmemory-policy',
  'min-replicas-max-lag',
  'min-replicas-to-write',
  'rdbcompression',
  'save',
] as const;

export type TemporarySetting = (typeof TEMPORARY_SETTINGS)[number];

/** Values by name, in the order in which they are set. */
export type TemporarySettingValues = Readonly<Partial<Record<TemporarySetting, string>>>;

/** A discovered node's id can differ between processes, so its container and port are noted too. */
export interface ChangedNode {
  readonly node: string;
  readonly container?: string | undefined;
  readonly port?: number | undefined;
}

export interface TemporarySettingChange extends ChangedNode {
  readonly kind: 'setting';
  readonly name: TemporarySetting;
  readonly before: string;
  /** The temporary value. Any other one is the user's, and stays. */
  readonly during: string;
}

/** A restore has restricted all users. Their rules are kept on the server (topologies/lockout/lockout.ts). */
export interface LockoutChange extends ChangedNode {
  readonly kind: 'lockout';
  /** The name of the temporary user. */
  readonly loader: string;
  /** The name of the backup that is restored, or those of the files. */
  readonly source: string;
}

/**
 * The server is restarted, and forgets the settings and users that are in no file. A {@link SettingsSavedBeforeRestart}
 * has them.
 */
export interface TemporaryRestartChange extends ChangedNode {
  readonly kind: 'restart';
  /** The run id of the process that had the settings. */
  readonly runId?: string | undefined;
}

export type TemporaryChange = TemporarySettingChange | LockoutChange | TemporaryRestartChange;

/** A server's settings and users before a restart. It can contain `masterauth`, so it is kept in a file, not a label. */
export interface SettingsSavedBeforeRestart {
  readonly config?: Readonly<Record<string, string>> | undefined;
  /** The rules of each user, as ACL LIST has them, with hashed passwords. */
  readonly users?: Readonly<Record<string, readonly string[]>> | undefined;
  /** A hash of what its file and command said about each setting and user, which shows later edits. */
  readonly configured?: Readonly<Record<string, string>> | undefined;
}

export interface TemporaryChangeNote {
  /** The volume that stores it. */
  readonly volume: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly topology: string;
  /** When it was written, ms since 1970. */
  readonly at: number;
  /** The lease of the process that makes the changes; undefined once that process has given up. */
  readonly creator: string | undefined;
  /** In the order in which they are made. */
  readonly changes: readonly TemporaryChange[];
}

/** The part of a node's snapshot that identifies it. */
interface NodeIdentity {
  readonly id: string;
  readonly port: number;
  readonly container?: { readonly id: string } | undefined;
}

export const toChangedNode = ({ id, container, port }: NodeIdentity): ChangedNode => ({
  node: id,
  container: container?.id,
  port,
});

export const isChangeOfNode = (change: ChangedNode, { id, container, port }: NodeIdentity): boolean =>
  change.node === id ||
  (container !== undefined && change.container === container.id && change.port === port);

export const isChangeNoteOfTopology = (
  { topology, changes }: TemporaryChangeNote,
  { id, nodes }: { readonly id: string; readonly nodes: readonly NodeIdentity[] },
): boolean => topology === id || changes.some((change) => nodes.some((node) => isChangeOfNode(change, node)));
