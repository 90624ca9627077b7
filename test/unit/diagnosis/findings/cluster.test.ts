import { expect, test } from 'vitest';
import type { SlotRange } from '../../../../src/core/model/slot-ranges';
import type {
  ClusterPeer,
  NodeSnapshot,
  OpenSlot,
  TopologySnapshot,
} from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { masterWithoutReplicaRule } from '../../../../src/diagnosis/findings/cluster/cluster-slots';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import {
  type ClusterChange,
  changed,
  cluster,
  clusterPeer,
  config,
  evidence,
  rulesOf,
  saidOf,
  stopped,
  withEvidence,
} from '../../../fixtures/offline/broken';
import { master } from '../../../fixtures/offline/observed';

test('a healthy cluster has no finding', () => {
  expect(rulesOf(cluster())).toEqual([]);
});

const open = (kind: OpenSlot['kind'], peerId: string, slot = 7): OpenSlot[] => [{ slot, kind, peerId }];
const keys = withEvidence({ keysInUnassignedOrOpenSlots: [{ slot: 7, keys: 3 }] });
const hole = (id: string): readonly SlotRange[] | undefined => (id === 'a' ? [[0, 5000]] : undefined);
const lose = (names: string[]) => (t: TopologySnapshot) =>
  changed(t, Object.fromEntries(names.map((n) => [n, stopped])));

type Case = [
  what: string,
  change: ClusterChange,
  rules: string[],
  after?: (t: TopologySnapshot) => TopologySnapshot,
];
const CASES: Case[] = [
  ['slots of nobody, refused one by one', { slots: hole }, ['unassigned-slots']],
  ['slots of nobody', { slots: hole, state: 'fail' }, ['refuses-all', 'unassigned-slots']],
  [
    'one node that believes otherwise',
    { slots: (id, by) => (by === 'd' ? hole(id) : undefined) },
    ['views-differ'],
  ],
  [
    'an owner that gave up what others count as its own',
    { slots: (id, by) => (by === 'a' ? hole(id) : undefined) },
    ['unassigned-slots'],
  ],
  [
    'two owners',
    { slots: (id, by) => (by === 'c' && id === 'c' ? [[5000, 10_922]] : undefined) },
    ['two-owners'],
  ],
  ['equal epochs', { epoch: (id) => (id === 'c' ? 1 : undefined) }, ['equal-epochs']],
  [
    'a node nobody reaches',
    { peer: (p, by) => ({ ...p, linkConnected: p.id !== 'b' || by === 'b' }) },
    ['bus-unreachable'],
  ],
  [
    'two nodes that do not reach each other',
    { peer: (p, by) => ({ ...p, linkConnected: !(p.id === 'b' && by === 'd') }) },
    ['cut-peers'],
  ],
  [
    'a failed leftover',
    { more: [clusterPeer('z', { ip: '10.0.0.99', flags: ['slave', 'fail'] })] },
    ['leftovers'],
  ],
  [
    'a leftover without address',
    { more: [clusterPeer('z', { ip: '', port: 0, flags: ['slave', 'noaddr'] })] },
    ['leftovers'],
  ],
  [
    'a stopped replica that announces the address of its host',
    { peer: (p) => (p.id === 'b' ? { ...p, ip: '192.168.1.5', port: 7002, flags: ['slave', 'fail'] } : p) },
    [],
    (t) => changed(t, { n1: (n) => ({ ...stopped(n), otherAddresses: ['192.168.1.5:7002'] }) }),
  ],
  [
    'a master without replica',
    { peer: (p) => (p.id === 'd' ? { ...p, masterId: 'a' } : p) },
    ['bare-master'],
  ],
  [
    'an old master that has just become a replica, which the others have not heard yet',
    { peer: (p, by) => (p.id === 'd' && by !== 'd' ? { ...p, flags: ['master'], masterId: undefined } : p) },
    [],
  ],
  [
    'replicas spread unevenly',
    {
      more: [1, 2].map((i) => clusterPeer(`x${i}`, { flags: ['slave'], masterId: 'a', ip: `10.0.1.${i}` })),
    },
    ['uneven-replicas'],
  ],
  ['the majority is lost', {}, ['lost-majority'], lose(['n0', 'n2'])],
  ['a master and its replica are away', {}, ['owner-away'], lose(['n0', 'n1'])],
  [
    'a node that knows nobody',
    { peer: (p, by) => (by === 'b' && p.id !== 'b' ? undefined : p) },
    ['bare-master', 'not-in-cluster'].filter((r) => r === 'not-in-cluster'),
  ],
  [
    'a node of another cluster',
    {
      peer: (p, by) =>
        by === 'b' && p.id !== 'b'
          ? { ...p, id: `${p.id}9`, slots: [] }
          : by !== 'b' && p.id === 'b'
            ? undefined
            : p,
    },
    ['bare-master', 'not-in-cluster'],
  ],
  [
    'an address that drifted',
    { peer: (p, by) => (p.id === 'b' && by !== 'b' ? { ...p, ip: '10.0.9.9', linkConnected: false } : p) },
    ['drifted-address'],
  ],
  [
    'the loopback address, for all servers of one container',
    { peer: (p) => ({ ...p, ip: '127.0.0.1' }) },
    [],
    (t) => ({ ...t, nodes: t.nodes.map((n) => ({ ...n, container: { ...requireContainer(n), id: 'c' } })) }),
  ],
  [
    'an address at which nobody answers',
    {},
    ['misannounced'],
    (t) =>
      changed(t, {
        n0: withEvidence({
          wrongAnnouncedAddress: { ip: '10.0.0.2', port: 6379, replyOrError: 'connect ECONNREFUSED' },
        }),
      }),
  ],
  [
    'a node with a copy of its master’s nodes.conf',
    {},
    ['same-node-id'],
    (t) => changed(t, { n1: (n) => ({ ...n, pollResult: t.nodes[0]?.pollResult ?? n.pollResult }) }),
  ],
  [
    'redirections that lead nowhere',
    {},
    ['unreachable-redirection'],
    (t) => ({ ...t, nodes: t.nodes.map(withEvidence({ isContainerAddressReachable: false })) }),
  ],
  [
    'a move that stands still',
    { open: { a: open('migrating', 'c'), c: open('importing', 'a') } },
    ['open-slots'],
  ],
];

