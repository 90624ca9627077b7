import { afterAll, expect, test } from 'vitest';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { docker } from '../../../fixtures/docker-command';
import { Fixture, node, work } from '../../../fixtures/fixture';

/** Verify where not everybody is there; test/engine/diagnosis/findings/cluster.test.ts has the same of a cluster. */
const fixture = new Fixture();
afterAll(() => fixture.dispose());

const ONLY = ' (only responding nodes were checked)';
const table = async (id: string) =>
  new Map(
    (await verifyTopology({ monitor: fixture.monitor, operation: work() }, id)).map((c) => [
      render(c.what),
      c,
    ]),
  );
const outcomes = async (id: string) =>
  [...(await table(id))].map(([what, { outcome }]) => `${outcome}: ${what.replace(ONLY, ' …')}`);

test('Verify fails the right checks for a stopped replica and a frozen sentinel, and then for a stopped master', async () => {
  const spec = await fixture.spec('sentinel', 'redis:8.0', { downAfterMs: 60_000 });
  const { id, nodes } = await fixture.create(spec);
  const [master, gone, stays] = nodes.filter((n) => n.intendedRole !== 'sentinel') as [
    NodeSnapshot,
    NodeSnapshot,
    NodeSnapshot,
  ];
  const silent = node(fixture.get(id), (n) => n.intendedRole === 'sentinel');
  await docker('stop', '-t', '1', requireContainer(gone).name);
  await docker('kill', '-s', 'STOP', requireContainer(silent).name);
  try {
    const checks = await table(id);
    expect([...checks].map(([what, { outcome }]) => `${outcome}: ${what.replace(ONLY, ' …')}`)).toEqual([
      'failed: All 6 nodes are running',
      'failed: All running nodes respond',
      'passed: Exactly one node is master …',
      `passed: Every replica is connected to ${master.name} …`,
      `passed: A key written on ${master.name} can be read on its replica …`,
      `passed: Every sentinel monitors “${spec.name}” at ${master.container?.ip}:${master.port} …`,
      'passed: Every sentinel knows 2 replicas and 2 other sentinels …',
      'passed: Every sentinel can reach a quorum …',
      'passed: Every sentinel can save its configuration …',
    ]);
    expect(checks.get('All 6 nodes are running')?.evidence).toContainEqual(
      expect.stringMatching(`^${requireContainer(gone).name}: Exited`),
    );
    expect(checks.get('All running nodes respond')?.evidence).toContainEqual(
      expect.stringMatching(`^${silent.name}: (?!PONG)`),
    );
    const [, linked] = [...checks.values()].slice(2);
    expect(linked?.evidence.at(-1)).toBe(`not asked: ${gone.name}, ${silent.name}`);
    expect(linked?.evidence[0]).toContain(`${stays.name}: slave of`);
  } finally {
    await docker('kill', '-s', 'CONT', requireContainer(silent).name);
  }
  await docker('stop', '-t', '1', requireContainer(master).name);
  expect((await outcomes(id)).slice(0, 4)).toEqual([
    'failed: All 6 nodes are running',
    'passed: All running nodes respond',
    'failed: Exactly one node is master …',
    'passed: Every sentinel knows 2 replicas and 2 other sentinels …',
  ]);
});
