import { consequenceOf, fixesOf } from '../../domain/cluster-check/advice';
import {
  type ClusterCheck,
  type ClusterFinding,
  findingId,
  OUTCOMES,
  type Outcome,
  openFindings,
  verdictOf,
} from '../../domain/cluster-check/finding';
import { formatCount } from '../../domain/format';
import { maskSecrets } from '../../domain/mask';
import { powerShellString, shellWord } from '../../domain/quoting';
import { joinTexts, type Text, text } from '../../domain/text';
import { type Document, note, type Section, type SectionPart } from './document';

const TITLES: Readonly<Record<Outcome, Text>> = {
  refused: text('Refused by a cluster'),
  different: text('Silently different on a cluster'),
  depends: text('Depends on your client'),
};

export function checkSummary(check: ClusterCheck): Text {
  const commands = formatCount(check.commands);
  const [refused = 0, different = 0, depends = 0] = OUTCOMES.map(
    (outcome) => openFindings(check, outcome).length,
  );
  switch (verdictOf(check)) {
    case 'failed':
      return text(
        'Not ready for a cluster: {1} refused, {2} silently different, {3} depending on your client. {0} commands were checked.',
        commands,
        refused,
        different,
        depends,
      );
    case 'depends':
      return text(
        'Whether it runs on a cluster depends on your client: {0} findings in {1} commands.',
        depends,
        commands,
      );
    case 'passed':
      return check.findings.length > 0
        ? text('Only accepted findings in {0} commands.', commands)
        : text('Found nothing in {0} commands that a cluster would refuse or answer differently.', commands);
  }
}

/** The command that runs a program on a real cluster. @param options of `run` */
export function clusterCommand(
  options: readonly string[],
  program: readonly string[] = ['npm', 'test'],
): string {
  const quoted = (word: string): string => {
    if (process.platform !== 'win32') return shellWord(word);
    return /^[\w.:/\\=-]+$/.test(word) ? word : powerShellString(word);
  };
  return [
    'redis-topology-lab run --shape cluster',
    ...options.map(quoted),
    '--',
    maskSecrets(program.map(quoted).join(' ')),
  ].join(' ');
}

/** @param command see {@link clusterCommand} */
export function clusterCheckReport(heading: string, check: ClusterCheck, command: string): Document {
  const { findings, unused, unrecorded } = check;
  const listed = (lines: readonly string[]): SectionPart[] =>
    lines.length > 0 ? [{ kind: 'commands', lines }] : [];
  const sections: Section[] = [
    ...OUTCOMES.map((outcome) => ({
      title: TITLES[outcome],
      parts: openFindings(check, outcome).flatMap(findingParts),
    })),
    {
      title: text('Accepted findings'),
      parts: listed(findings.filter(({ accepted }) => accepted).map(headline)),
    },
    { title: text('Accepted, but not seen in this run'), parts: listed(unused) },
    {
      title: text('What was not checked'),
      parts: [
        ...(unrecorded.length > 0
          ? [note(text('Not recorded, because not running at the start: {0}', unrecorded.join(', ')))]
          : []),
        note(
          text(
            'A recording does not show pipelines (ioredis refuses those that span nodes), administrative commands such as CONFIG SET, or code that did not run.',
          ),
        ),
        note(
          text(
            'Switch your program to a cluster client, which finds its nodes in REDIS_CLUSTER_NODES. Then run the same tests on a real cluster:',
          ),
        ),
        ...listed([command]),
      ],
    },
  ];
  return { heading, lead: [checkSummary(check)], sections: sections.filter(({ parts }) => parts.length > 0) };
}

const headline = (finding: ClusterFinding): string =>
  `${findingId(finding)}  (${[`${formatCount(finding.count)}×`, ...finding.programs].join(', ')})`;

function findingParts(finding: ClusterFinding): SectionPart[] {
  const fix = joinTexts(fixesOf(finding), ' ') ?? '';
  const example = joinTexts(
    finding.example.map(({ key, slot }) => text('“{0}” (slot {1})', key, slot)),
    ', ',
  );
  return [
    { kind: 'commands', lines: [headline(finding)] },
    note(consequenceOf(finding)),
    ...(example ? [note(text('Example: {0}', example))] : []),
    note(
      finding.outcome === 'depends'
        ? text('Only if it fails on a real cluster: {0}', fix)
        : text('Fix: {0}', fix),
    ),
  ];
}
