import {
  noteReportPart,
  type ReportDocument,
  type ReportPart,
  type ReportSection,
} from '../../core/document';
import { requireDefined } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { quotePowerShellString, quoteShellArg } from '../../core/model/quoting';
import { joinTexts, type Text, text } from '../../core/model/text';
import { distinctBy, groupBy } from '../../core/model/util/collections';
import { programNameArgsOf } from '../programs/child-program';
import { describeClusterConsequence, describeClusterFixes } from './advice';
import {
  CLUSTER_OUTCOMES,
  type ClusterFinding,
  clusterFindingLabel,
  type OutcomeOnCluster,
  type RecordedClusterCheck,
  unacceptedFindings,
} from './finding';

const OUTCOME_TITLES: Readonly<Record<OutcomeOnCluster, Text>> = {
  refused: text('Refused by a cluster'),
  different: text('Silently different on a cluster'),
  depends: text('Depends on your client'),
};

const UNCHECKED_NOTES: Readonly<Record<RecordedClusterCheck['forwardedShare'], readonly Text[]>> = {
  all: [],
  some: [
    text(
      'Pipelines and refused commands were not checked on connections that did not use the port in REDIS_URL.',
    ),
  ],
  none: [text('Pipelines (ioredis refuses those that span nodes), and commands that the server refused.')],
};

/** The open findings of an outcome, without those that look like the tests' clean-up. */
const nonCleanupFindings = (check: RecordedClusterCheck, outcome: OutcomeOnCluster): ClusterFinding[] =>
  unacceptedFindings(check, outcome).filter(({ isTestCleanup: isCleanup }) => !isCleanup);

const cleanupFindings = ({ findings }: RecordedClusterCheck): ClusterFinding[] =>
  findings.filter(({ isTestCleanup: isCleanup, isAccepted: accepted }) => isCleanup && !accepted);

export function clusterCheckSummary(check: RecordedClusterCheck): Text {
  const { nodesRunUnrecorded, refusedCommands: refused } = check;
  const sentences = [
    nodesRunUnrecorded.length > 0 &&
      text(
        'The check is incomplete: programs may have used {0}, where commands were not recorded.',
        nodesRunUnrecorded.join(', '),
      ),
    ...findingsSummary(check),
    refused.length > 0 && text('The server refused some commands, which were not checked.'),
  ].filter((sentence) => sentence !== false);
  return requireDefined(joinTexts(sentences, ' '));
}

function findingsSummary(check: RecordedClusterCheck): Text[] {
  const commandCount = formatCount(check.commandCount);
  const [refusedCount = 0, differentCount = 0, dependsCount = 0] = CLUSTER_OUTCOMES.map(
    (outcome) => nonCleanupFindings(check, outcome).length,
  );
  const flushCommands = [...new Set(cleanupFindings(check).map(({ command }) => command))].join(', ');
  const cleanupNote = flushCommands
    ? [
        text(
          '{0} may affect only one node of a cluster, but seems to be only your tests’ clean-up.',
          flushCommands,
        ),
      ]
    : [];
  if (refusedCount + differentCount > 0) {
    const counts = [
      refusedCount > 0 && text('{0} refused', refusedCount),
      differentCount > 0 && text('{0} silently different', differentCount),
      dependsCount > 0 && text('{0} depending on your client', dependsCount),
    ].filter((count) => count !== false);
    const countList = joinTexts(counts, ', ') ?? '';
    return [
      text('Not ready for a cluster: {1}. {0} commands were checked.', commandCount, countList),
      ...cleanupNote,
    ];
  }
  if (dependsCount > 0)
    return [
      text(
        'Whether your program runs on a cluster depends on your client: {0} findings in {1} commands.',
        dependsCount,
        commandCount,
      ),
      ...cleanupNote,
    ];
  if (flushCommands) return [...cleanupNote, text('Nothing else was found in {0} commands.', commandCount)];
  return [
    check.findings.length > 0
      ? text('Only accepted findings occurred in {0} commands.', commandCount)
      : text(
          'Found nothing in {0} commands that a cluster would refuse or answer differently.',
          commandCount,
        ),
  ];
}

/**
 * The command that runs a program on a real cluster, with `…` in place of the program's arguments.
 * @param options of `run`
 */
