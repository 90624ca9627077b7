import { formatCount, formatDuration } from '../../core/model/format';
import type { DrillResult } from '../../core/model/observed/drill-report';
import { joinTexts, render, type Text, text } from '../../core/model/text';
import { programTitle } from '../programs/program-impact';
import {
  failedWrites,
  faultDone,
  hadPrograms,
  isAboutPrograms,
  longestWait,
  lostWrites,
} from './drill-result';
import {
  failedRequestsFigure,
  GRADE_WORDS,
  interruptionFigure,
  judgedPrograms,
  lossFigure,
  programsGrade,
} from './with-programs/program-figures';

/** One fact about two drills. */
export type ComparedRow = readonly [name: Text, earlier: Text, later: Text];

export interface DrillComparison {
  /** What changed for the user's programs if both drills had some, and otherwise for the test clients. */
  readonly verdict: Text;
  readonly results: readonly ComparedRow[];
  /** The figures of the test clients, if those of the results are about the user's programs. */
  readonly testClients: readonly ComparedRow[];
  /** The server version, sizes and settings that differed. */
  readonly differences: readonly ComparedRow[];
  /** Why there are no differences. */
  readonly note: Text | undefined;
}

/**
 * The drill that says most next to this one: the previous one with the same fault, preferably of the same program, or else
 * the closest in time.
 */
export function baselineFor<D extends DrillResult>(drill: D, all: readonly D[]): D | undefined {
  const others = all
    .filter(({ at }) => at !== drill.at)
    .sort((a, b) => Math.abs(a.at - drill.at) - Math.abs(b.at - drill.at));
  const alike = others.filter(({ fault }) => fault === drill.fault);
  const earlier = alike.filter(({ at }) => at < drill.at);
  const isSameProgram = (other: D): boolean =>
    other.run?.command === drill.run?.command && hadPrograms(other) === hadPrograms(drill);
  return earlier.find(isSameProgram) ?? earlier[0] ?? alike[0] ?? others[0];
}

const plain = (value: string): Text => text('{0}', value);

const waitOf = ({ felt }: DrillResult): Text =>
  longestWait(felt) === 0 ? text('none') : plain(formatDuration(longestWait(felt)));

const count = (n: number | undefined): Text => (n === undefined ? text('unknown') : plain(formatCount(n)));

const NOTHING = plain('–');

export function compareDrills(earlier: DrillResult, later: DrillResult): DrillComparison {
  const row = (name: Text, of: (drill: DrillResult) => Text | false | undefined): ComparedRow => [
    name,
    of(earlier) || NOTHING,
    of(later) || NOTHING,
  ];
  const a = earlier.settings;
  const b = later.settings;
  const names = a && b ? Object.keys({ ...a, ...b }).filter((name) => a[name] !== b[name]) : [];
  const note =
    a && b
      ? text('The server version and the recorded settings were the same.')
      : text('The settings cannot be compared: they were not recorded for both drills.');
  const hasPrograms = [earlier, later].some(isAboutPrograms);
  const programs = [
    row(text('Result'), (drill) => isAboutPrograms(drill) && GRADE_WORDS[programsGrade(drill)]),
    row(text('Your programs'), (drill) =>
      joinTexts(
        judgedPrograms(drill).map((one) => programTitle(one, drill.programs ?? [])),
        ', ',
      ),
    ),
    row(text('Interrupted for'), (drill) => hadPrograms(drill) && interruptionFigure(drill)),
    row(text('Lost writes'), (drill) => hadPrograms(drill) && lossFigure(drill)),
    ...([earlier, later].some(failedRequestsFigure)
      ? [row(text('Failed requests'), failedRequestsFigure)]
      : []),
  ];
  const clients = [
    row(text('Longest wait'), waitOf),
    row(text('Lost writes'), (drill) => count(lostWrites(drill))),
    row(text('Failed writes'), (drill) => count(failedWrites(drill))),
  ];
  return {
    verdict: hasPrograms
      ? programsVerdict(earlier, later)
      : clientsVerdict(longestWait(later.felt) - longestWait(earlier.felt)),
    results: [
      row(text('Fault'), faultDone),
      ...(hasPrograms ? programs : clients),
      row(text('Master afterwards'), ({ masterAfter }) => (masterAfter ? plain(masterAfter) : text('none'))),
      ...(earlier.trouble || later.trouble
        ? [row(text('Remaining problem'), ({ trouble }) => trouble ?? text('none'))]
        : []),
    ],
    testClients: hasPrograms ? clients : [],
    differences: names.map((name) =>
      row(plain(name), ({ settings }) => plain((settings?.[name] ?? '–') || '""')),
    ),
    note: names.length === 0 ? note : undefined,
  };
}

function programsVerdict(earlier: DrillResult, later: DrillResult): Text {
  const [only, ...others] = judgedPrograms(later);
  if (!only || !hadPrograms(earlier))
    return text(
      'Your programs cannot be compared, because at least one of the drills saw no activity from them.',
    );
  const change = (figure: (drill: DrillResult) => Text): Text => {
    const before = figure(earlier);
    const after = figure(later);
    return render(before) === render(after)
      ? text('{0} both times', after)
      : text('{0} instead of {1}', after, before);
  };
  const interrupted = change(interruptionFigure);
  const lost = change(lossFigure);
  if (others.length > 0)
    return text('Later drill: your programs were interrupted for {0}. Lost writes: {1}.', interrupted, lost);
  const name = programTitle(only, later.programs ?? []);
  return text('Later drill: {0} was interrupted for {1}. Lost writes: {2}.', name, interrupted, lost);
}

/** Drills do not count shorter waits either. ms */
const SAME_MS = 250;

function clientsVerdict(longerMs: number): Text {
  if (Math.abs(longerMs) < SAME_MS) return text('The longest wait was about the same in both drills.');
  return longerMs > 0
    ? text('Clients waited {0} longer in the later drill.', formatDuration(longerMs))
    : text('Clients waited {0} less in the later drill.', formatDuration(-longerMs));
}
