import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { ActivityLogs } from '../../../../src/core/activity/activity-logs';
import type { Application } from '../../../../src/core/application';
import { killContainer } from '../../../../src/core/docker/containers/containers';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { Fault } from '../../../../src/core/model/observed/drill-report';
import type { ClientProgramImpact } from '../../../../src/core/model/observed/program-impact';
import type { Spec } from '../../../../src/core/model/spec';
import { topologyStructure } from '../../../../src/core/model/topology';
import { executeDrill } from '../../../../src/drills/drill/run-drill';
import {
  ConnectedProgramList,
  listConnectedPrograms,
} from '../../../../src/drills/programs/connected-programs';
import { ProgramObserver } from '../../../../src/drills/programs/observe-programs';
import { watchProgramsUntilNextFailure } from '../../../../src/drills/programs/programs';
import { planFailover } from '../../../../src/topologies/failover/plan-failover';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { ensureStockClients } from '../../../fixtures/client-programs';
import { cli } from '../../../fixtures/command-line';
import { quickFailover, work } from '../../../fixtures/fixture';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { endPrograms, expectSameTimes, startPrograms } from './run-program';

const { fixture, create } = topologiesPerTest();
endPrograms();

const ALL = { timeout: 180_000 };

const named = (all: readonly ClientProgramImpact[] = [], name: string) =>
  all.find((one) => one.name === name);

test('after a failover, a Sentinel client is seen on the new master, and one with a fixed address as gone', {
  tags: ['prefer-docker'],
}, async () => {
  const t = await create('sentinel', 'redis:8.0', { replicas: 1 });
  const plan = planFailover(t, undefined);
  if (plan.kind === 'cannot') throw new Error('no failover possible');
  const programs = await startPrograms(t, 'ioredis', 'ioredis-fixed');
  expect(
    (
      await listConnectedPrograms(
        fixture.monitor,
        t.nodes.filter(({ pollResult }) => pollResult.kind === 'data'),
      )
    )
      .map(({ name }) => name)
      .sort(),
  ).toEqual(['ioredis', 'ioredis-fixed']);
  const observer = new ProgramObserver(fixture.monitor, t.id);
  try {
    await observer.start();
    const at = Date.now();
    await runFailover({ monitor: fixture.monitor, operation: work() }, t.id, plan.to.id);
    // On a busy machine, programs pause by themselves, so it takes longer until a break is unusual.
    const isGone = () => named(observer.impactsSince(at), 'ioredis-fixed')?.outcome === 'gone';
    await expect.poll(isGone, { timeout: 30_000 }).toBe(true);
    const impacts = observer.impactsSince(at);
    expect(impacts.map(({ name }) => name)).toEqual(['ioredis-fixed', 'ioredis']);
    expect(named(impacts, 'ioredis')?.outcome).not.toBe('gone');
    expect(named(impacts, 'ioredis')?.node).toBe(plan.to.name);
    expect(named(impacts, 'ioredis-fixed')).toMatchObject({ outcome: 'gone', ending: 'refused' });
    expect(named(impacts, 'ioredis-fixed')?.refusals[0]?.code).toBe('READONLY');
    for (const program of programs) expectSameTimes(program, named(impacts, program.name), at);
  } finally {
    observer.stop();
  }
});

test(
  'a watch ends with the next failure, and the activity has what it meant for each program',
  ALL,
  async () => {
    const t = await create('sentinel', 'valkey/valkey:9.1', quickFailover(2000));
    const program = requireTopologyExists((await startPrograms(t, 'ioredis'))[0]);
    const { monitor } = fixture;
    const activity = new ActivityLogs(monitor);
    try {
      const app = { monitor, activity, log: monitor.log } as Application;
      const watching = watchProgramsUntilNextFailure(app, t, new AbortController().signal);
      // The failure comes well after the watch has begun, which looks back from when it notices one.
      await sleep(3000);
      const master = topologyStructure(t).shards[0]?.master;
      await killContainer(await fixture.engine(), master?.container?.id ?? '', 'SIGKILL');
      const report = await watching;
      const [impact] = report.programs;
      expect(impact).toMatchObject({ name: 'ioredis', outcome: 'back' });
      expect(impact?.node).not.toBe(master?.name);
      expectSameTimes(program, impact, report.at);
      expect(activity.latestEntries(t.id, 100).flatMap(({ programs }) => programs ?? [])).toEqual([report]);
    } finally {
      activity.dispose();
    }
  },
);

