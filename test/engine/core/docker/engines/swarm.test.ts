// @module-tag release
// @module-tag docker
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { ActivityLogs } from '../../../../../src/core/activity/activity-logs';
import { MigrationRegistry } from '../../../../../src/core/activity/running-migrations';
import type { Application } from '../../../../../src/core/application';
import { resolveEngineEndpoint } from '../../../../../src/core/docker/endpoint';
import { listLeaseVolumes } from '../../../../../src/core/docker/volumes/volumes';
import { takeLease } from '../../../../../src/core/locks/lease';
import { slotOwners } from '../../../../../src/core/model/slots/slot-owners';
import type { IntendedRole, NodeSnapshot, TopologySnapshot } from '../../../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../../../src/core/model/spec';
import { render } from '../../../../../src/core/model/text';
import { observedRole, topologyStructure } from '../../../../../src/core/model/topology';
import { TopologyLocks } from '../../../../../src/core/sessions/topology-locks';
import { longestWaitMs } from '../../../../../src/drills/drill/drill-result';
import { executeDrill } from '../../../../../src/drills/drill/run-drill';
import { createHeadlessApplication } from '../../../../../src/features';
import { createBackup } from '../../../../../src/topologies/backup/create-backup';
import { restoreBackup } from '../../../../../src/topologies/backup/restore-backup';
import { tearDownTopology as removeInAnyCase } from '../../../../../src/topologies/create/create';
import { readExportBlueprint } from '../../../../../src/topologies/export/export';
import { generateShellScript } from '../../../../../src/topologies/export/shell-script';
import { runFailover } from '../../../../../src/topologies/failover/run-failover';
import { PartialRemovalFailure, removeTopology } from '../../../../../src/topologies/removal/remove-topology';
import { prepareNodeAddition } from '../../../../../src/topologies/scaling/add-nodes';
import { planNodeRemoval } from '../../../../../src/topologies/scaling/plan-removal';
import { growTopology, shrinkTopology } from '../../../../../src/topologies/scaling/scaling';
import { moveSlots } from '../../../../../src/topologies/slots/move-slots';
import { deleteBackupsOf } from '../../../../fixtures/backups';
import { cli } from '../../../../fixtures/command-line';
import { Fixture, work } from '../../../../fixtures/fixture';
import { Repairer } from '../../../../fixtures/repairer';
import { pathOf } from '../../../../fixtures/restore-path';
import { fill } from '../../../../fixtures/slot-data';
import { firstSlots, harm, master, moveOf, UNHARMED } from '../../../../fixtures/slot-moves';
import { testRows } from '../../../../fixtures/variants';
import { copyImage } from '../../../../lab/engines/docker-at';
import { Swarm } from '../../../../lab/engines/swarm';
import { run } from '../../../../lab/run';
import { testLog } from '../../../../lab/test-log';
import { ACTS } from '../../../topologies/data-safety/acts';

const IMAGE = 'redis:8.0';
const SETUP_MS = 240_000;

let swarm: Swarm;
let fixture: Fixture;
const config = mkdtempSync(join(tmpdir(), 'docker-config-'));
const endpoint = () =>
  resolveEngineEndpoint({ setting: 'swarm:machine-1', env: { DOCKER_CONFIG: config }, home: config });

beforeAll(async () => {
  swarm = await Swarm.make(3);
  // The other machines get it from this one.
  await copyImage(IMAGE, swarm.manager.host);
  await swarm.addContexts(config);
  fixture = new Fixture(testLog, { endpoint });
}, SETUP_MS);

afterAll(async () => {
  fixture?.monitor.dispose();
  await swarm?.dispose();
  rmSync(config, { recursive: true, force: true });
}, SETUP_MS);

