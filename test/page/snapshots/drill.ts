import type { ActivityEntry } from '../../../src/core/model/activity-entry';
import type {
  DrillClientImpact,
  DrillEvent,
  DrillReport,
} from '../../../src/core/model/observed/drill-report';
import type { ClientProgramImpact } from '../../../src/core/model/observed/program-impact';
import { text } from '../../../src/core/model/text';
import type { RunningDrill } from '../../../src/drills/drill/running-drills';
import type { ConnectedProgram } from '../../../src/drills/programs/program-identity';
import { NOW } from './nodes';

/** The counts of a client that cannot write for a while, up to 19 s after the fault. */
function writes(fromMs: number, forMs: number): DrillClientImpact['writes'] {
  const counts = Array.from({ length: 200 }, (_, i) => {
    const ms = i * 100 - 1000;
    const waits = ms >= fromMs && ms < fromMs + forMs;
    return waits ? { acknowledged: 0, failed: (i % 3) + 1 } : { acknowledged: 15 + ((i * 7) % 4), failed: 0 };
  });
  return { acknowledged: counts.map((c) => c.acknowledged), failed: counts.map((c) => c.failed) };
}

const happened = (afterMs: number, what: DrillEvent['what']): DrillEvent => ({ afterMs, what });

/** A program that came back, and one that was told the master's address once. */
export const programs: readonly ClientProgramImpact[] = [
  {
    name: 'billing',
    library: 'ioredis 6.0.0',
    user: 'default',
    host: '172.30.4.1',
    connections: 1,
    perSecond: 47.2,
    outcome: 'gone',
    silentMs: 20_500,
    fromMs: 15_431,
    node: 'sessions-6379',
    ending: 'refused',
    refusals: [{ node: 'sessions-6379', code: 'READONLY', times: 735 }],
    lostWrites: 0,
  },
  {
    name: '',
    library: 'node-redis 6.3.1',
    user: 'app',
    host: '172.30.4.1',
    connections: 4,
    perSecond: 1210,
    outcome: 'back',
    silentMs: 6400,
    fromMs: -180,
    node: 'sessions-6380',
    ending: undefined,
    refusals: [],
    lostWrites: 0,
  },
];

/** A program that kept using a frozen master. */
export const hungProgram: ClientProgramImpact = {
  name: 'shop',
  library: 'ioredis 6.0.0',
  user: 'default',
  host: '172.30.4.1',
  connections: 1,
  perSecond: 10,
  outcome: 'back',
  silentMs: 37_200,
  fromMs: -120,
  node: 'sessions-6380',
  ending: undefined,
  refusals: [],
  lostWrites: 371,
  hung: true,
};

/** The same program with the line that the report advises. */
export const curedProgram: ClientProgramImpact = {
  ...hungProgram,
  silentMs: 6400,
  lostWrites: 0,
  hung: false,
};

/** A drill whose fault has lasted for a few seconds, with a program that uses these nodes. */
export const runningDrill = (...nodes: string[]): RunningDrill => ({
  stage: 'fault',
  fault: 'kill',
  victim: 'sessions-6379',
  faultAt: NOW - 5400,
  currentStep: text('Clients have been waiting for {0}', '5.4 s'),
  programs: [{ name: 'node server.js', library: 'ioredis 6.0.0', user: 'default', host: '127.0.0.1', nodes }],
});

/** A report on programs without a drill, as an entry in the activity. */
export const watched: ActivityEntry = {
  id: 'watched',
  at: NOW - 60_000,
  kind: 'operation',
  severity: 'warning',
  what: text('{0}: {1}', text('{0} is down', 'sessions-6379'), text('{0} did not come back.', 'billing')),
  nodes: [],
  programs: {
    at: NOW - 90_000,
    cause: text('{0} is down', 'sessions-6379'),
    shape: 'sentinel',
    programs,
  },
};

