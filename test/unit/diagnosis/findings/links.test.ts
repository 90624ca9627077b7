import { expect, test } from 'vitest';
import {
  type ObservedSettings,
  pickObservedSettings,
} from '../../../../src/core/model/observed/evidence/settings';
import { rootCausesIn } from '../../../../src/core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import {
  answering,
  changed,
  cluster,
  container,
  findingsOf,
  peersOf,
  replication,
  replicaWith,
  sentinelSays,
  watched,
  withConfig,
  withEvidence,
} from '../../../fixtures/offline/broken';
import { master, observed, topology } from '../../../fixtures/offline/observed';

const set = (
  t: TopologySnapshot,
  settingsOf: (node: NodeSnapshot) => ObservedSettings | undefined,
): TopologySnapshot => ({
  ...t,
  nodes: t.nodes.map((n) => ({
    ...n,
    evidence: { at: 1, ...n.evidence, settings: { port: String(n.port), ...settingsOf(n) } },
  })),
});

const alarms = (t: TopologySnapshot): string[] =>
  rootCausesIn(findingsOf(t)).flatMap((f) => (f.severity === 'info' ? [] : `${f.rule}: ${render(f.what)}`));

const DOWN = ['s_down', 'disconnected'];

/** Each kind of link, down towards one node. */
const LINKS = {
  replication: {
    to: 'n0',
    rule: 'sync-fails',
    t: changed(replication(), { n1: answering(replicaWith(0, { linkStatus: 'down' })) }),
  },
  monitoring: {
    to: 'n0',
    rule: 'sentinel-cannot-reach',
    t: changed(watched(), { n3: answering(sentinelSays(3, { flags: DOWN })) }),
  },
  voting: {
    to: 'n4',
    rule: 'sentinel-cannot-reach',
    t: changed(watched(), {
      n3: answering(
        sentinelSays(3, {
          otherSentinels: peersOf(3).map((p) => (p.runId === 's4' ? { ...p, flags: DOWN } : p)),
        }),
      ),
    }),
  },
  bus: {
    to: 'n1',
    rule: 'bus-unreachable',
    t: cluster({ peer: (p, by) => (p.id === 'b' && by !== 'b' ? { ...p, linkConnected: false } : p) }),
  },
};

const tls = ({ port }: NodeSnapshot): ObservedSettings => ({
  port: '0',
  'tls-port': String(port),
  'tls-replication': 'yes',
  'tls-cluster': 'yes',
});

for (const [kind, { to, rule, t }] of Object.entries(LINKS)) {
  test.each<[string, (node: NodeSnapshot, isTarget: boolean) => ObservedSettings, RegExp]>([
    ['another address family', (_, is) => (is ? { bind: '::' } : {}), /not listen on IPv4 \(bind ::\)/],
    ['another interface', (_, is) => (is ? { bind: '10.9.9.9' } : {}), /\(bind 10.9.9.9\)/],
    ['TLS at the target only', (n, is) => (is ? tls(n) : {}), /lacks “tls-(replication|cluster) yes”/],
    ['TLS everywhere else', (n, is) => (is ? {} : tls(n)), /not a tls-port|lacks “tls-cluster yes”/],
    [
      'TLS versions',
      (n, is) => ({ ...tls(n), 'tls-protocols': is ? 'TLSv1.2' : 'TLSv1.3' }),
      /tls-protocols/,
    ],
  ])(`${kind}: the first finding names %s`, (_, settingsOf, words) => {
    const [first] = alarms(set(t, (n) => settingsOf(n, n.name === to)));
    expect(first).toMatch(words);
    expect(first).toContain(`${rule}: `);
  });

  test(`${kind}: settings that agree are not blamed`, () => {
    expect(alarms(set(t, (n) => ({ ...tls(n), bind: '* -::*' })))).toEqual(alarms(t));
  });
}

const unjoined: TopologySnapshot = {
  ...cluster({ slots: () => [], state: 'fail', peer: (p, by) => (p.id === by ? p : undefined) }),
  origin: 'discovered',
};

