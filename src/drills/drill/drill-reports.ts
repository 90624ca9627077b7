import {
  formatTimeOffset,
  formatTimestamp,
  noteReportPart,
  type ReportCell,
  type ReportDocument,
  type ReportPart,
  type ReportSection,
} from '../../core/document';
import { formatCount, formatDuration } from '../../core/model/format';
import type {
  DrillClientImpact,
  DrillReport,
  HttpRequestReport,
} from '../../core/model/observed/drill-report';
import type { ClientImpactReport, ClientProgramImpact } from '../../core/model/observed/program-impact';
import type { TopologyShape } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { adviceCodeLines, adviceForPrograms } from '../programs/advice/program-advice';
import {
  describeObservationMethod,
  NO_PROGRAMS_MESSAGE,
  programImpactTable,
} from '../programs/program-impact';
import { summarizePrograms } from '../programs/programs-outcome';
import { compareDrills } from './compare-drills';
import {
  describeDrillOutcome,
  describeFault,
  describeFinalHealth,
  describeScriptOutcome,
  drillLessons,
  isDrillAboutPrograms,
} from './drill-result';
import { programsHeadline } from './with-programs/program-figures';
import { describeRequests } from './with-programs/program-run';

/**
 * Reports a drill: how clients were affected, which errors they got, what happened meanwhile, and the lessons from it.
 */
export function drillReportDocument(topologyName: string, report: DrillReport): ReportDocument {
  const { felt, trouble, at, lastedMs, events, programs, shape, run } = report;
  const hasPrograms = isDrillAboutPrograms(report);
  const clientsTitle = hasPrograms ? text('Test clients of the drill') : text('Impact on clients');
  const errorRows = felt.flatMap(errorRowsOf);
  const eventRows = events.map(({ afterMs, what }) => [formatTimeOffset(afterMs), what]);
  const recommendations = drillLessons(report).map(noteReportPart);
  const sections: (ReportSection | false)[] = [
    ...adviceSections(programs ?? [], shape),
    programs !== undefined && programsSection(programs, run?.requests),
    tableSection(clientsTitle, IMPACT_COLUMNS, felt.flatMap(impactRows)),
    errorRows.length > 0 && tableSection(text('Errors returned to clients'), ERROR_COLUMNS, errorRows),
    recommendations.length > 0 && { title: text('Recommendations'), parts: recommendations },
    events.length > 0 && tableSection(text('Events during the drill'), EVENT_COLUMNS, eventRows),
    {
      title: text('How it was measured'),
      parts: [
        noteReportPart(METHOD_NOTE),
        ...(report.script ? [noteReportPart(SCRIPT_METHOD_NOTE)] : []),
        ...(programs && programs.length > 0 ? [noteReportPart(describeObservationMethod(programs))] : []),
      ],
    },
  ];
  return {
    heading: topologyName,
    introduction: [
      ...(hasPrograms
        ? [programsHeadline(report), text('{0} while clients were writing.', describeFault(report))]
        : [describeDrillOutcome(report)]),
      ...[describeScriptOutcome(report), describeFinalHealth(report)].filter((one) => one !== undefined),
      ...(trouble ? [text('The topology had not fully recovered when the drill ended: {0}', trouble)] : []),
      ...(report.remarks ?? []),
      text('Started {0}, lasted {1}.', formatTimestamp(at), formatDuration(lastedMs)),
    ],
    sections: sections.filter((section) => section !== false),
  };
}

/** Two drills side by side. */
export function drillComparisonDocument(
  topologyName: string,
  earlier: DrillReport,
  later: DrillReport,
): ReportDocument {
  const {
    verdict,
    resultRows: results,
    testClientRows: testClients,
    settingDifferences: differences,
    whyNoDifferences: noDifferenceNote,
  } = compareDrills(earlier, later);
  const head = ['', formatTimestamp(earlier.at), formatTimestamp(later.at)].map((label) =>
    text('{0}', label),
  );
  return {
    heading: topologyName,
    introduction: [verdict],
    sections: [
      tableSection(text('Impact on clients'), head, results),
      ...(testClients.length > 0 ? [tableSection(text('Test clients of the drill'), head, testClients)] : []),
      {
        title: text('What differed'),
        parts: [
          noDifferenceNote ? noteReportPart(noDifferenceNote) : { kind: 'table', head, rows: differences },
        ],
      },
    ],
  };
}

/** Reports what an event, such as a failover, meant for the user's programs. */
export function programImpactDocument(
  topologyName: string,
  { at, cause, shape, programs }: ClientImpactReport,
): ReportDocument {
  return {
    heading: topologyName,
    introduction: [summarizePrograms(programs), text('{0}, {1}', cause, formatTimestamp(at))],
    sections: [
      ...adviceSections(programs, shape),
      programsSection(programs),
      { title: text('How it was measured'), parts: [noteReportPart(describeObservationMethod(programs))] },
    ],
  };
}

function tableSection(
  title: Text,
  head: readonly Text[],
  rows: readonly (readonly ReportCell[])[],
): ReportSection {
  return { title, parts: [{ kind: 'table', head, rows }] };
}

/** None if there is no advice. */
function adviceSections(programs: readonly ClientProgramImpact[], shape: TopologyShape): ReportSection[] {
  const parts = adviceForPrograms(programs, shape).flatMap((advice): ReportPart[] => [
    noteReportPart(advice.message),
    { kind: 'commands', lines: adviceCodeLines(advice) },
  ]);
  return parts.length > 0 ? [{ title: text('What to change in your programs'), parts }] : [];
}

const programsSection = (
  programs: readonly ClientProgramImpact[],
  requests?: HttpRequestReport,
): ReportSection => ({
  title: text('Your programs'),
  parts: [
    programs.length === 0
      ? noteReportPart(NO_PROGRAMS_MESSAGE)
      : { kind: 'table', ...programImpactTable(programs) },
    ...(requests ? [noteReportPart(describeRequests(requests))] : []),
  ],
});

const IMPACT_COLUMNS = [
  text('Clients of master'),
  text('Outage'),
  text('From'),
  text('Acknowledged writes'),
  text('Lost writes'),
];

const EVENT_COLUMNS = [text('After'), text('Event')];
const ERROR_COLUMNS = [text('Clients of master'), text('Count'), text('Message')];

const METHOD_NOTE = text(
  'One client per master writes a small key every few milliseconds and waits for each acknowledgement. It finds the master as programs do: through the sentinels, the slots of the cluster, or by querying all nodes. A write without a reply is abandoned after 1 s; the client then looks for the master every 50 ms. Interruptions of less than 250 ms are ignored.',
);

const SCRIPT_METHOD_NOTE = text(
  'With a script, a client waits up to 60 s for a reply instead, unless the fault silences its master. Writes are checked once the servers have settled.',
);

/** One row for each time a client had to wait; the first row also holds the client's totals. */
function impactRows({ master, waits, acknowledged, lost }: DrillClientImpact): ReportCell[][] {
  const totals = [formatCount(acknowledged), lost === undefined ? text('unknown') : formatCount(lost)];
  const [firstWait, ...laterWaits] = waits;
  if (!firstWait) return [[master, text('never'), '', ...totals]];
  return [
    [master, formatDuration(firstWait.forMs), formatTimeOffset(firstWait.fromMs), ...totals],
    ...laterWaits.map((wait) => ['', formatDuration(wait.forMs), formatTimeOffset(wait.fromMs)]),
  ];
}

const errorRowsOf = ({ master, refusals }: DrillClientImpact): ReportCell[][] =>
  refusals.map(({ words, times }) => [master, formatCount(times), words]);
