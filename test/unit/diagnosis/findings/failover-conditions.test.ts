import { expect, test } from 'vitest';
import { failoverConditionLines, healthHeadline } from '../../../../src/cli/topologies/failover-lines';
import { aclPermitsCommand } from '../../../../src/core/model/config/acl-rules';
import { outageOf } from '../../../../src/core/model/health/outage';
import { topologyHealthWithFindings } from '../../../../src/core/model/health/topology-health';
import type { AclLogEntry } from '../../../../src/core/model/observed/evidence/access';
import type { NodeEvidence } from '../../../../src/core/model/observed/evidence/node-evidence';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { evaluateFailoverConditions } from '../../../../src/diagnosis/findings/outlook/failover-conditions';
import { describeFailoverReadiness } from '../../../../src/diagnosis/findings/outlook/failover-outlook';
import { findForeignSentinels } from '../../../../src/diagnosis/findings/sentinel/foreign-sentinels';
import { renderDiagnosisMarkdown } from '../../../../src/diagnosis/reports/diagnostics-report';
import {
  answering,
  changed,
  cluster,
  config,
  findingsOf,
  peersOf,
  replicaWith,
  rulesOf,
  sentinelSays,
  stopped,
  watched,
} from '../../../fixtures/offline/broken';
import { master, observed } from '../../../fixtures/offline/observed';

type Change = (node: NodeSnapshot) => NodeSnapshot;

const [DATA, SENTINELS] = [
  ['n0', 'n1', 'n2'],
  ['n3', 'n4', 'n5'],
];
const VOTE = 'sentinel|is-master-down-by-addr';

const on = (names: readonly string[], change: Change) =>
  Object.fromEntries(names.map((name) => [name, change]));

const having =
  (more: Partial<NodeEvidence>): Change =>
  (node) => ({ ...node, evidence: { at: 1, ...node.evidence, ...more } });

const listed = (n: number) => ({
  ip: `10.0.0.${n + 2}`,
  port: 6379 + n,
  runId: `n${n}`,
  flags: ['slave'],
  isMasterLinkUp: true,
  offset: 0,
});

const saying =
  (view: Partial<SentinelView>): Change =>
  (node) => ({
    ...node,
    pollResult: sentinelSays(node.index, { masterRunId: 'n0', replicas: [listed(1), listed(2)], ...view }),
  });

/** With all evidence, and a run id for each server. */
function examined(t: TopologySnapshot): TopologySnapshot {
  const nodes = t.nodes.map(having({ deniedCommands: [], missingCommands: [] })).map((node) => {
    const { pollResult: answer, name } = node;
    return answer.kind === 'data'
      ? { ...node, pollResult: { ...answer, server: { ...answer.server, runId: name } } }
      : node;
  });
  return { ...t, nodes };
}

const working = (): TopologySnapshot => changed(examined(watched()), on(SENTINELS, saying({})));

const conditionsOf = (t: TopologySnapshot) => evaluateFailoverConditions(t, findingsOf(t));

const doubtsOf = (t: TopologySnapshot): string[] =>
  conditionsOf(t).flatMap(({ id, outcome }) => (outcome === 'confirmed' ? [] : `${id} ${outcome}`));

const refusal = (change: Partial<AclLogEntry>): AclLogEntry => ({
  reason: 'command',
  object: VOTE,
  user: 'peer',
  host: '10.0.0.5',
  count: 9,
  ageSeconds: 1,
  ...change,
});

const restricted = { sentinelConfigFile: undefined, deniedCommands: [{ user: 'peer', commands: [VOTE] }] };

test('every condition is confirmed for working topologies', () => {
  expect([conditionsOf(working()).length, doubtsOf(working())]).toEqual([9, []]);
  expect([conditionsOf(examined(cluster())).length, doubtsOf(examined(cluster()))]).toEqual([6, []]);
});