export function formatClusterRunCommand(
  options: readonly string[],
  program: readonly string[] = ['npm', 'test'],
): string {
  const quoteArgument = (arg: string): string => {
    if (process.platform !== 'win32') return quoteShellArg(arg);
    return /^[\w.:/\\=-]+$/.test(arg) ? arg : quotePowerShellString(arg);
  };
  const programNameArgs = programNameArgsOf(program);
  return [
    'redis-topology-lab run --shape cluster',
    ...options.map(quoteArgument),
    '--',
    ...programNameArgs.map(quoteArgument),
    ...(programNameArgs.length < program.length ? ['…'] : []),
  ].join(' ');
}

/** @param command see {@link formatClusterRunCommand} */
export function clusterCheckReport(
  heading: string,
  check: RecordedClusterCheck,
  command: string,
): ReportDocument {
  const { findings, unusedAcceptedEntries, unrecordedNodes, refusedCommands: refused } = check;
  const commandParts = (lines: readonly string[]): ReportPart[] =>
    lines.length > 0 ? [{ kind: 'commands', lines }] : [];
  const sections: ReportSection[] = [
    ...CLUSTER_OUTCOMES.map((outcome) => ({
      title: OUTCOME_TITLES[outcome],
      parts: findingParts(nonCleanupFindings(check, outcome)),
    })),
    { title: text('Probably the tests’ clean-up'), parts: findingParts(cleanupFindings(check)) },
    {
      title: text('Accepted findings'),
      parts: commandParts(findings.filter(({ isAccepted: accepted }) => accepted).map(findingHeadline)),
    },
    { title: text('Accepted, but not seen in this run'), parts: commandParts(unusedAcceptedEntries) },
    {
      title: text('What was not checked'),
      parts: [
        ...(unrecordedNodes.length > 0
          ? [
              noteReportPart(
                text(
                  'These nodes were not recorded, because they were not running when the check started: {0}',
                  unrecordedNodes.join(', '),
                ),
              ),
            ]
          : []),
        ...(refused.length > 0 ? [noteReportPart(text('The server refused these commands:'))] : []),
        ...commandParts(
          refused.map(({ command, reason, count }) => `${command}  (${formatCount(count)}×, ${reason})`),
        ),
        ...UNCHECKED_NOTES[check.forwardedShare].map(noteReportPart),
        noteReportPart(text('Administrative commands such as CONFIG SET, and code that did not run.')),
        noteReportPart(
          text(
            'Switch your program to a cluster client that reads the node addresses from REDIS_CLUSTER_NODES. Then run the same tests on a real cluster:',
          ),
        ),
        ...commandParts([command]),
      ],
    },
  ];
  return {
    heading,
    introduction: [clusterCheckSummary(check)],
    sections: sections.filter(({ parts }) => parts.length > 0),
  };
}

const findingHeadline = (finding: ClusterFinding): string =>
  `${clusterFindingLabel(finding)}  (${[`${formatCount(finding.count)}×`, ...finding.programs].join(', ')})`;

/** Findings with the same fix come together, so that it is given once. */
function findingParts(findings: readonly ClusterFinding[]): ReportPart[] {
  const groups = groupBy(findings, (finding) => {
    const fixes = describeClusterFixes(finding);
    // Advice for the same patterns differs only in the keys that it uses as an example.
    return JSON.stringify(finding.hashTag ? [fixes.map(({ key }) => key), finding.keyPatterns] : fixes);
  });
  const libraryNote = text(
    'If a library chooses these key names, put the hash tag in the library’s prefix or namespace option, and check that the library supports clusters.',
  );
  const lastGroupWithHashTag = groups.findLast((group) =>
    group.some(({ hashTag, outcome }) => hashTag && outcome === 'refused'),
  );
  return groups.flatMap((group) => [
    ...groupParts(group),
    ...(group === lastGroupWithHashTag ? [noteReportPart(libraryNote)] : []),
  ]);
}

function groupParts(group: readonly [ClusterFinding, ...ClusterFinding[]]): ReportPart[] {
  const [first] = group;
  const fix = joinTexts(describeClusterFixes(first), ' ') ?? '';
  const example = joinTexts(
    first.exampleKeys.map(({ key, slot }) => text('“{0}” (slot {1})', key, slot)),
    ', ',
  );
  const isCertain =
    first.outcome !== 'depends' ||
    first.isTestCleanup ||
    (first.keyLibrary !== undefined && first.rule !== 'pipeline');
  return [
    { kind: 'commands', lines: group.map(findingHeadline) },
    ...distinctBy(group.map(describeClusterConsequence), (what) => JSON.stringify(what)).map(noteReportPart),
    ...(example ? [noteReportPart(text('Example: {0}', example))] : []),
    noteReportPart(
      isCertain ? text('Fix: {0}', fix) : text('Fix, needed only if this fails on a real cluster: {0}', fix),
    ),
  ];
}
