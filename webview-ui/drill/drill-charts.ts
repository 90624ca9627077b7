import type { ClientImpact, DrillReport, Outage } from '../../src/core/model/observed/drill-report';
import type { ProgramImpact } from '../../src/core/model/observed/program-impact';
import { text } from '../../src/core/model/text';
import { drillPhases, type Phase, programPhases } from '../../src/drills/drill/drill-phases';
import { BEFORE_FAULT_MS, COUNTED_MS, longestWait } from '../../src/drills/drill/drill-result';
import { judgedPrograms } from '../../src/drills/drill/with-programs/program-figures';
import { programSummary, programTitle, programVerdict } from '../../src/drills/programs/program-impact';
import { duration, localize, t } from '../l10n';
import { type Child, el, svg, type VNode } from '../rendering/elements';
import { heading } from '../widgets/controls';

/** Converts ms after the fault to a position in the charts, as a fraction of their width. */
type Place = (ms: number) => number;

const percentOf = (share: number): string => `${(share * 100).toFixed(2)}%`;

/** Shows that a program works again, even if the drill ended right then. ms */
const MARGIN_MS = 1000;

/** A time axis that is long enough for all these drills. */
function axisFor(drills: readonly DrillReport[]): { counts: number; place: Place } {
  const counts = Math.max(
    1,
    ...drills.flatMap(({ felt }) => felt).map(({ writes }) => writes.acknowledged.length),
    ...drills
      .flatMap(judgedPrograms)
      .map(({ fromMs, silentMs }) =>
        Math.ceil((BEFORE_FAULT_MS + fromMs + silentMs + MARGIN_MS) / COUNTED_MS),
      ),
  );
  return { counts, place: (ms) => Math.min(Math.max(0, (ms + BEFORE_FAULT_MS) / (counts * COUNTED_MS)), 1) };
}

/** The writes of each drill's first client, all on the same scale of time. */
export function writesToCompare(drills: readonly DrillReport[]): Child[] {
  const { counts, place } = axisFor(drills);
  return drills.map(({ felt: [first] }) => first && writes(first, counts, false, place));
}

/** The same for the programs of each drill. */
export function programsToCompare(drills: readonly DrillReport[]): VNode[] {
  const { place } = axisFor(drills);
  return drills.map((drill) => el('div', {}, ...programTracks(drill, place)));
}

/** What the test clients could do and what happened meanwhile, on one time axis. */
export function clientsCourse(drill: DrillReport): VNode {
  const { felt } = drill;
  const { counts, place } = axisFor([drill]);
  const longest = felt.flatMap(({ waits }) => waits).find(({ forMs }) => forMs === longestWait(felt));
  return el(
    'section',
    { key: 'clients course', class: 'course', 'aria-labelledby': 'writes-title' },
    heading(
      'writes-title',
      t('Writes per 100 ms'),
      el(
        'span',
        { class: 'legend plain' },
        el('i', { class: 'acknowledged' }),
        t('acknowledged'),
        el('i', { class: 'failed' }),
        t('failed'),
      ),
    ),
    ...felt.map((client) => writes(client, counts, felt.length > 1, place)),
    ...phasesAndTicks(drillPhases(drill), longest, drill),
  );
}

/** When the user's programs were interrupted, and where that time went for the one that fared worst. */
export function programsCourse(drill: DrillReport): Child {
  const [worst] = judgedPrograms(drill);
  if (!worst) return undefined;
  return el(
    'section',
    { key: 'programs course', class: 'course', 'aria-labelledby': 'interruption-title' },
    heading('interruption-title', t('Longest interruption'), undefined),
    ...programTracks(drill, axisFor([drill]).place),
    ...phasesAndTicks(programPhases(drill, worst), interruptionOf(worst), drill),
  );
}

function phasesAndTicks(phases: readonly Phase[], wait: Outage | undefined, drill: DrillReport): VNode[] {
  const { counts, place } = axisFor([drill]);
  const until = counts * COUNTED_MS - BEFORE_FAULT_MS;
  const [slowest] = [...phases].sort((a, b) => b.toMs - b.fromMs - (a.toMs - a.fromMs));
  const step = [1, 2, 5, 10, 20, 30, 60].find((s) => until / 1000 / s <= 10) ?? 120;
  const ticks = Array.from({ length: Math.floor(until / 1000 / step) + 1 }, (_, i) => i * step);
  return [
    el(
      'div',
      { class: 'happened' },
      wait && waitBox(wait, place),
      el('ol', {}, ...phases.map((phase) => phaseRow(phase, phase === slowest, place))),
    ),
    el(
      'div',
      { class: 'ticks', 'aria-hidden': 'true' },
      ...ticks.map((s) => el('span', { css: { left: percentOf(place(s * 1000)) } }, t('{0} s', s))),
    ),
  ];
}