test('one operation at a time has a lease, whatever machine it asks', async () => {
  const engine = await fixture.engine();
  const lease = await takeLease(engine, 'orders', 'first');
  const refused = takeLease(engine, 'orders', 'second').catch((error: unknown) => error);
  expect(await refused).toMatchObject({ name: 'LeaseTaken', holder: 'first' });
  await lease.assertHeld();
  await lease.release();
  await (await takeLease(engine, 'orders', 'second')).release();
  expect(await listLeaseVolumes(engine, 'orders')).toEqual([]);
}, 60_000);

const machinesOf = (nodes: readonly NodeSnapshot[]) =>
  nodes.map(({ container }) => container?.machine).sort();

const mastersOf = ({ nodes }: TopologySnapshot) => nodes.filter((node) => observedRole(node) === 'master');

/** Groups of three nodes, of which no two may share a machine. */
const TRIOS: Record<TopologyShape, readonly (readonly IntendedRole[])[]> = {
  replication: [['master', 'replica']],
  sentinel: [['master', 'replica'], ['sentinel']],
  cluster: [['master'], ['replica']],
};

testRows<[TopologyShape]>([['cluster'], ['replication'], ['sentinel']])(
  'a %s topology is spread over all machines, and fails over to another machine',
  async (shape) => {
    const made = await fixture.create(await fixture.spec(shape, IMAGE));
    expect(made.state).toBe('complete');
    for (const roles of TRIOS[shape]) {
      const trio = made.nodes.filter(({ intendedRole: intended }) => roles.includes(intended));
      expect(machinesOf(trio)).toEqual(['machine-1', 'machine-2', 'machine-3']);
    }
    await runFailover({ monitor: fixture.monitor, operation: work() }, made.id, master(made, 0).id);
    expect(machinesOf(mastersOf(fixture.get(made.id)))).not.toEqual(machinesOf(mastersOf(made)));
    await removeTopology({ monitor: fixture.monitor, operation: work() }, made.id);
    expect(await fixture.leftovers(made.id)).toEqual([]);
  },
  180_000,
);

test('every machine reports its address and its version of Docker', async () => {
  const facts = { address: expect.stringMatching(/^10\./), version: expect.stringMatching(/^\d+\./) };
  expect((await fixture.engine()).machineFacts).toMatchObject([facts, facts, facts]);
});

test('a firewall that blocks the network between machines is named, and nothing is left', async () => {
  const made = await fixture.create(await fixture.spec('replication', IMAGE, { replicas: 1 }));
  // Closing an application disposes of its monitor, which the other tests still need.
  const app = createHeadlessApplication(new Fixture(testLog, { endpoint }).monitor, 'this test', '1.1.0');
  await app.monitor.refresh();
  const reopen = await swarm.machines[2]?.closePort(4789);
  onTestFinished(() => reopen?.());
  const blocked = /^Containers on machine-\d cannot reach those on machine-\d: 10\.[\d.:]+ no response$/;
  const addition = await prepareNodeAddition(app.monitor, made.id, {
    kind: 'replica',
    masterId: master(made, 0).id,
  });
  await Promise.all([
    expect(growTopology(app, made, addition, work())).rejects.toThrow(blocked),
    expect(fixture.create(await fixture.spec('replication', IMAGE))).rejects.toThrow(blocked),
  ]);
  expect(await swarm.machines[2]?.docker('ps', '-aq')).toBe('');
  await removeTopology({ monitor: fixture.monitor, operation: work() }, made.id);
  await app.close();
}, 180_000);

test('clients feel drills that disconnect a master on another machine, which keeps its address', async () => {
  const made = await fixture.create(await fixture.spec('replication', IMAGE));
  const { id, container } = master(made, 0);
  for (const fault of ['cutOff', 'flaky'] as const) {
    const result = await executeDrill(fixture.monitor, made.id, id, fault, { ...work(), report() {} });
    expect(result, fault).toMatchObject({ felt: [{ lost: 0 }], trouble: undefined });
    expect(longestWaitMs(result.felt), fault).toBeGreaterThan(fault === 'cutOff' ? 3000 : 250);
    await fixture.monitor.refresh();
    expect(master(fixture.get(made.id), 0).container?.ip).toBe(container?.ip);
  }
  await removeTopology({ monitor: fixture.monitor, operation: work() }, made.id);
}, 240_000);

