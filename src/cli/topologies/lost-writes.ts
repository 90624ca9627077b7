import type { Command } from 'commander';
import { toPublicDataLoss } from '../../api/core/public-data-loss';
import type { ActivityEntry } from '../../core/model/activity-entry';
import { formatCount } from '../../core/model/format';
import { quoteShellArg } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { toPrintableText } from '../../topologies/compare-data/printable-bytes';
import { type LostWritesReport, listCurrentWriteLosses } from '../../topologies/lost-writes/lost-writes';
import { formatWritesTable } from '../../topologies/lost-writes/write-table';
import { suggestedCommandLines, translateForCli } from '../core/advice';
import { createTopologyCommandAction } from '../core/find-topology';
import type { CliInvocation } from '../core/invocation';
import { addReadOnlyTopologyCommand } from '../core/options';
import { formatTable, renderForCli, STATUS_SYMBOLS } from '../core/output';
import { wrapIfTerminal } from '../core/wrap-lines';

const MAX_LISTED_WRITES = 10;

export function addCommands(program: Command): void {
  addReadOnlyTopologyCommand(
    program,
    'lost-writes shop',
    'list the writes that a replaced master has discarded, or will discard',
  )
    .option('--dismiss', 'instead, keep “status”, “report” and the dashboard from naming these losses again')
    .action(
      createTopologyCommandAction((invocation, topology, { dismiss }: { readonly dismiss?: true }) =>
        (dismiss ? dismissLosses : showLostWrites)(invocation, topology),
      ),
    );
}

const isNewLoss = ({ loss }: ActivityEntry): boolean => loss === 'new';

async function dismissLosses({ app, out }: CliInvocation, { id, name }: TopologySnapshot): Promise<void> {
  const newLosses = (await app.activity.findLosses(id)).filter(isNewLoss);
  app.activity.dismissLosses(
    id,
    newLosses.map((entry) => entry.id),
  );
  await app.engineSessions.sessionOf(id)?.flush();
  const lines = newLosses.map(({ what }) => `Dismissed: ${renderForCli(what)}.`);
  out.printResult(
    { dismissed: newLosses.map((entry) => toPublicDataLoss(entry, translateForCli)) },
    lines.length > 0 ? lines : `Nothing to do: ${name} has no loss to dismiss.`,
  );
}

async function showLostWrites(
  { app, out, operation }: CliInvocation,
  topology: TopologySnapshot,
): Promise<void> {
  const { name, partition } = topology;
  const { pastLosses: lost, writesAtRisk: atStake } = await listCurrentWriteLosses(app, topology, operation);
  const reports = [...lost.map(([, list]) => list), ...atStake];
  // Where several backups have a missing key, the newest must come first.
  const quotedBackupNames = lost
    .flatMap(([, { backup }]) => (backup ? quoteShellArg(backup.name) : []))
    .toReversed();
  const hasWritesAtStake = atStake.some(({ writes }) => writes?.length !== 0);
  const nextCommands = [
    ...quotedBackupNames.flatMap((backup) => [
      suggestedCommandLines('To compare the backup with the present data', 'diff', name, backup),
      suggestedCommandLines('To bring back the missing keys', 'restore', name, backup, '--missing', '--yes'),
    ]),
    ...(lost.some(([entry]) => isNewLoss(entry))
      ? [suggestedCommandLines('To dismiss', 'lost-writes', name, '--dismiss')]
      : []),
    ...(partition && atStake.length > 0
      ? [
          suggestedCommandLines(
            `To ${hasWritesAtStake ? 'back them up and ' : ''}end the partition`,
            'heal',
            name,
          ),
        ]
      : []),
  ];
  const paragraphs = [...reports.map(lostWritesLines), nextCommands.flat().filter(Boolean)].filter(
    (lines) => lines.length > 0,
  );
  out.printResult(
    {
      losses: lost.map(([entry, list]) => ({
        ...toPublicDataLoss(entry, translateForCli),
        ...lostWritesToJson(list),
      })),
      atStake: atStake.map((list) => ({
        node: list.node,
        what: renderForCli(list.what),
        ...lostWritesToJson(list),
      })),
    },
    reports.length > 0
      ? paragraphs.map((lines) => lines.join('\n')).join('\n\n')
      : [
          `${name}: the servers know of no lost writes.`,
          'They cannot know what a master alone had when it crashed or restarted; “diff” with a backup may show that.',
        ],
  );
}

const lostWritesToJson = ({ details, writes }: LostWritesReport) => ({
  details: details.map(renderForCli),
  writes: writes?.map(({ command, keys, database }) => ({
    command,
    keys: keys.map(toPrintableText),
    database,
  })),
});

function lostWritesLines({ what, details, writes }: LostWritesReport): string[] {
  const { head, rows } = formatWritesTable(writes ?? [], MAX_LISTED_WRITES);
  const omittedCount = (writes?.length ?? 0) - rows.length;
  return [
    ...wrapIfTerminal(
      renderForCli(what),
      `${writes?.length === 0 ? STATUS_SYMBOLS.ok : STATUS_SYMBOLS.warning} `,
    ),
    ...details.flatMap((detail) => wrapIfTerminal(renderForCli(detail), '  ')),
    ...(rows.length > 0 ? ['', ...formatTable(head.map(renderForCli), rows)] : []),
    ...(writes?.slice(0, MAX_LISTED_WRITES).some(({ database }) => database === undefined)
      ? ['? means that the backlog does not name the database.']
      : []),
    ...(omittedCount > 0 ? [`… and ${formatCount(omittedCount)} more; --json lists all.`] : []),
  ];
}
