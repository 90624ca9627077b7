import { expect, test } from 'vitest';
import type { ServerAuthRules } from '../../../../src/core/model/observed/evidence/auth-rules';
import { parseSentinelFile } from '../../../../src/core/model/parse/sentinel';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import {
  answering,
  changed,
  container,
  peersOf,
  replicaWith,
  rulesOf,
  saidOf,
  sentinelSays,
  stopped,
  watched,
  withConfig,
} from '../../../fixtures/offline/broken';

test('healthy sentinels have no finding', () => {
  expect(rulesOf(watched())).toEqual([]);
});

type Change = (n: NodeSnapshot) => NodeSnapshot;
const says = (change: Parameters<typeof sentinelSays>[1]) => (n: NodeSnapshot) =>
  answering(sentinelSays(n.index, change))(n);
const all = (change: Change) => ({ n3: change, n4: change, n5: change });
const ghost = {
  ip: '10.0.0.77',
  port: 26379,
  runId: 'gone',
  flags: ['sentinel', 's_down'],
  msSinceLastHello: 0,
};
const file =
  (content: string, mounts = container.mounts): Change =>
  (n) => ({
    ...n,
    evidence: {
      ...n.evidence,
      at: 1,
      sentinelConfigFile: parseSentinelFile('/etc/s.conf', content),
      container: { ...container, mounts },
    },
  });
const times =
  (downAfterMs: number, failoverTimeoutMs: number): Change =>
  (n) => ({
    ...n,
    evidence: {
      ...n.evidence,
      at: 1,
      monitoredMasters: [{ name: 't', quorum: 2, downAfterMs, failoverTimeoutMs }],
    },
  });
const named =
  (name: string): Change =>
  (n) => ({
    ...n,
    evidence: {
      ...n.evidence,
      at: 1,
      monitoredMasters: [{ name, quorum: 2, downAfterMs: 5000, failoverTimeoutMs: 60_000 }],
    },
  });
const alsoFor =
  (name: string): Change =>
  (n) => {
    const other = { name, quorum: 2, downAfterMs: 100, failoverTimeoutMs: 60_000 };
    return {
      ...n,
      evidence: { ...n.evidence, at: 1, monitoredMasters: [...(n.evidence?.monitoredMasters ?? []), other] },
    };
  };
/** All data nodes let in the same users, and can log in to each other. */
function letIn(access: ServerAuthRules): Record<string, Change> {
  const change = withConfig({ authRules: access, masterLogin: { user: access.users?.[0] } });
  return { n0: change, n1: change, n2: change };
}
const BY_NAME: ServerAuthRules = { defaultUserAccess: 'closed', users: ['admin', 'sentinel'] };
const bindFile = [{ type: 'bind', destination: '/etc/s.conf', source: '/home/me/s.conf', writable: true }];

