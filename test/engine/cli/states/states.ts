import { once } from 'node:events';
import { expect } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { defaultSpec, type Spec, type TopologyShape } from '../../../../src/core/model/spec';
import { findNodeByName, requireContainer } from '../../../../src/core/model/topology';
import { createHeadlessApplication } from '../../../../src/features';
import { specForExercise, startExercise } from '../../../../src/learn/exercises/exercise';
import { SETUP_EXERCISE_BY_SHAPE } from '../../../../src/learn/exercises/plan-of';
import { start } from '../../../fixtures/command-line';
import { work } from '../../../fixtures/fixture';
import { mustRun } from './in-process';
import type { Stage } from './stage';
import { docker, IMAGE, keysNamed, Subject } from './subject';
import type { StateName } from './table';

export interface State {
  /** The shapes that cells rotate through; by default all. Cells that change nothing share the first. */
  readonly shapes?: readonly [TopologyShape, ...TopologyShape[]];
  /** Commands whose outcome in the table holds for only one shape. */
  readonly shapeFor?: Readonly<Record<string, TopologyShape>>;
  /** How a refusal, a warning or a failed check names this state. */
  readonly reason?: RegExp;
  /** What a refusal advises if no command can help. */
  readonly advice?: RegExp;
  /** Whether a run has left it. Any change then makes it an ordinary topology. */
  readonly isTemporary?: true;
  reach(stage: Stage, shape: TopologyShape): Promise<Subject>;
}

async function withKeys(subject: Subject): Promise<Subject> {
  subject.keys = keysNamed('order');
  await subject.write(subject.keys);
  return subject;
}

async function healthy(stage: Stage, shape: TopologyShape): Promise<Subject> {
  const spec = await stage.spec(shape);
  return withKeys(new Subject(stage.fixture.monitor, spec, await stage.fixture.create(spec)));
}

/** A state that a healthy topology is brought into. */
const after =
  (change: (subject: Subject, stage: Stage) => Promise<unknown>): State['reach'] =>
  async (stage, shape) => {
    const subject = await healthy(stage, shape);
    await change(subject, stage);
    return subject;
  };

const lastReplica = (subject: Subject) =>
  requireContainer(findNodeByName(subject.created, subject.replica(-1)));

async function removeContainers({ created }: Subject): Promise<void> {
  await docker('rm', '-f', ...created.nodes.map((node) => requireContainer(node).id));
}

export async function createUntil(stage: Stage, spec: Spec, step: string): Promise<void> {
  const [, signal] = await once(await stage.startOther('create', step, JSON.stringify(spec)), 'exit');
  expect(signal).toBe('SIGKILL');
  await stage.afterKill(spec.name);
}

export async function killedAt(stage: Stage, spec: Spec, step: string): Promise<Subject> {
  await createUntil(stage, spec, step);
  return stage.find(spec);
}

/** Killed when there are volumes, but no container yet. creation.test.ts has the other early moments. */
async function killedEarly(stage: Stage, shape: TopologyShape): Promise<Subject> {
  const subject = await killedAt(stage, await stage.spec(shape, { replicas: 3 }), '(4 of');
  // The engine creates a volume just before its container, and no step lies between the two.
  const volumes = subject.created.nodes.map((node) => `${requireContainer(node).volumeName}`);
  const labels = await Promise.all(volumes.map((name) => docker('volume', 'inspect', name)));
  await removeContainers(subject);
  await docker('volume', 'rm', ...volumes);
  for (const [{ Name, Labels }] of labels.map((json) => JSON.parse(json))) {
    const options = Object.entries(Labels).flatMap(([key, value]) => ['--label', `${key}=${value}`]);
    await docker('volume', 'create', ...options, Name);
  }
  return subject;
}

/** The options of `run` that give a topology this spec. */
export const optionsFor = (spec: Spec): string[] =>
  Object.entries(spec).flatMap(([field, value]) => ['--set', `${field}=${JSON.stringify(value)}`]);

async function startRestore(subject: Subject, stage: Stage): Promise<void> {
  const { name } = await stage.backup();
  const worker = await stage.startOther('restore', 'Deleting the current data', subject.name, name);
  subject.worker = worker;
  const first = await Promise.race([
    once(requireTopologyExists(worker.stdout ?? undefined), 'data'),
    once(worker, 'exit'),
  ]);
  expect(String(first)).toBe('waiting\n');
}

/** Leaves a slot open, with one of its two keys on each side. */
async function moveHalf(subject: Subject): Promise<void> {
  const keys = ['{a}:moved', '{a}:left'] as const;
  await subject.write(keys);
  subject.keys = [...subject.keys, ...keys];
  const masters = await subject.withRole('master');
  const [from, to] = [requireTopologyExists(masters.at(-1)), requireTopologyExists(masters[0])];
  const slot = String(await subject.send(from, 'CLUSTER', 'KEYSLOT', keys[0]));
  const [source, target] = await Promise.all([from, to].map((node) => subject.send(node, 'CLUSTER', 'MYID')));
  await subject.send(to, 'CLUSTER', 'SETSLOT', slot, 'IMPORTING', String(source));
  await subject.send(from, 'CLUSTER', 'SETSLOT', slot, 'MIGRATING', String(target));
  await subject.send(from, 'MIGRATE', `${requireContainer(to).ip}`, String(to.port), keys[0], '0', '2500');
}

