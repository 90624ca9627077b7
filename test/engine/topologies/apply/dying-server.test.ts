import { expect, onTestFinished, test } from 'vitest';
import { killContainer } from '../../../../src/core/docker/containers/containers';
import { Failure } from '../../../../src/core/model/failure';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import type { Text } from '../../../../src/core/model/text';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { proposeNodeAction } from '../../../../src/topologies/node-actions/propose-node-action';
import { ApplyFixture, only } from '../../../fixtures/apply-fixture';
import { deleteBackupsOf } from '../../../fixtures/backups';
import { isMaster } from '../../../fixtures/checked-data';
import { node, quickFailover, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { atNewPoint, EVERY_STEP } from './interrupt';

const fixture = new ApplyFixture();
const request = only({ image: 'redis:8.0', extraConfig: ['hz 20'] });
const roles = async () =>
  (await fixture.monitor.queryNodesOrThrow(fixture.id, { relist: true })).nodes.map(observedRole);

/** @returns the failure that the kill has caused, if any */
async function applyAndKill(
  role: string,
  when: (kill: () => void) => (step: Text) => void,
): Promise<Failure | undefined> {
  const engine = await fixture.engine();
  let killed: Promise<unknown> | undefined;
  const step = when(() => {
    const victim = node(fixture.get(fixture.id), (one) => isMaster(one) === (role === 'master'));
    killed ??= killContainer(engine, requireContainer(victim).id, 'SIGKILL');
  });
  try {
    await (await fixture.propose(request)).run({ ...work(), reportStep: step });
    return undefined;
  } catch (error) {
    if (!killed || !(error instanceof Failure)) throw error;
    return error;
  } finally {
    await killed;
  }
}

async function startAll(): Promise<void> {
  const topology = await fixture.monitor.queryNodesOrThrow(fixture.id, { relist: true });
  await (await proposeNodeAction(fixture.app, topology, 'start', [])).run(work());
  await expect.poll(roles, { timeout: 30_000 }).not.toContain(undefined);
}

async function expectUpgrade(
  shape: TopologyShape,
  size: Partial<Spec>,
  act: () => Promise<unknown>,
): Promise<void> {
  await fixture.begin(shape, 'redis:7.0', size);
  const created = fixture.get(fixture.id);
  onTestFinished(() => deleteBackupsOf(fixture.app, created));
  const expectKept = await fixture.fill(7);
  await act();
  expect(await fixture.propose(request)).toMatchObject({ hasChanges: false });
  expect(fixture.dataNodes.map(({ container }) => container?.image)).toEqual(['redis:8.0', 'redis:8.0']);
  expect(await fixture.setting('hz')).toEqual(['20', '20']);
  await expectKept();
}

testRows<[role: string, TopologyShape, steps: RegExp, leastKills: number, Partial<Spec>]>([
  ['master', 'replication', /^(Comparing|Failing over)/, 2, { replicas: 1 }],
  forRelease(['replica', 'replication', /^(Comparing|Failing over)/, 2, { replicas: 1 }]),
  forRelease(['master', 'replication', EVERY_STEP, 7, { replicas: 1 }]),
  forRelease(['replica', 'replication', EVERY_STEP, 7, { replicas: 1 }]),
  forRelease(['master', 'cluster', EVERY_STEP, 7, { masters: 1, replicasPerMaster: 1 }]),
])(
  'an upgrade keeps the data although the %s dies again and again (%s, at steps %s)',
  (role, shape, steps, leastKills, size) =>
    expectUpgrade(shape, size, async () => {
      const passed: string[] = [];
      for (let runs = 0; runs === passed.length; runs++) {
        const failure = await applyAndKill(role, (kill) =>
          atNewPoint(
            passed,
            (point) => {
              passed.push(point);
              kill();
            },
            steps,
          ),
        );
        expect(String(failure)).not.toMatch(/Timed out.*interrupted failover/);
        await startAll();
      }
      expect(passed.length).toBeGreaterThanOrEqual(leastKills);
    }),
  600_000,
);

test(
  'an upgrade is finished right after the return of a master that the sentinels have replaced',
  { tags: ['release'], timeout: 300_000 },
  () =>
    expectUpgrade('sentinel', { ...quickFailover(4000), replicas: 1, sentinels: 1, quorum: 1 }, async () => {
      const failure = await applyAndKill('master', (kill) => ({ key }) => {
        if (key.startsWith('Failing over')) kill();
      });
      expect(failure).toBeDefined();
      await expect.poll(roles, { timeout: 60_000 }).toEqual([undefined, 'master', 'sentinel']);
      await startAll();
      await fixture.apply(request);
    }),
);