test.each<[string, Record<string, Change>, string[]]>([
  ['ACL is refused', on(SENTINELS, having({ deniedCommands: undefined })), ['votes notChecked']],
  ['the sentinels’ user is unknown', on(SENTINELS, having(restricted)), ['votes notChecked']],
  ['another user is restricted', on(SENTINELS, having({ ...restricted, sentinelUsers: ['default'] })), []],
  ['CONFIG is refused', { n1: having({ config: undefined }) }, ['logins notChecked', 'writes notChecked']],
  [
    'a command is renamed, and the sentinels’ files cannot be read',
    {
      n1: having({ missingCommands: ['config|rewrite'] }),
      ...on(SENTINELS, having({ sentinelConfigFile: undefined })),
    },
    ['commands notChecked'],
  ],
  [
    'a sentinel counts a peer that was not asked',
    {
      n3: saying({
        otherSentinels: [...peersOf(3), { ...listed(9), flags: ['sentinel'], msSinceLastHello: 0 }],
      }),
    },
    ['peers notChecked'],
  ],
  [
    'a lookup could not be tried',
    { n3: having({ masterDnsLookup: { name: 'n0', at: 1, wouldBlock: undefined } }) },
    ['names notChecked'],
  ],
  [
    'a sentinel may have a name that it does not show',
    { n3: having({ mayHideHostnames: true }) },
    ['names notChecked'],
  ],
  [
    'lookups block, and it is not known whether a sentinel has a name',
    {
      n3: having({
        mayHideHostnames: true,
        masterDnsLookup: { name: 'n0', isGuess: true, at: 1, wouldBlock: true },
      }),
    },
    ['names notChecked'],
  ],
  [
    'a sentinel that resolves names is known to have an address',
    {
      n3: having({
        mayHideHostnames: true,
        masterDnsLookup: { name: '10.0.0.2', at: 1, wouldBlock: undefined },
      }),
    },
    [],
  ],
  ['lookups fail at once', { n3: having({ masterDnsLookup: { name: 'n0', at: 1, wouldBlock: false } }) }, []],
  [
    'a refusal is on record, but the permission has been granted',
    on(SENTINELS, having({ sentinelConfigFile: undefined, aclLog: [refusal({})] })),
    [],
  ],
  [
    'a user was refused long ago',
    on(SENTINELS, having({ ...restricted, aclLog: [refusal({ ageSeconds: 600 })] })),
    ['votes notChecked'],
  ],
])('no alarm if %s', (_, changes, doubts) => {
  const t = changed(working(), changes);
  expect([topologyHealthWithFindings(t, findingsOf(t)).level, doubtsOf(t)]).toEqual(['ok', doubts]);
});

const inContainerOfMaster: Change = (node) => ({
  ...node,
  container: { ...requireContainer(node), id: 'c0' },
});

const onValkey9: Change = (node) =>
  node.pollResult.kind === 'sentinel'
    ? {
        ...node,
        pollResult: {
          ...node.pollResult,
          server: { ...node.pollResult.server, product: 'valkey', version: '9.0.0' },
        },
      }
    : node;

test.each<[string, string, Record<string, Change>]>([
  ['votes', 'blocked-commands', on(SENTINELS, having({ ...restricted, sentinelUsers: ['peer'] }))],
  ['votes', 'blocked-commands', on(SENTINELS, having({ ...restricted, aclLog: [refusal({})] }))],
  [
    'commands',
    'blocked-commands',
    {
      n1: having({ deniedCommands: [{ user: 'default', commands: ['failover'] }] }),
      ...on(SENTINELS, onValkey9),
    },
  ],
  [
    'names',
    'slow-lookups',
    on(SENTINELS, having({ masterDnsLookup: { name: 'n0', at: 1, wouldBlock: true } })),
  ],
  ['names', 'slow-lookups', { n1: having({ masterDnsLookup: { name: 'n0', at: 1, wouldBlock: true } }) }],
  ['quorum', 'sentinels-with-master', on(['n3', 'n4'], inContainerOfMaster)],
  [
    'peers',
    'mixed-groups',
    {
      n3: having({
        foreignSentinels: [{ name: 'other', master: '10.0.0.31:6379', sharedReplica: undefined }],
      }),
    },
  ],
  [
    'candidate',
    'no-candidate',
    { n1: answering(replicaWith(0, { priority: 0 })), n2: answering(replicaWith(1, {})) },
  ],
])('%s is violated by %s', (id, rule, changes) => {
  const t = changed(working(), changes);
  expect(doubtsOf(t)).toEqual([`${id} violated`]);
  expect(
    conditionsOf(t).flatMap(({ findingIds: findings }) => findings.map((found) => found.split('/')[0])),
  ).toEqual([rule]);
  expect(topologyHealthWithFindings(t, findingsOf(t)).level).not.toBe('ok');
});

const NO_QUORUM = { ckquorumReply: 'NOQUORUM 1 usable Sentinels.' };