test.each(CASES)('%s', (_, change, rules, after = (t) => t) => {
  expect(rulesOf(after(cluster(change)))).toEqual(rules);
});

test.each<[string, ClusterChange['open'], string, Record<string, typeof keys>?]>([
  [
    'moving',
    { a: open('migrating', 'c'), c: open('importing', 'a') },
    'The migration of slot 7 from n0 to n2 has stalled',
  ],
  [
    'elsewhere',
    { a: open('migrating', 'e'), c: open('importing', 'a') },
    'n2 is importing slot 7, but n0 is migrating it to a different node',
  ],
  ['only migrating', { a: open('migrating', 'c') }, 'n0 is migrating slot 7, but no node is importing it'],
  ['only importing', { c: open('importing', 'a') }, 'n2 is importing slot 7, but no node is migrating it'],
  [
    'several',
    { c: open('importing', 'a'), e: open('importing', 'a') },
    'Several nodes are importing slot 7: n2, n4',
  ],
  [
    'several with keys, which redis-cli gives up on',
    { a: open('migrating', 'c'), c: open('importing', 'a'), e: open('importing', 'a') },
    'Several nodes are importing slot 7 and already hold keys: n2, n4',
    { n2: keys },
  ],
  [
    'a non-owner gives away',
    { c: open('migrating', 'e') },
    'n2 is migrating slot 7, which it does not own',
    { n2: keys },
  ],
])('an open slot gets one finding that describes its state: %s', (_, opened, sentence, more = {}) => {
  expect(saidOf(changed(cluster({ open: opened ?? {} }), more))).toEqual([sentence]);
});

test('what a replica repeats of its master’s open slots is not counted twice', () => {
  const repeated = {
    a: open('migrating', 'c'),
    b: open('migrating', 'c'),
    c: open('importing', 'a'),
    d: open('importing', 'a'),
  };
  expect(saidOf(cluster({ open: repeated }))).toEqual(['The migration of slot 7 from n0 to n2 has stalled']);
});

test('a finding’s remedy has the slots or replicas that its repair needs', () => {
  const [found] = evaluateRulesWithoutDelay(cluster({ slots: hole }), 1000);
  expect(found?.remedy).toEqual({ kind: 'action', repair: { kind: 'coverSlots', slots: [[5001, 5460]] } });
  const [lost] = evaluateRulesWithoutDelay(lose(['n0', 'n2'])(cluster()), 1000);
  expect(lost?.remedy).toEqual({ kind: 'action', repair: { kind: 'takeOver', replicas: ['t/n1', 't/n3'] } });
});

