import { type Document, note, type Section, type SectionPart } from '../../core/document';
import { existing } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { powerShellString, shellWord } from '../../core/model/quoting';
import { joinTexts, type Text, text } from '../../core/model/text';
import { distinctBy, groupBy } from '../../core/model/util/collections';
import { namingWords } from '../programs/child-program';
import { consequenceOf, fixesOf } from './advice';
import {
  type ClusterCheck,
  type ClusterFinding,
  findingLabel,
  OUTCOMES,
  type Outcome,
  openFindings,
} from './finding';

const TITLES: Readonly<Record<Outcome, Text>> = {
  refused: text('Refused by a cluster'),
  different: text('Silently different on a cluster'),
  depends: text('Depends on your client'),
};

const UNSEEN: Readonly<Record<ClusterCheck['forwarded'], readonly Text[]>> = {
  all: [],
  some: [
    text(
      'Pipelines and refused commands were not checked on connections that did not use the port in REDIS_URL.',
    ),
  ],
  none: [text('Pipelines (ioredis refuses those that span nodes), and commands that the server refused.')],
};

/** The open findings of an outcome, without those that look like the tests' clean-up. */
const ofProgram = (check: ClusterCheck, outcome: Outcome): ClusterFinding[] =>
  openFindings(check, outcome).filter(({ isCleanup }) => !isCleanup);

const ofCleanup = ({ findings }: ClusterCheck): ClusterFinding[] =>
  findings.filter(({ isCleanup, accepted }) => isCleanup && !accepted);

export function checkSummary(check: ClusterCheck): Text {
  const { missed, refused } = check;
  const sentences = [
    missed.length > 0 &&
      text(
        'The check is incomplete: programs may have used {0}, where commands were not recorded.',
        missed.join(', '),
      ),
    ...findingsSummary(check),
    refused.length > 0 && text('The server refused some commands, which were not checked.'),
  ].filter((sentence) => sentence !== false);
  return existing(joinTexts(sentences, ' '));
}

function findingsSummary(check: ClusterCheck): Text[] {
  const commands = formatCount(check.commands);
  const [refused = 0, different = 0, depends = 0] = OUTCOMES.map(
    (outcome) => ofProgram(check, outcome).length,
  );
  const flushes = [...new Set(ofCleanup(check).map(({ command }) => command))].join(', ');
  const cleanup = flushes
    ? [text('{0} may affect only one node of a cluster, but seems to be only your tests’ clean-up.', flushes)]
    : [];
  if (refused + different > 0) {
    const counts = [
      refused > 0 && text('{0} refused', refused),
      different > 0 && text('{0} silently different', different),
      depends > 0 && text('{0} depending on your client', depends),
    ].filter((count) => count !== false);
    const listed = joinTexts(counts, ', ') ?? '';
    return [text('Not ready for a cluster: {1}. {0} commands were checked.', commands, listed), ...cleanup];
  }
  if (depends > 0)
    return [
      text(
        'Whether your program runs on a cluster depends on your client: {0} findings in {1} commands.',
        depends,
        commands,
      ),
      ...cleanup,
    ];
  if (flushes) return [...cleanup, text('Nothing else was found in {0} commands.', commands)];
  return [
    check.findings.length > 0
      ? text('Only accepted findings occurred in {0} commands.', commands)
      : text('Found nothing in {0} commands that a cluster would refuse or answer differently.', commands),
  ];
}

/**
 * The command that runs a program on a real cluster, with `…` in place of the program's arguments.
 * @param options of `run`
 */
export function clusterCommand(
  options: readonly string[],
  program: readonly string[] = ['npm', 'test'],
): string {
  const quoted = (word: string): string => {
    if (process.platform !== 'win32') return shellWord(word);
    return /^[\w.:/\\=-]+$/.test(word) ? word : powerShellString(word);
  };
  const named = namingWords(program);
  return [
    'redis-topology-lab run --shape cluster',
    ...options.map(quoted),
    '--',
    ...named.map(quoted),
    ...(named.length < program.length ? ['…'] : []),
  ].join(' ');
}