test.each<[string, Record<string, Change>, RegExp]>([
  ['all is well', {}, /\? Yes$/],
  [
    'CONFIG is refused',
    { n1: having({ config: undefined }) },
    /\? Unknown: CONFIG GET is not available on n1/,
  ],
  ['no sentinel has a quorum', on(SENTINELS, saying(NO_QUORUM)), /\? No: Too few sentinels/],
  ['one sentinel of three lacks the quorum', { n3: saying(NO_QUORUM) }, /\? Unknown: /],
  ['no sentinel knows a replica', on(SENTINELS, saying({ replicas: [] })), /\? No: no replica that can be/],
  ['one sentinel of three knows no replica', { n3: saying({ replicas: [] }) }, /\? Unknown: .* known to n3$/],
  [
    'one sentinel knows no replica, and those of the others would stop with the master',
    { n3: saying({ replicas: [] }), ...on(DATA, inContainerOfMaster) },
    /\? No: /,
  ],
  ['a failover may be beginning', on(SENTINELS, saying({ flags: ['master', 's_down'] })), /\? Unknown: /],
  [
    'the master has only just gone',
    on(SENTINELS, saying({ flags: ['master', 'disconnected'] })),
    /\? Unknown: the master does not answer /,
  ],
  [
    'the sentinels wait before they try again',
    { n0: stopped, ...on(SENTINELS, saying({ flags: ['master', 's_down', 'o_down'], downForMs: 20_000 })) },
    /\? Unknown: the master is down, and the sentinels wait twice failover-timeout/,
  ],
  [
    'a certain obstacle follows a doubt',
    { n3: saying(NO_QUORUM), n1: having({ masterDnsLookup: { name: 'n0', at: 1, wouldBlock: true } }) },
    /\? No: .*n1/,
  ],
])('whether a failover would work is answered if %s', (_, changes, answer) => {
  expect(render(describeFailoverReadiness(conditionsOf(changed(working(), changes))))).toMatch(answer);
});

const paused: Change = (node) => ({
  ...stopped(node),
  container: { ...requireContainer(node), state: 'paused' },
});

/** A stopped container has no address by which the others’ reports could be matched to it. */
const gone: Change = (node) => ({
  ...stopped(node),
  evidence: { at: 1 },
  otherAddresses: [],
  container: { ...requireContainer(stopped(node)), ip: undefined },
});

const silent = answering({ kind: 'unreachable', since: 1, reason: 'timeout', cause: 'no reply' });

const SHAPES = { sentinel: working, cluster: () => examined(cluster()) };

const halts = (shape: keyof typeof SHAPES, names: string, answer: RegExp) =>
  [stopped, paused, gone].map((change) => [shape, names, change.name, change, answer] as const);

test.each([
  ...halts('sentinel', 'n4 n5', /\? No: too few sentinels can vote without n4, n5$/),
  ...halts('sentinel', 'n3 n4 n5', /\? No: too few sentinels can vote/),
  ...halts('sentinel', 'n5', /\? Yes$/),
  ...halts('sentinel', 'n1 n2', /\? No: /),
  ...halts('sentinel', 'n2', /\? Yes$/),
  ...halts('sentinel', 'n0', /\? Unknown: the master is down, and has not been replaced yet$/),
  ...halts('cluster', 'n0 n2', /\? No: 1 of 3 masters would be left$/),
  ...halts('cluster', 'n0 n1', /\? No: /),
  ...halts('cluster', 'n1', /\? No: .*n0/),
  ...halts('cluster', 'n0', /\? Unknown: the master is down, and has not been replaced yet$/),
  ['sentinel', 'n4 n5', 'silent', silent, /\? Unknown: no answer from n4, n5$/] as const,
  ['cluster', 'n0 n2', 'silent', silent, /\? Unknown: no answer from n0, n2$/] as const,
])(
  '%s: the failover outlook already takes into account that %s are %s, before the others notice',
  (shape, names, _, change, answer) => {
    const t = changed(SHAPES[shape](), on(names.split(' '), change));
    expect(render(describeFailoverReadiness(evaluateFailoverConditions(t, [])))).toMatch(answer);
  },
);

test('two masters promise no failover, also before they are a finding', () => {
  const t = changed(working(), { n2: answering(master()) });
  expect(render(describeFailoverReadiness(evaluateFailoverConditions(t, [])))).toMatch(
    /\? Unknown: more than one node is master: n0, n2$/,
  );
});

test('a stopped replica does not count for min-replicas-to-write', () => {
  const demanding = having({ config: { ...config, minReplicasToWrite: 1 } });
  expect(doubtsOf(changed(working(), { n1: demanding }))).toEqual([]);
  expect(doubtsOf(changed(working(), { n1: demanding, n2: stopped }))).toEqual(['writes violated']);
});

test('sentinels may share the master’s container if enough are left, or if everything is in it', () => {
  for (const names of [['n3'], [...DATA, ...SENTINELS]])
    expect(rulesOf(changed(working(), on(names, inContainerOfMaster)))).toEqual([]);
});

