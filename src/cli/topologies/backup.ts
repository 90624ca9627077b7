import { type Command, Option } from 'commander';
import { type BackupList, listBackups } from '../../core/docker/volumes/volumes';
import type { Backup } from '../../core/model/backup';
import { Failure } from '../../core/model/failure';
import { formatBytes, formatCount } from '../../core/model/format';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { backUpTopology, deleteBackups, type RestoreResult } from '../../topologies/backup/backup';
import {
  suggestedBackupName,
  totalBackupBytes,
  totalBackupKeys,
} from '../../topologies/backup/backup-layout';
import { exportBackup } from '../../topologies/backup/export-backup';
import type { KeySelection } from '../../topologies/backup/partial-restore/find-keys-to-restore';
import { proposeKeyRestore } from '../../topologies/backup/partial-restore/propose-key-restore';
import { isSingleShardBackup } from '../../topologies/backup/single-shard-backup';
import type { Proposal } from '../../topologies/proposal';
import {
  proposeImport,
  proposeRestore,
  proposeRestoreAsNewTopology,
  selectBackup,
} from '../../topologies/up/propose-restore';
import { suggestedCommandLines } from '../core/advice';
import { openTopologyForCommand, runCliCommandOnTopology } from '../core/find-topology';
import {
  type CliInvocation,
  isConfirmedByYes,
  READ_ONLY_RUN_OPTIONS,
  runCliCommand,
} from '../core/invocation';
import {
  ACCEPT_LOSS_OPTION,
  addCommandWithExample,
  addTopologyCommand,
  addTopologyCommandWithDryRun,
  exampleHelpText,
  YES_OPTION,
} from '../core/options';
import { formatTable, renderForCli } from '../core/output';
import { printDryRunPlans, withPredictedLossRemark } from '../core/plans';

interface RestoreFlags {
  readonly create?: true;
  readonly missing?: true;
  readonly match?: string;
}

export function addCommands(program: Command): void {
  addTopologyCommand(program, 'backup shop before-upgrade', 'back up the data of a topology on its engine')
    .argument('[name]', 'of the backup; by default named after the topology')
    .action((topologyName: string, name: string | undefined, _, command: Command) =>
      runCliCommandOnTopology(command, topologyName, (invocation, topology) =>
        createAndPrintBackup(invocation, topology, name),
      ),
    );

  program
    .command('backups')
    .description('list all backups on the engine')
    .addHelpText('after', exampleHelpText('backups --json'))
    .action((_, command: Command) =>
      runCliCommand(command, undefined, printBackups, {
        ...READ_ONLY_RUN_OPTIONS,
        discoversTopologies: false,
      }),
    );

  addTopologyCommandWithDryRun(
    program,
    'restore shop before-upgrade --yes',
    'replace the data of a topology with a backup, or bring back some of its keys',
  )
    .argument('<backup>', 'its name or id')
    .option('--missing', 'only add the keys that the topology lacks; all others stay')
    .option(
      '--match <pattern>',
      'only add or replace the keys that match this glob, such as "user:*"; with --missing, replace none',
    )
    .addOption(
      new Option(
        '--create',
        'create the topology, like the one that the backup was taken from, but with a new password',
      )
        .conflicts(['missing', 'match'])
        .implies({
          yes: true,
        }),
    )
    .option(...YES_OPTION)
    .option(...ACCEPT_LOSS_OPTION)
    .action((name: string, backupName: string, { create, missing, match }: RestoreFlags, command: Command) =>
      runCliCommand(command, name, async (invocation) => {
        const { app, login } = invocation;
        if (create && login)
          throw new Failure(text('--create generates the password, so you cannot specify one'), {
            next: text('To choose the password yourself, create the topology with “up”, then use “restore”.'),
          });
        const backup = selectBackup((await readBackups(invocation)).completed, backupName);
        if (missing || match !== undefined)
          return restoreKeys(invocation, await openTopologyForCommand(invocation, name), backup, {
            onlyMissing: missing,
            pattern: match,
          });
        const proposal = create
          ? await proposeRestoreAsNewTopology(app, name, backup)
          : await proposeRestore(app, await openTopologyForCommand(invocation, name), backup);
        // A backup has no password in it.
        const hasNewPassword = create && backup.spec?.auth !== 'none';
        const passwordHintLines = hasNewPassword
          ? suggestedCommandLines('It has a new password. To get it', 'env', name)
          : [];
        return runReplaceDataProposal(invocation, proposal, { restored: backup.name }, passwordHintLines);
      }),
    );

  addTopologyCommandWithDryRun(
    program,
    'import shop dump.rdb --yes',
    'replace the data of a topology with that of RDB or append-only files',
  )
    .argument('<path...>', 'RDB or append-only files, also as .gz, or folders with them')
    .option(...YES_OPTION)
    .option(...ACCEPT_LOSS_OPTION)
    .action((name: string, paths: string[], _, command: Command) =>
      runCliCommandOnTopology(command, name, async (invocation, topology) =>
        runReplaceDataProposal(invocation, await proposeImport(invocation.app, topology, paths), {
          imported: paths,
        }),
      ),
    );

  addCommandWithExample(
    program,
    'export-backup before-upgrade dumps',
    'write a backup as RDB files, one for each master',
  )
    .argument('<backup>', 'its name or id')
    .argument('<folder>', 'created if necessary; no file is overwritten')
    .action((name: string, folder: string, _, command: Command) =>
      runCliCommand(command, undefined, (invocation) => exportBackupFiles(invocation, name, folder), {
        discoversTopologies: false,
      }),
    );

  addCommandWithExample(program, 'remove-backup before-upgrade', 'delete backups')
    .argument('<backup...>', 'names or ids')
    .action((names: string[], _, command: Command) =>
      runCliCommand(command, undefined, (invocation) => removeBackups(invocation, names), {
        discoversTopologies: false,
      }),
    );
}