/** Runs the command line on the Swarm. */
function onSwarm(...args: string[]) {
  vi.stubEnv('DOCKER_CONFIG', config);
  onTestFinished(() => void vi.unstubAllEnvs());
  return cli(...args, '--engine', 'swarm:machine-1');
}

async function succeeds(...args: string[]): Promise<void> {
  const { code, stderr } = await onSwarm(...args);
  // A command that takes 15 seconds says what it is doing, which is no warning.
  const warnings = stderr.replace(/^… Still working after .*\n/gm, '');
  expect({ code, warnings }).toEqual({ code: 0, warnings: '' });
}

test('the command line creates a topology on all machines, and its exported script runs on one', async () => {
  await succeeds('up', 'orders', '--shape', 'replication', '--image', IMAGE);
  const again = await onSwarm('up', 'orders', '--encrypt-network');
  expect(again).toMatchObject({ code: 1, stderr: expect.stringContaining('its network is not encrypted') });
  await succeeds('failover', 'orders');
  await succeeds('status', 'orders');
  await fixture.monitor.refresh();
  const made = fixture.get(fixture.monitor.store.topologies.find(({ name }) => name === 'orders')?.id ?? '');
  expect(machinesOf(made.nodes)).toEqual(['machine-1', 'machine-2', 'machine-3']);
  const blueprint = await readExportBlueprint(fixture.monitor, made.id, work().signal, 'script');
  await succeeds('down', 'orders');
  expect(await fixture.leftovers(made.id)).toEqual([]);
  const options = { env: { ...process.env, DOCKER_HOST: swarm.manager.host }, timeoutMs: 60_000 };
  await run('sh', ['-c', generateShellScript(blueprint, render)], options);
  const { name = '', port } = blueprint.nodes.find(({ role }) => role === 'master') ?? {};
  const info = () => run('docker', ['exec', name, 'redis-cli', '-p', String(port), 'INFO'], options);
  await expect.poll(info, { timeout: 20_000 }).toContain('connected_slaves:2');
  await run('docker', ['rm', '-f', ...blueprint.nodes.map((node) => node.name)], options);
  await run('docker', ['network', 'rm', blueprint.name], options);
}, 180_000);

test('an encrypted network uses IPsec; where the kernel lacks it, nothing is created', async () => {
  const up = ['up', 'secret', '--shape', 'replication', '--image', IMAGE, '--encrypt-network'];
  if (await swarm.hasIpsec()) {
    await succeeds(...up);
    for (const machine of swarm.machines) expect(await machine.encryptedPackets()).toBeGreaterThan(0);
    await succeeds('down', 'secret');
  } else {
    expect(await onSwarm(...up)).toMatchObject({ code: 1, stderr: expect.stringContaining('support IPsec') });
  }
  for (const machine of swarm.machines) expect(await machine.docker('ps', '-aq')).toBe('');
}, 180_000);

test('the replica of a removed master follows a master on another machine', async () => {
  const made = await fixture.create(await fixture.spec('cluster', IMAGE));
  const gone = master(made, 0).name;
  await succeeds('remove-node', made.name, gone, '--way', '2', '--yes');
  await fixture.monitor.refresh();
  const { shards } = topologyStructure(fixture.get(made.id));
  expect(shards.map(({ replicas }) => replicas.length).sort()).toEqual([1, 2]);
  for (const shard of shards)
    expect(machinesOf(shard.replicas)).not.toContain(shard.master?.container?.machine);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, made.id);
}, 180_000);

