import { expect, test } from 'vitest';
import { findingLines } from '../../../../src/cli/diagnosis/finding-lines';
import { nodeTableLines } from '../../../../src/cli/diagnosis/status-lines';
import { topologyHealthWithFindings } from '../../../../src/core/model/health/topology-health';
import type { NodeEvidence } from '../../../../src/core/model/observed/evidence/node-evidence';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render, text } from '../../../../src/core/model/text';
import { redisCliLineFor, showLogCommandLine } from '../../../../src/diagnosis/findings/next-step';
import {
  answering,
  changed,
  config,
  findingsOf,
  replication,
  replicaWith,
  sentinelSays,
  watched,
  withEvidence,
} from '../../../fixtures/offline/broken';
import { observed, topology } from '../../../fixtures/offline/observed';
import { readText } from '../../../fixtures/offline/project-files';

const headlineOf = (t: TopologySnapshot): string =>
  render(topologyHealthWithFindings(t, findingsOf(t)).sentence);

function adviceOf(t: TopologySnapshot): string {
  const remedy = findingsOf(t)[0]?.remedy;
  return remedy?.kind === 'advice' ? render(remedy.text) : '';
}

const unlinked = answering(replicaWith(0, { linkStatus: 'down', linkDownSeconds: 9 }));

test('no text hands the question back to the user', () => {
  const retired: string[] = JSON.parse(readText('test/unit/core/stored/retired-texts.json'));
  const texts = Object.keys(JSON.parse(readText('l10n/bundle.l10n.zh-cn.json'))).filter(
    (one) => !retired.includes(one),
  );
  const evasive =
    /\b(check|find out|work out|investigate|see|may say) why\b|\bcheck (its|their|the) logs?\b/i;
  expect(texts.length).toBeGreaterThan(1000);
  expect(texts.filter((one) => evasive.test(one))).toEqual([]);
});

test('if sentinels do not fail over, the advice says how far they got, what is ruled out, and what to run', () => {
  const silent = answering({ kind: 'unreachable', since: 1, reason: 'refused', cause: 'refused' });
  const sentinels = [3, 4, 5].map((n) => [
    `n${n}`,
    answering(sentinelSays(n, { flags: ['s_down', 'master'] })),
  ]);
  const t = changed(watched(), { n0: silent, n1: unlinked, n2: unlinked, ...Object.fromEntries(sentinels) });
  expect(adviceOf(t)).toBe(
    'Ruled out: too few sentinels, TILT mode. Each sentinel considers the master down on its own (s_down), but they have not reached agreement (o_down). Next, run: docker logs --tail 50 n3',
  );
});

test('for a link without a known cause, only what could be read is ruled out, and new errors are quoted', () => {
  const t = changed(replication(), {
    n0: withEvidence({ newErrorCounts: { rejected_connections: 4 } }),
    n1: unlinked,
  });
  expect(adviceOf(t)).toBe(
    'Ruled out: separate networks. Next, run: docker exec n1 redis-cli -h 10.0.0.2 -p 6379 PING',
  );
  expect(findingsOf(t)[0]?.evidence).toContainEqual({
    node: 'n0',
    content: '(rejected_connections has just risen by 4)',
  });
});

test('a finding on several nodes is said once, in the headline and below it', () => {
  const t = changed(replication(), { n1: unlinked, n2: unlinked });
  const said = 'n1 is not connected to its master 10.0.0.2:6379, although the master responds (likewise n2)';
  expect(headlineOf(t)).toBe(said);
  expect(findingLines(findingsOf(t), t).filter((line) => line.startsWith('✖'))).toEqual([`✖ ${said}`]);
});

test('a long cause is said once, and does not widen the table', () => {
  const cause = `no reply ${'x'.repeat(120)}`;
  const silent = (node: NodeSnapshot): NodeSnapshot => ({
    ...node,
    pollResult: { kind: 'unreachable', since: 1, reason: 'timeout', cause },
  });
  const t = changed(watched(), { n3: silent, n4: silent, n5: silent });
  const lines = nodeTableLines(t);
  expect(lines.pop()).toBe(`… n3, n4, n5: not responding: ${cause}`);
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(100);
  expect(headlineOf(t).split(cause)).toHaveLength(2);
});

test('the next command names the engine and the login with which we reach the node', () => {
  const docker = ['docker', '-H', 'unix:///run/other.sock'];
  const client = {
    docker,
    redisCliOptions: ['-p', '6379', '--user', 'ops'],
    user: 'ops',
    needsPassword: true,
  };
  const [node = expect.unreachable()] = changed(replication(), {
    n0: withEvidence({ cliAccess: client }),
  }).nodes;
  expect(redisCliLineFor(node, 'SLOWLOG', 'GET')).toBe(
    'docker -H unix:///run/other.sock exec -it n0 redis-cli -p 6379 --user ops --askpass SLOWLOG GET',
  );
  expect(showLogCommandLine(node)).toBe('docker -H unix:///run/other.sock logs --tail 50 n0');
});

test('why a finding matters is printed below it, once for all nodes, in lines that fit', () => {
  const t = changed(replication(), { n1: unlinked, n2: unlinked });
  const why = text('{0}', 'It matters. '.repeat(12).trim());
  const lines = findingLines(
    findingsOf(t).map((finding) => ({ ...finding, why })),
    t,
  );
  expect(lines.slice(2, 4)).toEqual([
    `  ${'It matters. '.repeat(8)}It`,
    `  matters.${' It matters.'.repeat(3)}`,
  ]);
  expect(lines.slice(4).join()).not.toContain('matters');
});

test.each<[string, string, Partial<NodeEvidence>, boolean]>([
  ['is open to everyone', '0.0.0.0', {}, true],
  ['is published on the loopback address', '127.0.0.1', {}, false],
  [
    'needs a password',
    '0.0.0.0',
    { config: { ...config, authRules: { defaultUserAccess: 'password', users: [] } } },
    false,
  ],
  ['is in protected mode', '0.0.0.0', { settings: { 'protected-mode': 'yes' } }, false],
  ['has unknown settings', '0.0.0.0', { config: undefined }, false],
])(
  'the port of a demoted master that %s is blamed only if anyone can connect to it',
  (_, publishedOn, more, isBlamed) => {
    const stray = replicaWith(9, { linkStatus: 'down', linkDownSeconds: -1 });
    const node = withEvidence({ startsAsMaster: true, ...more })(
      observed(0, stray, { container: { publishedHostIp: publishedOn } }),
    );
    const found =
      findingsOf(topology('replication', [node])).find(({ rule }) => rule === 'demoted-master') ??
      expect.unreachable();
    expect(/likely cause is its open port.*0\.0\.0\.0:6379.*Close the port/.test(render(found.why))).toBe(
      isBlamed,
    );
  },
);
