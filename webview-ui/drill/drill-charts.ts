import type { DrillClientImpact, DrillReport, WriteOutage } from '../../src/core/model/observed/drill-report';
import type { ClientProgramImpact } from '../../src/core/model/observed/program-impact';
import { text } from '../../src/core/model/text';
import {
  type DrillPhase,
  drillPhases,
  PRE_FAULT_DURATION_MS,
  programPhases,
} from '../../src/drills/drill/drill-phases';
import { longestWaitMs, WRITE_COUNT_INTERVAL_MS } from '../../src/drills/drill/drill-result';
import { judgedPrograms } from '../../src/drills/drill/with-programs/program-figures';
import {
  programSentenceSubject,
  programVerdict,
  summarizeProgramImpact,
} from '../../src/drills/programs/program-impact';
import { localize, localizeDuration, t } from '../l10n';
import { el, svg, type VNode, type VNodeChild } from '../rendering/elements';
import { sectionHeading } from '../widgets/controls';

/** Converts ms after the fault to a position in the charts, as a fraction of their width. */
type TimeScale = (ms: number) => number;

const percentOf = (share: number): string => `${(share * 100).toFixed(2)}%`;

/**
 * The time after an interruption that is drawn to show that a program works again, even if the drill ended right then.
 * ms
 */
const TRAILING_DURATION_MS = 1000;

/** A time axis that is long enough for all these drills. */
function timeAxisFor(drills: readonly DrillReport[]): { counts: number; scale: TimeScale } {
  const bucketCount = Math.max(
    1,
    ...drills.flatMap(({ felt }) => felt).map(({ writes }) => writes.acknowledged.length),
    ...drills
      .flatMap(judgedPrograms)
      .map(({ fromMs, silentMs }) =>
        Math.ceil(
          (PRE_FAULT_DURATION_MS + fromMs + silentMs + TRAILING_DURATION_MS) / WRITE_COUNT_INTERVAL_MS,
        ),
      ),
  );
  return {
    counts: bucketCount,
    scale: (ms) =>
      Math.min(Math.max(0, (ms + PRE_FAULT_DURATION_MS) / (bucketCount * WRITE_COUNT_INTERVAL_MS)), 1),
  };
}

/** The writes of each drill's first client, all on the same scale of time. */
export function comparableWriteCharts(drills: readonly DrillReport[]): VNodeChild[] {
  const { counts: bucketCount, scale } = timeAxisFor(drills);
  return drills.map(({ felt: [first] }) => first && writesChart(first, bucketCount, false, scale));
}

/** The program tracks of each drill, all on the same scale of time. */
export function comparableProgramTracks(drills: readonly DrillReport[]): VNode[] {
  const { scale } = timeAxisFor(drills);
  return drills.map((drill) => el('div', {}, ...programTracks(drill, scale)));
}