test('bus ports on which nothing listens are one cause with one repair', () => {
  const t = set(unjoined, () => ({ 'cluster-announce-bus-port': '7001' }));
  expect(alarms(t)).toEqual([expect.stringContaining('10.0.0.2:7001 (cluster-announce-bus-port)')]);
  expect(findingsOf(t)[0]?.remedy).toEqual({
    kind: 'action',
    repair: {
      kind: 'setConfig',
      nodes: t.nodes.map(({ id }) => id),
      settings: { 'cluster-announce-bus-port': '0' },
    },
  });
});

test('a router’s address is blamed only once a node has failed to reach it', () => {
  const mapped = (): ObservedSettings => ({
    'cluster-announce-ip': '192.168.1.5',
    'cluster-announce-bus-port': '7001',
  });
  expect(alarms(set(unjoined, mapped))).toEqual(alarms(unjoined));
  expect(alarms(set(cluster(), mapped))).toEqual([]);
  expect(alarms(set(LINKS.bus.t, mapped))).toEqual([expect.stringContaining('(cluster-announce-ip, ')]);
});

test('a missing password is also named while the replica tries again', () => {
  const locked = changed(replication(), {
    n0: (n) =>
      withConfig({ authRules: { defaultUserAccess: 'password', users: ['default'] } })({
        ...n,
        pollResult: master(),
      }),
  });
  const trying = {
    syncInProgress: true,
    fullSyncProgress: { readBytes: 0, totalBytes: 'preparing' },
  } as const;
  for (const state of [{}, trying]) {
    const t = changed(locked, { n1: answering(replicaWith(0, { linkStatus: 'down', ...state })) });
    expect(findingsOf(t)[0]?.id).toBe('link-without-password/t/n1');
  }
});

test('of a user’s line, only whether it is on becomes evidence', () => {
  expect(pickObservedSettings([['user', 'default', 'off', '>secret']])).toEqual({ 'user default': 'off' });
});

test.each<['auth' | 'refused', ObservedSettings, string[]]>([
  ['refused', { port: '0' }, ['not-listening: n2 has “port 0” and no tls-port']],
  ['refused', { bind: '::1' }, ['not-listening: n2 does not listen on IPv4 (bind ::1)']],
  [
    'auth',
    { 'user default': 'off' },
    ['no-user: The configuration of n2 has “user default off” and no other user'],
  ],
  ['auth', { 'user default': 'off', user: 'admin' }, []],
])('a server that keeps us out (%s) is judged by its file: %o', (reason, settings, expected) => {
  const t = changed(replication(), { n2: answering({ kind: 'unreachable', since: 1, cause: '', reason }) });
  expect(alarms(set(t, (n) => (n.name === 'n2' ? settings : {})))).toEqual(expected);
});

test('a TLS server that hangs up is suspected to be full only if it sets maxclients', () => {
  const cause = 'TLS: Client network socket disconnected before secure TLS connection was established';
  const t = changed(replication(), {
    n2: answering({ kind: 'unreachable', since: 1, cause, reason: 'protocol' }),
  });
  expect(alarms(set(t, () => ({ maxclients: '3' })))).toEqual([
    expect.stringContaining('too-many-clients: n2'),
  ]);
  expect(alarms(set(t, () => ({})))).toEqual([]);
});

test('in a chain, only the first broken link is a cause', () => {
  const t = changed(replication(), {
    n1: answering(replicaWith(0, { linkStatus: 'down', masterPort: 7000 })),
    n2: answering(replicaWith(1, { linkStatus: 'down' })),
  });
  expect(alarms(t)).toEqual([expect.stringContaining('link-wrong-port: n1')]);
});

test('a finding about several pairs of nodes quotes each node once', () => {
  const access = { defaultUserAccess: 'password', users: ['default'] } as const;
  const locked = withConfig({ authRules: access, masterLogin: { user: undefined } });
  const t = changed(watched(), { n0: withConfig({ authRules: access }), n1: locked, n2: locked });
  const quoted = findingsOf(t).find(({ rule }) => rule === 'failover-login')?.evidence ?? [];
  expect(quoted.filter(({ node }) => node === 'n0')).toHaveLength(1);
});

test('a replica must not require more replicas than a failover leaves', () => {
  const requiring = (minReplicasToWrite: number) =>
    alarms({ ...changed(watched(), { n1: withConfig({ minReplicasToWrite }) }), origin: 'discovered' });
  expect(requiring(1)).toEqual([]);
  expect(requiring(2)).toEqual([expect.stringContaining('failover-writes: After a failover, n1')]);
});