test.each<[string, Record<string, Change>, string[]]>([
  ['a quorum of 5', all(says({ quorum: 5, ckquorumReply: 'NOQUORUM' })), ['quorum-too-large']],
  ['no quorum', all(says({ ckquorumReply: 'NOQUORUM 1 usable Sentinels' })), ['no-quorum']],
  ['one names another master', { n5: says({ masterIp: '10.0.0.3', masterPort: 6380 }) }, ['masters-differ']],
  ['one monitors under another name', { n5: named('mymaster') }, ['names-differ']],
  [
    'a setting for another name',
    { n3: file('sentinel monitor t 10.0.0.2 6379 2\nsentinel down-after-milliseconds master 5000') },
    ['unmonitored-name'],
  ],
  [
    'a file mounted by itself',
    { n3: file('sentinel monitor t 10.0.0.2 6379 2', bindFile) },
    ['unwritable-file'],
  ],
  ['a sentinel that is gone', { n4: says({ otherSentinels: [...peersOf(4), ghost] }) }, ['stale-sentinels']],
  [
    'a replica that is gone',
    { n4: says({ replicas: [{ ...ghost, flags: ['slave', 's_down'], isMasterLinkUp: false, offset: 0 }] }) },
    ['stale-replicas'],
  ],
  [
    'a stopped replica that announces a name',
    {
      n1: (n) => ({ ...stopped(n), otherAddresses: ['replica-1:6379'] }),
      ...all(
        says({ replicas: [{ ...ghost, ip: 'replica-1', port: 6379, isMasterLinkUp: false, offset: 0 }] }),
      ),
    },
    [],
  ],
  [
    'a failover of a master that responds',
    { n4: says({ flags: ['master', 'failover_in_progress'] }) },
    ['ghost-failover'],
  ],
  [
    'tilt',
    {
      n4: (n) =>
        n.pollResult.kind === 'sentinel' ? { ...n, pollResult: { ...n.pollResult, isInTilt: true } } : n,
    },
    ['tilt'],
  ],
  [
    'nobody to promote',
    { n1: answering(replicaWith(0, { priority: 0 })), n2: answering(replicaWith(0, { priority: 0 })) },
    ['no-candidate'],
  ],
  [
    'no password for the master',
    { ...letIn({ defaultUserAccess: 'password', users: undefined }) },
    ['no-auth-pass'],
  ],
  ['no login for a master with users', { ...letIn(BY_NAME) }, ['no-auth-pass']],
  [
    'a password, but no user’s name',
    {
      ...letIn(BY_NAME),
      ...all(file('sentinel monitor t 10.0.0.2 6379 2\nsentinel auth-pass t s3cret')),
    },
    ['no-auth-pass'],
  ],
  [
    'the user that the master lets in',
    {
      ...letIn(BY_NAME),
      ...all(file('sentinel monitor t 1 2 2\nsentinel auth-user t sentinel\nsentinel auth-pass t s3cret')),
    },
    [],
  ],
  ['two addresses of the master', all(says({ masterIp: '172.17.0.1' })), ['two-addresses']],
  [
    'an address of the master, and a name for it',
    {
      n1: answering(replicaWith(0, { masterHost: 'n0' })),
      n2: answering(replicaWith(0, { masterHost: 'n0' })),
    },
    [],
  ],
  ['too impatient', { n3: times(100, 60_000) }, ['sentinel-timeouts']],
  [
    'too impatient, and under another name, for the master of another topology',
    { n3: (n) => ({ ...alsoFor('other')(n), monitoredMasterNames: ['t'] }) },
    [],
  ],
  ['too patient', all(times(600_000, 900_000)), ['sentinel-timeouts']],
  ['a failover shorter than its beginning', all(times(30_000, 10_000)), ['sentinel-timeouts']],
])('%s', (_, changes, rules) => {
  expect(rulesOf(changed(watched(), changes))).toEqual(rules);
});

test('a quorum above the number of sentinels keeps its repair while one of them cannot reach another', () => {
  const tooLarge = { quorum: 5, ckquorumReply: 'NOQUORUM' } as const;
  const otherSentinels = peersOf(3).map((peer) =>
    peer.runId === 's4' ? { ...peer, flags: ['s_down', 'disconnected'] } : peer,
  );
  const t = changed(watched(), { ...all(says(tooLarge)), n3: says({ ...tooLarge, otherSentinels }) });
  const found = evaluateRulesWithoutDelay(t, 1000).map(({ rule, remedy }) => [rule, remedy.kind]);
  expect(found).toContainEqual(['sentinel-cannot-reach', 'advice']);
  expect(found).toContainEqual(['quorum-too-large', 'action']);
});

test('that sentinels cannot log in comes before the failovers that they try because of it', () => {
  const t = changed(watched(), {
    ...letIn({ defaultUserAccess: 'password', users: undefined }),
    ...all(says({ flags: ['master', 's_down', 'o_down'] })),
  });
  expect(evaluateRulesWithoutDelay(t, 1000).map(({ rule, remedy }) => [rule, remedy.kind])).toEqual([
    ['no-auth-pass', 'action'],
    ['ghost-failover', 'advice'],
    ['sentinel-cannot-reach', 'advice'],
  ]);
});

