import { existsSync } from 'node:fs';
import { join, posix } from 'node:path';
import { projectDir } from '../../test/lab/paths';

const inFolder =
  (folder: string) =>
  (...paths: string[]): string[] =>
    paths.map((path) => `test/${folder}/${path}`);

const engine = inFolder('engine');
const topologies = inFolder('engine/topologies');
const journeys = inFolder('journey');

const HOST = 'test/host/';
const KUBERNETES = ['test/kubernetes/', ...engine('core/stored/kubernetes')];
const DIAGNOSIS = engine('diagnosis/discovery/', 'diagnosis/findings/');
const OPERATIONS = engine('cli/operations', 'cli/states/', 'core/locks/');

/**
 * What the mirrored folders cannot say. Each row has beginnings of changed paths, separated by spaces, and the tests that
 * they select besides their mirror. If several beginnings match, the longest counts.
 */
const EXCEPTION_ROWS: readonly (readonly [changed: string, tests: readonly string[]])[] = [
  // Many features use this code, so a few of them stand for the rest.
  ['src/core/ src/topologies/run-operation src/topologies/operations/ src/topologies/proposal', OPERATIONS],
  ['src/core/model/ src/core/monitor/', [...DIAGNOSIS, ...topologies('create/')]],
  ['src/core/docker/', [...engine('core/stored/', 'cli/machines/late-ports'), ...topologies('create/')]],
  ['src/core/redis/', [...engine('learn/console/'), ...topologies('create/', 'tls/')]],
  ['src/core/startup/', engine('compose/', 'diagnosis/discovery/', 'diagnosis/repair/no-harm/')],
  ['src/core/known-passwords src/core/model/mask', engine('core/secrets/')],
  ['src/topologies/nodes/ src/topologies/removal/', topologies('create/', 'data-safety/')],
  ['src/topologies/servers/ src/topologies/server-config/', topologies('create/', 'apply/', 'modules/')],
  ['test/fixtures/', [...topologies('create/', 'data-safety/', 'backup/'), ...engine('diagnosis/repair/')]],
  ['test/fixtures/offline/', []],

  // The proofs of data safety span these operations.
  ['src/topologies/failover/ src/topologies/slots/ src/topologies/scaling/', topologies('data-safety/')],
  [
    'src/topologies/start-stop/ src/topologies/newest-copy/ src/topologies/promotion-blocks/ src/topologies/node-actions/',
    [...topologies('data-safety/', 'start-stop/', 'apply/rolling-restart/'), ...engine('cli/states/')],
  ],
  [
    'src/diagnosis/repair/ src/diagnosis/repair-plans/ src/topologies/write-pause/',
    [...topologies('data-safety/'), ...engine('diagnosis/repair/', 'compose/keep-data')],
  ],

  // These are tested through the feature that uses them.
  [
    'src/topologies/clone/ src/topologies/compare-data/ src/topologies/data-files/ src/topologies/lockout/',
    topologies('backup/', 'start-stop/', 'apply/rolling-restart/'),
  ],
  ['src/topologies/backlog/', topologies('lost-writes/')],
  [
    'src/topologies/up/ src/topologies/runs/ src/topologies/temporary/ src/topologies/topology-file/',
    engine('cli/', 'topologies/create/from-file'),
  ],
  ['src/diagnosis/evidence/ src/diagnosis/links/ src/diagnosis/logs/', DIAGNOSIS],
  ['src/drills/faults/', engine('drills/drill/')],
  ['src/learn/goals/ src/learn/report/', engine('learn/exercises/')],
  [
    'src/learn/console-session/ src/learn/paste/ src/learn/redis-cli/',
    engine('learn/console/', 'cli/redirections'),
  ],
  ['src/cli/compose/', engine('cli/', 'compose/')],
  ['src/cli/drills/', engine('cli/', 'drills/drill/', 'drills/cluster-check/')],
  ['src/cli/learn/', engine('cli/', 'learn/')],

  // The other tiers do not mirror the source.
  ['src/ui/ src/extension src/features src/on-demand src/protocol', [HOST, 'test/journey/']],
  ['src/ui/compose/', [HOST, ...journeys('compose', 'lint', 'main-button')]],
  ['src/ui/drills/', journeys('cluster-check', 'drill', 'endpoint')],
  ['src/ui/learn/', journeys('console', 'course', 'exercise', 'handout', 'pasted-cluster')],
  ['src/api/', [HOST, ...engine('cli/mcp')]],
  ['src/built-in-engine/', ['test/built-in/']],
  [
    'src/diagnosis/addresses/ src/diagnosis/kubernetes/ src/diagnosis/watch/ src/core/model/sources',
    [...KUBERNETES, ...engine('diagnosis/addresses/')],
  ],
  ['webview-ui/', ['test/page/']],

  // These files are outside the source.
  ['l10n/', journeys('chinese')],
  ['media/', journeys('walkthrough')],
  ['media/exercises/', engine('learn/exercises/')],
  ['docs/examples/', engine('cli/examples')],
  ['docs/bitnami.md', topologies('export/bitnami-page')],
  [
    'docs/ci.md docs/tutorial.md package.json package-lock.json scripts/build scripts/package',
    engine('cli/package'),
  ],
  ['scripts/test test/lab/ vitest.config', ['test/unit/project/runner/', ...engine('project/runner/')]],
];

export const EXCEPTIONS: ReadonlyMap<string, readonly string[]> = new Map(
  EXCEPTION_ROWS.flatMap(([changed, tests]) => changed.split(' ').map((path) => [path, tests] as const)),
);

function exceptionFor(file: string): readonly string[] | undefined {
  const [longest = ''] = [...EXCEPTIONS.keys()]
    .filter((path) => file.startsWith(path))
    .sort((a, b) => b.length - a.length);
  return EXCEPTIONS.get(longest);
}

const firstExisting = (...folders: string[]): string[] =>
  folders.filter((folder) => existsSync(join(projectDir, folder))).slice(0, 1);

/**
 * The tests that `--changed` runs in full for a changed file, as beginnings of their paths. `src/A/B/…` selects the folder
 * `A/B` of test/engine and test/unit. Without such a folder it selects all of `A`, in test/engine only if no exception applies.
 */
export function longTestsOf(file: string): string[] {
  const exception = exceptionFor(file);
  const folder = posix.dirname(file);
  // A test guards itself, and a helper is guarded by the tests beside it.
  if (/^test\/(unit|page|built-in|host|engine|journey|start|kubernetes)\//.test(file))
    return [file.endsWith('.test.ts') && folder !== 'test/host' ? file : `${folder}/`];
  const [root, area, feature] = folder.split('/');
  if (root !== 'src' || area === undefined) return [...(exception ?? [])];
  const mirror = feature === undefined ? [] : [`${area}/${feature}/`];
  return [
    ...firstExisting(...inFolder('unit')(...mirror, `${area}/`)),
    ...firstExisting(...engine(...mirror, ...(exception ? [] : [`${area}/`]))),
    ...(exception ?? []),
  ];
}