/** What the test clients could do and what happened meanwhile, on one time axis. */
export function testClientsChart(drill: DrillReport): VNode {
  const { felt } = drill;
  const { counts: bucketCount, scale } = timeAxisFor([drill]);
  const longestOutage = felt.flatMap(({ waits }) => waits).find(({ forMs }) => forMs === longestWaitMs(felt));
  return el(
    'section',
    { key: 'clients course', class: 'course', 'aria-labelledby': 'writes-title' },
    sectionHeading(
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
    ...felt.map((client) => writesChart(client, bucketCount, felt.length > 1, scale)),
    ...phasesAndTicks(drillPhases(drill), longestOutage, drill),
  );
}

/** When the user's programs were interrupted, and where that time went for the one that fared worst. */
export function programInterruptionsChart(drill: DrillReport): VNodeChild {
  const [worstProgram] = judgedPrograms(drill);
  if (!worstProgram) return undefined;
  return el(
    'section',
    { key: 'programs course', class: 'course', 'aria-labelledby': 'interruption-title' },
    sectionHeading('interruption-title', t('Longest interruption'), undefined),
    ...programTracks(drill, timeAxisFor([drill]).scale),
    ...phasesAndTicks(programPhases(drill, worstProgram), interruptionOf(worstProgram), drill),
  );
}

function phasesAndTicks(
  phases: readonly DrillPhase[],
  outage: WriteOutage | undefined,
  drill: DrillReport,
): VNode[] {
  const { counts: bucketCount, scale } = timeAxisFor([drill]);
  const endMs = bucketCount * WRITE_COUNT_INTERVAL_MS - PRE_FAULT_DURATION_MS;
  const [slowestPhase] = [...phases].sort((a, b) => b.toMs - b.fromMs - (a.toMs - a.fromMs));
  const tickSeconds = [1, 2, 5, 10, 20, 30, 60].find((s) => endMs / 1000 / s <= 10) ?? 120;
  const ticks = Array.from({ length: Math.floor(endMs / 1000 / tickSeconds) + 1 }, (_, i) => i * tickSeconds);
  return [
    el(
      'div',
      { class: 'happened' },
      outage && outageBox(outage, scale),
      el('ol', {}, ...phases.map((phase) => phaseRow(phase, phase === slowestPhase, scale))),
    ),
    el(
      'div',
      { class: 'ticks', 'aria-hidden': 'true' },
      ...ticks.map((s) =>
        el('span', { css: { '--at': `${(scale(s * 1000) * 100).toFixed(2)}cqw` } }, t('{0} s', s)),
      ),
    ),
  ];
}

const interruptionOf = ({ fromMs, silentMs }: ClientProgramImpact): WriteOutage | undefined =>
  silentMs > 0 ? { fromMs, forMs: silentMs } : undefined;

/** The table has all programs. */
const MAX_TRACKS = 6;

/** A bar for each program, with a gap for its longest interruption. It only continues if the program has come back. */
function programTracks(drill: DrillReport, scale: TimeScale): VNode[] {
  const programs = judgedPrograms(drill).slice(0, MAX_TRACKS);
  const endMs = timeAxisFor([drill]).counts * WRITE_COUNT_INTERVAL_MS - PRE_FAULT_DURATION_MS;
  const bar = (fromMs: number, toMs: number, kind: string): VNode =>
    el('i', {
      class: kind,
      css: { left: percentOf(scale(fromMs)), width: percentOf(scale(toMs) - scale(fromMs)) },
    });
  return programs.map((program) => {
    const { fromMs, silentMs, outcome } = program;
    const name = localize(text('{0}', programSentenceSubject(program, drill.programs ?? [])));
    const interruption = interruptionOf(program);
    const afterClass = programVerdict(program) === 'unknown' ? 'unproven' : 'working';
    return el(
      'div',
      {
        class: 'program-track',
        role: 'img',
        'aria-label': t('{0}: {1}', name, localize(summarizeProgramImpact(program))),
      },
      programs.length > 1 && el('p', { class: 'dim' }, name),
      el(
        'div',
        {},
        bar(-PRE_FAULT_DURATION_MS, fromMs, 'working'),
        interruption && outageBox(interruption, scale, el('b', {}, localizeDuration(silentMs))),
        outcome !== 'gone' && bar(fromMs + silentMs, endMs, afterClass),
      ),
    );
  });
}

const outageBox = (
  { fromMs, forMs }: WriteOutage,
  scale: TimeScale,
  label: VNodeChild = undefined,
): VNode => {
  const from = scale(fromMs);
  const to = scale(fromMs + forMs);
  return el('div', { class: 'wait', css: { left: percentOf(from), width: percentOf(to - from) } }, label);
};

/** One client's writes: acknowledged ones above the line, failed ones below it. */
function writesChart(
  { master, waits, writes: { acknowledged, failed } }: DrillClientImpact,
  bucketCount: number,
  isOneOfMany: boolean,
  scale: TimeScale,
): VNode {
  const longestOutageMs = Math.max(0, ...waits.map(({ forMs }) => forMs));
  const barsPath = (values: readonly number[], height: number) => {
    const maxCount = Math.max(1, ...values);
    return values
      .flatMap((n, i) => (n === 0 ? [] : `M${i + 0.15} 0h.7v${((n / maxCount) * height).toFixed(1)}h-.7Z`))
      .join('');
  };
  const label =
    longestOutageMs === 0
      ? t('Writes to {0} were never interrupted', master)
      : t('Writes to {0} were interrupted for {1}', master, localizeDuration(longestOutageMs));
  return el(
    'div',
    { key: `writes ${master}`, class: 'writes' },
    isOneOfMany && el('p', { class: 'whose' }, master),
    ...waits.map((wait) =>
      outageBox(wait, scale, wait.forMs === longestOutageMs && el('b', {}, localizeDuration(wait.forMs))),
    ),
    svg(
      'svg',
      { viewBox: `0 -80 ${bucketCount} 100`, preserveAspectRatio: 'none', role: 'img', 'aria-label': label },
      svg('path', { class: 'acknowledged', d: barsPath(acknowledged, -78) }),
      svg('path', { class: 'failed', transform: 'translate(0 2)', d: barsPath(failed, 16) }),
    ),
  );
}

/** The text goes where there is the most space: after the bar, before it or inside it. */
function phaseRow({ fromMs, toMs, label: what }: DrillPhase, isLongest: boolean, scale: TimeScale): VNode {
  const from = scale(fromMs);
  const to = scale(toMs);
  const freeWidths = [1 - to, from, to - from];
  const side = ['after', 'before', 'within'][freeWidths.indexOf(Math.max(...freeWidths))];
  const label = localize(what);
  return el(
    'li',
    {
      class: `${side}${isLongest ? ' longest' : ''}`,
      css: { '--from': percentOf(from), '--to': percentOf(to) },
    },
    el('i', {}),
    el('span', { title: label }, label, toMs > fromMs && el('b', {}, ` ${localizeDuration(toMs - fromMs)}`)),
  );
}
