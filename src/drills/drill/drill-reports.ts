import {
  after,
  type Cell,
  type Document,
  note,
  type Section,
  type SectionPart,
  stamp,
} from '../../core/document';
import { formatCount, formatDuration } from '../../core/model/format';
import type { ClientImpact, DrillReport, Requests } from '../../core/model/observed/drill-report';
import type { ProgramImpact, ProgramsReport } from '../../core/model/observed/program-impact';
import type { Shape } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { codeLines, programAdvice } from '../programs/advice/program-advice';
import { methodFor, NO_PROGRAMS, programTable } from '../programs/program-impact';
import { programsOutcome } from '../programs/programs-outcome';
import { compareDrills } from './compare-drills';
import {
  drillOutcome,
  faultDone,
  finalHealth,
  isAboutPrograms,
  lessons,
  scriptOutcome,
} from './drill-result';
import { describeRequests, programsHeadline } from './with-programs/program-figures';

/**
 * Reports a drill: how clients were affected, what they were told, what happened meanwhile, and the lessons from it.
 */
export function drillDocument(topologyName: string, report: DrillReport): Document {
  const { felt, trouble, at, lastedMs, events, programs, shape, run } = report;
  const hasPrograms = isAboutPrograms(report);
  const clients = hasPrograms ? text('Test clients of the drill') : text('Impact on clients');
  const told = felt.flatMap(toldRows);
  const happened = events.map(({ afterMs, what }) => [after(afterMs), what]);
  const learnt = lessons(report).map(note);
  const sections: (Section | false)[] = [
    ...adviceSections(programs ?? [], shape),
    programs !== undefined && programsSection(programs, run?.requests),
    tableSection(clients, IMPACT_COLUMNS, felt.flatMap(impactRows)),
    told.length > 0 && tableSection(text('Errors returned to clients'), TOLD, told),
    learnt.length > 0 && { title: text('Recommendations'), parts: learnt },
    events.length > 0 && tableSection(text('Events during the drill'), EVENT_COLUMNS, happened),
    {
      title: text('How it was measured'),
      parts: [
        note(METHOD),
        ...(report.script ? [note(SCRIPT_METHOD)] : []),
        ...(programs && programs.length > 0 ? [note(methodFor(programs))] : []),
      ],
    },
  ];
  return {
    heading: topologyName,
    lead: [
      ...(hasPrograms
        ? [programsHeadline(report), text('{0} while clients were writing.', faultDone(report))]
        : [drillOutcome(report)]),
      ...[scriptOutcome(report), finalHealth(report)].filter((one) => one !== undefined),
      ...(trouble ? [text('The topology had not fully recovered when the drill ended: {0}', trouble)] : []),
      ...(report.remarks ?? []),
      text('Started {0}, lasted {1}.', stamp(at), formatDuration(lastedMs)),
    ],
    sections: sections.filter((section) => section !== false),
  };
}

/** Two drills side by side. */
export function comparisonDocument(topologyName: string, earlier: DrillReport, later: DrillReport): Document {
  const { verdict, results, testClients, differences, note: why } = compareDrills(earlier, later);
  const head = ['', stamp(earlier.at), stamp(later.at)].map((words) => text('{0}', words));
  return {
    heading: topologyName,
    lead: [verdict],
    sections: [
      tableSection(text('Impact on clients'), head, results),
      ...(testClients.length > 0 ? [tableSection(text('Test clients of the drill'), head, testClients)] : []),
      { title: text('What differed'), parts: [why ? note(why) : { kind: 'table', head, rows: differences }] },
    ],
  };
}

/** Reports what an event, such as a failover, meant for the user's programs. */
export function programsDocument(
  topologyName: string,
  { at, cause, shape, programs }: ProgramsReport,
): Document {
  return {
    heading: topologyName,
    lead: [programsOutcome(programs), text('{0}, {1}', cause, stamp(at))],
    sections: [
      ...adviceSections(programs, shape),
      programsSection(programs),
      { title: text('How it was measured'), parts: [note(methodFor(programs))] },
    ],
  };
}

function tableSection(title: Text, head: readonly Text[], rows: readonly (readonly Cell[])[]): Section {
  return { title, parts: [{ kind: 'table', head, rows }] };
}

/** None if there is no advice. */
function adviceSections(programs: readonly ProgramImpact[], shape: Shape): Section[] {
  const parts = programAdvice(programs, shape).flatMap((advice): SectionPart[] => [
    note(advice.what),
    { kind: 'commands', lines: codeLines(advice) },
  ]);
  return parts.length > 0 ? [{ title: text('What to change in your programs'), parts }] : [];
}

const programsSection = (programs: readonly ProgramImpact[], requests?: Requests): Section => ({
  title: text('Your programs'),
  parts: [
    programs.length === 0 ? note(NO_PROGRAMS) : { kind: 'table', ...programTable(programs) },
    ...(requests ? [note(describeRequests(requests))] : []),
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
const TOLD = [text('Clients of master'), text('Count'), text('Message')];

const METHOD = text(
  'One client per master writes a small key every few milliseconds and waits for each acknowledgement. It finds the master as programs do: through the sentinels, the slots of the cluster, or by querying all nodes. A write without a reply is abandoned after 1 s; the client then looks for the master every 50 ms. Interruptions of less than 250 ms are ignored.',
);

const SCRIPT_METHOD = text(
  'With a script, a client waits up to 60 s for a reply instead, unless the fault silences its master. Writes are checked once the servers have settled.',
);

/** One row for each time a client had to wait; the first row also holds the client's totals. */
function impactRows({ master, waits, acknowledged, lost }: ClientImpact): Cell[][] {
  const whole = [formatCount(acknowledged), lost === undefined ? text('unknown') : formatCount(lost)];
  const [first, ...more] = waits;
  if (!first) return [[master, text('never'), '', ...whole]];
  return [
    [master, formatDuration(first.forMs), after(first.fromMs), ...whole],
    ...more.map((wait) => ['', formatDuration(wait.forMs), after(wait.fromMs)]),
  ];
}

const toldRows = ({ master, refusals }: ClientImpact): Cell[][] =>
  refusals.map(({ words, times }) => [master, formatCount(times), words]);
