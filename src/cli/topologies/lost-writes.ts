import type { Command } from 'commander';
import { plainLoss } from '../../api/core/plain-loss';
import type { TimelineEntry } from '../../core/activity/entry';
import { formatCount } from '../../core/model/format';
import { shellWord } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { printableBytes } from '../../topologies/compare-data/printable-bytes';
import { type LostWrites, listCurrentLosses } from '../../topologies/lost-writes/lost-writes';
import { writeTable } from '../../topologies/lost-writes/write-table';
import { inCommands, nextCommand } from '../core/advice';
import { onTopology } from '../core/find-topology';
import type { Invocation } from '../core/invocation';
import { readingCommand } from '../core/options';
import { SIGNS, say, table } from '../core/output';
import { sentenceLines } from '../core/wrap-lines';

const SHOWN_WRITES = 10;

export function addCommands(program: Command): void {
  readingCommand(
    program,
    'lost-writes shop',
    'list the writes that a replaced master has discarded, or will discard',
  )
    .option('--dismiss', 'instead, keep “status”, “report” and the dashboard from naming these losses again')
    .action(
      onTopology((invocation, topology, { dismiss }: { readonly dismiss?: true }) =>
        (dismiss ? dismissLosses : showLostWrites)(invocation, topology),
      ),
    );
}

const isOpen = ({ loss }: TimelineEntry): boolean => loss === 'new';

async function dismissLosses({ app, out }: Invocation, { id, name }: TopologySnapshot): Promise<void> {
  const open = (await app.timeline.findLosses(id)).filter(isOpen);
  app.timeline.dismiss(
    id,
    open.map((entry) => entry.id),
  );
  await app.sessions.of(id)?.flush();
  const lines = open.map(({ what }) => `Dismissed: ${say(what)}.`);
  out.result(
    { dismissed: open.map((entry) => plainLoss(entry, inCommands)) },
    lines.length > 0 ? lines : `Nothing to do: ${name} has no loss to dismiss.`,
  );
}

async function showLostWrites(
  { app, out, operation }: Invocation,
  topology: TopologySnapshot,
): Promise<void> {
  const { name, partition } = topology;
  const { lost, atStake } = await listCurrentLosses(app, topology, operation);
  const lists = [...lost.map(([, list]) => list), ...atStake];
  // Where several backups have a missing key, the newest must come first.
  const backups = lost.flatMap(([, { backup }]) => (backup ? shellWord(backup.name) : [])).toReversed();
  const hasWritesAtStake = atStake.some(({ writes }) => writes?.length !== 0);
  const nextCommands = [
    ...backups.flatMap((backup) => [
      nextCommand('To compare the backup with the present data', 'diff', name, backup),
      nextCommand('To bring back the missing keys', 'restore', name, backup, '--missing', '--yes'),
    ]),
    ...(lost.some(([entry]) => isOpen(entry))
      ? [nextCommand('To dismiss', 'lost-writes', name, '--dismiss')]
      : []),
    ...(partition && atStake.length > 0
      ? [nextCommand(`To ${hasWritesAtStake ? 'back them up and ' : ''}end the partition`, 'heal', name)]
      : []),
  ];
  const paragraphs = [...lists.map(listLines), nextCommands.flat().filter(Boolean)].filter(
    (lines) => lines.length > 0,
  );
  out.result(
    {
      losses: lost.map(([entry, list]) => ({ ...plainLoss(entry, inCommands), ...plainList(list) })),
      atStake: atStake.map((list) => ({ node: list.node, what: say(list.what), ...plainList(list) })),
    },
    lists.length > 0
      ? paragraphs.map((lines) => lines.join('\n')).join('\n\n')
      : [
          `${name}: the servers know of no lost writes.`,
          'They cannot know what a master alone had when it crashed or restarted; “diff” with a backup may show that.',
        ],
  );
}

const plainList = ({ details, writes }: LostWrites) => ({
  details: details.map(say),
  writes: writes?.map(({ command, keys, database }) => ({
    command,
    keys: keys.map(printableBytes),
    database,
  })),
});

function listLines({ what, details, writes }: LostWrites): string[] {
  const { head, rows } = writeTable(writes ?? [], SHOWN_WRITES);
  const hidden = (writes?.length ?? 0) - rows.length;
  return [
    ...sentenceLines(say(what), `${writes?.length === 0 ? SIGNS.ok : SIGNS.warning} `),
    ...details.flatMap((detail) => sentenceLines(say(detail), '  ')),
    ...(rows.length > 0 ? ['', ...table(head.map(say), rows)] : []),
    ...(writes?.slice(0, SHOWN_WRITES).some(({ database }) => database === undefined)
      ? ['? means that the backlog does not name the database.']
      : []),
    ...(hidden > 0 ? [`… and ${formatCount(hidden)} more; --json lists all.`] : []),
  ];
}
