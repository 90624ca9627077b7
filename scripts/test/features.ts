import { posix } from 'node:path';

/** Beginnings of paths, separated by spaces: of folders or files in test/engine, and of files in test/journey. */
type Tests = readonly [engine: string, journeys?: string];

/** Features, by words in the path of a source file, in whichever layer it is. A file may belong to several. */
const FEATURES: readonly (readonly [words: string, ...tests: Tests])[] = [
  ['addresses|verify-by-address', 'addresses/', 'addresses'],
  ['apply|update-file', 'apply/ cli/apply cli/dry-run', 'apply update-file'],
  [
    'backup|restore|lockout|seed|rdb|operations/snapshots',
    'backup/ cli/seed data-safety/standing-still',
    'saved-data',
  ],
  ['cluster-check|recorder|run-check|monitor-parser|forwarder', 'cluster-check/', 'cluster-check'],
  ['compose|next-start|file-outcome|fix-files', 'compose/ update/compose', 'compose lint main-button'],
  ['lint', 'compose/ cli/mcp', 'lint'],
  ['startup', 'startup/ compose/ discovery/ no-harm/ newest-copy/hand-made'],
  ['config|server-settings|modules', 'modules/ apply/ no-harm/'],
  ['connection-code|endpoints', 'connection-code/ tls/connection-code programs/copied-code', 'connect'],
  ['console', 'console/', 'console pasted-cluster'],
  ['create|wizard', 'create/ users/', 'create- cancel'],
  ['published-ports?|own-container', 'machines/late-ports', 'desktop'],
  ['topology-files?', 'create/from-file cli/apply', 'topology-file'],
  ['discovery', 'discovery/ no-harm/ exercise/write-up', 'found'],
  ['grouping|name-members|belongs-to|fragment', 'discovery/ addresses/ no-harm/', 'found'],
  ['drills?|faults', 'drill/ programs/ data-safety/standing-still', 'drill'],
  ['exercise|transcripts?', 'exercise/', 'exercise-steps handout'],
  ['client-access|client-walk|identify', 'client-access/'],
  ['export', 'export/'],
  ['failover', 'failover/ data-safety/ no-harm/everyone', 'failover handover-'],
  ['findings?|model/rules|diagnostics|evidence|links|logs', 'findings/ exercise/write-up', 'exercise'],
  ['operations/keys', 'backup/ newest-copy/ restart/ repair/'],
  ['lease|locks|run-operation', 'lock/ cli/locked cli/interrupted states/'],
  ['lifecycle|persistence', 'data-safety/ verify/ states/', 'node-states whole-topology'],
  ['mask|secrets|credentials|password|access', 'secrets/ users/ create/own-password'],
  [
    'migration|slots',
    'migration/ data-safety/move-slots data-safety/late-gossip data-safety/standing-still',
    'reshard unfinished interrupted-move',
  ],
  ['programs|forwarder|monitor-parser', 'programs/', 'endpoint'],
  ['pull-image|registry-prefix', 'create/registry-prefix create/bad-days', 'mirror'],
  ['rebuild', 'rebuild/ states/'],
  ['redis-cli', 'cli/redirections', 'node-tools'],
  ['repair|recreate', 'repair/ no-harm/ data-safety/repair data-safety/standing-still', 'exercise'],
  ['reports?|explain', 'report/', 'report'],
  ['restart|operations/servers|data-files', 'restart/ apply/'],
  ['temporary|run-guard|library|keeper|wanted-ports', 'cli/run cli/reuse cli/library cli/package'],
  ['scaling', 'scaling/ data-safety/standing-still', 'size'],
  [
    'take-down|newest-copy|holds|copies|left-behind|resume-sentinels|sentinel-pauses?',
    'newest-copy/ data-safety/ repair/recreate repair/set-aside restart/ update/stored',
    'node-states whole-topology',
  ],
  ['timelines?|history', 'timeline/'],
  ['tls', 'tls/ discovery/tls-alone', 'tls'],
  ['tools|proposals|mcp', 'cli/mcp cli/dry-run'],
  ['traffic', 'traffic/', 'traffic'],
  ['verify', 'verify/ create/verify'],
  // What released versions have stored.
  ['labels|volumes|spec', 'update/'],
];

const pathsOf = (...[engine, journeys = '']: Tests): string[] => [
  ...(engine.match(/\S+/g) ?? []).map((path) => `test/engine/${path}`),
  ...(journeys.match(/\S+/g) ?? []).map((path) => `test/journey/${path}`),
];

const EDITOR = ['test/host/', ...pathsOf('', 'first-steps refusals reload')];
const OPERATIONS = pathsOf('create/ data-safety/stop-start data-safety/restart');

