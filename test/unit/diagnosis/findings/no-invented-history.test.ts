import { globSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { topologyHealthWithFindings } from '../../../../src/core/model/health/topology-health';
import type {
  ClusterPeer,
  NodeSnapshot,
  SentinelPeer,
  TopologySnapshot,
} from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import {
  answering,
  changed,
  cluster,
  clusterPeer,
  container,
  findingsOf,
  peersOf,
  replication,
  replicaWith,
  rulesOf,
  saidOf,
  sentinelSays,
  watched,
  withEvidence,
} from '../../../fixtures/offline/broken';
import { found, GATEWAY, outside, THIS_MACHINE } from '../../../fixtures/offline/machines';
import { master } from '../../../fixtures/offline/observed';

const FAR = '192.168.1.20';

const adviceOf = (t: TopologySnapshot, rule: string): string => {
  const { remedy } = findingsOf(t).find((one) => one.rule === rule) ?? {};
  return remedy?.kind === 'advice' ? render(remedy.text) : `repair ${remedy?.repair.kind}`;
};

/** The others list n0 as `change` says. */
const listing = (change: Partial<ClusterPeer>): TopologySnapshot =>
  found(cluster({ peer: (p, by) => (p.id === 'a' && by !== 'a' ? { ...p, ...change } : p) }));

test.each([
  ['the gateway', GATEWAY],
  ['this machine', THIS_MACHINE],
  ['a router that we do not know', '192.168.65.1'],
])('a link that works through %s is not outdated', (_, ip) => {
  expect(rulesOf(listing({ ip }))).toEqual([]);
});

test('nodes that meet at the gateway need no introduction', () => {
  const planned = planRepair({ kind: 'reintroduceNodes', nodes: [] }, listing({ ip: GATEWAY }), new Map());
  expect(planned.kind).toBe('cannot');
});

test.each<[string, Partial<ClusterPeer>]>([
  ['an unused address of their network, before the link has timed out', { ip: '10.0.0.77' }],
  ['an address that does not answer', { ip: '172.19.0.4', linkConnected: false }],
])('a node is listed wrongly at %s', (_, change) => {
  const [finding] = findingsOf(listing(change));
  expect(finding?.rule).toBe('drifted-address');
  expect(finding && render(finding.why)).not.toMatch(/were (restarted|replaced)/);
});

test('a bus that is looked for at this machine, where it is not published, is no outdated address', () => {
  const unpublished = withEvidence({
    settings: { port: '6379' },
    container: { ...container, ports: [{ containerPort: 6379, hostPort: 6379, hostIp: '' }] },
  });
  const t = changed(listing({ ip: GATEWAY, linkConnected: false }), { n0: unpublished });
  expect(rulesOf(t)).toEqual(['bus-unreachable']);
  expect(saidOf(t)[0]).toContain(
    '10.0.0.1:16379, an address of this machine, where its port 16379 is not published',
  );
  expect(adviceOf(t, 'bus-unreachable')).toContain('-p 16379:16379');
});

const silent = (change: Partial<SentinelPeer>): SentinelPeer => ({
  ip: '172.17.0.93',
  port: 26_379,
  runId: 'far',
  flags: ['s_down', 'sentinel'],
  msSinceLastHello: 60_000,
  msSinceLastReply: 60_000,
  ...change,
});

const counting = (peer: SentinelPeer, masterIp = '10.0.0.2'): TopologySnapshot =>
  changed(found(watched()), {
    n0: (n) => ({ ...n, otherAddresses: [`${masterIp}:6379`] }),
    ...Object.fromEntries(
      [3, 4, 5].map((n) => [
        `n${n}`,
        answering(sentinelSays(n, { masterIp, otherSentinels: [...peersOf(n), peer] })),
      ]),
    ),
  });

test('a sentinel whose hello messages arrive is running, and a reset is no cure', () => {
  const t = counting(silent({ msSinceLastHello: 900 }));
  expect(rulesOf(t)).toEqual(['sentinel-cannot-reach']);
  expect(adviceOf(t, 'sentinel-cannot-reach')).toContain('sentinel announce-ip');
});

test('a sentinel that has just died, or was read from the file, is not said to be running', () => {
  expect(rulesOf(counting(silent({ msSinceLastHello: 2500, msSinceLastReply: 3000 })))).toEqual([
    'stale-sentinels',
  ]);
});

test('a silent sentinel does not exist only if no other machine can have it', () => {
  expect(adviceOf(counting(silent({})), 'stale-sentinels')).toBe('repair resetSentinels');
  const open = counting(silent({}), THIS_MACHINE);
  expect(saidOf(open).join()).not.toContain('exist');
  expect(adviceOf(open, 'stale-sentinels')).toContain('Check on its machine');
});

test('a replica that is connected to its master is running, although the sentinels do not reach it', () => {
  const replicas = [
    { ip: '10.0.0.9', port: 6386, runId: '', flags: ['s_down', 'slave'], isMasterLinkUp: false, offset: 0 },
  ];
  const t = changed(found(watched()), {
    n0: answering(
      master(100, [
        [1, 100],
        [2, 100],
        [7, 100],
      ]),
    ),
    n3: answering(sentinelSays(3, { replicas })),
  });
  expect(rulesOf(t)).toEqual(['unreachable-replica']);
  expect(adviceOf(t, 'unreachable-replica')).toContain('replica-announce-ip');
});

test.each([
  ['has lost its link', 12, 'no-master'],
  ['has never connected', -1, 'link-refused'],
])(
  'a master that we cannot see is not called down, nor replaced, if its replica %s',
  (_, linkDownSeconds, rule) => {
    const cutOff = answering(
      replicaWith(0, { masterHost: FAR, linkStatus: 'down', linkDownSeconds, offset: 100 }),
    );
    const t = changed(found(replication()), { n0: outside(FAR), n1: cutOff, n2: cutOff });
    const findings = findingsOf(t);
    expect(findings[0]?.rule).toBe(rule);
    expect(findings.filter(({ remedy }) => remedy.kind === 'action')).toEqual([]);
    expect(adviceOf(t, rule)).toContain('firewall');
    expect(render(topologyHealthWithFindings(t, findings).sentence)).not.toContain('No master');
    expect(render(topologyHealthWithFindings(t, []).sentence)).not.toContain('No master');
  },
);

test('a replica that tells a master on another machine a port that is not published is the cause', () => {
  const following = answering(replicaWith(0, { masterHost: FAR, offset: 100 }));
  const publishedAs = (publishedPort: number) => (n: NodeSnapshot) => ({
    ...withEvidence({ settings: {} })(following(n)),
    container: n.container && { ...n.container, publishedPort },
  });
  const t = changed(found(watched()), {
    n0: outside(FAR),
    n1: publishedAs(7000),
    n2: publishedAs(6381),
    ...Object.fromEntries([3, 4, 5].map((n) => [`n${n}`, answering(sentinelSays(n, { masterIp: FAR }))])),
  });
  expect(findingsOf(t)[0]).toMatchObject({ rule: 'seen-at-gateway', nodes: ['t/n1'] });
  expect(adviceOf(t, 'seen-at-gateway')).toContain('replica-announce-port 7000');
});

test('a cluster master that we cannot see is not replaced unasked', () => {
  const t = changed(listing({ ip: THIS_MACHINE, flags: ['master', 'fail'] }), { n0: outside(THIS_MACHINE) });
  const away = findingsOf(t).find(({ rule }) => rule === 'owner-away');
  expect([away?.remedy.kind, away?.repairOnRequest?.kind]).toEqual(['advice', 'takeOver']);
});

test.each([
  ['10.0.0.77', 'repair forgetNodes'],
  ['203.0.113.9', 'Check on its machine'],
])('a silent cluster replica at %s is forgotten only if we can see that it does not exist', (ip, advice) => {
  const more = [clusterPeer('z', { ip, port: 7000, flags: ['slave', 'fail'], masterId: 'a', slots: [] })];
  expect(adviceOf(found(cluster({ more })), 'leftovers')).toContain(advice);
});

const PAST =
  /\b(was|were|has been|have been) (never )?(restarted|recreated|removed|replaced|moved|deleted|created|changed|killed|turned|interrupted)|no longer (exists|have|has|recognizes)|has moved|old address|started without/;

/** Each text that tells of an event, with what shows that it took place. */
const EVIDENCE = {
  'A server was killed because': 'OOMKilled',
  '{0} was killed because': 'OOMKilled',
  'Containers or the network were removed': 'our labels on the volumes',
  'Containers do not start by themselves': 'tells what Docker does, not what has happened',
  'A restore or an import was interrupted': 'our record of it',
  'The previous data may already have been deleted': 'our record of the restore',
  'Creating the topology was interrupted': 'no mark of completion, and no living creator',
  'Adding ': 'the labels of the new containers, and no living creator',
  'If it was interrupted, apply': 'a condition, not a statement',
  'Recreating ': 'the container that we set aside',
  'Containers with the image name {0} were created from': 'the ids of their images',
  'The master was restarted meanwhile': 'its uptime is shorter than the outage of the link',
  'The Secret {1} was changed after': 'the times of the Secret and of the server’s start',
  'Check again when the pod has been replaced': 'tells of the future',
  '{0} started without its nodes.conf':
    'another id answers at its address, and no other node is new or silent',
  'Start the node with its old volume': 'a condition, not a statement',
};

test('a finding tells of the past only with evidence of that event', () => {
  const texts = globSync('src/diagnosis/{findings,links}/**/*.ts').flatMap((file) =>
    [...readFileSync(file, 'utf8').matchAll(/(?:text\(\s*|summary: )'([^']+)'/g)].map(
      ([, words = '']) => words,
    ),
  );
  const ofThePast = texts.filter((words) => PAST.test(words));
  const starts = Object.keys(EVIDENCE);
  expect(ofThePast.filter((words) => !starts.some((start) => words.startsWith(start)))).toEqual([]);
  expect(starts.filter((start) => !ofThePast.some((words) => words.startsWith(start)))).toEqual([]);
});
