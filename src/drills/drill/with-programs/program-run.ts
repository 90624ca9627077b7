import { exactDuration, formatCount, formatDuration } from '../../../core/model/format';
import type { ProgramRun, Requests } from '../../../core/model/observed/drill-report';
import type { ProgramImpact } from '../../../core/model/observed/program-impact';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { programVerdict } from '../../programs/program-impact';
import { programsOutcome } from '../../programs/programs-outcome';

/** A request that takes this long is slow. ms */
export const SLOW_REQUEST_MS = 1000;

/** Notes on a program that this run started whether the run is still going, so that its advice does not guess. */
export const markStillRunning = (program: ProgramImpact, { command, exitCode }: ProgramRun): ProgramImpact =>
  exitCode === undefined ? { ...program, stillRunning: command } : { ...program, hasExited: true };

/** What went wrong with a program beside its commands, in whole sentences. */
export const runProblems = ({ command, exitCode, requests }: ProgramRun): Text[] => [
  ...(exitCode === undefined ? [] : [text('{0} exited with code {1}.', command, exitCode)]),
  ...(requests?.summary.recovered === false
    ? [text('Requests to {0} were still failing or slow at the end of the drill.', requests.url)]
    : []),
];

/** What happened to the user's programs, the bad news first. */
export function headlineSentences(programs: readonly ProgramImpact[], run: ProgramRun | undefined): Text[] {
  const problems = run ? runProblems(run) : [];
  return programs.some((one) => programVerdict(one) === 'failed')
    ? [programsOutcome(programs), ...problems]
    : [...problems, programsOutcome(programs)];
}

export function describeRequests({ url, summary }: Requests): Text {
  const { sent, failed, slow, longestOutageMs, limited } = summary;
  const counts = text(
    'Of {0} requests to {1}, {2} failed and {3} took more than {4}.',
    formatCount(sent),
    url,
    formatCount(failed),
    formatCount(slow),
    exactDuration(SLOW_REQUEST_MS),
  );
  const more = [
    ...(longestOutageMs > 0
      ? [text('The longest wait for a successful request was {0}.', formatDuration(longestOutageMs))]
      : []),
    ...(limited
      ? [
          text(
            'The drill’s own requests hit a rate limit: {0} got the status 429, and show only that the server answers. Raise that limit, or send fewer requests.',
            formatCount(limited),
          ),
        ]
      : []),
  ];
  return (more.length > 0 && joinTexts([counts, ...more], ' ')) || counts;
}
