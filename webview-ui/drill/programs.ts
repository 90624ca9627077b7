import type { ClientImpactReport, ClientProgramImpact } from '../../src/core/model/observed/program-impact';
import type { TopologyShape } from '../../src/core/model/spec';
import { joinTexts, type Text } from '../../src/core/model/text';
import { adviceForPrograms, type ProgramAdvice } from '../../src/drills/programs/advice/program-advice';
import type { ConnectedProgram } from '../../src/drills/programs/program-identity';
import {
  describeProgramIdentity,
  NO_PROGRAMS_MESSAGE,
  programDisplayName,
  programImpactTable,
  programVerdict,
  wasProgramActive,
} from '../../src/drills/programs/program-impact';
import { summarizePrograms } from '../../src/drills/programs/programs-outcome';
import { formatLocalNumber, formatTimeOfDay, joinNames, localize, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import { runningActionNote } from '../side-panel/side-panel';
import type { PageActions, RenderContext } from '../state/render-context';
import { sectionHeading } from '../widgets/controls';
import { copyButton } from '../widgets/copy';
import { statusIcon } from '../widgets/status-icon';
import { reportBar } from './report-bar';

const LEVEL_BY_VERDICT = { failed: 'error', unknown: 'warning', survived: 'ok' } as const;

/** What to change in the user's programs, with the lines to copy. */
export function programFixesSection(
  programs: readonly ClientProgramImpact[],
  shape: TopologyShape,
  { redraw }: PageActions,
): VNodeChild {
  const advice = adviceForPrograms(programs, shape);
  const paragraphs = ({ message: what, snippets: code }: ProgramAdvice, i: number): VNode[] => [
    el('p', {}, localize(what)),
    ...code.map(({ library, line }) =>
      el(
        'div',
        { class: 'fix' },
        el('code', { class: 'mono' }, line),
        copyButton(`fix ${i}`, t('Copy'), () => line, redraw),
        el('span', { class: 'dim' }, library),
      ),
    ),
  ];
  return (
    advice.length > 0 &&
    el(
      'section',
      { key: 'fixes', class: 'fixes', 'aria-labelledby': 'fixes-title' },
      sectionHeading('fixes-title', t('What to change in your programs'), undefined),
      ...advice.flatMap(paragraphs),
    )
  );
}

/** The report on how an event affected the user's programs; shown instead of the diagram. */
export function programImpactReportView(report: ClientImpactReport, context: RenderContext): VNode {
  const { at, cause, shape, programs } = report;
  return el(
    'article',
    {
      key: `programs ${at}`,
      class: 'report',
      'aria-labelledby': 'verdict',
      on: {
        keydown: (event: KeyboardEvent) =>
          event.key === 'Escape' && context.pageActions.showReport(undefined),
      },
    },
    reportBar(t('Your programs'), at, context),
    runningActionNote(context.runningActionOf('report')),
    el('h2', { id: 'verdict', class: 'verdict' }, localize(summarizePrograms(programs))),
    el('p', { class: 'dim' }, localize(cause)),
    programFixesSection(programs, shape, context.pageActions),
    programImpactSection(programs),
  );
}

/** A table of how a failure, a failover or a migration affected the user's programs. */
export function programImpactSection(programs: readonly ClientProgramImpact[], note?: Text): VNode {
  const { head, rows } = programImpactTable(programs);
  return el(
    'section',
    { key: 'programs', class: 'programs', 'aria-labelledby': 'programs-title' },
    sectionHeading('programs-title', t('Your programs'), undefined),
    programs.length === 0
      ? el('p', { class: 'dim' }, localize(NO_PROGRAMS_MESSAGE))
      : table(
          t('Your programs'),
          head.map(localize),
          programs.map((program, i) => ({
            level: wasProgramActive(program) ? LEVEL_BY_VERDICT[programVerdict(program)] : undefined,
            cells: rows[i] ?? [],
          })),
        ),
    note && el('p', { class: 'dim' }, localize(note)),
  );
}

/** Some clients give each connection a name of its own, which would make the list endless. */
const MAX_LISTED_PROGRAMS = 20;

/** A program that uses more nodes than this is shown with their number instead of their names. */
const MAX_NAMED_NODES = 3;

/** The programs that use the topology now, and those that a failure has driven away. Absent if there are none. */
export function connectedProgramsSection({
  connectedPrograms,
  currentOutage: outage,
  runningDrill,
}: RenderContext): VNodeChild {
  // The diagram shows the programs of a drill.
  if (connectedPrograms.length === 0 || runningDrill?.programs?.length) return undefined;
  const missingPrograms = connectedPrograms.filter(({ goneAt, hasQuit }) => goneAt !== undefined && !hasQuit);
  const otherPrograms = connectedPrograms.filter(({ goneAt, hasQuit }) => goneAt === undefined || hasQuit);
  // If not all fit, each kind gets half of the rows.
  const visiblePrograms = new Set(
    [...missingPrograms.slice(0, MAX_LISTED_PROGRAMS / 2), ...otherPrograms, ...missingPrograms].slice(
      0,
      MAX_LISTED_PROGRAMS,
    ),
  );
  const rows = connectedPrograms
    .filter((program) => visiblePrograms.has(program))
    .map((program) => connectedRow(program, outage !== undefined));
  const aside = [
    missingPrograms.length > 0 && t('{0} missing', missingPrograms.length),
    visiblePrograms.size < connectedPrograms.length &&
      t('showing {0} of {1}', visiblePrograms.size, connectedPrograms.length),
  ].filter(Boolean);
  return el(
    'section',
    { key: 'programs', class: 'programs connected', 'aria-labelledby': 'programs-title' },
    sectionHeading(
      'programs-title',
      t('Your programs'),
      el('span', { key: 'aside', class: 'dim plain' }, aside.join(' · ')),
    ),
    table(t('Your programs'), [t('Program'), t('Client'), t('Connected to'), t('Connections')], rows),
  );
}

/** During an outage, a program that is still connected gets errors. */
function connectedRow(program: ConnectedProgram, isOutage: boolean): ProgramRow {
  const { connectionCountByNode: connections, goneAt } = program;
  const identityCells = [
    programDisplayName(program),
    joinTexts(describeProgramIdentity(program), ' · ') ?? '',
  ];
  if (program.hasQuit)
    return { level: 'off', cells: [...identityCells, t('disconnected'), formatLocalNumber(0)] };
  if (goneAt !== undefined)
    return {
      level: 'error',
      cells: [...identityCells, t('not seen since {0}', formatTimeOfDay(goneAt)), formatLocalNumber(0)],
    };
  const nodeNames = Object.keys(connections);
  const nodesLabel =
    nodeNames.length > MAX_NAMED_NODES ? t('{0} nodes', nodeNames.length) : joinNames(nodeNames);
  const connectionCount = Object.values(connections).reduce((sum, one) => sum + one, 0);
  return {
    level: isOutage ? 'warning' : 'ok',
    cells: [...identityCells, nodesLabel, formatLocalNumber(connectionCount)],
  };
}

interface ProgramRow {
  readonly level: 'ok' | 'warning' | 'error' | 'off' | undefined;
  /** The program's name comes first. */
  readonly cells: readonly (Text | string)[];
}

function table(label: string, columns: readonly string[], rows: readonly ProgramRow[]): VNode {
  const row = ({ level, cells }: ProgramRow) => {
    const [name, ...rest] = cells.map((cell) => (typeof cell === 'string' ? cell : localize(cell)));
    return el(
      'tr',
      {},
      el('th', { scope: 'row' }, level && statusIcon(level), name),
      // Narrow pages show the labels beside the values.
      ...rest.map((value, i) => el('td', { 'data-label': columns[i + 1] }, value)),
    );
  };
  return el(
    'div',
    { class: 'scroller', role: 'region', tabindex: '0', 'aria-label': label },
    el(
      'table',
      {},
      el('thead', {}, el('tr', {}, ...columns.map((column) => el('th', { scope: 'col' }, column)))),
      el('tbody', {}, ...rows.map(row)),
    ),
  );
}
