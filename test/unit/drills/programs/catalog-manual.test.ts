// docs/client-libraries.md lists what a report prints for each entry of the catalog. Update it with `-u`.
import { expect, test } from 'vitest';
import type {
  ClientProgramImpact,
  StalledWorkload,
} from '../../../../src/core/model/observed/program-impact';
import { render } from '../../../../src/core/model/text';
import {
  CLIENT_FRAMEWORKS,
  CLIENT_LIBRARIES,
  type RecognizedClientStack,
} from '../../../../src/drills/programs/advice/catalog';
import { adviceStepsFor } from '../../../../src/drills/programs/advice/program-advice';
import type { ClientCatalogEntry } from '../../../../src/topologies/connection-code/libraries/client-library';
import {
  CLIENT_FAILURE_TITLES,
  type ClientFailureKind,
} from '../../../../src/topologies/connection-code/libraries/failure-kinds';
import { isIndirect } from '../../../fixtures/offline/indirect-advice';
import { readText, sourceFiles } from '../../../fixtures/offline/project-files';

type Seen = Partial<ClientProgramImpact>;

interface Step {
  readonly words: readonly string[];
  readonly line: string | undefined;
}

const hung = (via: Seen['via'], waited: Omit<StalledWorkload, 'on'> = { kind: 'command' }): Seen => ({
  via,
  ending: 'silent',
  waited: [{ ...waited, on: 'oldMaster' }],
});

const refused = (via: Seen['via'], code: string): Seen => ({
  via,
  ending: 'refused',
  refusals: [{ node: 'a', code, times: 9 }],
});

const EXAMPLES: Record<ClientFailureKind, Seen> = {
  silentEndpoint: hung('endpoint'),
  blocking: hung('endpoint', { kind: 'blocking', work: 'BLPOP jobs', blockMs: 3000 }),
  subscription: hung('endpoint', { kind: 'subscription', work: 'SUBSCRIBE news' }),
  readOnly: refused('endpoint', 'READONLY'),
  silentSentinel: hung('forwarder'),
  silentCluster: hung('forwarder'),
  fixedSentinel: { ...refused('forwarder', 'READONLY'), lostWrites: 1 },
  fixedCluster: { ...refused('forwarder', 'MOVED'), lostWrites: 1 },
  script: refused('endpoint', 'NOSCRIPT'),
  exit: { via: 'endpoint', ending: 'disconnected' },
  stopped: { ...refused('endpoint', 'UNBLOCKED'), ending: 'stopped', work: ['XREADGROUP jobs'] },
};

const inline = (line: string): string => `\`${line}\``;

/** The only line of `code` that `listing` does not have at that place, if all others are the same. */
function onlyChangedLine(code: string, listing: string): string | undefined {
  const [lines, listed] = [code.split('\n'), listing.split('\n')];
  const changed = lines.filter((line, i) => line !== listed[i]);
  return lines.length === listed.length && changed.length === 1 ? changed[0] : undefined;
}

/** @param listings receives the code that is too long for a list */
function code(line: string, listings: string[]): string {
  const lines = line.split('\n');
  if (lines.length === 1 || line.startsWith('spring.')) return lines.map(inline).join(', ');
  for (const [i, listing] of listings.entries()) {
    const changed = onlyChangedLine(line, listing);
    if (changed) return `*Listing ${i + 1}*, but with ${inline(changed.trim())}`;
  }
  if (!listings.includes(line)) listings.push(line);
  return `*Listing ${listings.indexOf(line) + 1}*`;
}

const listed = (listings: readonly string[]): string[] =>
  listings.flatMap((listing, i) => [`\nListing ${i + 1}:\n`, '```', listing, '```']);

/** The page's introduction says the first, and the failure and the code show the others. */
const EVIDENT = [
  'Add this to the options of its client.',
  'Let it ask the sentinels for the master.',
  'Use a cluster client.',
  'Call the script like this.',
];

const DOUBT = /^(?:It seems|This is for .* itself|If it takes a ready-made)/;

function cure(
  entry: ClientCatalogEntry,
  failure: ClientFailureKind,
  recognized: RecognizedClientStack,
): Step[] {
  if (entry.tested?.failuresSurvivedByDefault?.includes(failure)) return [];
  const program: ClientProgramImpact = {
    ...{ name: 'api', library: '', user: '', host: '', connections: 1, perSecond: 1, refusals: [] },
    ...{ outcome: 'gone', ending: undefined, node: 'a', silentMs: 9000, fromMs: 0, ...EXAMPLES[failure] },
  };
  const steps = adviceStepsFor(program, failure.endsWith('Cluster') ? 'cluster' : 'sentinel', recognized);
  return steps
    .filter(({ line = '' }) => !(recognized.library?.indirectOptions && isIndirect(line)))
    .map(({ sentences, line }) => ({
      line,
      words: sentences.map((one) => render(one)).filter((one) => !DOUBT.test(one)),
    }))
    .filter(({ line, words }) => line || words[0]?.startsWith('No cure'));
}

