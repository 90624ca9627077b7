import { noteReportPart, type ReportDocument, type ReportSection } from '../../core/document';
import { formatCount } from '../../core/model/format';
import { text } from '../../core/model/text';
import {
  type LostWritesReport,
  listCurrentWriteLosses,
  listLostWrites,
} from '../../topologies/lost-writes/lost-writes';
import { formatWritesTable } from '../../topologies/lost-writes/write-table';
import type { CommandHandler } from '../core/command-context';
import { pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress } from '../core/dialogs/progress';
import { t } from '../core/localize';

/** More rows make the preview slow, and nobody reads that far. */
const MAX_ROWS = 10_000;

/**
 * Takes the topology, and the id of one loss in its activity. Without that id, it lists the writes at stake and the
 * losses that are not dismissed.
 */
export const showLostWritesCommand: CommandHandler = async (baseContext, args) => {
  const [, entryId] = args;
  const prompt = text('Select a topology to show its lost writes');
  const { context, topology: pickedTopology } = await pickTopology(baseContext, args, prompt, 'showable');
  const reports = await withNotificationProgress(
    context.log,
    t('Looking for lost writes in {0}', pickedTopology.name),
    true,
    async (operation) => {
      const topology = await context.monitor.queryNodesOrThrow(pickedTopology.id);
      const entry = (await context.activity.findLosses(topology.id)).find(({ id }) => id === entryId);
      if (entry) return [await listLostWrites(context, entry, operation)];
      const { pastLosses: lost, writesAtRisk: atStake } = await listCurrentWriteLosses(
        context,
        topology,
        operation,
      );
      return [...atStake, ...lost.map(([, list]) => list).reverse()];
    },
  );
  if (reports.length === 0)
    return context.notify(text('No lost writes were found in {0}.', pickedTopology.name));
  await context.showReport(
    t('Lost writes in {0}', pickedTopology.name),
    lostWritesDocument(pickedTopology.name, reports),
  );
};

const lostWritesDocument = (name: string, reports: readonly LostWritesReport[]): ReportDocument => ({
  heading: text('Lost writes in {0}', name),
  introduction: [],
  sections: reports.map(sectionOf),
});

function sectionOf({ what, details, backup, writes = [] }: LostWritesReport): ReportSection {
  const table = formatWritesTable(writes, MAX_ROWS);
  const restoreHint = backup
    ? [text('To see the values and bring keys back, click the backup "{0}" in the tree.', backup.name)]
    : [];
  const tableParts = [
    noteReportPart(
      text(
        'Writes are shown as they were replicated. A script, for example, appears as the commands it ran.',
      ),
    ),
    { kind: 'table', ...table } as const,
  ];
  const omittedMessage = text(
    '{0} more are not shown. To list them all, run “lost-writes --json” on the command line.',
    formatCount(writes.length - MAX_ROWS),
  );
  return {
    title: what,
    parts: [
      ...[...details, ...restoreHint].map(noteReportPart),
      ...(writes.length > 0 ? tableParts : []),
      ...(writes.length > MAX_ROWS ? [noteReportPart(omittedMessage)] : []),
    ],
  };
}