test('a machine that falls silent is one event within seconds; what is removed meanwhile is gone when it is back', async () => {
  const { id } = await fixture.create(await fixture.spec('replication', IMAGE));
  const activityLogs = new ActivityLogs(fixture.monitor);
  const events = () =>
    activityLogs.latestEntries(id, 20).flatMap(({ kind, what }) => (kind === 'engine' ? render(what) : []));
  await fixture.see(id, 'all nodes respond', 10_000, ({ nodes }) =>
    nodes.every(({ pollResult }) => pollResult.kind === 'data'),
  );
  const machine = swarm.machines[1];
  await machine?.unplug();
  // Three seconds if the processors are free. Without asking the engine at once, it takes thirty.
  await fixture.see(id, 'the machine is away', 12_000, ({ nodes }) =>
    nodes.some(({ container }) => container?.isMachineUnreachable),
  );
  expect(events()).toEqual(['machine-2 is not responding: 1 replica']);
  await machine?.plugIn();
  await fixture.see(id, 'it is back', 60_000, ({ nodes }) =>
    nodes.every(({ pollResult }) => pollResult.kind === 'data'),
  );
  expect(events()).toEqual(['machine-2 is not responding: 1 replica', 'machine-2 is responding again']);

  await machine?.unplug();
  const app = { monitor: fixture.monitor, locks: new TopologyLocks(() => 'this test'), log: testLog };
  const removal = removeInAnyCase(app as unknown as Application, fixture.get(id), work());
  await expect(removal).rejects.toBeInstanceOf(PartialRemovalFailure);
  expect(machinesOf(fixture.get(id).nodes)).toEqual(['machine-2']);
  await machine?.plugIn();
  await expect.poll(() => fixture.leftovers(id), { timeout: 60_000 }).toEqual([]);
  activityLogs.dispose();
}, 240_000);

test('a cluster serves all slots while a machine is switched off, which then takes part again', async () => {
  const { id, nodes } = await fixture.create(await fixture.spec('cluster', IMAGE, { nodeTimeoutMs: 3000 }));
  const made = fixture.get(id);
  expect(machinesOf(mastersOf(made))).toEqual(['machine-1', 'machine-2', 'machine-3']);
  const [from, to] = [master(made, 0), master(made, 1)];
  const moves = [moveOf(from, to, firstSlots(from, 100))];
  const moved = await moveSlots(
    { monitor: fixture.monitor, operation: work() },
    new MigrationRegistry(),
    id,
    moves,
    { method: 'keyByKey' },
  );
  expect(moved).toMatchObject({ outcome: 'done', slotsMoved: 100 });

  const machine = swarm.machines[2];
  if (!machine) throw new Error('no machine');
  const lost = nodes.filter(({ container }) => container?.machine === machine.name).map((node) => node.id);
  await machine.fail();
  await fixture.see(id, 'all slots served by the other machines', 60_000, (now) => {
    const silent = now.nodes
      .filter(({ container }) => container?.isMachineUnreachable)
      .map((node) => node.id);
    return silent.join() === lost.join() && slotOwners(now).unservedCount === 0;
  });

  const repairer = new Repairer(fixture.monitor);
  const repairFinding = async (rule: string) => {
    const found = (await repairer.wrong(id)).find((one) => one.rule === rule);
    if (found?.remedy.kind !== 'action') throw new Error(`${rule} has no repair`);
    await repairer.repair(id, found.remedy.repair);
  };
  expect(await repairer.rules(id)).toContain('machine-away');
  // Who connects now knows from the managers that nodes may be missing.
  const late = new Fixture(testLog, { endpoint });
  await late.engine();
  const isMissing = ({ machinesDownAtConnect: unseenMachines }: TopologySnapshot) =>
    unseenMachines?.join() === machine.name;
  await late.see(id, `${machine.name} is missing`, 60_000, isMissing);

  await machine.recover();
  await late.see(id, 'it takes part', 60_000, ({ nodes }) => nodes.length === 6);
  late.monitor.dispose();
  const isBack = ({ nodes }: TopologySnapshot) =>
    nodes.every(({ container }) => !container?.isMachineUnreachable);
  await fixture.see(id, `${machine.name} is back`, 60_000, isBack);
  await repairFinding('machine-stopped');
  await fixture.see(id, 'its nodes are replicas', 60_000, (now) =>
    now.nodes.every(({ id, pollResult }) => {
      const facts = pollResult.kind === 'data' ? pollResult.replication : undefined;
      return facts?.role === 'replica'
        ? facts.linkStatus === 'up'
        : facts?.role === 'master' && !lost.includes(id);
    }),
  );
  // Another machine has two of the three masters now.
  await repairFinding('vital-machine');
  expect(machinesOf(mastersOf(fixture.get(id)))).toEqual(['machine-1', 'machine-2', 'machine-3']);
  repairer.dispose();

  const victim = mastersOf(fixture.get(id)).find(({ container }) => container?.machine === machine.name);
  const steps = { ...work(), report() {} };
  const result = await executeDrill(fixture.monitor, id, victim?.id ?? '', 'machine', steps);
  expect(result).toMatchObject({ rescue: { kind: 'failover' }, trouble: undefined });
  expect(result.masterAfter).not.toBe(victim?.name);
  expect(fixture.get(id).nodes.map(({ container }) => container?.state)).toEqual(Array(6).fill('running'));
  await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
  expect(await fixture.leftovers(id)).toEqual([]);
}, 500_000);

