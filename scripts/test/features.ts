import { posix } from 'node:path';

/** Beginnings of paths, separated by spaces: of folders or files in test/engine, and of files in test/journey. */
type Tests = readonly [engine: string, journeys?: string];

/** Features, by words in the path of a source file, in whichever folder it is. A file may belong to several. */
const FEATURES: readonly (readonly [words: string, ...tests: Tests])[] = [
  ['addresses|cli/diagnosis/repair', 'diagnosis/addresses/', 'addresses'],
  ['apply', 'topologies/apply/ cli/apply cli/dry-run', 'apply update-file'],
  [
    'backup|restore|lockout|seed|rdb',
    'topologies/backup/ cli/seed topologies/data-safety/standing-still',
    'saved-data',
  ],
  ['cluster-check|recorder|run-check|command-feed|forwarder', 'drills/cluster-check/', 'cluster-check'],
  ['compose|next-start|file-outcome|fix-files', 'compose/ core/stored/compose', 'compose lint main-button'],
  ['lint', 'compose/ cli/mcp', 'lint'],
  [
    'startup',
    'core/startup/ compose/ diagnosis/discovery/ diagnosis/repair/no-harm/ topologies/start-stop/newest-copy/hand-made',
  ],
  ['config|server-settings|modules', 'topologies/modules/ topologies/apply/ diagnosis/repair/no-harm/'],
  [
    'connection-code|endpoints',
    'topologies/connection-code/ topologies/tls/connection-code drills/programs/copied-code',
    'connect',
  ],
  ['console|paste', 'learn/console/', 'console pasted-cluster'],
  ['create|wizard', 'topologies/create/ topologies/create/users/', 'create- cancel'],
  ['published-ports?|own-container', 'cli/machines/late-ports', 'desktop'],
  [
    'temporary-changes|change-notes?|left-changes',
    'topologies/temporary-changes/ topologies/backup/lockout drills/drill/',
  ],
  ['write-blocks|keep-overwritten', 'diagnosis/repair/no-harm/late-writes compose/keep-data'],
  ['topology-files?', 'topologies/create/from-file cli/apply', 'topology-file'],
  ['discovery', 'diagnosis/discovery/ diagnosis/repair/no-harm/ learn/exercises/write-up', 'found'],
  [
    'grouping|name-members|belongs-to|fragment',
    'diagnosis/discovery/ diagnosis/addresses/ diagnosis/repair/no-harm/',
    'found',
  ],
  ['drill|faults', 'drills/drill/ drills/programs/ topologies/data-safety/standing-still', 'drill'],
  ['exercises?|learn/report|transcripts?', 'learn/exercises/', 'exercise-steps handout'],
  ['client-access|client-walk|identify', 'diagnosis/client-access/'],
  ['export', 'topologies/export/'],
  [
    'failover',
    'topologies/failover/ topologies/data-safety/ diagnosis/repair/no-harm/everyone',
    'failover handover-',
  ],
  [
    'findings?|model/rules|diagnostics|evidence|links|logs',
    'diagnosis/findings/ learn/exercises/write-up',
    'exercise',
  ],
  [
    'compare-data',
    'topologies/backup/ topologies/start-stop/newest-copy/ topologies/apply/rolling-restart/ diagnosis/repair/',
  ],
  ['lease|locks|run-operation', 'core/locks/ cli/locked cli/interrupted cli/states/'],
  [
    'start-stop|lifecycle|persistence',
    'topologies/data-safety/ topologies/verify/ cli/states/',
    'node-states whole-topology',
  ],
  [
    'mask|secrets|credentials|password|access',
    'core/secrets/ topologies/create/users/ topologies/create/own-password',
  ],
  [
    'migration|slots',
    'topologies/slots/ topologies/data-safety/move-slots topologies/data-safety/late-gossip topologies/data-safety/standing-still',
    'reshard unfinished interrupted-move',
  ],
  ['lost-writes|losses|replication-stream', 'topologies/lost-writes/ core/activity/losses', 'partition'],
  ['partition|network-faults', 'topologies/partition/ cli/states/partitioned'],
  ['programs|forwarder|command-feed', 'drills/programs/', 'endpoint'],
  ['pull-image|registry-prefix', 'topologies/create/registry-prefix topologies/create/bad-days', 'mirror'],
  ['rebuild', 'topologies/rebuild/ cli/states/'],
  ['redis-cli', 'cli/redirections', 'node-tools'],
  [
    'repair|recreate',
    'diagnosis/repair/ diagnosis/repair/no-harm/ topologies/data-safety/repair topologies/data-safety/standing-still',
    'exercise',
  ],
  ['reports?|explain', 'diagnosis/reports/', 'report'],
  ['restart|topologies/servers|data-files', 'topologies/apply/rolling-restart/ topologies/apply/'],
  ['temporary|run-guard|library|keeper|wanted-ports', 'cli/run cli/reuse cli/library cli/package'],
  ['scaling', 'topologies/scaling/ topologies/data-safety/standing-still', 'size'],
  [
    'start-stop|take-down|newest-copy|holds|copies|left-behind|sentinel-pauses?',
    'topologies/start-stop/newest-copy/ topologies/data-safety/ diagnosis/repair/recreate diagnosis/repair/set-aside topologies/apply/rolling-restart/ core/stored/stored',
    'node-states whole-topology',
  ],
  ['activity|timelines?|history', 'core/activity/'],
  ['tls', 'topologies/tls/ diagnosis/discovery/tls-alone', 'tls'],
  ['tools?|proposal|propose|mcp', 'cli/mcp cli/dry-run'],
  ['traffic', 'topologies/traffic/', 'traffic'],
  ['verify', 'topologies/verify/ topologies/create/verify'],
  // What released versions have stored.
  ['stored|labels|volumes|spec', 'core/stored/'],
];

