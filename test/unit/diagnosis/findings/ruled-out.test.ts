import { expect, test } from 'vitest';
import type { NodeEvidence } from '../../../../src/core/model/observed/evidence/node-evidence';
import type { ObservedSettings } from '../../../../src/core/model/observed/evidence/settings';
import { parseServerLog } from '../../../../src/core/model/parse/parse-log';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import {
  answering,
  changed,
  config,
  container,
  evidence,
  findingsOf,
  replication,
  replicaWith,
  sentinelSays,
  watched,
  withEvidence,
} from '../../../fixtures/offline/broken';

type Known = Partial<NodeEvidence>;

function adviceOf(t: TopologySnapshot, rule: string): string {
  const { remedy } = findingsOf(t).find((finding) => finding.rule === rule) ?? expect.unreachable(rule);
  return remedy.kind === 'advice' ? render(remedy.text) : '';
}

const ruledOut = (advice: string): string[] => /^Ruled out: (.*?)\./.exec(advice)?.[1]?.split(', ') ?? [];

const logOf = (...messages: string[]) =>
  parseServerLog(messages.map((message) => `1:S 01 Jan 2026 10:00:00.000 * ${message}`).join('\n'));

const unlinked = answering(replicaWith(0, { linkStatus: 'down', linkDownSeconds: 9 }));

/** n1 has no link to n0, and everything about both is known unless it is given otherwise. */
const link = (from: Known, to: Known): TopologySnapshot =>
  changed(replication(), {
    n0: withEvidence({ settings: { port: '6379' }, ...to }),
    n1: (n) => withEvidence({ settings: {}, log: logOf('Connecting to MASTER'), ...from })(unlinked(n)),
  });

const ALL = [
  'separate networks',
  'a wrong port',
  'TLS on only one side',
  'the login',
  'known errors in the log',
];

const sending = (fingerprint?: string): Known => ({
  config: { ...config, masterLogin: { user: undefined, passwordFingerprint: fingerprint } },
});

const LOCKED: Known = {
  config: {
    ...config,
    authRules: {
      defaultUserAccess: 'password',
      users: ['default'],
      passwordFingerprints: [{ user: 'default', fingerprint: 'a' }],
    },
  },
};

test.each<[string, Known, Known, string[]]>([
  ['everything is known', {}, {}, []],
  ['the passwords are equal', sending('a'), LOCKED, []],
  ['the passwords cannot be compared', sending(), LOCKED, ['the login']],
  [
    'the networks are unknown',
    { container: { ...container, networks: [], networkContainerId: 'c' } },
    {},
    ['separate networks'],
  ],
  [
    'the master’s settings are unknown',
    {},
    { settings: undefined },
    ['a wrong port', 'TLS on only one side'],
  ],
  [
    'an included file was not read',
    { config: undefined, settings: { include: 'more.conf' } },
    {},
    ['TLS on only one side', 'the login'],
  ],
  ['the log is empty', { log: [] }, {}, ['known errors in the log']],
  [
    'the log has an error',
    { linkError: '-ERR max number of clients reached' },
    {},
    ['known errors in the log'],
  ],
])('for a link, only what was tested is ruled out: %s', (_, from, to, untested) => {
  expect(ruledOut(adviceOf(link(from, to), 'link-unexplained'))).toEqual(
    ALL.filter((one) => !untested.includes(one)),
  );
});

const TLS: ObservedSettings = {
  port: '0',
  'tls-port': '6379',
  'tls-replication': 'yes',
  dir: '/data',
  'tls-ca-cert-file': '/tls/ca.crt',
  'tls-cert-file': 'own.crt',
  'tls-key-file': 'own.key',
};

test('certificates are not ruled out, and the next command tries those of the replica', () => {
  expect(adviceOf(link({ settings: TLS }, { settings: TLS }), 'link-unexplained')).toMatch(
    /certificates was not checked.* --tls --cacert \/tls\/ca.crt --cert \/data\/own.crt --key \/data\/own.key PING$/,
  );
});

test.each<[string, ObservedSettings, ObservedSettings, string]>([
  ['is the cause', {}, {}, 'sync-fails'],
  ['is the cause if client certificates are optional', {}, { 'tls-auth-clients': 'optional' }, 'sync-fails'],
  ['is not if the master asks for none', {}, { 'tls-auth-clients': 'no' }, 'link-unexplained'],
  [
    'is not if the replica has a second one',
    { 'tls-client-cert-file': 'client.crt' },
    {},
    'link-unexplained',
  ],
])('a certificate for servers only %s', (_, from, to, rule) => {
  const t = link(
    { settings: { ...TLS, ...from }, isCertificateForServersOnly: true },
    { settings: { ...TLS, ...to } },
  );
  expect(findingsOf(t)[0]?.rule).toBe(rule);
});

test('what a sentinel that did not answer, or another one, might contradict is not ruled out', () => {
  const silent = answering({ kind: 'unreachable', since: 1, reason: 'timeout', cause: 'no reply' });
  const seeing = (n: number, ...flags: string[]) => {
    const replicas: SentinelView['replicas'] = [
      { ip: '10.0.0.3', port: 6380, runId: 'r', flags, isMasterLinkUp: false, offset: 1 },
    ];
    return answering(sentinelSays(n, { flags: ['s_down', 'master'], replicas }));
  };
  const withThird = (n5: (node: NodeSnapshot) => NodeSnapshot): string[] => {
    const [n3, n4] = [seeing(3, 'slave'), seeing(4, 'slave')];
    return ruledOut(
      adviceOf(changed(watched(), { n0: silent, n1: unlinked, n2: unlinked, n3, n4, n5 }), 'no-master'),
    );
  };
  expect(withThird(seeing(5, 'slave'))).toEqual(['too few sentinels', 'TILT mode', 'unreachable replicas']);
  expect(withThird(seeing(5, 's_down', 'slave'))).toEqual(['too few sentinels', 'TILT mode']);
  expect(withThird(silent)).toEqual(['too few sentinels']);
});

test('the output buffer is ruled out only by a log that covers a repeated synchronization, and blamed only by a log', () => {
  const earlier = evidence().counters ?? expect.unreachable();
  const looping = (log: NodeEvidence['log']): TopologySnapshot =>
    changed(replication(), {
      n0: withEvidence({
        earlierCounters: earlier,
        counters: { ...earlier, at: 120_000, fullSyncs: 14 },
        log,
      }),
    });
  const asks = 'Replica 10.0.0.3:6380 asks for synchronization';
  expect(ruledOut(adviceOf(looping(logOf(asks, asks, asks)), 'sync-loop'))).toEqual([
    'the output buffer limit',
  ]);
  expect(ruledOut(adviceOf(looping([]), 'sync-loop'))).toEqual([]);
  expect(findingsOf(looping(undefined)).map(({ why }) => render(why))).toEqual([
    expect.stringContaining('was not read'),
  ]);
});
