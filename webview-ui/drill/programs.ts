import type { ProgramImpact, ProgramsReport } from '../../src/core/model/observed/program-impact';
import type { Shape } from '../../src/core/model/spec';
import { joinTexts, type Text } from '../../src/core/model/text';
import { type Advice, programAdvice } from '../../src/drills/programs/advice/program-advice';
import type { ConnectedProgram } from '../../src/drills/programs/program-identity';
import {
  identityFacts,
  NO_PROGRAMS,
  programName,
  programTable,
  programVerdict,
  wasObserved,
} from '../../src/drills/programs/program-impact';
import { programsOutcome } from '../../src/drills/programs/programs-outcome';
import { clock, joinNames, localize, number, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import { runningNote } from '../side-panel/side-panel';
import type { PageActions, Scene } from '../state/scene';
import { heading } from '../widgets/controls';
import { copyButton } from '../widgets/copy';
import { statusIcon } from '../widgets/marks';
import { reportBar } from './report-bar';

const LEVELS = { failed: 'error', unknown: 'warning', survived: 'ok' } as const;

/** What to change in the user's programs, with the lines to copy. */
export function fixes(programs: readonly ProgramImpact[], shape: Shape, { redraw }: PageActions): Child {
  const advice = programAdvice(programs, shape);
  const paragraphs = ({ what, code }: Advice, i: number): VNode[] => [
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
      heading('fixes-title', t('What to change in your programs'), undefined),
      ...advice.flatMap(paragraphs),
    )
  );
}

/** What an event meant for the user's programs; shown instead of the diagram. */
export function programsReport(report: ProgramsReport, scene: Scene): VNode {
  const { at, cause, shape, programs } = report;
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
    fixes(programs, shape, scene.act),
    programsTable(programs),
  );
}

/** What a failure, a failover or a migration meant for the user's programs. */
export function programsTable(programs: readonly ProgramImpact[], note?: Text): VNode {
  const { head, rows } = programTable(programs);
  return el(
    'section',
    { key: 'programs', class: 'programs', 'aria-labelledby': 'programs-title' },
    heading('programs-title', t('Your programs'), undefined),
    programs.length === 0
      ? el('p', { class: 'dim' }, localize(NO_PROGRAMS))
      : table(
          t('Your programs'),
          head.map(localize),
          programs.map((program, i) => ({
            level: wasObserved(program) ? LEVELS[programVerdict(program)] : undefined,
            cells: rows[i] ?? [],
          })),
        ),
    note && el('p', { class: 'dim' }, localize(note)),
  );
}

/** Some clients give each connection a name of its own, which would make the list endless. */
const MAX_CONNECTED = 20;

/** A program that uses more nodes than this is shown with their number instead of their names. */
const MAX_NAMED = 3;

/** The programs that use the topology now, and those that a failure has driven away. Absent if there are none. */
export function connectedPrograms({ connected, outage, runningDrill }: Scene): Child {
  // The diagram shows the programs of a drill.
  if (connected.length === 0 || runningDrill?.programs?.length) return undefined;
  const gone = connected.filter(({ goneAt, hasQuit }) => goneAt !== undefined && !hasQuit);
  const present = connected.filter(({ goneAt, hasQuit }) => goneAt === undefined || hasQuit);
  // If not all fit, each kind gets half of the rows.
  const shown = new Set([...gone.slice(0, MAX_CONNECTED / 2), ...present, ...gone].slice(0, MAX_CONNECTED));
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
  if (program.hasQuit) return { level: 'off', cells: [...who, t('disconnected'), number(0)] };
  if (goneAt !== undefined)
    return { level: 'error', cells: [...who, t('not seen since {0}', clock(goneAt)), number(0)] };
  const nodes = Object.keys(connections);
  const where = nodes.length > MAX_NAMED ? t('{0} nodes', nodes.length) : joinNames(nodes);
  const count = Object.values(connections).reduce((sum, one) => sum + one, 0);
  return { level: isOutage ? 'warning' : 'ok', cells: [...who, where, number(count)] };
}

interface Row {
  readonly level: 'ok' | 'warning' | 'error' | 'off' | undefined;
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
