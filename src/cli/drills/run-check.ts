import { type ReportDocument, type ReportPart, renderMarkdown } from '../../core/document';
import { Failure } from '../../core/model/failure';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { startClusterCheck } from '../../drills/cluster-check/cluster-check';
import { clusterCheckReport, formatClusterRunCommand } from '../../drills/cluster-check/cluster-check-report';
import { clusterCheckVerdict, type RecordedClusterCheck } from '../../drills/cluster-check/finding';
import type { TemporaryTopology } from '../../topologies/runs/temporary-topology';
import { failureMessageForApiCallers } from '../core/advice';
import { passwordArguments } from '../core/arguments/password';
import { EXIT_FAILED, EXIT_OK } from '../core/exit-codes';
import { writeTextFile } from '../core/files';
import type { CliInvocation } from '../core/invocation';
import { renderForCli, STATUS_SYMBOLS } from '../core/output';
import type { ClusterCheckFinding } from '../library-types';
import { type ProgramOutputOptions, runProgramInForeground } from '../user-program/run-program';
import { type SpringOptions, withSpringVariables } from '../user-program/spring-variables';
import { CLUSTER_CHECK_TITLE, toPublicClusterCheck } from './cluster-check-json';
import { type JunitCase, junitXml } from './junit';

export interface ClusterCheckRequest extends SpringOptions, ProgramOutputOptions {
  readonly spec: Spec;
  /** The program and its arguments. */
  readonly programArgs: readonly string[];
  readonly acceptedFindings: readonly string[];
  /** Whether findings that depend on the client, and an incomplete check, fail too. */
  readonly strict?: boolean | undefined;
  /** The port that was asked for. */
  readonly port?: number | undefined;
  /** Files to write reports to. */
  readonly junit?: string | undefined;
  readonly markdown?: string | undefined;
}

const RECORDED_CASE_NAME = 'The program passes and is recorded to its end';

/** Reports of CI systems follow tests by this name, so it stays. */
const JUNIT_SUITE_NAME = 'Check for Cluster';

const adviceIfNothingRecorded = (port: number | undefined): Text =>
  port === undefined
    ? text(
        'If port 6379 is hard-coded in your program, as it is in most test suites, add {0}. Otherwise, make sure that your program connects to the address in REDIS_URL, and reads or writes keys.',
        '--port 6379',
      )
    : text(
        'Make sure that your program connects to port {0} of this machine, and reads or writes keys.',
        String(port),
      );

/**
 * Runs a program while its topology is recorded, and prints what a cluster would do.
 * @returns the program's exit code if it failed, otherwise that of the verdict
 * @throws Failure, Cancelled
 */
export async function runWithClusterCheck(
  invocation: CliInvocation,
  { id, connectionSettings: access }: TemporaryTopology,
  request: ClusterCheckRequest,
): Promise<number> {
  const { app, out, operation, timeoutSignal, options } = invocation;
  const [program = '', ...args] = request.programArgs;
  const startedAt = Date.now();
  let exitCode = EXIT_OK;
  let check: RecordedClusterCheck;
  try {
    const recording = await startClusterCheck(app, id, request.acceptedFindings, operation, {
      connectionSettings: access,
      needsServerPort: request.port !== undefined,
      adviceIfUnused: adviceIfNothingRecorded(request.port),
    });
    try {
      exitCode = await runProgramInForeground(
        program,
        args,
        withSpringVariables(recording.variables ?? access.variables, request),
        timeoutSignal,
        request.outputFd ?? (options.json ? 2 : undefined),
      );
      // Ctrl-C is how a program that keeps running is ended, and its report is still wanted.
      check = await recording.stop(
        operation.signal.aborted ? { ...operation, signal: NEVER_ABORTED } : operation,
      );
    } finally {
      recording.close();
    }
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // The reports of an earlier run must not be taken for this one's.
    const failure = failureMessageForApiCallers(error);
    await writeReports(
      request,
      startedAt,
      { heading: CLUSTER_CHECK_TITLE, introduction: [text('{0}', failure)], sections: [] },
      [{ title: RECORDED_CASE_NAME, failureMessage: failure }],
    );
    out.printFailure(error, undefined);
    return exitCode || EXIT_FAILED;
  }
  return reportCheckResult(invocation, request, check, startedAt, exitCode);
}