/** Folders that serve many features, with the tests of what they do themselves. Only those that end in `/` include their subfolders. */
const SHARED: Readonly<Record<string, readonly string[]>> = {
  src: EDITOR,
  'src/api': ['test/host/'],
  'src/topologies': pathsOf('cli/operations lock/ states/'),
  'src/built-in-engine': ['test/built-in/'],
  'src/cli/': pathsOf('cli/ update/scripts-for-releases states/'),
  'src/cli/core/completion': pathsOf('cli/completion'),
  'src/core/stored': pathsOf('update/'),
  'src/core/docker/': pathsOf('docker/ create/ update/'),
  'src/core/model': pathsOf('create/create findings/ update/scripts-for-releases'),
  'src/core/model/answers': pathsOf('findings/ discovery/'),
  'src/core/model/observed': pathsOf('findings/ discovery/'),
  'src/core/model/health': pathsOf('create/create findings/ update/scripts-for-releases'),
  'src/core/model/images': pathsOf('create/create rebuild/'),
  'src/core/model/util': pathsOf('create/create findings/'),
  'src/core/model/parse': pathsOf('findings/ discovery/'),
  'src/core/monitor': pathsOf('create/engine-away create/routes discovery/ findings/'),
  'src/topologies/nodes': OPERATIONS,
  'src/topologies/removal': OPERATIONS,
  'src/topologies/nodes': OPERATIONS,
  'src/topologies/servers': OPERATIONS,
  'src/topologies/servers': OPERATIONS,
  'src/topologies/backup/snapshots': OPERATIONS,
  'src/topologies/start-stop': OPERATIONS,
  'src/core/redis': pathsOf('create/routes create/reachability tls/ console/'),
  'src/ui': EDITOR,
  'src/ui/': EDITOR,
  'src/ui/core/panel': pathsOf('', 'reload themes'),
  'src/ui/core/tree': ['test/host/', ...pathsOf('', 'node-states menu-focus open-menu')],
  l10n: pathsOf('', 'chinese'),
  media: pathsOf('', 'walkthrough'),
};

/** Files outside the source that have tests of their own. */
const OTHERS: readonly (readonly [RegExp, readonly string[]])[] = [
  [/^webview-ui\//, ['test/page/']],
  [
    /^(src|test\/lab)\/.*\b(kubernetes|pods|addresse[sd]|sources|repair-commands)\b/,
    ['test/kubernetes/', 'test/engine/core/stored/kubernetes'],
  ],
  [/^src\/known-passwords\.ts$/, pathsOf('secrets/')],
  [/^src\/time-limits\.ts$/, pathsOf('lock/ cli/busy-machine create/engine-away create/routes')],
  // Nearly all tests use these, so a few folders that use most of them stand for the rest.
  [/^test\/fixtures\/(?!offline\/)/, pathsOf('create/ data-safety/ repair/ backup/')],
  [/^docs\/bitnami\.md$/, pathsOf('export/bitnami-page')],
  [/^docs\/(ci|library)\.md$/, pathsOf('cli/package')],
  [/^(package(-lock)?\.json|scripts\/(build|package))/, pathsOf('cli/package')],
  [/^(scripts\/test|test\/lab\/|vitest\.config)/, ['test/unit/project/runner/', ...pathsOf('runner/')]],
];

/** The long tests that guard a file of the project, as beginnings of their paths. */
export function longTestsOf(file: string): string[] {
  const folder = posix.dirname(file);
  // A test guards itself, and a helper is guarded by the tests beside it.
  const own = /^test\/(unit|page|built-in|host|engine|journey|start|kubernetes)\//.test(file)
    ? [file.endsWith('.test.ts') && folder !== 'test/host' ? file : `${folder}/`]
    : [];
  const features = file.startsWith('src/')
    ? FEATURES.filter(([words]) => new RegExp(`\\b(${words})\\b`).test(file))
    : [];
  return [
    ...own,
    ...features.flatMap(([, ...tests]) => pathsOf(...tests)),
    ...(SHARED[folder] ?? SHARED[`${folder}/`] ?? SHARED[`${posix.dirname(folder)}/`] ?? []),
    ...OTHERS.flatMap(([pattern, paths]) => (pattern.test(file) ? paths : [])),
  ];
}

/** Every path that the tables name. */
export const MAPPED_PATHS: readonly string[] = [
  ...FEATURES.flatMap(([, ...tests]) => pathsOf(...tests)),
  ...Object.values(SHARED).flat(),
  ...OTHERS.flatMap(([, paths]) => paths),
];
