import type { Application } from '../../../core/application';
import type { Backup } from '../../../core/model/backup';
import { assertActionPossible } from '../../../core/model/conditions';
import { formatBytes, formatCount } from '../../../core/model/format';
import type { OperationContext } from '../../../core/model/operation-context';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { formatKeyName } from '../../compare-data/printable-bytes';
import type { ValuePreview } from '../../compare-data/value-previews';
import { runOperation } from '../../run-operation';
import {
  type BackupDiff,
  findKeyDifferences,
  type KeyDifference,
  type KeyDifferenceKind,
} from './find-differences';

/** Compares a backup with a topology, which stays as it is. The lock keeps a restore from running meanwhile. @throws Failure, Cancelled */
export function diffBackup(
  app: Application,
  topology: TopologySnapshot,
  backup: Backup,
  maxListedPerKind: number,
  operation: OperationContext,
): Promise<BackupDiff> {
  assertActionPossible(topology, 'restore');
  const operationOptions = {
    progressTitle: describeBackupComparison(backup, topology),
    leavesNoUserChanges: true,
  };
  return runOperation(app, topology, operationOptions, operation, (context) =>
    findKeyDifferences({ monitor: app.monitor, operation: context }, backup, topology.id, maxListedPerKind),
  );
}

export const describeBackupComparison = (backup: Backup, topology: TopologySnapshot): Text =>
  text('Comparing "{0}" with {1}', backup.name, topology.name);

export const hasKeyDifferences = ({ counts }: BackupDiff): boolean =>
  counts.onlyInBackup + counts.different + counts.unchecked + counts.onlyInTopology > 0;

export function summarizeBackupDiff(diff: BackupDiff, backup: Backup, { name }: TopologySnapshot): Text {
  const { same, onlyInBackup, different, unchecked, onlyInTopology } = diff.counts;
  if (!hasKeyDifferences(diff))
    return text(
      '"{0}" and {1} have the same keys and values (keys: {2})',
      backup.name,
      name,
      formatCount(same),
    );
  const counts = text(
    'Keys only in the backup: {0}; different: {1}; only in {2}: {3}; the same: {4}',
    formatCount(onlyInBackup),
    formatCount(different),
    name,
    formatCount(onlyInTopology),
    formatCount(same),
  );
  return unchecked === 0 ? counts : text('{0}; not comparable: {1}', counts, formatCount(unchecked));
}

/** The heading of the keys of one kind. */
export function differenceKindHeading(
  kind: KeyDifferenceKind,
  { counts, keys }: BackupDiff,
  topologyName: string,
): Text {
  const heading = {
    onlyInBackup: text('Only in the backup'),
    different: text('Different'),
    unchecked: text('Values not comparable'),
    onlyInTopology: text('Only in {0}', topologyName),
  }[kind];
  const listedCount = keys.filter((key) => key.kind === kind).length;
  const total = formatCount(counts[kind]);
  return text(
    '{0} ({1})',
    heading,
    listedCount < counts[kind] ? text('{0} of {1}', formatCount(listedCount), total) : total,
  );
}

/** The name of a key, after its database unless that is 0. */
export const formatKeyWithDatabase = ({ db, key }: Pick<KeyDifference, 'db' | 'key'>): string =>
  db === 0 ? formatKeyName(key) : `[db ${db}] ${formatKeyName(key)}`;

/** The last time that a Date can hold, in ms since 1970. A key may expire later. */
const MAX_DATE = 8.64e15;

export const formatExpiryDate = (expiresAt: number): string =>
  new Date(Math.min(expiresAt, MAX_DATE)).toISOString();

/** A value on one line. Undefined stands for one that has gone since it was compared. */
export function describeValuePreview(value: ValuePreview | undefined): Text {
  if (!value) return text('deleted or expired meanwhile');
  const { type, size, start, expiresAt } = value;
  const count = size === undefined ? '' : ` (${formatCount(size)})`;
  const length = start.endsWith('…') ? ` (${formatBytes(size ?? 0)})` : '';
  const content = text(
    '{0}',
    type === 'string' ? `"${start}"${length}` : `${type}${count} ${start}`.trimEnd(),
  );
  if (expiresAt === undefined) return content;
  const time = formatExpiryDate(expiresAt)
    .replace('T', ' ')
    .replace(/(\.000)?Z$/, ' UTC');
  return joinTexts([content, text('expires {0}', time)], ', ') ?? content;
}
