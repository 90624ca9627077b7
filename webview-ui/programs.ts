import { type Advice, programAdvice } from '../src/domain/programs/program-advice';
import {
  identityFacts,
  NO_PROGRAMS,
  PROGRAM_COLUMNS,
  type ProgramImpact,
  type ProgramsReport,
  programName,
  programRow,
  programsOutcome,
  programVerdict,
  wasObserved,
} from '../src/domain/programs/program-impact';
import type { ConnectedProgram } from '../src/domain/programs/program-log';
import { joinTexts, type Text } from '../src/domain/text';
import { heading } from './controls';
import { type Child, el, type VNode } from './elements';
import { clock, localize, number, t } from './l10n';
import { statusIcon } from './marks';
import { runningNote } from './rail/rail';
import { reportBar } from './report-bar';
import type { Scene } from './scene';

const LEVELS = { failed: 'error', unknown: 'warning', survived: 'ok' } as const;

/** What to change in a program, with the lines to copy. */
export const adviceParagraphs = ({ what, code }: Advice): VNode[] => [
  el('p', {}, localize(what)),
  ...code.map(({ library, line }) =>
    el('p', { class: 'cure' }, el('span', { class: 'dim' }, library), el('code', { class: 'mono' }, line)),
  ),
];

/** What an event meant for the user's programs; shown instead of the diagram. */
export function programsReport(report: ProgramsReport, scene: Scene): VNode {
  const { at, cause, shape, programs } = report;
  const advice = programAdvice(programs, shape);
  return el(
    'article',
    {
      key: `programs ${at}`,
      class: 'report',
      'aria-labelledby': 'verdict',
      on: { keydown: (event: KeyboardEvent) => event.key === 'Escape' && scene.act.showDrill(undefined) },
    },
    reportBar(t('Your programs'), at, scene),
    runningNote(scene.runningAction('report')),
    el('h2', { id: 'verdict', class: 'verdict' }, localize(programsOutcome(programs))),
    el('p', { class: 'dim' }, localize(cause)),
    programsTable(programs),
    advice.length > 0 &&
      el(
        'section',
        { 'aria-labelledby': 'advice-title' },
        heading('advice-title', t('Recommendations'), undefined),
        ...advice.flatMap(adviceParagraphs),
      ),
  );
}

/** What a failure, a failover or a migration meant for the user's programs. */
export function programsTable(programs: readonly ProgramImpact[]): VNode {
  return el(
    'section',
    { key: 'programs', class: 'programs', 'aria-labelledby': 'programs-title' },
    heading('programs-title', t('Your programs'), undefined),
    programs.length === 0
      ? el('p', { class: 'dim' }, localize(NO_PROGRAMS))
      : table(
          t('Your programs'),
          PROGRAM_COLUMNS.map(localize),
          programs.map((program) => ({
            level: wasObserved(program) ? LEVELS[programVerdict(program)] : undefined,
            cells: programRow(program),
          })),
        ),
  );
}

/** Some clients give each connection a name of its own, which would make the list endless. */
const MOST_CONNECTED = 20;

/** A program that uses more nodes than this is shown with their number instead of their names. */
const MOST_NAMED = 3;

/** The programs that use the topology now, and those that a failure has driven away. Absent if there are none. */
export function connectedPrograms({ connected, outage }: Scene): Child {
  if (connected.length === 0) return undefined;
  const gone = connected.filter(({ goneAt }) => goneAt !== undefined);
  const present = connected.filter(({ goneAt }) => goneAt === undefined);
  // If not all fit, each kind gets half of the rows.
  const shown = new Set([...gone.slice(0, MOST_CONNECTED / 2), ...present, ...gone].slice(0, MOST_CONNECTED));
  const rows = connected
    .filter((program) => shown.has(program))
    .map((program) => connectedRow(program, outage !== undefined));
  const aside = [
    gone.length > 0 && t('{0} missing', gone.length),
    shown.size < connected.length && t('showing {0} of {1}', shown.size, connected.length),
  ].filter(Boolean);
  return el(
    'section',
    { key: 'programs', class: 'programs connected', 'aria-labelledby': 'programs-title' },
    heading(
      'programs-title',
      t('Your programs'),
      el('span', { key: 'aside', class: 'dim plain' }, aside.join(' · ')),
    ),
    table(t('Your programs'), [t('Program'), t('Client'), t('Connected to'), t('Connections')], rows),
  );
}

/** During an outage, a program that is still connected gets errors. */
function connectedRow(program: ConnectedProgram, isOutage: boolean): Row {
  const { connections, goneAt } = program;
  const who = [programName(program), joinTexts(identityFacts(program), ' · ') ?? ''];
  if (goneAt !== undefined)
    return { level: 'error', cells: [...who, t('not seen since {0}', clock(goneAt)), number(0)] };
  const nodes = Object.keys(connections);
  const where = nodes.length > MOST_NAMED ? t('{0} nodes', nodes.length) : nodes.join(', ');
  const count = Object.values(connections).reduce((sum, one) => sum + one, 0);
  return { level: isOutage ? 'warning' : 'ok', cells: [...who, where, number(count)] };
}

interface Row {
  readonly level: 'ok' | 'warning' | 'error' | undefined;
  /** The program's name comes first. */
  readonly cells: readonly (Text | string)[];
}

function table(label: string, columns: readonly string[], rows: readonly Row[]): VNode {
  const row = ({ level, cells }: Row) => {
    const [name, ...rest] = cells.map((cell) => (typeof cell === 'string' ? cell : localize(cell)));
    return el(
      'tr',
      {},
      el('th', { scope: 'row' }, level && statusIcon(level), name),
      // Narrow pages show the labels beside the values.
      ...rest.map((words, i) => el('td', { 'data-label': columns[i + 1] }, words)),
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
