import type { Command } from 'commander';
import { listBackups } from '../../core/docker/volumes/volumes';
import { quoteShellArg } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import {
  describeValuePreview,
  diffBackup,
  differenceKindHeading,
  formatExpiryDate,
  formatKeyWithDatabase,
  summarizeBackupDiff,
} from '../../topologies/backup/diff/diff';
import {
  type BackupDiff,
  KEY_DIFFERENCE_KINDS,
  type KeyDifference,
} from '../../topologies/backup/diff/find-differences';
import { isSingleShardBackup, singleShardBackupWarnings } from '../../topologies/backup/single-shard-backup';
import { toPrintableText } from '../../topologies/compare-data/printable-bytes';
import type { ValuePreview } from '../../topologies/compare-data/value-previews';
import { selectBackup } from '../../topologies/up/propose-restore';
import { suggestedCommandLines } from '../core/advice';
import { runCliCommandOnTopology } from '../core/find-topology';
import type { CliInvocation } from '../core/invocation';
import { addTopologyCommand, parseWholeNumber } from '../core/options';
import { renderForCli } from '../core/output';

const DEFAULT_TEXT_KEY_LIMIT = 20;
const DEFAULT_JSON_KEY_LIMIT = 10_000;

export function addCommands(program: Command): void {
  addTopologyCommand(
    program,
    'diff shop before-upgrade',
    'show the keys in which a topology and a backup differ',
  )
    .argument('<backup>', 'its name or id')
    .option(
      '--limit <n>',
      `list this many keys of each kind; all are counted (default: ${DEFAULT_TEXT_KEY_LIMIT}, or ${DEFAULT_JSON_KEY_LIMIT} with --json)`,
      parseWholeNumber,
    )
    .action((name: string, backupName: string, { limit }: { limit?: number }, command: Command) =>
      runCliCommandOnTopology(command, name, (invocation, topology) =>
        showDiff(invocation, topology, backupName, limit),
      ),
    );
}

async function showDiff(
  { app, out, operation, options }: CliInvocation,
  topology: TopologySnapshot,
  backupName: string,
  limit = options.json ? DEFAULT_JSON_KEY_LIMIT : DEFAULT_TEXT_KEY_LIMIT,
): Promise<void> {
  const { completed: saved } = await listBackups(await app.monitor.connect(), operation.signal);
  const backup = selectBackup(saved, backupName);
  const diff = await out.showSlowSteps(() => diffBackup(app, topology, backup, limit, operation));
  const { counts, keys } = diff;
  const summary = renderForCli(summarizeBackupDiff(diff, backup, topology));
  const omittedKeyCount = KEY_DIFFERENCE_KINDS.reduce((sum, kind) => sum + counts[kind], -keys.length);
  const header = { topology: topology.name, backup: backup.name, oneShard: isSingleShardBackup(backup) };
  if (options.json)
    out.printResult(
      { ...header, counts, keys: keys.map(differenceToJson), omitted: omittedKeyCount, summary },
      [],
    );
  else
    out.printResult(undefined, [
      ...keyDifferenceLines(diff, topology),
      ...singleShardBackupWarnings(backup).map(
        (remark) => `${renderForCli(remark)} Only its slots were compared.`,
      ),
      summary,
      ...(omittedKeyCount > 0 ? ['To list more, use --limit.'] : []),
      ...restoreHintLines(diff, topology, backupName),
    ]);
}

const valuePreviewToJson = (value: ValuePreview | undefined) =>
  value && {
    type: value.type,
    size: value.size,
    preview: value.start,
    expiresAt: value.expiresAt === undefined ? undefined : formatExpiryDate(value.expiresAt),
  };

const differenceToJson = ({
  kind,
  db,
  key,
  backupValue: inBackup,
  topologyValue: inTopology,
}: KeyDifference) => ({
  kind,
  db,
  key: toPrintableText(key),
  backup: valuePreviewToJson(inBackup),
  topology: valuePreviewToJson(inTopology),
});

function keyDifferenceLines(diff: BackupDiff, { name }: TopologySnapshot): string[] {
  const linesOf = (difference: KeyDifference): string[] => {
    const backupValue = renderForCli(describeValuePreview(difference.backupValue));
    const currentValue = renderForCli(describeValuePreview(difference.topologyValue));
    if (difference.kind === 'onlyInBackup') return [`  ${formatKeyWithDatabase(difference)}  ${backupValue}`];
    if (difference.kind === 'onlyInTopology')
      return [`  ${formatKeyWithDatabase(difference)}  ${currentValue}`];
    return [
      `  ${formatKeyWithDatabase(difference)}`,
      `    backup: ${backupValue}`,
      `    now:    ${currentValue}`,
    ];
  };
  return KEY_DIFFERENCE_KINDS.flatMap((kind) => {
    const lines = diff.keys.filter((one) => one.kind === kind).flatMap(linesOf);
    return lines.length === 0
      ? []
      : [`${renderForCli(differenceKindHeading(kind, diff, name))}:`, ...lines, ''];
  });
}

function restoreHintLines({ counts }: BackupDiff, { name }: TopologySnapshot, backupName: string): string[] {
  const hintLines = (purpose: string, ...options: string[]): string[] =>
    suggestedCommandLines(purpose, 'restore', name, quoteShellArg(backupName), ...options).slice(1);
  const lines = [
    ...(counts.onlyInBackup > 0 ? hintLines('To add the missing keys', '--missing', '--yes') : []),
    ...(counts.different > 0 ? hintLines('To replace keys', '--match', "'PATTERN'", '--yes') : []),
  ];
  return lines.length === 0 ? [] : ['', ...lines];
}