async function createdElsewhere(stage: Stage): Promise<Subject> {
  const { hand } = stage;
  const network = await hand.network('net');
  // A topology that another worker shares between its cells may still have the next block of ports.
  const { firstPort } = await stage.fixture.spec('replication', IMAGE);
  const [master, replica] = [String(firstPort), String(firstPort + 1)];
  const serve = (name: string, port: string, ...options: string[]) =>
    hand.run(
      name,
      ...['--network', network, '-p', `127.0.0.1:${port}:${port}`, IMAGE, 'redis-server', '--port', port],
      ...['--appendonly', 'yes', '--protected-mode', 'no', '--repl-diskless-sync-delay', '0', ...options],
    );
  await serve('a', master);
  await serve('b', replica, '--replicaof', await hand.ip('a'), master);
  await hand.until('in sync', async () => /link_status:up/.test(await hand.cli('b', '-p', replica, 'INFO')));
  await hand.discover();
  const found = hand.of('a');
  stage.own(found.name);
  const spec = { ...defaultSpec('replication', found.name, IMAGE), replicas: 1 } as Spec;
  return withKeys(new Subject(hand.monitor, spec, found));
}

export const STATES: Readonly<Record<StateName, State>> = {
  healthy: { shapes: ['sentinel', 'replication', 'cluster'], reach: healthy },
  stopped: {
    shapes: ['cluster', 'replication', 'sentinel'],
    reason: /stopped|exited/i,
    reach: after(({ name }) => mustRun('stop', name)),
  },
  'one node stopped': {
    shapes: ['replication', 'sentinel', 'cluster'],
    reason: /stopped|exited/i,
    reach: after((subject) => mustRun('stop', subject.name, subject.replica(-1))),
  },
  // Removing a node's volume is the documented way to give it up.
  'one node gone with its volume': {
    shapes: ['replication', 'sentinel', 'cluster'],
    reason: /no longer|gone|left|not responding/i,
    reach: after(async (subject) => {
      const { id, volumeName = '' } = lastReplica(subject);
      await docker('rm', '-f', id);
      await docker('volume', 'rm', volumeName);
    }),
  },
  'only volumes left': {
    shapes: ['replication', 'sentinel', 'cluster'],
    reason: /containers were removed|has no containers/,
    reach: after(async (subject) => {
      await removeContainers(subject);
      await docker('network', 'rm', subject.name);
    }),
  },
  'creation killed early': {
    shapes: ['sentinel', 'replication'],
    reason:
      /creation was (not|never) finished|containers (were removed|are missing)|has no containers|Only its network/,
    reach: killedEarly,
  },
  'creation killed late': {
    shapes: ['replication', 'sentinel', 'cluster'],
    reason: /creation was not finished/,
    reach: async (stage, shape) => killedAt(stage, await stage.spec(shape), 'Connecting'),
  },
  'left for reuse': {
    isTemporary: true,
    reason: /left for reuse/,
    shapes: ['replication', 'sentinel', 'cluster'],
    async reach(stage, shape) {
      const spec = await stage.spec(shape);
      await mustRun('run', '--reuse', ...optionsFor(spec), '--', process.execPath, '--version');
      return withKeys(await stage.find(spec));
    },
  },
  'left by a killed run': {
    isTemporary: true,
    shapes: ['replication', 'sentinel', 'cluster'],
    async reach(stage, shape) {
      const spec = await stage.spec(shape);
      const kill = 'process.kill(process.ppid, "SIGKILL")';
      const { code } = await start('run', ...optionsFor(spec), '--', process.execPath, '-e', kill).ended;
      expect(code).toBeUndefined();
      await stage.afterKill(spec.name);
      return withKeys(await stage.find(spec));
    },
  },
  'restore interrupted': {
    shapes: ['replication', 'sentinel', 'cluster'],
    reason: /restore or import of .* (has not finished|was interrupted)/,
    reach: after(async (subject, stage) => {
      await startRestore(subject, stage);
      await subject.killWorker();
      await stage.afterKill(subject.name);
    }),
  },
  'restore running in another process': {
    shapes: ['cluster', 'replication', 'sentinel'],
    reason: /is busy: Restoring data|during a restore/,
    advice: /Try again when (it|the restore) has finished/,
    reach: after(startRestore),
  },
  'slots half moved': {
    shapes: ['cluster'],
    reason: /open slots?|slots? (is|are) open|being (migrated|moved)|partly migrated|migration/i,
    reach: after(moveHalf),
  },
  'exercise in progress': {
    shapes: ['replication', 'sentinel', 'cluster'],
    // In the other shapes, no client can write yet. unfinished.test.ts checks those refusals.
    shapeFor: { drill: 'replication' },
    reason: /exercise/i,
    advice: /in VS Code/,
    async reach(stage, shape) {
      const { name, firstPort, ...ports } = await stage.spec(shape);
      const more = 'firstSentinelPort' in ports && { firstSentinelPort: ports.firstSentinelPort };
      const spec = {
        ...specForExercise(SETUP_EXERCISE_BY_SHAPE[shape], name, IMAGE),
        firstPort,
        ...more,
      } as Spec;
      await startExercise(createHeadlessApplication(stage.fixture.monitor, 'test', '0'), spec, work());
      return stage.find(spec);
    },
  },
  'created elsewhere': {
    shapes: ['replication'],
    reason: /not created by this extension|created elsewhere/,
    advice: /the tool that created/,
    reach: createdElsewhere,
  },
  'watched by address': {
    shapes: ['replication'],
    reason: /watched by address/,
    reach: after(async (subject) => {
      const { publishedPort } = requireContainer(
        requireTopologyExists((await subject.withRole('master'))[0]),
      );
      subject.argument = `redis://127.0.0.1:${publishedPort}`;
    }),
  },
  partitioned: {
    shapes: ['replication', 'sentinel', 'cluster'],
    reason: /partition/i,
    reach: after((subject) => mustRun('partition', subject.name, subject.replica(-1))),
  },
};
