import { type Document, markdownText, type SectionPart } from '../../core/document';
import { Failure } from '../../core/model/failure';
import { NEVER } from '../../core/model/operation-context';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { startClusterCheck } from '../../drills/cluster-check/cluster-check';
import { clusterCheckReport, clusterCommand } from '../../drills/cluster-check/cluster-check-report';
import { type ClusterCheck, verdictOf } from '../../drills/cluster-check/finding';
import type { TemporaryTopology } from '../../topologies/temporary/temporary-topology';
import { failureMessage } from '../core/advice';
import { FAILED, OK } from '../core/exit-codes';
import { writeText } from '../core/files';
import type { Invocation } from '../core/invocation';
import { SIGNS, say } from '../core/output';
import type { ClusterCheckFinding } from '../library-types';
import { passwordArguments } from '../topologies/arguments/password';
import { type OutputOptions, runProgram } from '../topologies/run/run-program';
import { type SpringOptions, withSpring } from '../topologies/run/spring-variables';
import { junitXml, type TestCase } from './junit';
import { CHECK_TITLE, plainClusterCheck } from './plain-cluster-check';

export interface CheckRequest extends SpringOptions, OutputOptions {
  readonly spec: Spec;
  /** The program and its arguments. */
  readonly words: readonly string[];
  readonly accepted: readonly string[];
  /** Whether findings that depend on the client, and an incomplete check, fail too. */
  readonly strict?: boolean | undefined;
  /** The port that was asked for. */
  readonly port?: number | undefined;
  /** Files to write reports to. */
  readonly junit?: string | undefined;
  readonly markdown?: string | undefined;
}

const RECORDED = 'The program passes and is recorded to its end';

/** Reports of CI systems follow tests by this name, so it stays. */
const SUITE_NAME = 'Check for Cluster';

const ifUnused = (port: number | undefined): Text =>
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
export async function checkProgram(
  invocation: Invocation,
  { id, access }: TemporaryTopology,
  request: CheckRequest,
): Promise<number> {
  const { app, out, operation, deadline, options } = invocation;
  const [program = '', ...args] = request.words;
  const at = Date.now();
  let code = OK;
  let check: ClusterCheck;
  try {
    const recording = await startClusterCheck(app, id, request.accepted, operation, {
      access,
      needsPort: request.port !== undefined,
      ifUnused: ifUnused(request.port),
    });
    try {
      code = await runProgram(
        program,
        args,
        withSpring(recording.variables ?? access.variables, request),
        deadline,
        request.outputFd ?? (options.json ? 2 : undefined),
      );
      // Ctrl-C is how a program that keeps running is ended, and its report is still wanted.
      check = await recording.stop(operation.signal.aborted ? { ...operation, signal: NEVER } : operation);
    } finally {
      recording.close();
    }
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // The reports of an earlier run must not be taken for this one's.
    const failure = failureMessage(error);
    await writeReports(request, at, { heading: CHECK_TITLE, lead: [text('{0}', failure)], sections: [] }, [
      { what: RECORDED, failure },
    ]);
    out.failure(error, undefined);
    return code || FAILED;
  }
  return conclude(invocation, request, check, at, code);
}

async function conclude(
  { out, options }: Invocation,
  request: CheckRequest,
  check: ClusterCheck,
  at: number,
  code: number,
): Promise<number> {
  const { spec, words, port, strict = false } = request;
  const access = [
    ...(spec.auth === 'none' ? [] : ['--auth', spec.auth, ...passwordArguments(options)]),
    ...(spec.tls ? ['--tls'] : []),
    ...(request.spring ? ['--spring'] : []),
  ];
  const next = clusterCommand(
    ['--image', spec.image, ...access, ...(port === undefined ? [] : ['--port', String(port)])],
    words,
  );
  const failure =
    code === OK
      ? undefined
      : `The program exited with ${code}, so the check covers only what it did until then.`;
  const report = clusterCheckReport(CHECK_TITLE, check, next);
  const document = failure ? { ...report, lead: [text('{0}', failure), ...report.lead] } : report;
  const result = plainClusterCheck(check);
  const verdict = failure && result.verdict !== 'failed' ? 'incomplete' : verdictOf(check);
  const fails = verdict === 'failed' || (strict && verdict !== 'passed');
  const summary = document.lead.map(say).join(' ');
  const sign = fails ? SIGNS.error : verdict === 'passed' ? SIGNS.ok : SIGNS.warning;
  const unseen = check.missed.length > 0 ? `Not recorded: ${check.missed.join(', ')}` : undefined;
  const recorded: TestCase =
    failure || strict || !unseen
      ? { what: RECORDED, failure: failure ?? unseen }
      : { what: RECORDED, skipped: unseen };
  await writeReports(request, at, document, [
    recorded,
    ...result.findings.map((one) => testCase(one, strict)),
  ]);
  out.result({ ...result, verdict, summary, refusedCommands: check.refused, programExitCode: code, next }, [
    '',
    `${sign} ${summary}`,
    ...(fails && result.findings.some(({ accepted }) => !accepted)
      ? ['  To accept a finding, list it in a JSON file, as in ["FLUSHDB"], and add --accept FILE.']
      : []),
    ...sectionLines(document),
  ]);
  return code || (fails ? FAILED : OK);
}

/** What does not fail the command must neither fail the suite nor look as if it had passed. */
function testCase(
  { id, rule, outcome, accepted, what, fix }: ClusterCheckFinding,
  strict: boolean,
): TestCase {
  const name = `${id} (${rule}, ${accepted ? 'accepted' : outcome})`;
  const message = `${what} ${fix}`;
  return accepted || (outcome === 'depends' && !strict)
    ? { what: name, skipped: message }
    : { what: name, failure: message };
}

async function writeReports(
  { junit, markdown }: CheckRequest,
  at: number,
  document: Document,
  cases: readonly TestCase[],
): Promise<void> {
  const output = [...document.lead.map(say), ...sectionLines(document)];
  if (markdown) await writeText(markdown, markdownText(document, say));
  if (junit) await writeText(junit, junitXml({ name: SUITE_NAME, at, cases, output }));
}

/** Without the escapes of Markdown, so that names can be copied. */
function sectionLines({ sections }: Document): string[] {
  const linesOf = (part: SectionPart): string[] => {
    if (part.kind === 'note') return [`    ${say(part.note)}`];
    return part.kind === 'commands' ? part.lines.map((line) => `  ${line}`) : [];
  };
  return sections.flatMap(({ title, parts }) => ['', say(title), ...parts.flatMap(linesOf)]);
}
