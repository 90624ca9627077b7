import { formatCount, formatDuration } from '../format';
import { programsOutcome } from '../programs/program-impact';
import { type Text, text } from '../text';
import {
  type DrillResult,
  failedWrites,
  faultDone,
  hadPrograms,
  longestWait,
  lostWrites,
} from './drill-result';

/** One fact about two drills. */
export type ComparedRow = readonly [name: Text, earlier: Text, later: Text];

export interface DrillComparison {
  /** How the longest wait changed. */
  readonly verdict: Text;
  readonly results: readonly ComparedRow[];
  /** The server version, sizes and settings that differed. */
  readonly differences: readonly ComparedRow[];
  /** Why there are no differences. */
  readonly note: Text | undefined;
}

/** The drill that says most next to this one: the previous one with the same fault, or else the closest in time. */
export function baselineFor<D extends DrillResult>(drill: D, all: readonly D[]): D | undefined {
  const others = all
    .filter(({ at }) => at !== drill.at)
    .sort((a, b) => Math.abs(a.at - drill.at) - Math.abs(b.at - drill.at));
  const alike = others.filter(({ fault }) => fault === drill.fault);
  return alike.find(({ at }) => at < drill.at) ?? alike[0] ?? others[0];
}

const plain = (value: string): Text => text('{0}', value);

const waitOf = ({ felt }: DrillResult): Text =>
  longestWait(felt) === 0 ? text('none') : plain(formatDuration(longestWait(felt)));

const count = (n: number | undefined): Text => (n === undefined ? text('unknown') : plain(formatCount(n)));

export function compareDrills(earlier: DrillResult, later: DrillResult): DrillComparison {
  const row = (name: Text, of: (drill: DrillResult) => Text): ComparedRow => [name, of(earlier), of(later)];
  const [a, b] = [earlier.settings, later.settings];
  const names = a && b ? Object.keys({ ...a, ...b }).filter((name) => a[name] !== b[name]) : [];
  const note =
    a && b
      ? text('The server version and the recorded settings were the same.')
      : text('The settings cannot be compared: they were not recorded for both drills.');
  return {
    verdict: verdictOn(longestWait(later.felt) - longestWait(earlier.felt)),
    results: [
      row(text('Fault'), faultDone),
      ...(hadPrograms(earlier) || hadPrograms(later)
        ? [row(text('Your programs'), ({ programs = [] }) => programsOutcome(programs))]
        : []),
      row(text('Longest wait'), waitOf),
      row(text('Lost writes'), (drill) => count(lostWrites(drill))),
      row(text('Failed writes'), (drill) => count(failedWrites(drill))),
      row(text('Master afterwards'), ({ masterAfter }) => (masterAfter ? plain(masterAfter) : text('none'))),
      ...(earlier.trouble || later.trouble
        ? [row(text('Remaining problem'), ({ trouble }) => trouble ?? text('none'))]
        : []),
    ],
    differences: names.map((name) =>
      row(plain(name), ({ settings }) => plain((settings?.[name] ?? '–') || '""')),
    ),
    note: names.length === 0 ? note : undefined,
  };
}

/** Drills do not count shorter waits either. ms */
const SAME_MS = 250;

function verdictOn(longerMs: number): Text {
  if (Math.abs(longerMs) < SAME_MS) return text('The longest wait was about the same in both drills.');
  return longerMs > 0
    ? text('Clients waited {0} longer in the later drill.', formatDuration(longerMs))
    : text('Clients waited {0} less in the later drill.', formatDuration(-longerMs));
}