const remedyOf = (t: TopologySnapshot, rule: string) =>
  evaluateRulesWithoutDelay(t, 1000).find((f) => f.rule === rule)?.remedy;

test('causes are listed before their effects', () => {
  expect(evaluateRulesWithoutDelay(cluster({ slots: hole, state: 'fail' }), 1000).map((f) => f.rule)).toEqual(
    ['unassigned-slots', 'refuses-all'],
  );
  const away = lose(['n0', 'n1'])(cluster({ state: 'fail' }));
  expect(evaluateRulesWithoutDelay(away, 1000).map((f) => f.rule)).toEqual(['owner-away', 'refuses-all']);
});

/** n0 was killed, and n1 took its slots over. */
const failedOver = (): TopologySnapshot => {
  const heir = (by: string) => (p: ClusterPeer) => {
    if (p.id === 'a') return { ...p, flags: ['master', 'fail'], slots: [] };
    if (p.id !== 'b') return p;
    const flags = [...(by === 'b' ? ['myself'] : []), 'master'];
    return { ...p, flags, masterId: undefined, slots: [[0, 5460]] as const };
  };
  const t = cluster({ peer: (p, by) => heir(by)(p) });
  return changed(t, {
    n0: stopped,
    n1: (n) =>
      n.pollResult.kind === 'data' ? { ...n, pollResult: { ...master(100, [], n.pollResult.cluster) } } : n,
  });
};

test('for a master without a replica, the remedy starts its stopped node, or else advises adding a replica', () => {
  expect(remedyOf(failedOver(), 'bare-master')).toEqual({
    kind: 'action',
    repair: { kind: 'startNodes', nodes: ['t/n0'] },
  });
  const gone = { ...failedOver(), nodes: failedOver().nodes.filter((n) => n.name !== 'n0') };
  const remedy = remedyOf(gone, 'bare-master');
  // Attaching one would be refused: no node is idle, and no master has two.
  expect(remedy?.kind === 'advice' && render(remedy.text)).toContain('Add Replica…');
});

test('a repair that would be refused is not offered', () => {
  const t = changed(cluster(), { n0: stopped, n1: stopped, n2: stopped, n3: stopped });
  expect(remedyOf(t, 'lost-majority')).toEqual({
    kind: 'action',
    repair: { kind: 'startNodes', nodes: ['t/n0', 't/n2'] },
  });
  const uneven = changed(cluster({ slots: hole }), { n2: stopped, n3: stopped });
  const remedy = remedyOf(uneven, 'unassigned-slots');
  expect(remedy?.kind === 'advice' && render(remedy.text)).toMatch(
    /^n0 reports that .*\. First start that node/,
  );
});

test('keys in unassigned slots are reported', () => {
  const t = changed(cluster({ slots: hole }), {
    n2: withEvidence({ keysInUnassignedOrOpenSlots: [{ slot: 5002, keys: 4 }] }),
  });
  const [found] = evaluateRulesWithoutDelay(t, 1000);
  expect(saidOf(t)).toEqual(['460 slots are unassigned, and some contain keys: 5001–5460']);
  expect(found?.evidence).toContainEqual({ node: 'n2', content: '(keys in slot 5002: 4)' });
});

test('a node that announces an address is not called drifted', () => {
  const drifted = cluster({ peer: (p, by) => (p.id === 'b' && by !== 'b' ? { ...p, ip: '10.0.9.9' } : p) });
  const announced = evidence({ config: { ...config, announceIp: '10.0.9.9' } });
  expect(rulesOf(changed(drifted, { n1: (n) => ({ ...n, evidence: announced }) }))).toEqual([]);
});

test('a master whose predecessor is a pod that is down waits for that pod, not for a new replica', () => {
  const replaced = cluster({
    peer: (p) =>
      p.id === 'd' ? { ...p, flags: ['master', 'fail'], masterId: undefined, ip: '10.9.9.9' } : p,
  });
  const pod = { state: 'running' } as NonNullable<NodeSnapshot['pod']>;
  const answer = { kind: 'unreachable', since: 1, reason: 'refused', cause: 'refused' } as const;
  const down = changed(replaced, { n3: (n) => ({ ...n, pod, pollResult: answer }) });
  const [bare] = masterWithoutReplicaRule.find(down);
  expect(bare?.remedy.kind === 'advice' && render(bare.remedy.text)).toMatch(/^Get n3 running first/);
});
