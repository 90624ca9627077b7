import type { Command } from 'commander';
import { listBackups } from '../../core/docker/volumes/volumes';
import { shellWord } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import {
  describeValue,
  diffBackup,
  diffSummary,
  expiryDate,
  keyLabel,
  kindHeading,
} from '../../topologies/backup/diff/diff';
import {
  type BackupDiff,
  DIFFERENCE_KINDS,
  type KeyDifference,
} from '../../topologies/backup/diff/find-differences';
import { isOneShard, oneShardRemarks } from '../../topologies/backup/one-shard';
import { selectBackup } from '../../topologies/backup/propose-restore';
import { printableBytes } from '../../topologies/compare-data/printable-bytes';
import type { ValuePreview } from '../../topologies/compare-data/value-previews';
import { nextCommand } from '../core/advice';
import { performOn } from '../core/find-topology';
import type { Invocation } from '../core/invocation';
import { topologyCommand, whole } from '../core/options';
import { say } from '../core/output';

const TEXT_LIMIT = 20;
const JSON_LIMIT = 10_000;

export function addCommands(program: Command): void {
  topologyCommand(
    program,
    'diff shop before-upgrade',
    'show the keys in which a topology and a backup differ',
  )
    .argument('<backup>', 'its name or id')
    .option(
      '--limit <n>',
      `list this many keys of each kind; all are counted (default: ${TEXT_LIMIT}, or ${JSON_LIMIT} with --json)`,
      whole,
    )
    .action((name: string, wanted: string, { limit }: { limit?: number }, command: Command) =>
      performOn(command, name, (invocation, topology) => showDiff(invocation, topology, wanted, limit)),
    );
}

async function showDiff(
  { app, out, operation, options }: Invocation,
  topology: TopologySnapshot,
  wanted: string,
  limit = options.json ? JSON_LIMIT : TEXT_LIMIT,
): Promise<void> {
  const { saved } = await listBackups(await app.monitor.connect(), operation.signal);
  const backup = selectBackup(saved, wanted);
  const diff = await out.showSlowSteps(() => diffBackup(app, topology, backup, limit, operation));
  const { counts, keys } = diff;
  const summary = say(diffSummary(diff, backup, topology));
  const omitted = DIFFERENCE_KINDS.reduce((sum, kind) => sum + counts[kind], -keys.length);
  const about = { topology: topology.name, backup: backup.name, oneShard: isOneShard(backup) };
  if (options.json) out.result({ ...about, counts, keys: keys.map(plainDifference), omitted, summary }, []);
  else
    out.result(undefined, [
      ...keyLines(diff, topology),
      ...oneShardRemarks(backup).map((remark) => `${say(remark)} Only its slots were compared.`),
      summary,
      ...(omitted > 0 ? ['To list more, use --limit.'] : []),
      ...restoreCommands(diff, topology, wanted),
    ]);
}

const plainValue = (value: ValuePreview | undefined) =>
  value && {
    type: value.type,
    size: value.size,
    preview: value.start,
    expiresAt: value.expiresAt === undefined ? undefined : expiryDate(value.expiresAt),
  };

const plainDifference = ({ kind, db, key, inBackup, inTopology }: KeyDifference) => ({
  kind,
  db,
  key: printableBytes(key),
  backup: plainValue(inBackup),
  topology: plainValue(inTopology),
});

function keyLines(diff: BackupDiff, { name }: TopologySnapshot): string[] {
  const linesOf = (one: KeyDifference): string[] => {
    const saved = say(describeValue(one.inBackup));
    const live = say(describeValue(one.inTopology));
    if (one.kind === 'onlyInBackup') return [`  ${keyLabel(one)}  ${saved}`];
    if (one.kind === 'onlyInTopology') return [`  ${keyLabel(one)}  ${live}`];
    return [`  ${keyLabel(one)}`, `    backup: ${saved}`, `    now:    ${live}`];
  };
  return DIFFERENCE_KINDS.flatMap((kind) => {
    const lines = diff.keys.filter((one) => one.kind === kind).flatMap(linesOf);
    return lines.length === 0 ? [] : [`${say(kindHeading(kind, diff, name))}:`, ...lines, ''];
  });
}

function restoreCommands({ counts }: BackupDiff, { name }: TopologySnapshot, backup: string): string[] {
  const command = (lead: string, ...options: string[]): string[] =>
    nextCommand(lead, 'restore', name, shellWord(backup), ...options).slice(1);
  const lines = [
    ...(counts.onlyInBackup > 0 ? command('To add the missing keys', '--missing', '--yes') : []),
    ...(counts.different > 0 ? command('To replace keys', '--match', "'PATTERN'", '--yes') : []),
  ];
  return lines.length === 0 ? [] : ['', ...lines];
}
