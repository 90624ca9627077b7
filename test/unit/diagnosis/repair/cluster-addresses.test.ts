import { expect, test } from 'vitest';
import { repairableFindings } from '../../../../src/core/model/rules/rule';
import type { ClusterPeer, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { requireContainer } from '../../../../src/core/model/topology';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import { findUnagreedRisk } from '../../../../src/diagnosis/repair-plans/repair-rounds';
import { formatStepCommands } from '../../../../src/diagnosis/repair-plans/repair-step';
import {
  answering,
  changed,
  cluster,
  config,
  evidence,
  findingsOf,
  inContainer,
  saidOf,
  withConfig,
  withEvidence,
} from '../../../fixtures/offline/broken';
import { master, view } from '../../../fixtures/offline/observed';

/** The commands of all repairs on offer. */
const commandsFor = (snapshot: TopologySnapshot): string[] =>
  repairableFindings(findingsOf(snapshot)).flatMap(({ remedy }) => {
    const planned = planRepair(remedy.repair, snapshot, new Map());
    const steps = planned.kind === 'repair' ? planned.steps : [];
    return steps.flatMap((step) =>
      formatStepCommands(step).map((command) => `${step.node.name}: ${command}`),
    );
  });

const withoutAddress = (peer: ClusterPeer): ClusterPeer => ({
  ...peer,
  ip: '',
  port: 0,
  flags: [...peer.flags, 'noaddr'],
  linkConnected: false,
});

test('a node that lists itself at its old address is met by another one', () => {
  const snapshot = cluster({ peer: (p, by) => (p.id === 'a' && by === 'a' ? { ...p, ip: '10.0.0.99' } : p) });
  expect(commandsFor(snapshot)).toEqual(['n1: CLUSTER MEET 10.0.0.2 6379']);
});

test('a node that has dropped the address of a peer meets it again', () => {
  const snapshot = cluster({ peer: (p, by) => (p.id === 'c' && by === 'e' ? withoutAddress(p) : p) });
  expect(commandsFor(snapshot)).toContain('n4: CLUSTER MEET 10.0.0.4 6381');
});

test('a node in a container of its own stops announcing 127.0.0.1', () => {
  const snapshot = changed(cluster({ peer: (p) => (p.id === 'c' ? { ...p, ip: '127.0.0.1' } : p) }), {
    n2: withConfig({ announceIp: '127.0.0.1', announceSettings: { 'cluster-announce-ip': '127.0.0.1' } }),
  });
  expect(commandsFor(snapshot)).toContain('n2: CONFIG SET cluster-announce-ip ""');
});

test('nodes that all announce a wrong address are corrected, then meet, and are checked only then', () => {
  const announcing = withConfig({
    announceIp: '127.0.0.1',
    announceSettings: { 'cluster-announce-ip': '127.0.0.1' },
  });
  const snapshot = changed(cluster({ peer: (p) => (p.id < 'd' ? { ...p, ip: '127.0.0.1' } : p) }), {
    n0: announcing,
    n1: announcing,
    n2: announcing,
  });
  const [finding, ...others] = repairableFindings(findingsOf(snapshot));
  const planned = finding && planRepair(finding.remedy.repair, snapshot, new Map());
  const steps = planned?.kind === 'repair' ? planned.steps : [];
  expect(others).toEqual([]);
  expect(
    steps.map((step) => [step.node.name, formatStepCommands(step)[0], step.until !== undefined]),
  ).toEqual([
    ['n0', 'CONFIG SET cluster-announce-ip ""', false],
    ['n1', 'CONFIG SET cluster-announce-ip ""', false],
    ['n2', 'CONFIG SET cluster-announce-ip ""', false],
    ['n0', 'CLUSTER MEET 10.0.0.3 6380', false],
    ['n1', 'CLUSTER MEET 10.0.0.4 6381', true],
  ]);
});

test('nodes that join a network together are checked once all have joined', () => {
  const snapshot = cluster();
  const nodes = snapshot.nodes.slice(0, 3).map(({ id }) => id);
  const planned = planRepair({ kind: 'joinNetwork', nodes, network: 'other' }, snapshot, new Map());
  expect(planned.kind === 'repair' && planned.steps.map(({ until }) => until !== undefined)).toEqual([
    false,
    false,
    true,
  ]);
});

test('a master without replicas that lost its nodes.conf is named, and left to the user', () => {
  const all = cluster({ peer: (p) => (p.id === 'f' ? undefined : p.id === 'e' ? withoutAddress(p) : p) });
  const snapshot = changed(
    { ...all, nodes: all.nodes.slice(0, 5) },
    { n4: answering(master(0, [], view('new', { new: [] }))) },
  );
  expect(saidOf(snapshot)[0]).toBe(
    'n4 started without its nodes.conf, so the cluster no longer recognizes it as the master of slots 10923–16383',
  );
  expect(commandsFor(snapshot)).toEqual([]);
});

test('meeting again is no new risk on a network in which addresses cannot be fixed', () => {
  const networks = [{ name: 'net', address: '10.0.0.2', isStatic: false }];
  const snapshot = changed(
    cluster({ peer: (p, by) => (p.id === 'a' && by === 'a' ? { ...p, ip: '10.0.0.99' } : p) }),
    { n0: inContainer({ networks }) },
  );
  const planned = planRepair({ kind: 'fixAddress', nodes: ['t/n0'] }, snapshot, new Map(), ['net']);
  expect(planned).toMatchObject({ repair: { kind: 'reintroduceNodes' }, sideEffects: [expect.anything()] });
  expect(planned.kind === 'repair' ? findUnagreedRisk(planned, []) : planned).toBeUndefined();
});

test.each([
  ['its own port', 6381, ['CONFIG SET cluster-announce-ip ""', 'CONFIG REWRITE']],
  ['a mapped port', 7000, ['CONFIG SET cluster-announce-ip ""', 'CONFIG SET cluster-announce-port 0']],
])('a node that announces an old address of the host keeps %s in its file', (_, port, commands) => {
  const ip = '192.168.1.9';
  const announced = { 'cluster-announce-ip': ip, 'cluster-announce-port': String(port) };
  const snapshot = changed(cluster({ peer: (p) => (p.id === 'c' ? { ...p, ip, port } : p) }), {
    n2: (node) => ({
      ...node,
      container: { ...requireContainer(node), publishedPort: port },
      evidence: evidence({
        config: { ...config, announceIp: ip, announceSettings: announced },
        wrongAnnouncedAddress: { ip, port, replyOrError: 'no reply' },
      }),
    }),
  });
  const planned = planRepair({ kind: 'correctAnnouncement', nodes: ['t/n2'] }, snapshot, new Map());
  expect(planned.kind === 'repair' && planned.steps.flatMap(formatStepCommands)).toEqual(commands);
  expect(planned).toMatchObject({ remarks: [{ args: ['n2'] }] });
});

test('a node is met at its own bus port, not at the one that it announces', () => {
  const announcing = cluster({
    peer: (p, by) => (p.id !== 'b' ? p : { ...p, busPort: 10_061, linkConnected: by === 'b' }),
  });
  const t = changed(announcing, { n1: withEvidence({ settings: { 'cluster-announce-bus-port': '10061' } }) });
  const planned = JSON.stringify(planRepair({ kind: 'reintroduceNodes', nodes: ['t/n1'] }, t, new Map()));
  expect(planned).toContain('["CLUSTER","MEET","10.0.0.3","6380"]');
});