/** One item for all failures that have the same cure. Each sentence on a piece of code is said only once. Long code follows the items. */
function itemsOf(
  entry: ClientCatalogEntry,
  failures: readonly ClientFailureKind[],
  recognized: RecognizedClientStack,
): string[] {
  const cured = failures
    .map((failure) => ({ name: CLIENT_FAILURE_TITLES[failure], steps: cure(entry, failure, recognized) }))
    .filter(({ steps }) => steps.length > 0);
  const said = new Set<string>();
  const listings: string[] = [];
  const stepText = ({ words: [instruction = '', ...remarks], line }: Step): string => {
    const isFirst = (key: string) => !said.has(key) && said.add(key);
    return [
      !EVIDENT.includes(instruction) && isFirst(`${instruction} ${line}`) && instruction,
      ...remarks.filter((remark) => isFirst(`${instruction} ${remark}`)),
      line && code(line, listings),
    ]
      .filter(Boolean)
      .join(' ');
  };
  const items = [...Map.groupBy(cured, ({ steps }) => JSON.stringify(steps)).values()].map(
    (same) => `- *${same.map(({ name }) => name).join('; ')}:* ${same[0]?.steps.map(stepText).join('<br>')}`,
  );
  return [...items, ...listed(listings)];
}

function section(
  entry: ClientCatalogEntry,
  failures: readonly ClientFailureKind[],
  recognized: RecognizedClientStack,
): string {
  const { title, tested } = entry;
  const items = itemsOf(entry, failures, recognized);
  const untested = `This was not tested with ${title}.`;
  const survives = tested?.failuresSurvivedByDefault
    ?.map((failure) => CLIENT_FAILURE_TITLES[failure])
    .join('; ');
  return [
    `### ${title}${tested ? ` ${tested.version}` : ''}\n`,
    ...(survives ? [`Its defaults prevent these: ${survives}.\n`] : []),
    ...(tested ? [] : [`${untested}\n`]),
    ...(tested ? items : items.map((item) => item.replaceAll(`${untested} `, ''))),
  ].join('\n');
}

const indirectRows = CLIENT_LIBRARIES.flatMap(
  ({ title, endpointReconnectCode: endpoint, indirectOptions = [] }) =>
    [endpoint?.timeout ?? '', endpoint?.readOnlyErrorOption ?? ''].flatMap((option) => {
      const forms = indirectOptions
        .filter(({ optionPattern }) => optionPattern.test(option))
        .map(({ line }) => `\`${line(option)}\``);
      return forms.length > 0 ? [`| ${title} | \`${/\w+/.exec(option)}\` | ${forms.join('<br>')} |`] : [];
    }),
);

const INDIRECT_HEAD = '| Client | Option | Use one of |\n|---|---|---|';

const ALL = Object.keys(CLIENT_FAILURE_TITLES) as ClientFailureKind[];

test('the manual lists the catalog', async () => {
  const frameworks = CLIENT_FRAMEWORKS.map((framework) => {
    const own = ALL.filter(
      (one) => framework.settingsByFailure[one] || framework.tested?.failuresWithTestedCode.includes(one),
    );
    const library =
      framework.clientLibrary ?? CLIENT_LIBRARIES.find(({ title }) => framework.libNamePattern.test(title));
    return section(framework, own, { framework, library, lookalikeFrameworks: [] });
  });
  const clients = CLIENT_LIBRARIES.map((library) =>
    section(library, library.tested?.failuresWithTestedCode ?? ALL, {
      library,
      framework: undefined,
      lookalikeFrameworks: [],
    }),
  );
  const [introduction] = readText('docs/client-libraries.md').split(INDIRECT_HEAD);
  const indirect = [INDIRECT_HEAD, ...indirectRows].join('\n');
  const page = [`${introduction}${indirect}`, '## Frameworks', ...frameworks, '## Clients', ...clients].join(
    '\n\n',
  );
  await expect(`${page}\n`).toMatchFileSnapshot('../../../../docs/client-libraries.md');
});

test('each entry that is called tested has a program', () => {
  const tests = sourceFiles('test/engine/drills/programs/catalog').map(readText).join();
  const untested = [...CLIENT_FRAMEWORKS, ...CLIENT_LIBRARIES].filter(
    ({ title, tested }) => tested && !tests.includes(`testEntry('${title}'`),
  );
  expect(untested.map(({ title }) => title)).toEqual([]);
});
