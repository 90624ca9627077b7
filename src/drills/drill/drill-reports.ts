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
import { text } from '../../core/model/text';
import { type Advice, codeLines, programAdvice } from '../programs/advice/program-advice';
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
import { programsHeadline } from './with-programs/program-figures';
import { describeRequests } from './with-programs/program-run';

/**
 * Reports a drill: how clients were affected, what they were told, what happened meanwhile, and the lessons from it.
 */
export function drillDocument(topologyName: string, report: DrillReport): Document {
  const { felt, trouble, at, lastedMs, events, programs, shape, run } = report;
  const hasPrograms = isAboutPrograms(report);
  const fixes = programAdvice(programs ?? [], shape).flatMap(adviceParts);
  const learnt = lessons(report).map(note);
  const sections: (Section | false)[] = [
    fixes.length > 0 && { title: text('What to change in your programs'), parts: fixes },
    programs !== undefined && programsSection(programs, run?.requests),
    {
      title: hasPrograms ? text('Test clients of the drill') : text('Impact on clients'),
      parts: [{ kind: 'table', head: IMPACT_COLUMNS, rows: felt.flatMap(impactRows) }],
    },
    felt.some(({ refusals }) => refusals.length > 0) && {
      title: text('Errors returned to clients'),
      parts: [{ kind: 'table', head: TOLD, rows: felt.flatMap(toldRows) }],
    },
    learnt.length > 0 && { title: text('Recommendations'), parts: learnt },
    events.length > 0 && {
      title: text('Events during the drill'),
      parts: [
        {
          kind: 'table',
          head: [text('After'), text('Event')],
          rows: events.map((e) => [after(e.afterMs), e.what]),
        },
      ],
    },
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
      { title: text('Impact on clients'), parts: [{ kind: 'table', head, rows: results }] },
      ...(testClients.length > 0
        ? [
            {
              title: text('Test clients of the drill'),
              parts: [{ kind: 'table', head, rows: testClients } as const],
            },
          ]
        : []),
      { title: text('What differed'), parts: [why ? note(why) : { kind: 'table', head, rows: differences }] },
    ],
  };
}

/** Reports what an event, such as a failover, meant for the user's programs. */
export function programsDocument(
  topologyName: string,
  { at, cause, shape, programs }: ProgramsReport,
): Document {
  const advice = programAdvice(programs, shape);
  return {
    heading: topologyName,
    lead: [programsOutcome(programs), text('{0}, {1}', cause, stamp(at))],
    sections: [
      ...(advice.length > 0
        ? [{ title: text('What to change in your programs'), parts: advice.flatMap(adviceParts) }]
        : []),
      programsSection(programs),
      { title: text('How it was measured'), parts: [note(methodFor(programs))] },
    ],
  };
}

const adviceParts = (advice: Advice): SectionPart[] => [
  note(advice.what),
  { kind: 'commands', lines: codeLines(advice) },
];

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