test('the list of programs shows who follows a failover, and who does not come back', {
  ...ALL,
  tags: ['release'],
}, async () => {
  const t = await create('sentinel', 'redis:8.6', quickFailover(2000));
  await startPrograms(t, 'ioredis', 'ioredis-fixed');
  const list = new ConnectedProgramList(fixture.monitor, () => {});
  const listed = async () => {
    list.update((await fixture.monitor.queryNodes(t.id)) ?? t);
    return list.current.map(({ name, connectionCountByNode: connections, goneAt }) => [
      name,
      goneAt ? 'gone' : Object.keys(connections).join(),
    ]);
  };
  const master = topologyStructure(t).shards[0]?.master;
  await expect.poll(listed, { interval: 500 }).toEqual([
    ['ioredis', master?.name],
    ['ioredis-fixed', master?.name],
  ]);
  await killContainer(await fixture.engine(), master?.container?.id ?? '', 'SIGKILL');
  const replicas = topologyStructure(t).shards[0]?.replicas.map(({ name }) => name) ?? [];
  await expect.poll(listed, { interval: 500, timeout: 60_000 }).toEqual([
    ['ioredis', expect.toBeOneOf(replicas)],
    ['ioredis-fixed', 'gone'],
  ]);
});

test('the command line reports on programs if it is asked to', { ...ALL, tags: ['release'] }, async () => {
  const t = await create('cluster', 'redis:8.0');
  await startPrograms(t, 'ioredis');
  const [first, second] = topologyStructure(t).shards.map(({ master }) => master?.name ?? '');
  const moved = await cli('reshard', t.name, '--slots', '50', '--to', second ?? '', '--programs', '--json');
  expect(JSON.parse(moved.stdout).programs).toMatchObject([
    { name: 'ioredis', outcome: expect.stringMatching(/^(unaffected|back)$/) },
  ]);
  await startPrograms(t, 'ioredis-fixed');
  const { stdout } = await cli('failover', t.name, first ?? '', '--programs');
  expect(stdout).toContain('ioredis-fixed did not come back.');
  expect(stdout).toContain('Use a cluster client.');
});

interface DrillPrograms {
  /** The programs that should come back. */
  readonly good: readonly string[];
  /** The programs with a usual mistake. */
  readonly bad: readonly string[];
  /** What else the report must say. */
  readonly details?: readonly Partial<ClientProgramImpact>[];
}

const JAVASCRIPT: DrillPrograms = {
  good: ['ioredis', 'node-redis'],
  bad: ['ioredis-fixed', 'node-redis-unhandled'],
  // The unhandled error has ended it.
  details: [{ name: 'node-redis-unhandled', ending: 'disconnected' }],
};
const PYTHON: DrillPrograms = { good: ['redis-py'], bad: ['redis-py-fixed'] };
const STUCK: DrillPrograms = {
  good: ['ioredis-timeout'],
  bad: ['ioredis-stuck'],
  details: [{ name: 'ioredis-stuck', ending: 'silent' }],
};
const BULLMQ: DrillPrograms = {
  good: ['bullmq'],
  bad: [],
  details: [{ name: `bull:${btoa('{b}')}`, outcome: 'back' }],
};

describe.each<[Spec['shape'], string, Fault, DrillPrograms]>([
  ['sentinel', 'redis:8.6', 'kill', JAVASCRIPT],
  ['sentinel', 'redis:8.0', 'kill', PYTHON],
  ['cluster', 'valkey/valkey:9.1', 'freeze', { good: JAVASCRIPT.good, bad: ['ioredis-fixed'] }],
  ['cluster', 'redis:7.0', 'kill', JAVASCRIPT],
  ['cluster', 'redis:8.0', 'kill', PYTHON],
  ['sentinel', 'valkey/valkey:8.1', 'kill', BULLMQ],
  ['cluster', 'redis:8.6', 'kill', BULLMQ],
  ['sentinel', 'redis:8.6', 'freeze', STUCK],
])('a drill on %s on %s (%s)', (shape, image, fault, kinds) => {
  test('reports which programs came back, when and where', { ...ALL, tags: ['release'] }, async () => {
    // With 1,000 ms, sentinels can fail over twice, because they connect to a new master up to a second late.
    const quick = shape === 'sentinel' ? quickFailover(2000) : { nodeTimeoutMs: 1000 };
    const t = await create(shape, image, quick as Partial<Spec>);
    if (kinds === PYTHON) await ensureStockClients();
    const good = await startPrograms(t, ...kinds.good);
    const bad = await startPrograms(t, ...kinds.bad);
    const master = topologyStructure(t).shards[0]?.master?.id ?? '';
    const { at, programs } = await executeDrill(fixture.monitor, t.id, master, fault, {
      ...work(),
      report: () => {},
    });
    for (const program of good) {
      expect(named(programs, program.name)?.outcome, program.name).toBe('back');
      expectSameTimes(program, named(programs, program.name), at);
    }
    for (const { name } of bad) expect(named(programs, name)?.outcome, name).toBe('gone');
    for (const { refusals } of programs ?? [])
      expect(new Set(refusals.map(({ node, code }) => node + code)).size).toBe(refusals.length);
    const { details = [] } = kinds;
    expect(details.map(({ name = '' }) => named(programs, name))).toMatchObject(details);
  });
});
