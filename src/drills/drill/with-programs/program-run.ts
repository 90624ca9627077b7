import { formatCount, formatDuration, formatExactDuration } from '../../../core/model/format';
import type { DrillProgramRun, HttpRequestReport } from '../../../core/model/observed/drill-report';
import type { ClientProgramImpact } from '../../../core/model/observed/program-impact';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { programVerdict } from '../../programs/program-impact';
import { summarizePrograms } from '../../programs/programs-outcome';

/** A request that takes this long is slow. */
export const REQUEST_LATENCY_TOLERANCE_MS = 1000;

/** Notes on a program that this run started whether the run is still going, so that its advice does not guess. */
export const withProgramRunState = (
  program: ClientProgramImpact,
  { command, exitCode }: DrillProgramRun,
): ClientProgramImpact =>
  exitCode === undefined ? { ...program, stillRunning: command } : { ...program, hasExited: true };

/** The problems of a program besides its commands, in whole sentences. */
export const describeProgramRunProblems = ({ command, exitCode, requests }: DrillProgramRun): Text[] => [
  ...(exitCode === undefined ? [] : [text('{0} exited with code {1}.', command, exitCode)]),
  ...(requests?.summary.recovered === false
    ? [text('Requests to {0} were still failing or slow at the end of the drill.', requests.url)]
    : []),
];

/** Describes what happened to the user's programs, the bad news first. */
export function programHeadlineSentences(
  programs: readonly ClientProgramImpact[],
  run: DrillProgramRun | undefined,
): Text[] {
  const problems = run ? describeProgramRunProblems(run) : [];
  return programs.some((one) => programVerdict(one) === 'failed')
    ? [summarizePrograms(programs), ...problems]
    : [...problems, summarizePrograms(programs)];
}

export function describeRequests({ url, summary }: HttpRequestReport): Text {
  const { sent, failed, slow, longestOutageMs, limited } = summary;
  const counts = text(
    'Of {0} requests to {1}, {2} failed and {3} took more than {4}.',
    formatCount(sent),
    url,
    formatCount(failed),
    formatCount(slow),
    formatExactDuration(REQUEST_LATENCY_TOLERANCE_MS),
  );
  const details = [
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
  return (details.length > 0 && joinTexts([counts, ...details], ' ')) || counts;
}