test('replicas in their master’s container raise no alarm, but promise no failover either', () => {
  const sentinel = changed(working(), on(DATA, inContainerOfMaster));
  const sharded = changed(examined(cluster()), { n1: inContainerOfMaster });
  for (const t of [sentinel, sharded])
    expect([rulesOf(t), doubtsOf(t)]).toEqual([[], ['candidate violated']]);
});

test('a problem that is not a finding yet confirms nothing', () => {
  const logins = evaluateFailoverConditions(working(), [], ['failover-login/t/n0']).find(
    ({ id }) => id === 'logins',
  );
  expect(logins?.outcome).toBe('notChecked');
});

test('a cluster that was created without replicas is healthy, but promises no failover', () => {
  const whole = examined(cluster({ peer: (peer) => (peer.masterId ? undefined : peer) }));
  const nodes = whole.nodes
    .filter(({ index }) => index % 2 === 0)
    .map((n) => ({ ...n, intendedRole: 'master' as const }));
  const t = { ...whole, nodes };
  const conditions = conditionsOf(t);
  expect(healthHeadline(topologyHealthWithFindings(t, findingsOf(t)), conditions)).toBe(
    '✔ All 16384 slots are served by 3 masters; automatic failover is not assured',
  );
  expect(failoverConditionLines(conditions).join('\n')).toMatch(
    /violated +Every master has a replica.*\n +n0, n2, n4 would have no replica to elect/,
  );
  expect(
    renderDiagnosisMarkdown(t, [], {
      now: 0,
      engine: '',
      extensionVersion: '',
      failoverConditions: conditions,
    }),
  ).toContain(
    '| Every master has a replica that can be elected | violated: n0, n2, n4 would have no replica to elect |',
  );
});

test('the cluster bus is not confirmed while all nodes wait for replies to their pings', () => {
  const t = examined(
    cluster({ peer: (p, by) => (p.id !== by ? { ...p, flags: [...p.flags, 'fail?'] } : p) }),
  );
  const nodes = t.nodes.map(
    having({ wrongAnnouncedAddress: { ip: '10.0.0.99', port: 7000, replyOrError: 'no reply' } }),
  );
  expect(doubtsOf({ ...t, nodes })).toContain('votes violated');
});

test('a cluster replica that is flagged nofailover is no candidate, even if its settings are unknown', () => {
  const t = examined(
    cluster({ peer: (p) => (p.id === 'b' ? { ...p, flags: [...p.flags, 'nofailover'] } : p) }),
  );
  expect([rulesOf(t), doubtsOf(t)]).toEqual([['failover-disabled'], ['candidate violated']]);
});

test.each([
  ['15', ['short-node-timeout']],
  ['100', []],
])('a node timeout of %s ms is reported as %j', (timeout, rules) => {
  const t = examined(cluster());
  const nodes = t.nodes.map(having({ settings: { 'cluster-node-timeout': timeout } }));
  expect(rulesOf({ ...t, nodes })).toEqual(rules);
});

test('sentinels are foreign if they share votes or a replica, but not in the middle of a failover', () => {
  const own = saying({})(observed(3, { kind: 'pending' }));
  const foreign = (n: number, view: Partial<SentinelView>): number =>
    findForeignSentinels(own, [
      saying({ masterRunId: 'other', replicas: [], ...view })(observed(n, { kind: 'pending' })),
    ]).length;
  expect(foreign(4, {})).toBe(1);
  expect(foreign(9, { masterName: 'blog', replicas: [listed(2)] })).toBe(1);
  expect(foreign(9, {})).toBe(0);
  expect(foreign(4, { masterName: 'blog' })).toBe(0);
  expect(foreign(4, { masterRunId: 'n1', replicas: [listed(2)] })).toBe(0);
});

test('a stopped replica is named as what cuts its own replica off', () => {
  const t = changed(working(), {
    n1: stopped,
    n2: answering(replicaWith(1, { linkStatus: 'down', linkDownSeconds: 12 })),
  });
  expect(findingsOf(t)[0]).toMatchObject({
    rule: 'upstream-away',
    remedy: { repair: { kind: 'startNodes' } },
  });
  const oldMaster = changed(t, { n1: having({ startsAsMaster: true }) });
  expect(findingsOf(oldMaster)[0]?.remedy).toMatchObject({ repair: { kind: 'repoint', replicas: ['t/n2'] } });
});