const pathsOf = (...[engine, journeys = '']: Tests): string[] => [
  ...(engine.match(/\S+/g) ?? []).map((path) => `test/engine/${path}`),
  ...(journeys.match(/\S+/g) ?? []).map((path) => `test/journey/${path}`),
];

const EDITOR = ['test/host/', ...pathsOf('', 'first-steps refusals reload')];
const OPERATIONS = pathsOf(
  'topologies/create/ topologies/data-safety/stop-start topologies/data-safety/restart',
);

/** Folders that serve many features, with the tests of what they do themselves. Only those that end in `/` include their subfolders. */
const SHARED: Readonly<Record<string, readonly string[]>> = {
  src: EDITOR,
  'src/api/': ['test/host/'],
  'src/built-in-engine': ['test/built-in/'],
  'src/cli/': pathsOf('cli/'),
  'src/core': pathsOf('cli/operations core/locks/ cli/states/'),
  'src/core/docker/': pathsOf('core/docker/ topologies/create/ core/stored/'),
  'src/core/model/': pathsOf('topologies/create/create diagnosis/findings/ diagnosis/discovery/'),
  'src/core/monitor/': pathsOf(
    'topologies/create/engine-away topologies/create/routes diagnosis/discovery/ diagnosis/findings/',
  ),
  'src/core/redis/': pathsOf(
    'topologies/create/routes topologies/create/reachability topologies/tls/ learn/console/',
  ),
  'src/drills': pathsOf('drills/'),
  'src/topologies': pathsOf('cli/operations core/locks/ cli/states/'),
  'src/topologies/nodes': OPERATIONS,
  'src/topologies/removal': OPERATIONS,
  'src/topologies/servers': OPERATIONS,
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
  [/^src\/core\/known-passwords\.ts$/, pathsOf('core/secrets/')],
  [
    /^src\/core\/time-limits\.ts$/,
    pathsOf('core/locks/ cli/busy-machine topologies/create/engine-away topologies/create/routes'),
  ],
  // Nearly all tests use these, so a few folders that use most of them stand for the rest.
  [
    /^test\/fixtures\/(?!offline\/)/,
    pathsOf('topologies/create/ topologies/data-safety/ diagnosis/repair/ topologies/backup/'),
  ],
  [/^docs\/bitnami\.md$/, pathsOf('topologies/export/bitnami-page')],
  [/^docs\/(ci|library)\.md$/, pathsOf('cli/package')],
  [/^(package(-lock)?\.json|scripts\/(build|package))/, pathsOf('cli/package')],
  [
    /^(scripts\/test|test\/lab\/|vitest\.config)/,
    ['test/unit/project/runner/', ...pathsOf('project/runner/')],
  ],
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
    ...(SHARED[folder] ??
      Object.entries(SHARED).find(([key]) => key.endsWith('/') && file.startsWith(key))?.[1] ??
      []),
    ...OTHERS.flatMap(([pattern, paths]) => (pattern.test(file) ? paths : [])),
  ];
}

/** Every path that the tables name. */
export const MAPPED_PATHS: readonly string[] = [
  ...FEATURES.flatMap(([, ...tests]) => pathsOf(...tests)),
  ...Object.values(SHARED).flat(),
  ...OTHERS.flatMap(([, paths]) => paths),
];