test.each([
  ['wait_start', /send it “SENTINEL RESET t”/],
  ['wait_promotion', /when TILT mode ends.*keep your programs from writing/],
])('a failover that TILT mode has suspended in %s is not blamed on the network', (failoverState, advice) => {
  const master = watched().nodes[0]?.pollResult;
  const answer = sentinelSays(4, {
    flags: ['master', 'failover_in_progress'],
    failoverState,
    masterRunId: master?.kind === 'data' ? master.server.runId : '',
  });
  const t = changed(watched(), {
    n4: answering(answer.kind === 'sentinel' ? { ...answer, isInTilt: true } : answer),
  });
  const { remedy } = evaluateRulesWithoutDelay(t, 1000).find(({ rule }) => rule === 'ghost-failover') ?? {};
  expect(remedy?.kind === 'advice' && render(remedy.text)).toMatch(advice);
});

test('a file that a sentinel cannot save does not show the password that it was given later', () => {
  const mounted: Change = (n) =>
    file('sentinel monitor t 10.0.0.2 6379 2', bindFile)(says({ masterRunId: 'r0' })(n));
  const t = changed(watched(), {
    ...letIn({ defaultUserAccess: 'password', users: undefined }),
    ...all(mounted),
  });
  expect(rulesOf(t)).toEqual(['unwritable-file']);
  expect(rulesOf(changed(t, all(says({ flags: ['master', 's_down'] }))))).toContain('no-auth-pass');
});

test('fewer than three sentinels are a finding', () => {
  const t = watched();
  const two = changed(
    { ...t, nodes: t.nodes.slice(0, 5) },
    {
      n3: says({ otherSentinels: peersOf(3).filter((p) => p.runId === 's4') }),
      n4: says({ otherSentinels: peersOf(4).filter((p) => p.runId === 's3') }),
    },
  );
  expect(saidOf(two)).toEqual(['There are 2 sentinels; at least 3 are needed']);
});

test('a setting under a wrong master name is reported with the name that is monitored', () => {
  const t = changed(watched(), {
    n3: file('sentinel monitor mymaster 10.0.0.2 6379 2\nsentinel down-after-milliseconds master 5000'),
  });
  const [found] = evaluateRulesWithoutDelay(t, 1000);
  expect(saidOf(t)).toEqual(['n3 has a setting for the master name “master”, but monitors mymaster']);
  expect(found?.evidence).toEqual([{ node: 'n3', content: 'sentinel down-after-milliseconds master …' }]);
});

test('the finding names the refused user and the server that refuses it, without the password', () => {
  const strange = 'sentinel monitor t 1 2 2\nsentinel auth-user t old\nsentinel auth-pass t s3cret';
  const t = changed(watched(), { ...letIn(BY_NAME), n3: file(strange), n4: file(strange) });
  const [lacking, refused] = evaluateRulesWithoutDelay(t, 1000).filter((f) => f.rule === 'no-auth-pass');
  expect(lacking?.nodes).toEqual(['t/n5']);
  expect(refused?.nodes).toEqual(['t/n3', 't/n4']);
  expect(refused?.evidence).toEqual([
    { node: 'n3', content: '(auth-user is old)' },
    { node: 'n0', content: '(user default is off; may log in: admin, sentinel)' },
    { node: 'n4', content: '(auth-user is old)' },
  ]);
  expect(JSON.stringify(t)).not.toContain('s3cret');
});

test('a configuration file is read without its passwords', () => {
  const read = parseSentinelFile(
    '/s.conf',
    'sentinel monitor "t" h 1 2\nsentinel auth-pass "t" s3cret\nsentinel auth-user t "watcher"\n' +
      'sentinel myid abc\n# sentinel x y',
  );
  expect(read).toEqual({
    path: '/s.conf',
    masterNames: ['t'],
    settings: [
      { setting: 'auth-pass', name: 't' },
      { setting: 'auth-user', name: 't' },
    ],
    logins: [{ name: 't', user: 'watcher' }],
    renamedCommands: [],
    wasSaved: false,
  });
});

test('the time since the master went down does not count against its replicas', () => {
  const unlinked = answering(replicaWith(0, { linkStatus: 'down', linkDownSeconds: 100 }));
  const rulesAfter = (downForMs: number) =>
    rulesOf(
      changed(watched(), {
        n0: stopped,
        n1: unlinked,
        n2: unlinked,
        ...all(says({ flags: ['master', 's_down', 'o_down'], downAfterMs: 5000, downForMs })),
      }),
    ).join();
  expect(rulesAfter(95_000)).not.toContain('no-candidate');
  expect(rulesAfter(10_000)).toContain('no-candidate');
});