const interruptionOf = ({ fromMs, silentMs }: ProgramImpact): Outage | undefined =>
  silentMs > 0 ? { fromMs, forMs: silentMs } : undefined;

/** The table has all programs. */
const MAX_TRACKS = 6;

/** A bar for each program, with a gap for its longest interruption. It only continues if the program has come back. */
function programTracks(drill: DrillReport, place: Place): VNode[] {
  const programs = judgedPrograms(drill).slice(0, MAX_TRACKS);
  const end = axisFor([drill]).counts * COUNTED_MS - BEFORE_FAULT_MS;
  const bar = (fromMs: number, toMs: number, kind: string): VNode =>
    el('i', {
      class: kind,
      css: { left: percentOf(place(fromMs)), width: percentOf(place(toMs) - place(fromMs)) },
    });
  return programs.map((program) => {
    const { fromMs, silentMs, outcome } = program;
    const name = localize(text('{0}', programTitle(program, drill.programs ?? [])));
    const wait = interruptionOf(program);
    const after = programVerdict(program) === 'unknown' ? 'unproven' : 'working';
    return el(
      'div',
      {
        class: 'program-track',
        role: 'img',
        'aria-label': t('{0}: {1}', name, localize(programSummary(program))),
      },
      programs.length > 1 && el('p', { class: 'dim' }, name),
      el(
        'div',
        {},
        bar(-BEFORE_FAULT_MS, fromMs, 'working'),
        wait && waitBox(wait, place, el('b', {}, duration(silentMs))),
        outcome !== 'gone' && bar(fromMs + silentMs, end, after),
      ),
    );
  });
}

const waitBox = ({ fromMs, forMs }: Outage, place: Place, label: Child = undefined): VNode => {
  const from = place(fromMs);
  const to = place(fromMs + forMs);
  return el('div', { class: 'wait', css: { left: percentOf(from), width: percentOf(to - from) } }, label);
};

/** One client's writes: acknowledged ones above the line, failed ones below it. */
function writes(
  { master, waits, writes: { acknowledged, failed } }: ClientImpact,
  counts: number,
  isOneOfMany: boolean,
  place: Place,
): VNode {
  const longest = Math.max(0, ...waits.map(({ forMs }) => forMs));
  const bars = (values: readonly number[], height: number) => {
    const most = Math.max(1, ...values);
    return values
      .flatMap((n, i) => (n === 0 ? [] : `M${i + 0.15} 0h.7v${((n / most) * height).toFixed(1)}h-.7Z`))
      .join('');
  };
  const said =
    longest === 0
      ? t('Writes to {0} were never interrupted', master)
      : t('Writes to {0} were interrupted for {1}', master, duration(longest));
  return el(
    'div',
    { key: `writes ${master}`, class: 'writes' },
    isOneOfMany && el('p', { class: 'whose' }, master),
    ...waits.map((wait) => waitBox(wait, place, wait.forMs === longest && el('b', {}, duration(wait.forMs)))),
    svg(
      'svg',
      { viewBox: `0 -80 ${counts} 100`, preserveAspectRatio: 'none', role: 'img', 'aria-label': said },
      svg('path', { class: 'acknowledged', d: bars(acknowledged, -78) }),
      svg('path', { class: 'failed', transform: 'translate(0 2)', d: bars(failed, 16) }),
    ),
  );
}

/** The text goes where there is the most space: after the bar, before it or inside it. */
function phaseRow({ fromMs, toMs, what }: Phase, isLongest: boolean, place: Place): VNode {
  const from = place(fromMs);
  const to = place(toMs);
  const rooms = [1 - to, from, to - from];
  const side = ['after', 'before', 'within'][rooms.indexOf(Math.max(...rooms))];
  const words = localize(what);
  return el(
    'li',
    {
      class: `${side}${isLongest ? ' longest' : ''}`,
      css: { '--from': percentOf(from), '--to': percentOf(to) },
    },
    el('i', {}),
    el('span', { title: words }, words, toMs > fromMs && el('b', {}, ` ${duration(toMs - fromMs)}`)),
  );
}