const readBackups = async ({ app, operation }: CliInvocation): Promise<BackupList> =>
  listBackups(await app.monitor.connect(), operation.signal);

const backupToJson = (backup: Backup) => ({
  id: backup.id,
  name: backup.name,
  topology: backup.topology.name,
  shape: backup.shape,
  oneShard: isSingleShardBackup(backup),
  server: backup.server,
  createdAt: new Date(backup.at).toISOString(),
  keys: totalBackupKeys(backup),
  bytes: totalBackupBytes(backup),
});

async function createAndPrintBackup(
  invocation: CliInvocation,
  topology: TopologySnapshot,
  requestedName: string | undefined,
): Promise<void> {
  const { app, out, operation } = invocation;
  const name =
    requestedName?.trim() ?? suggestedBackupName(topology.name, (await readBackups(invocation)).completed);
  const summary = renderForCli(await backUpTopology(app, topology, name, operation));
  out.printResult(
    { ...backupToJson(selectBackup((await readBackups(invocation)).completed, name)), summary },
    summary,
  );
}

async function printBackups(invocation: CliInvocation): Promise<void> {
  const { out } = invocation;
  const { completed: saved, unfinished } = await readBackups(invocation);
  for (const { id, name } of unfinished) {
    out.warn(text('The backup "{0}" is still being saved, or was interrupted.', name));
    out.printNote(`If it was interrupted, delete it with: redis-topology-lab remove-backup ${id}`);
  }
  const backups = saved.map(backupToJson);
  const rows = backups.map(({ name, topology, oneShard, createdAt, keys, bytes }) => [
    name,
    oneShard ? `${topology} (one shard)` : topology,
    `${createdAt.slice(0, 19).replace('T', ' ')} UTC`,
    formatCount(keys),
    formatBytes(bytes),
  ]);
  out.printResult(
    backups,
    rows.length === 0
      ? 'There are no backups.'
      : formatTable(['Name', 'Topology', 'Created', 'Keys', 'Size'], rows),
  );
}

/**
 * @param nextCommandLines the lines that follow the summary
 * @returns false without --yes, so that a script that forgot it does not go on with the old data
 */
async function runReplaceDataProposal(
  invocation: CliInvocation,
  proposal: Proposal<RestoreResult>,
  resultFields: object,
  nextCommandLines: readonly string[] = [],
): Promise<boolean> {
  const { out, operation, options } = invocation;
  if (!isConfirmedByYes(invocation)) {
    printDryRunPlans(invocation, await withPredictedLossRemark(invocation, proposal));
    return options.dryRun === true;
  }
  const { summary: what, safetyBackupName: safetyBackup } = await proposal.run(operation);
  const summary = renderForCli(what);
  out.printResult({ ...resultFields, safetyBackup, summary }, [summary, ...nextCommandLines]);
  return true;
}

/** @returns false without --yes, like {@link runReplaceDataProposal} */
async function restoreKeys(
  invocation: CliInvocation,
  topology: TopologySnapshot,
  backup: Backup,
  selection: KeySelection,
): Promise<boolean> {
  const { app, out, operation, options } = invocation;
  const proposal = await proposeKeyRestore(app, topology, backup, selection);
  if (!isConfirmedByYes(invocation)) {
    const { losses, ...plan } = await out.showSlowSteps(() => proposal.preview(operation));
    const isRefused = losses.length > 0 && !options.acceptLoss;
    const refusal = isRefused ? [text('This is refused without --accept-loss.')] : [];
    printDryRunPlans(invocation, { ...plan, remarks: [...losses, ...refusal, ...plan.remarks] });
    return options.dryRun === true;
  }
  const {
    addedCount: added,
    replacedCount: replaced,
    skippedCount: skipped,
    changedAfterWriteCount: changedSince,
    expiredCount: expired,
    safetyBackupName: safetyBackup,
    summary: what,
  } = await out.showSlowSteps(() => proposal.run(operation));
  const summary = renderForCli(what);
  out.printResult(
    { restored: backup.name, added, replaced, skipped, changedSince, expired, safetyBackup, summary },
    summary,
  );
  return true;
}

async function exportBackupFiles(invocation: CliInvocation, name: string, folder: string): Promise<void> {
  const { app, out, operation } = invocation;
  const backup = selectBackup((await readBackups(invocation)).completed, name);
  const { files, what } = await exportBackup({ monitor: app.monitor, operation }, backup, folder);
  out.printResult({ files }, renderForCli(what));
}

async function removeBackups(invocation: CliInvocation, names: readonly string[]): Promise<void> {
  const { app, out, operation } = invocation;
  const { completed: saved, unfinished } = await readBackups(invocation);
  const backups = [...new Set(names.map((name) => selectBackup([...saved, ...unfinished], name)))];
  await deleteBackups({ monitor: app.monitor, operation }, backups);
  const removed = backups.map(({ name }) => name);
  out.printResult(
    { removed },
    removed.map((name) => `The backup "${name}" was deleted.`),
  );
}
