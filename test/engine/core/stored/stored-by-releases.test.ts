// What releases have stored on the engine since 1.3.0.
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { startTopologyInProcess } from '../../../../src/cli/library/start-topology';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { renderMarkdown } from '../../../../src/core/document';
import { allSentinelViews } from '../../../../src/core/model/health/node-health';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { masterChosenBySentinels, requireContainer } from '../../../../src/core/model/topology';
import { createHeadlessApplication } from '../../../../src/features';
import { transcriptOf } from '../../../../src/learn/console/transcript';
import { solveStepForLearner } from '../../../../src/learn/exercises/runner/runner';
import { createExerciseReport, listExerciseAttempts } from '../../../../src/learn/report/report-exercises';
import { deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { readTopology } from '../../../../src/topologies/find-topologies';
import { ByHand } from '../../../fixtures/by-hand';
import { cli, succeed } from '../../../fixtures/command-line';
import { Fixture, node, quickFailover, work } from '../../../fixtures/fixture';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { UserProject } from '../../../fixtures/user-project';
import { describeRows, forRelease, testRows } from '../../../fixtures/variants';
import { makeWith, type Release, type Wanted } from './make-with';

vi.setConfig({ testTimeout: 180_000 });

const fixture = new Fixture();
const app = createHeadlessApplication(fixture.monitor, 'an updated window', 'next');
afterAll(() => app.close());

/** Removes a topology and its backups after the test. */
function removeLater(name: string): void {
  onTestFinished(async () => {
    await cli('down', name);
    const engine = await fixture.engine();
    for (const { id, topology } of (await listBackups(engine)).completed)
      if (topology.name === name) await deleteBackup(engine, id);
  }, 60_000);
}

async function newSpec(shape: TopologyShape = 'replication', changes: Partial<Spec> = { replicas: 0 }) {
  const spec = await fixture.spec(shape, 'redis:8.0', changes);
  removeLater(spec.name);
  return spec;
}

/** The containers, volumes and networks that the engine has for a topology. */
const partsOf = (name: string): string[] =>
  [
    ['ps', '-a'],
    ['volume', 'ls'],
    ['network', 'ls'],
  ].flatMap((list) =>
    String(execFileSync('docker', [...list, '-q', '--filter', `label=redis-topology-lab.name=${name}`]))
      .split('\n')
      .filter(Boolean),
  );

describeRows<[Release]>([
  forRelease(['1.3.0']),
  forRelease(['1.4.0']),
  forRelease(['1.5.0']),
  forRelease(['1.6.0']),
  forRelease(['1.7.0']),
  forRelease(['1.8.0']),
  ['2.0.0'],
])('of %s', (release) => {
  const make = (wanted: Wanted) => makeWith(release, wanted);

  test('an exercise goes on at the same step, and keeps its transcript', {
    tags: ['release'],
  }, async () => {
    const exerciseSpec = await newSpec();
    const { progress, transcript = [] } = await make({ specs: [], exerciseSpec });
    const topology = await readTopology(app, exerciseSpec.name);
    expect([progress, topology.exercise]).toMatchObject(Array(2).fill({ shape: 'replication', done: 1 }));
    expect(transcript).not.toEqual([]);
    await solveStepForLearner(app, topology, work());
    expect((await readTopology(app, topology.name)).exercise?.done).toBe(2);
    const entries = await transcriptOf(fixture.monitor, topology.id).readExerciseEntries();
    expect(entries).toEqual(expect.arrayContaining([...transcript]));
    expect(entries.length).toBeGreaterThan(transcript.length);
    const own = (await listExerciseAttempts(app)).filter((one) => one.topology.id === topology.id);
    const report = renderMarkdown(await createExerciseReport(app, own, work()), (words) => render(words));
    for (const { node, line } of transcript) expect(report).toContain(`${node}> ${line}`);
    // Only since 1.7.0 does the first step store its evidence.
    if (['1.3.0', '1.4.0', '1.5.0', '1.6.0'].includes(release))
      expect(report).toMatch(/Not collected.*- Roles before the setup/s);
    else expect(report).toMatch(/Roles before the setup(.*?role:master\s+connected_slaves:0){3}/s);
  });

  /** Has the release leave a topology to the next run, and makes the same request today. */
  async function runAfter(agoMs: number): Promise<{ offered: string; taken: string }> {
    const options = { image: 'redis:8.0', replicas: 0, extraConfig: [`slowlog-max-len ${randomInt(1e9)}`] };
    const [offered = ''] = (await make({ specs: [], offers: [{ options, agoMs }] })).offered;
    removeLater(offered);
    expect(partsOf(offered)).not.toEqual([]);
    const redis = await startTopologyInProcess({ ...options, reuse: true });
    removeLater(redis.name);
    await redis.remove();
    return { offered, taken: redis.name };
  }

  test('an unused topology stays whole while it is on offer, whether or not a run takes it', {
    tags: ['release'],
  }, async () => {
    const { offered } = await runAfter(0);
    await succeed('verify', offered);
    await succeed('down', offered);
    expect(partsOf(offered)).toEqual([]);
  });

  test('an unused topology whose time is up is removed by the next run', async () => {
    const { offered, taken } = await runAfter(2 * 3_600_000);
    expect(taken).not.toBe(offered);
    expect(partsOf(offered)).toEqual([]);
  });

  test('the topology of a run that died is removed by the next run', { tags: ['release'] }, async () => {
    const options = { image: 'redis:8.0', replicas: 0 };
    const { abandoned = '' } = await make({ specs: [], abandons: options });
    removeLater(abandoned);
    expect(abandoned).not.toBe('');
    const afterRun = async (): Promise<string[]> => {
      await (await startTopologyInProcess(options)).remove();
      return partsOf(abandoned);
    };
    // Its lease has to lapse first.
    await expect.poll(afterRun, { timeout: 90_000 }).toEqual([]);
  });

  test('an interrupted restore is reported, and the backup that it names settles it', {
    tags: ['release'],
  }, async () => {
    const spec = await newSpec();
    const { name } = spec;
    await make({ specs: [spec], interruptsRestore: true });
    // It waits for the lock of the killed process to lapse.
    expect((await cli('status', name, '--json')).stdout).toContain('unfinished-restore');
    const { source, backup = '' } = (await readTopology(app, name)).unfinishedRestore ?? {};
    expect(source).toBe(name);
    await succeed('cli', name, 'FLUSHALL');
    await succeed('restore', name, backup, '--yes');
    expect(await succeed('cli', name, 'GET', 'b')).toContain('value of b');
    expect(await succeed('status', name, '--json')).not.toContain('unfinished-restore');
  });

  test('a topology of which only the volumes are left is rebuilt with its data', async () => {
    const spec = await newSpec();
    await make({ specs: [spec] });
    const { id, nodes } = await readTopology(app, spec.name);
    await succeed('stop', spec.name);
    execFileSync('docker', ['rm', ...nodes.map((node) => requireContainer(node).id)]);
    await succeed('start', spec.name, '--wait');
    expect(await readTopology(app, spec.name)).toMatchObject({ id, state: 'complete', spec });
    expect(await succeed('cli', spec.name, 'GET', 'b')).toContain('value of b');
  });

  test('the report of a drill keeps what it says about programs', { tags: ['release'] }, async () => {
    const { topologies } = await make({ specs: [await newSpec()], drills: true });
    const [{ id = '', activity = [] } = {}] = topologies;
    const reports = activity.flatMap(({ drill }) => drill ?? []);
    expect(reports).toMatchObject([{ programs: [{ name: 'worker', outcome: 'back', lostWrites: 0 }] }]);
    await fixture.monitor.relistTopologies();
    fixture.monitor.setViewing('dashboard', id);
    await expect
      .poll(() => app.activity.latestEntries(id, 200).flatMap(({ drill }) => drill ?? []), {
        timeout: 20_000,
      })
      .toEqual(reports);
  });
});

const volumesOf = (name: string): string =>
  String(execFileSync('docker', ['volume', 'ls', '-q', '-f', `label=redis-topology-lab.name=${name}`]));

const findingsOf = async (name: string): Promise<string[]> =>
  JSON.parse((await cli('status', name, '--json')).stdout).findings.map(({ kind }: { kind: string }) => kind);

const settingOf = async (at: NodeSnapshot, name: string) =>
  ((await fixture.run(at, 'CONFIG', 'GET', name)) as string[])[1];

describeRows<[Release]>([
  forRelease(['1.5.0']),
  forRelease(['1.6.0']),
  forRelease(['1.7.0']),
  forRelease(['1.8.0']),
  ['2.0.0'],
])('after an operation of %s', (release) => {
  const act = (...act: NonNullable<Wanted['act']>) => makeWith(release, { specs: [], act });

  async function make(shape: TopologyShape, changes: Partial<Spec>) {
    const spec = await newSpec(shape, changes);
    await makeWith(release, { specs: [spec] });
    return readTopology(app, spec.name);
  }

  async function withReplica(shape: TopologyShape) {
    const topology = await make(shape, shape === 'cluster' ? {} : { replicas: 1 });
    const replica = node(topology, (one) => one === replicasOf(topology)[0]);
    return { name: topology.name, master: headOf(topology), replica };
  }

  const getsLastWrite = (replica: NodeSnapshot, keys: unknown) =>
    expect.poll(() => fixture.run(replica, 'DBSIZE').catch(String), { timeout: 40_000 }).toBe(keys);

  testRows<[TopologyShape, string, string]>([
    ['sentinel', 'replica-priority', '7'],
    forRelease(['cluster', 'cluster-replica-no-failover', 'no']),
  ])(
    'a held replica (%s) is reported, and gets its %s back when the master starts',
    async (shape, setting, value) => {
      const { name, master, replica } = await withReplica(shape);
      await fixture.run(replica, 'CONFIG', 'SET', setting, value, 'masterauth', 'wrong');
      await fixture.run(replica, 'CLIENT', 'KILL', 'TYPE', 'master');
      await fixture.run(master, 'SET', '{b}last', 'write');
      const keys = await fixture.run(master, 'DBSIZE');
      await act('stop', name, master.id);
      await fixture.run(replica, 'CONFIG', 'SET', 'masterauth', '');
      expect(await settingOf(replica, setting)).not.toBe(value);
      expect(await findingsOf(name)).toContain('held-back');
      await succeed('start', name, '--wait');
      await getsLastWrite(replica, keys);
      expect(await settingOf(replica, setting)).toBe(value);
    },
  );

  test('a replica that starts without the last write of its stopped master is held back', {
    tags: ['release'],
  }, async () => {
    const { name, master, replica } = await withReplica('sentinel');
    await act('stop', name, replica.id);
    await fixture.run(master, 'SET', 'last', 'write');
    const keys = await fixture.run(master, 'DBSIZE');
    await act('stop', name, master.id);
    await succeed('start', name, replica.name);
    expect(await findingsOf(name)).toContain('held-back');
    await succeed('start', name, '--wait');
    await readTopology(app, name);
    await getsLastWrite(replica, keys);
    expect(await settingOf(replica, 'replica-priority')).toBe('100');
  });

  test('sentinels get back the timeout that an interrupted restart has raised', {
    tags: ['release'],
  }, async () => {
    const { name, master } = await withReplica('sentinel');
    const timeouts = async () =>
      allSentinelViews(await readTopology(app, name)).map(({ view }) => view.downAfterMs);
    const before = await timeouts();
    await act('dieInRestart', name, master.id);
    expect(await timeouts()).toEqual([120_001, 120_001, 120_001]);
    await succeed('start', name, '--wait');
    expect(await timeouts()).toEqual(before);
  });

  test('the backup of a key on both ends of an open slot restores the value that clients saw', {
    tags: ['release'],
  }, async () => {
    const topology = await make('cluster', { replicasPerMaster: 0 });
    const { name } = topology;
    const [owner, other] = [headOf(topology), node(topology, (one) => one === topology.nodes.at(-1))];
    const slot = String(await fixture.run(owner, 'CLUSTER', 'KEYSLOT', 'b'));
    await fixture.run(
      other,
      'CLUSTER',
      'SETSLOT',
      slot,
      'IMPORTING',
      String(await fixture.run(owner, 'CLUSTER', 'MYID')),
    );
    await (await fixture.monitor.connectionTo(other.id)).runAllSettled([['ASKING'], ['SET', 'b', 'hidden']]);
    expect(await fixture.run(other, 'CLUSTER', 'GETKEYSINSLOT', slot, '1')).toEqual(['b']);
    await succeed('remove-backup', name);
    await act('backUp', name);
    for (const one of [owner, other]) await fixture.run(one, 'FLUSHALL');
    await fixture.run(other, 'CLUSTER', 'SETSLOT', slot, 'STABLE');
    await succeed('restore', name, name, '--yes');
    expect(await fixture.run(owner, 'GET', 'b')).toBe('value of b');
  });

  test('the empty container of an interrupted repair is reported, and the old one keeps its data', {
    tags: ['release', 'docker'],
  }, async () => {
    const hand = new ByHand();
    onTestFinished(() => hand.dispose(), 60_000);
    const id = await hand.run('a', 'redis:8.0', 'redis-server', '--appendonly', 'yes');
    await hand.discover();
    await hand.cli('a', 'SET', 'b', 'kept');
    const { name } = hand.of('a');
    await act('dieInRecreation', id);
    await hand.docker('start', id);
    expect(await findingsOf(name)).toContain('set-aside');
    await succeed('repair', name, '--yes');
    expect(await hand.docker('ps', '-aq', '--no-trunc', '--filter', `name=${hand.prefix}`)).toBe(id);
    expect(await hand.cli('a', 'GET', 'b')).toBe('kept');
  });
});

describeRows<[Release]>([forRelease(['1.6.0']), forRelease(['1.7.0']), forRelease(['1.8.0']), ['2.0.0']])(
  'with the records of %s',
  (release) => {
    const act = (...act: NonNullable<Wanted['act']>) => makeWith(release, { specs: [], act });

    test('a replica whose newer data the user has given up starts without asking again', async () => {
      const spec = await newSpec('replication', { replicas: 1, persistence: 'rdb' });
      const { name } = spec;
      await makeWith(release, { specs: [spec] });
      const topology = await readTopology(app, name);
      const [master, replica] = [headOf(topology), node(topology, (one) => one === replicasOf(topology)[0])];
      await fixture.run(master, 'SAVE');
      await fixture.run(master, 'SET', 'last', 'write');
      await expect.poll(() => fixture.run(replica, 'GET', 'last')).toBe('write');
      await act('stop', name, replica.id);
      await succeed('kill', name, master.name);
      await act('startWithLoss', name, master.id);
      expect(volumesOf(name)).toContain('redis-topology-lab-consent-');

      expect(JSON.parse(await succeed('start', name, '--wait', '--json')).notes).toEqual([]);
      expect(await succeed('cli', name, '--node', replica.name, 'MGET', 'b', 'last')).toBe('value of b\n\n');
    });

    test('a stopped topology that was created elsewhere is started by its id', {
      tags: ['release', 'docker'],
    }, async () => {
      const project = await UserProject.create();
      await project.pair();
      await project.cli('a', 'SET', 'b', 'kept');
      const { id } = await project.look('a');
      await act('stopAll', id);
      expect(await project.docker('ps', '-q', '--filter', `name=${project.prefix}`)).toBe('');
      await succeed('start', id, '--wait');
      expect([await project.cli('a', 'GET', 'b'), await project.cli('b', 'GET', 'b')]).toEqual([
        'kept',
        'kept',
      ]);
    });
  },
);

describeRows<[Release]>([forRelease(['1.7.0']), forRelease(['1.8.0']), ['2.0.0']])(
  'with the notes of %s',
  (release) => {
    const act = (...act: NonNullable<Wanted['act']>) => makeWith(release, { specs: [], act });

    const backupsOf = async (name: string): Promise<string[]> =>
      (await listBackups(await fixture.engine())).completed
        .filter(({ topology }) => topology.name === name)
        .map(({ id }) => id);

    /** Without notices in their logs, only a note tells how far the append-only file of a stopped node goes. */
    async function quietPair(changes: Partial<Spec>) {
      const spec = await newSpec('sentinel', {
        replicas: 1,
        persistence: 'aof',
        extraConfig: ['loglevel warning'],
        ...changes,
      });
      await makeWith(release, { specs: [spec] });
      const topology = await readTopology(app, spec.name);
      const [master, replica] = [headOf(topology), node(topology, (one) => one === replicasOf(topology)[0])];
      await expect.poll(() => fixture.run(replica, 'GET', 'a')).toBe('value of a');
      return { name: spec.name, master, replica };
    }

    testRows<['stop' | 'kill']>([['kill'], forRelease(['stop'])])(
      'a master that was replaced after a %s starts without a backup, and its note goes with the topology',
      async (how) => {
        const { name, master, replica } = await quietPair(quickFailover(2000));
        const backups = await backupsOf(name);
        await act(how, name, master.id);
        expect(volumesOf(name)).toContain('redis-topology-lab-position-');
        await expect
          .poll(async () => masterChosenBySentinels(await readTopology(app, name))?.id, { timeout: 60_000 })
          .toBe(replica.id);
        // Their keys no longer show that the new master has all writes of the old one.
        await fixture.run(replica, 'SET', 'b', 'newer');

        await succeed('start', name, '--wait');
        expect(await backupsOf(name)).toEqual(backups);
        expect(await succeed('cli', name, '--node', master.name, 'GET', 'b')).toBe('newer\n');
        await succeed('down', name);
        expect(partsOf(name)).toEqual([]);
      },
    );

    test('sentinels that an interrupted start has left paused are reported, and go on with the new master', {
      tags: ['release'],
    }, async () => {
      const { name, master, replica } = await quietPair({ downAfterMs: 600_000 });
      await act('kill', name, master.id);
      await fixture.run(replica, 'REPLICAOF', 'NO', 'ONE');
      await fixture.run(replica, 'SET', 'b', 'newer');
      await act('dieInPause', name, replica.id);
      execFileSync('docker', ['start', requireContainer(master).id]);
      expect((await cli('status', name)).stdout).toContain('Topology Lab has paused');

      await succeed('start', name, '--wait');
      expect(masterChosenBySentinels(await readTopology(app, name))?.id).toBe(replica.id);
      expect(await succeed('cli', name, '--node', master.name, 'GET', 'b')).toBe('newer\n');
      expect(volumesOf(name)).not.toContain('redis-topology-lab-pause-');
    });
  },
);