/** @param command see {@link clusterCommand} */
export function clusterCheckReport(heading: string, check: ClusterCheck, command: string): Document {
  const { findings, unused, unrecorded, refused } = check;
  const listed = (lines: readonly string[]): SectionPart[] =>
    lines.length > 0 ? [{ kind: 'commands', lines }] : [];
  const sections: Section[] = [
    ...OUTCOMES.map((outcome) => ({
      title: TITLES[outcome],
      parts: findingParts(ofProgram(check, outcome)),
    })),
    { title: text('Probably the tests’ clean-up'), parts: findingParts(ofCleanup(check)) },
    {
      title: text('Accepted findings'),
      parts: listed(findings.filter(({ accepted }) => accepted).map(headline)),
    },
    { title: text('Accepted, but not seen in this run'), parts: listed(unused) },
    {
      title: text('What was not checked'),
      parts: [
        ...(unrecorded.length > 0
          ? [
              note(
                text(
                  'These nodes were not recorded, because they were not running when the check started: {0}',
                  unrecorded.join(', '),
                ),
              ),
            ]
          : []),
        ...(refused.length > 0 ? [note(text('The server refused these commands:'))] : []),
        ...listed(
          refused.map(({ command, reason, count }) => `${command}  (${formatCount(count)}×, ${reason})`),
        ),
        ...UNSEEN[check.forwarded].map(note),
        note(text('Administrative commands such as CONFIG SET, and code that did not run.')),
        note(
          text(
            'Switch your program to a cluster client that reads the node addresses from REDIS_CLUSTER_NODES. Then run the same tests on a real cluster:',
          ),
        ),
        ...listed([command]),
      ],
    },
  ];
  return { heading, lead: [checkSummary(check)], sections: sections.filter(({ parts }) => parts.length > 0) };
}

const headline = (finding: ClusterFinding): string =>
  `${findingLabel(finding)}  (${[`${formatCount(finding.count)}×`, ...finding.programs].join(', ')})`;

/** Findings with the same fix come together, so that it is given once. */
function findingParts(findings: readonly ClusterFinding[]): SectionPart[] {
  const groups = groupBy(findings, (finding) => {
    const fixes = fixesOf(finding);
    // Advice for the same patterns differs only in the keys that it uses as an example.
    return JSON.stringify(finding.hashTag ? [fixes.map(({ key }) => key), finding.patterns] : fixes);
  });
  const libraryNote = text(
    'If a library chooses these key names, put the hash tag in the library’s prefix or namespace option, and check that the library supports clusters.',
  );
  const lastTagged = groups.findLast((group) =>
    group.some(({ hashTag, outcome }) => hashTag && outcome === 'refused'),
  );
  return groups.flatMap((group) => [
    ...groupParts(group),
    ...(group === lastTagged ? [note(libraryNote)] : []),
  ]);
}

function groupParts(group: readonly [ClusterFinding, ...ClusterFinding[]]): SectionPart[] {
  const [first] = group;
  const fix = joinTexts(fixesOf(first), ' ') ?? '';
  const example = joinTexts(
    first.example.map(({ key, slot }) => text('“{0}” (slot {1})', key, slot)),
    ', ',
  );
  const isCertain =
    first.outcome !== 'depends' ||
    first.isCleanup ||
    (first.owner !== undefined && first.rule !== 'pipeline');
  return [
    { kind: 'commands', lines: group.map(headline) },
    ...distinctBy(group.map(consequenceOf), (what) => JSON.stringify(what)).map(note),
    ...(example ? [note(text('Example: {0}', example))] : []),
    note(
      isCertain ? text('Fix: {0}', fix) : text('Fix, needed only if this fails on a real cluster: {0}', fix),
    ),
  ];
}