/** A killed master under Sentinel, from a recording. */
export const sentinelDrill: DrillReport = {
  settings: { version: 'redis 8.0.2', quorum: '2', 'down-after-milliseconds': '5000' },
  shape: 'sentinel',
  fault: 'kill',
  victim: { id: 'sessions/sessions-6379', name: 'sessions-6379', ip: '172.30.4.11', port: 6379 },
  rescue: { kind: 'failover', expect: text('A replica should take over.'), silenceMs: 5000 },
  at: NOW - 90_000,
  lastedMs: 8300,
  felt: [
    {
      master: 'sessions-6379',
      waits: [{ fromMs: 30, forMs: 6200 }],
      acknowledged: 2020,
      lost: 0,
      refusals: [
        { words: 'connect ECONNREFUSED 127.0.0.1:6379', times: 112 },
        { words: 'Connection is closed.', times: 1 },
      ],
      writes: writes(0, 6200),
    },
  ],
  masterAfter: 'sessions-6380',
  trouble: undefined,
  events: [
    happened(42, text('{0} was killed (exit code {1})', 'sessions-6379', 137)),
    happened(
      5040,
      text(
        '{0}: {1}',
        'sessions-sentinel-1, sessions-sentinel-3, sessions-sentinel-2',
        text('{0} is down (no reply for {1} s)', 'sessions-6379', 5),
      ),
    ),
    happened(5137, text('agreed: {0} is down ({1} sentinels, {2} needed)', 'sessions-6379', 2, 2)),
    happened(
      5138,
      text('{0}: {1}', 'sessions-sentinel-3', text('requests a failover of {0}', 'sessions-6379')),
    ),
    happened(5193, text('{0} {1}', 'sessions-sentinel-3', text('leads the failover'))),
    happened(5284, text('{0} is chosen', 'sessions-6380')),
    happened(5364, text('waiting for {0} to become master', 'sessions-6380')),
    happened(5589, text('{0} is master', 'sessions-6380')),
    happened(5589, text('the other replicas are being redirected')),
    happened(6939, text('{0} connects to the new master', 'sessions-6381')),
    happened(7000, text('The failover is complete')),
    happened(8485, text('{0} started', 'sessions-6379')),
    happened(18_143, text('{0} is turned back into a replica', 'sessions-6379')),
  ],
};

/** The master of one shard freezes, and the others have to wait too. */
export const clusterDrill: DrillReport = {
  ...sentinelDrill,
  shape: 'cluster',
  fault: 'freeze',
  victim: { id: 'orders/orders-7000', name: 'orders-7000', ip: '172.30.4.11', port: 7000 },
  felt: ['orders-7000', 'orders-7001', 'orders-7002'].map((master, i) => ({
    master,
    waits: [i === 0 ? { fromMs: 12, forMs: 7400 } : { fromMs: 5200, forMs: 1300 }],
    acknowledged: 1800 + i * 700,
    lost: i === 0 ? 3 : 0,
    refusals: [{ words: i === 0 ? 'No reply for 1 s' : 'CLUSTERDOWN The cluster is down', times: 8 + i }],
    writes: i === 0 ? writes(0, 7400) : writes(5200, 1300),
  })),
  masterAfter: 'orders-7003',
  trouble: text('{0} is not responding', 'orders-7000'),
};

/** A drill as an entry in the activity. */
export const drilled = (drill: DrillReport): ActivityEntry => ({
  id: `drill ${drill.at}`,
  at: drill.at + 19_000,
  kind: 'operation',
  severity: 'warning',
  what: text(
    '{0}: {1}, {2}.',
    text('{0} was killed', drill.victim.name),
    'clients waited',
    'nothing was lost',
  ),
  nodes: [drill.victim.id],
  drill,
});

/** Three drills of the same topology, oldest first. */
export const drills: readonly ActivityEntry[] = [
  drilled({
    ...sentinelDrill,
    at: NOW - 50 * 3_600_000,
    settings: { version: 'redis 7.0.15', quorum: '2', 'down-after-milliseconds': '30000' },
    felt: sentinelDrill.felt.map((client) => ({ ...client, waits: [{ fromMs: 20, forMs: 31_400 }] })),
  }),
  drilled({
    ...sentinelDrill,
    at: NOW - 3_600_000,
    fault: 'cutOff',
    victim: { ...sentinelDrill.victim, id: 'sessions/sessions-6381', name: 'sessions-6381' },
    rescue: { kind: 'unneeded', expect: text('Writing clients should not notice.') },
    felt: sentinelDrill.felt.map((client) => ({
      ...client,
      waits: [],
      refusals: [],
      writes: writes(0, 0),
    })),
  }),
  drilled(sentinelDrill),
];

/** The programs of a cluster, one of which is missing. */
export const connected: readonly ConnectedProgram[] = [
  {
    name: 'billing',
    library: 'ioredis 6.0.0',
    user: 'default',
    host: '10.0.0.9',
    connectionCountByNode: { 'orders-7000': 2, 'orders-7001': 1, 'orders-7002': 1 },
  },
  {
    name: 'mailer',
    library: 'redis-py 5.2.1',
    user: 'app',
    host: '10.0.0.9',
    connectionCountByNode: {},
    goneAt: NOW,
  },
  {
    name: '',
    library: '',
    user: 'default',
    host: '10.0.0.7',
    connectionCountByNode: { 'orders-7000': 1, 'orders-7001': 1, 'orders-7002': 1, 'orders-7003': 1 },
  },
];
