import { formatCount, formatDuration } from '../../core/model/format';
import type { DrillOutcome } from '../../core/model/observed/drill-report';
import { joinTexts, render, type Text, text } from '../../core/model/text';
import { programSentenceSubject } from '../programs/program-impact';
import {
  countFailedWrites,
  countLostWrites,
  describeFault,
  hadObservedPrograms,
  isDrillAboutPrograms,
  longestWaitMs,
} from './drill-result';
import {
  DRILL_GRADE_LABELS,
  describeFailedRequests,
  describeProgramInterruption,
  describeProgramLostWrites,
  judgedPrograms,
  programsGrade,
} from './with-programs/program-figures';

/** One fact about two drills. */
export type DrillComparisonRow = readonly [name: Text, earlier: Text, later: Text];

export interface DrillComparison {
  /** The change for the user's programs if both drills had some, and otherwise for the test clients. */
  readonly verdict: Text;
  readonly resultRows: readonly DrillComparisonRow[];
  /** The figures of the test clients, if those of the results are about the user's programs. */
  readonly testClientRows: readonly DrillComparisonRow[];
  /** The server version, sizes and settings that differed. */
  readonly settingDifferences: readonly DrillComparisonRow[];
  readonly whyNoDifferences: Text | undefined;
}

/**
 * The most useful drill to compare this one with: the previous one with the same fault, preferably of the same program,
 * or else the closest in time.
 */
export function findBaselineDrill<D extends DrillOutcome>(drill: D, drills: readonly D[]): D | undefined {
  const otherDrills = drills
    .filter(({ at }) => at !== drill.at)
    .sort((a, b) => Math.abs(a.at - drill.at) - Math.abs(b.at - drill.at));
  const withSameFault = otherDrills.filter(({ fault }) => fault === drill.fault);
  const earlierDrills = withSameFault.filter(({ at }) => at < drill.at);
  const isSameProgram = (other: D): boolean =>
    other.run?.command === drill.run?.command && hadObservedPrograms(other) === hadObservedPrograms(drill);
  return earlierDrills.find(isSameProgram) ?? earlierDrills[0] ?? withSameFault[0] ?? otherDrills[0];
}

const verbatim = (value: string): Text => text('{0}', value);

const describeLongestWait = ({ felt }: DrillOutcome): Text =>
  longestWaitMs(felt) === 0 ? text('none') : verbatim(formatDuration(longestWaitMs(felt)));

const describeCount = (n: number | undefined): Text =>
  n === undefined ? text('unknown') : verbatim(formatCount(n));

const NO_VALUE = verbatim('–');

export function compareDrills(earlier: DrillOutcome, later: DrillOutcome): DrillComparison {
  const row = (
    name: Text,
    describe: (drill: DrillOutcome) => Text | false | undefined,
  ): DrillComparisonRow => [name, describe(earlier) || NO_VALUE, describe(later) || NO_VALUE];
  const earlierSettings = earlier.settings;
  const laterSettings = later.settings;
  const changedNames =
    earlierSettings && laterSettings
      ? Object.keys({ ...earlierSettings, ...laterSettings }).filter(
          (name) => earlierSettings[name] !== laterSettings[name],
        )
      : [];
  const note =
    earlierSettings && laterSettings
      ? text('The server version and the recorded settings were the same.')
      : text('The settings cannot be compared: they were not recorded for both drills.');
  const hasPrograms = [earlier, later].some(isDrillAboutPrograms);
  const programRows = [
    row(text('Result'), (drill) => isDrillAboutPrograms(drill) && DRILL_GRADE_LABELS[programsGrade(drill)]),
    row(text('Your programs'), (drill) =>
      joinTexts(
        judgedPrograms(drill).map((one) => programSentenceSubject(one, drill.programs ?? [])),
        ', ',
      ),
    ),
    row(text('Interrupted for'), (drill) => hadObservedPrograms(drill) && describeProgramInterruption(drill)),
    row(text('Lost writes'), (drill) => hadObservedPrograms(drill) && describeProgramLostWrites(drill)),
    ...([earlier, later].some(describeFailedRequests)
      ? [row(text('Failed requests'), describeFailedRequests)]
      : []),
  ];
  const clientRows = [
    row(text('Longest wait'), describeLongestWait),
    row(text('Lost writes'), (drill) => describeCount(countLostWrites(drill))),
    row(text('Failed writes'), (drill) => describeCount(countFailedWrites(drill))),
  ];
  return {
    verdict: hasPrograms
      ? programsVerdict(earlier, later)
      : clientsVerdict(longestWaitMs(later.felt) - longestWaitMs(earlier.felt)),
    resultRows: [
      row(text('Fault'), describeFault),
      ...(hasPrograms ? programRows : clientRows),
      row(text('Master afterwards'), ({ masterAfter }) =>
        masterAfter ? verbatim(masterAfter) : text('none'),
      ),
      ...(earlier.trouble || later.trouble
        ? [row(text('Remaining problem'), ({ trouble }) => trouble ?? text('none'))]
        : []),
    ],
    testClientRows: hasPrograms ? clientRows : [],
    settingDifferences: changedNames.map((name) =>
      row(verbatim(name), ({ settings }) => verbatim((settings?.[name] ?? '–') || '""')),
    ),
    whyNoDifferences: changedNames.length === 0 ? note : undefined,
  };
}

function programsVerdict(earlier: DrillOutcome, later: DrillOutcome): Text {
  const [firstProgram, ...otherPrograms] = judgedPrograms(later);
  if (!firstProgram || !hadObservedPrograms(earlier))
    return text(
      'Your programs cannot be compared, because at least one of the drills saw no activity from them.',
    );
  const describeChange = (figure: (drill: DrillOutcome) => Text): Text => {
    const before = figure(earlier);
    const after = figure(later);
    return render(before) === render(after)
      ? text('{0} both times', after)
      : text('{0} instead of {1}', after, before);
  };
  const interruptionChange = describeChange(describeProgramInterruption);
  const lostWritesChange = describeChange(describeProgramLostWrites);
  if (otherPrograms.length > 0)
    return text(
      'Later drill: your programs were interrupted for {0}. Lost writes: {1}.',
      interruptionChange,
      lostWritesChange,
    );
  const name = programSentenceSubject(firstProgram, later.programs ?? []);
  return text(
    'Later drill: {0} was interrupted for {1}. Lost writes: {2}.',
    name,
    interruptionChange,
    lostWritesChange,
  );
}

/** Drills do not count shorter waits either. */
const WAIT_TOLERANCE_MS = 250;

function clientsVerdict(waitIncreaseMs: number): Text {
  if (Math.abs(waitIncreaseMs) < WAIT_TOLERANCE_MS)
    return text('The longest wait was about the same in both drills.');
  return waitIncreaseMs > 0
    ? text('Clients waited {0} longer in the later drill.', formatDuration(waitIncreaseMs))
    : text('Clients waited {0} less in the later drill.', formatDuration(-waitIncreaseMs));
}
