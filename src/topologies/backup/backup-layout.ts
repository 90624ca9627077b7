import type { ActivitySeverity } from '../../core/model/activity-entry';
import type { Backup, BackupShard } from '../../core/model/backup';
import { joinTexts, type Text, text } from '../../core/model/text';
import { findFreeName } from '../../core/model/validate-spec';

const MAX_NAME_LENGTH = 100;

/** Why a backup cannot have this name; undefined if it can. Names appear only in labels and lists. */
export function backupNameProblem(name: string, takenNames: readonly string[]): Text | undefined {
  if (name.trim() === '') return text('Enter a name for the backup.');
  if (name.length > MAX_NAME_LENGTH) return text('At most {0} characters.', MAX_NAME_LENGTH);
  if (/\p{C}/u.test(name)) return text('Use visible characters only.');
  if (takenNames.includes(name.trim())) return text('There is already a backup named {0}.', name.trim());
  return undefined;
}

/** How the name of a safety backup begins. @param source the name of a topology or node */
export const safetyBackupPrefix = (source: string): string => `${source.slice(0, 60)} before `;

/** The name of the backup that keeps data which is about to be replaced. @param now ms since 1970 */
export function safetyBackupName(topologyName: string, now: number, backups: readonly Backup[]): string {
  const time = new Date(now).toISOString().slice(0, 19).replace('T', ' ');
  return suggestedBackupName(safetyBackupPrefix(topologyName) + time, backups);
}

export const describeSafetyBackup = (safetyBackup: string): Text =>
  text('The previous data is kept as "{0}".', safetyBackup);

/** Ends a result with the name of its safety backup. Only a warning has remarks, and so ends with a full stop. */
export function withSafetyBackupNote(
  { severity, what }: { readonly severity: ActivitySeverity; readonly what: Text },
  name: string | undefined,
): Text {
  if (name === undefined) return what;
  return joinTexts([what, describeSafetyBackup(name)], severity === 'warning' ? ' ' : '. ') ?? what;
}

/** An unused backup name: the topology's own, with a number appended if taken. */
export function suggestedBackupName(baseName: string, backups: readonly Backup[]): string {
  return findFreeName(
    baseName,
    backups.map(({ name }) => name),
  );
}

/** Snapshot files in a volume: those of a backup, or imported ones. */
export interface RestorableFiles extends Pick<Backup, 'id' | 'name' | 'topology' | 'shards'> {
  /** Set for imported files: whether the user named each of them, or they were found in a folder. */
  readonly importPathKind?: 'named' | 'found';
}

/** The snapshot file that a server loads by default. */
export const DUMP_FILE = 'dump.rdb';

/** The name of an imported append-only file. Its parts are joined, because every server version loads that form. */
export const APPEND_ONLY_FILE = 'appendonly.aof';

/** Hidden files do not count: macOS puts a `._dump.rdb` beside a file on some drives. */
export const isRdbFileName = (name: string): boolean => /^[^.].*\.rdb$/i.test(name);

/** A folder name that is valid on every platform. The suffix also avoids names that Windows reserves, such as `aux`. */
export const backupExportFolderName = ({ name }: Pick<Backup, 'name'>): string =>
  `${name.slice(0, 60).replace(/[^\p{L}\p{N}_]+/gu, '-')}-backup`;

/** Where the backup's volume is mounted in helper containers. */
export const BACKUP_MOUNT_DIR = '/saved';

export const backupShardFolder = (index: number) => `shard-${index}`;

/** A shard's file in a helper container. */
export const backupShardPath = ({ file }: Pick<BackupShard, 'file'>, index: number): string =>
  `${BACKUP_MOUNT_DIR}/${backupShardFolder(index)}/${file}`;

/**
 * The volume with the data files. A second volume holds the record that describes them. The record is created last: a
 * backup without it is unfinished.
 */
export const backupVolumeName = ({ id, topology }: Pick<Backup, 'id' | 'topology'>) =>
  `${topology.name.replace(/[^a-zA-Z0-9_.-]/g, '-')}-saved-${id.slice(0, 8)}`;

export const totalBackupKeys = ({ shards }: RestorableFiles) =>
  shards.reduce((sum, shard) => sum + shard.keys, 0);

export const totalBackupBytes = ({ shards }: Backup) => shards.reduce((sum, shard) => sum + shard.bytes, 0);