test('a cluster is backed up and restored, grows and shrinks, and keeps its keys when the only manager fails', async () => {
  const { id } = await fixture.create(await fixture.spec('cluster', IMAGE, { nodeTimeoutMs: 5000 }));
  const app = createHeadlessApplication(fixture.monitor, 'this test', '1.1.0');
  const now = async () => (await fixture.monitor.queryNodes(id)) ?? fixture.get(id);
  await fill(fixture.monitor, await now(), 1);
  await ACTS['is restored from a backup'](app, await now(), work());
  const loading = work();
  const backup = await createBackup(
    { monitor: fixture.monitor, operation: work() },
    id,
    `${fixture.get(id).name} loaded`,
  );
  await restoreBackup({ monitor: fixture.monitor, operation: loading }, backup, id, 0);
  expect(pathOf(loading)).toBe('snapshots');

  const addition = await prepareNodeAddition(app.monitor, (await now()).id, {
    kind: 'replica',
    masterId: master(await now(), 0).id,
  });
  await growTopology(app, await now(), addition, work());
  expect(machinesOf((await now()).nodes.filter(({ shard }) => shard === 0))).toEqual([
    'machine-1',
    'machine-2',
    'machine-3',
  ]);
  const removal = planNodeRemoval(await now(), `${id}/${addition.newNodes[0]?.name}`);
  const [plan] = removal.kind === 'cannot' ? [] : removal.plans;
  if (!plan) throw new Error('the new replica cannot be removed');
  await shrinkTopology(app, await now(), plan, work());

  await swarm.manager.fail();
  await fixture.see(id, 'all slots served by the other machines', 60_000, (t) => {
    const left = t.nodes.filter(({ container }) => !container?.isMachineUnreachable);
    return (
      left.length === 4 &&
      slotOwners(t).unservedCount === 0 &&
      left.every(({ pollResult }) => pollResult.kind === 'data' && pollResult.cluster?.state === 'ok')
    );
  });
  expect(await harm(fixture, id, 1)).toEqual(UNHARMED);
  await expect(removeInAnyCase(app, await now(), work())).rejects.toThrow('no working manager');

  await swarm.manager.recover();
  await fixture.see(id, 'the manager is back', 60_000, (t) =>
    t.nodes.every((n) => !n.container?.isMachineUnreachable),
  );
  await deleteBackupsOf(app, await now());
  await removeInAnyCase(app, await now(), work());
  expect(await fixture.leftovers(id)).toEqual([]);
  await app.close();
}, 500_000);