test('a failed login on record explains a link that is down, but only while it is recent', () => {
  const rules = (ageSeconds: number, link: 'up' | 'down'): string[] =>
    rulesOf(
      examined(
        changed(working(), {
          n0: having({ config, aclLog: [refusal({ reason: 'auth', host: '10.0.0.3', ageSeconds })] }),
          n1: (node) => having({ config: undefined })(answering(replicaWith(0, { linkStatus: link }))(node)),
        }),
      ),
    );
  expect(rules(1, 'down')).toEqual(['link-wrong-password']);
  expect(rules(60, 'down')).toEqual(['link-unexplained']);
  expect(rules(1, 'up')).toEqual([]);
});

test('the sentinels step in when a quorum of them has waited long enough', () => {
  const waits = (...times: number[]): string => {
    const sentinels = SENTINELS.map((name, i) => [name, saying({ downAfterMs: times[i] })]);
    const outage = outageOf(changed(working(), { n0: stopped, ...Object.fromEntries(sentinels) }));
    return outage ? render(outage.whatToDo) : '';
  };
  expect(waits(5000, 30_000, 30_000)).toContain('after 30 s');
  expect(waits(30_000, 5000, 5000)).toContain('after 5.0 s');
});

test.each<[string, string, boolean]>([
  ['&* +@all', 'slaveof', true],
  ['&* +@all -@dangerous', 'slaveof', false],
  ['&* +@all -@dangerous +slaveof', 'slaveof', true],
  ['-@all +config|rewrite', 'config|rewrite', true],
  ['-@all +config|get', 'config|rewrite', false],
  ['-@all +config', 'config|rewrite', true],
  ['resetchannels +@all', 'publish', false],
  ['&__sentinel__:* +@all', 'publish', true],
  ['&news.* +@all', 'publish', false],
])('on Redis 6.2, the ACL rules “%s” permit %s: %s', (rules, command, isPermitted) => {
  expect(aclPermitsCommand(rules.split(' '), command, ['@admin', '@dangerous'], true)).toBe(isPermitted);
});

test('sentinels that do not know the command SENTINEL are told to remove its renaming', () => {
  const cause = "ERR unknown command 'SENTINEL', with args beginning with: 'MASTERS' ";
  const t = changed(
    working(),
    on(SENTINELS, answering({ kind: 'unreachable', since: 1, reason: 'protocol', cause })),
  );
  const [found, ...more] = findingsOf(t);
  expect([found?.rule, found?.nodes.length, more]).toEqual(['renamed-sentinel', 3, []]);
  expect(doubtsOf(t)).toContain('quorum violated');
});

test('if only a replica rejects the sentinels’ login, all of them are named, and the replica is to be changed', () => {
  const rejecting = having({
    config: undefined,
    authRules: undefined,
    aclLog: [refusal({ reason: 'auth', object: 'auth', user: undefined })],
  });
  const missingIt: Change = (node) =>
    having({ sentinelConfigFile: undefined })(
      saying({ replicas: [{ ...listed(1), flags: ['s_down', 'slave', 'disconnected'] }, listed(2)] })(node),
    );
  const t = changed(working(), { n1: rejecting, ...on(SENTINELS, missingIt) });
  const { what, remedy } =
    findingsOf(t).find(({ rule }) => rule === 'unreachable-replica') ?? expect.unreachable();
  expect([render(what), remedy.kind === 'advice' && render(remedy.text)]).toEqual([
    'n3, n4, n5 cannot reach n1: that node rejects the login that its master accepts',
    'Give n1 the same requirepass and users as its master.',
  ]);
});

test('nothing is confirmed for cluster nodes that have not met', () => {
  const alone = examined(cluster({ peer: (peer, by) => (peer.id === by ? peer : undefined) }));
  const withoutSlots: Change = (node) =>
    node.pollResult.kind === 'data' && node.pollResult.cluster
      ? {
          ...node,
          pollResult: { ...node.pollResult, cluster: { ...node.pollResult.cluster, slotsAssigned: 0 } },
        }
      : node;
  expect(conditionsOf({ ...alone, nodes: alone.nodes.map(withoutSlots) })).toEqual([]);
});

test('the advice for mixed groups resets a master whose name would be taken for a pattern', () => {
  const foreign = [{ name: 'other', master: '10.0.0.31:6379', sharedReplica: undefined }];
  const named = changed(working(), on(SENTINELS, saying({ masterName: 'main[1]' })));
  const found = findingsOf(changed(named, { n3: having({ foreignSentinels: foreign }) }));
  expect(JSON.stringify(found.find(({ rule }) => rule === 'mixed-groups')?.remedy)).toContain(
    JSON.stringify('SENTINEL RESET main\\[1]'),
  );
});