async function reportCheckResult(
  { out, options }: CliInvocation,
  request: ClusterCheckRequest,
  check: RecordedClusterCheck,
  startedAt: number,
  exitCode: number,
): Promise<number> {
  const { spec, programArgs, port, strict = false } = request;
  const accessArgs = [
    ...(spec.auth === 'none' ? [] : ['--auth', spec.auth, ...passwordArguments(options)]),
    ...(spec.tls ? ['--tls'] : []),
    ...(request.spring ? ['--spring'] : []),
  ];
  const nextCommand = formatClusterRunCommand(
    ['--image', spec.image, ...accessArgs, ...(port === undefined ? [] : ['--port', String(port)])],
    programArgs,
  );
  const failure =
    exitCode === EXIT_OK
      ? undefined
      : `The program exited with ${exitCode}, so the check covers only what it did until then.`;
  const report = clusterCheckReport(CLUSTER_CHECK_TITLE, check, nextCommand);
  const document = failure
    ? { ...report, introduction: [text('{0}', failure), ...report.introduction] }
    : report;
  const result = toPublicClusterCheck(check);
  const verdict = failure && result.verdict !== 'failed' ? 'incomplete' : clusterCheckVerdict(check);
  const failsCommand = verdict === 'failed' || (strict && verdict !== 'passed');
  const summary = document.introduction.map(renderForCli).join(' ');
  const sign = failsCommand
    ? STATUS_SYMBOLS.error
    : verdict === 'passed'
      ? STATUS_SYMBOLS.ok
      : STATUS_SYMBOLS.warning;
  const notRecordedMessage =
    check.nodesRunUnrecorded.length > 0 ? `Not recorded: ${check.nodesRunUnrecorded.join(', ')}` : undefined;
  const recordedCase: JunitCase =
    failure || strict || !notRecordedMessage
      ? { title: RECORDED_CASE_NAME, failureMessage: failure ?? notRecordedMessage }
      : { title: RECORDED_CASE_NAME, skipReason: notRecordedMessage };
  await writeReports(request, startedAt, document, [
    recordedCase,
    ...result.findings.map((one) => junitCaseOf(one, strict)),
  ]);
  out.printResult(
    {
      ...result,
      verdict,
      summary,
      refusedCommands: check.refusedCommands,
      programExitCode: exitCode,
      next: nextCommand,
    },
    [
      '',
      `${sign} ${summary}`,
      ...(failsCommand && result.findings.some(({ accepted }) => !accepted)
        ? ['  To accept a finding, list it in a JSON file, as in ["FLUSHDB"], and add --accept FILE.']
        : []),
      ...sectionLines(document),
    ],
  );
  return exitCode || (failsCommand ? EXIT_FAILED : EXIT_OK);
}

/** A finding that does not fail the command must neither fail the suite nor look as if it had passed. */
function junitCaseOf(
  { id, rule, outcome, accepted, what, fix }: ClusterCheckFinding,
  strict: boolean,
): JunitCase {
  const name = `${id} (${rule}, ${accepted ? 'accepted' : outcome})`;
  const message = `${what} ${fix}`;
  return accepted || (outcome === 'depends' && !strict)
    ? { title: name, skipReason: message }
    : { title: name, failureMessage: message };
}

async function writeReports(
  { junit, markdown }: ClusterCheckRequest,
  startedAt: number,
  document: ReportDocument,
  cases: readonly JunitCase[],
): Promise<void> {
  const output = [...document.introduction.map(renderForCli), ...sectionLines(document)];
  if (markdown) await writeTextFile(markdown, renderMarkdown(document, renderForCli));
  if (junit) await writeTextFile(junit, junitXml({ name: JUNIT_SUITE_NAME, startedAt, cases, output }));
}

/** Without the escapes of Markdown, so that names can be copied. */
function sectionLines({ sections }: ReportDocument): string[] {
  const linesOf = (part: ReportPart): string[] => {
    if (part.kind === 'note') return [`    ${renderForCli(part.note)}`];
    return part.kind === 'commands' ? part.lines.map((line) => `  ${line}`) : [];
  };
  return sections.flatMap(({ title, parts }) => ['', renderForCli(title), ...parts.flatMap(linesOf)]);
}