test.each([
  ['6.2.20', '127.0.0.1 10.0.0.5', true],
  ['6.2.20', '10.0.0.5 127.0.0.1', false],
  ['7.0.15', '127.0.0.1 10.0.0.5', false],
])('on %s, “bind %s” is why a sentinel reaches nobody: %s', (version, bind, isCause) => {
  const withVersion = (node: NodeSnapshot): NodeSnapshot =>
    node.pollResult.kind === 'sentinel'
      ? { ...node, pollResult: { ...node.pollResult, server: { ...node.pollResult.server, version } } }
      : node;
  const t = set(changed(LINKS.monitoring.t, { n3: withVersion }), ({ name }) =>
    name === 'n3' ? { bind } : {},
  );
  const [alarm = ''] = alarms(t);
  expect(alarm).toContain('sentinel-cannot-reach: n3 cannot reach n0');
  expect(alarm.includes('“bind” line for outgoing connections, and that address is 127.0.0.1')).toBe(isCause);
});

test.each<[string, string, string | undefined, string]>([
  ['another alias', '127.0.5.11', '127.0.5.12', 'no-master'],
  ['another alias, with unknown settings', '127.0.5.11', undefined, 'no-master'],
  ['the usual address, where it does not listen', '127.0.0.1', '127.0.5.12', 'no-master'],
  ['an alias, while it listens on all', '127.0.5.11', '* -::*', 'link-to-itself'],
])(
  'a replica whose master is at its own port of %s is said to follow itself only if it listens there',
  (_, masterHost, bind, rule) => {
    const silent = observed(0, { kind: 'unreachable', since: 1, reason: 'refused', cause: 'refused' });
    const replica = observed(1, replicaWith(0, { linkStatus: 'down', linkDownSeconds: 9, masterHost }));
    const nodes = [
      { ...silent, container: undefined, host: masterHost },
      {
        ...replica,
        container: undefined,
        host: '127.0.5.12',
        port: 6379,
        evidence: { at: 1, settings: { ...(bind && { bind }) } },
      },
    ];
    expect(findingsOf({ ...topology('replication', nodes), origin: 'address' })[0]?.rule).toBe(rule);
  },
);

test.each([
  ['127.77.0.2', 'no-master'],
  ['127.0.0.1', 'link-to-itself'],
])(
  'on the built-in engine, a replica that misses its master at %s follows itself only if that is 127.0.0.1',
  (masterHost, rule) => {
    const silent = { kind: 'unreachable', since: 1, reason: 'refused', cause: 'refused' } as const;
    const unlinked = replicaWith(0, { linkStatus: 'down', linkDownSeconds: 9, masterHost });
    const nodes = [silent, unlinked].map((answer, n) =>
      observed(n, answer, { port: 6379, container: { ip: `127.77.0.${n + 2}` } }),
    );
    expect(findingsOf(topology('replication', nodes))[0]?.rule).toBe(rule);
  },
);

const dualStack = (bind: string) =>
  withEvidence({
    settings: { port: '6379', bind },
    container: {
      ...container,
      networks: [{ name: 't', address: '10.0.0.2', ipv6: 'fd00::2', isStatic: true }],
    },
  });

test.each(['0.0.0.0', '0.0.0.0 ::1'])(
  'nodes that use the IPv6 address of a master with “bind %s” get that cause, and a repair',
  (bind) => {
    const cause = `n0 does not listen on IPv6 (bind ${bind})`;
    const lost = [3, 4, 5].map((n) => [
      `n${n}`,
      answering(sentinelSays(n, { masterIp: 'fd00::2', flags: DOWN })),
    ]);
    const sentinels = changed(watched(), { n0: dualStack(bind), ...Object.fromEntries(lost) });
    expect(alarms(sentinels)[0]).toContain(cause);
    expect(findingsOf(sentinels)[0]?.remedy).toMatchObject({ repair: { kind: 'monitorMaster' } });
    const unlinked = answering(replicaWith(0, { linkStatus: 'down', masterHost: 'fd00::2' }));
    const replica = changed(replication(), { n0: dualStack(bind), n1: unlinked });
    expect(alarms(replica)[0]).toContain(cause);
    expect(findingsOf(replica)[0]?.remedy).toMatchObject({ repair: { kind: 'repoint' } });
  },
);
