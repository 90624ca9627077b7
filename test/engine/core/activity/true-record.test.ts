import { setTimeout as sleep } from 'node:timers/promises';
import Dockerode from 'dockerode';
import { expect, onTestFinished, vi } from 'vitest';
import { readLogTail } from '../../../../src/core/docker/containers/logs';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import { parseServerLog } from '../../../../src/core/model/parse/parse-log';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { failOver, proposeFailover } from '../../../../src/topologies/failover/failover';
import { runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { AppFixture } from '../../../fixtures/app-fixture';
import { succeed } from '../../../fixtures/command-line';
import { node, quickFailover, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { type Fact, leftOpen, listedAfterEffects, misplaced, misreported, printed } from './true-record';

const lab = new AppFixture();
const { app } = lab;

/** Enough for a split vote and for TILT mode on a busy machine, ms. */
const PATIENCE_MS = 180_000;

const SETTINGS: Readonly<Record<TopologyShape, Partial<Spec>>> = {
  replication: {},
  sentinel: quickFailover(3000),
  cluster: { nodeTimeoutMs: 2000 },
};

type Place = 'window' | 'command line';

interface Move {
  readonly action: 'failover' | 'kill' | 'pause';
  readonly role: 'master' | 'replica';
  readonly place: Place;
}

const MOVES: readonly Move[] = (['window', 'command line'] as const).flatMap((place): Move[] => [
  { action: 'failover', role: 'replica', place },
  { action: 'kill', role: 'master', place },
  { action: 'pause', role: 'master', place },
  { action: 'kill', role: 'replica', place },
  { action: 'pause', role: 'replica', place },
]);

/** Chooses the same for the same seed. */
function chooser(seed: number): <T>(from: readonly T[]) => T {
  let state = seed;
  return (from) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    const chosen = from[(state >>> 16) % from.length];
    if (chosen === undefined) throw new Error('nothing to choose from');
    return chosen;
  };
}

async function act(
  name: 'kill' | 'pause' | 'start' | 'unpause',
  id: string,
  victim: NodeSnapshot,
  place: Place,
): Promise<void> {
  const topology = lab.get(id);
  if (place === 'command line') await succeed(name, id, victim.name);
  else
    await runNodeAction(
      app,
      name,
      [{ node: node(topology, (one) => one.id === victim.id), topology }],
      work(),
    );
}

async function promote(id: string, replica: NodeSnapshot, place: Place): Promise<void> {
  if (place === 'command line') await succeed('failover', id, replica.name, '--yes');
  else await proposeFailover(app, lab.get(id), { node: replica.name, mayPromote: true }).run(work());
}

/** Makes the window stand still, as on a busy machine. What arrives meanwhile is read in any order. */
const standStill = (ms: number): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

/** Longer than the servers need for a failover, ms. */
const LATE_ANSWER_MS = 6000;

/** Makes the engine act at once but answer this window late, as on a busy machine, until the test ends. */
function slowDownEngine(): void {
  const actions = Dockerode.Container.prototype as unknown as Record<
    'kill' | 'start' | 'pause' | 'unpause',
    (...args: unknown[]) => Promise<unknown>
  >;
  for (const name of ['kill', 'start', 'pause', 'unpause'] as const) {
    const original = actions[name];
    const spy = vi.spyOn(actions, name).mockImplementation(async function (this: unknown, ...args) {
      const answer = await original.apply(this, args);
      await sleep(LATE_ANSWER_MS);
      return answer;
    });
    onTestFinished(() => spy.mockRestore());
  }
}

const isHealthy = (topology: TopologySnapshot): boolean => topologyHealth(topology).level === 'ok';

async function play(id: string, { action, role, place }: Move, choose: ReturnType<typeof chooser>) {
  const { nodes, shape } = await lab.monitor.queryNodesOrThrow(id, { retry: true });
  const victim = choose(nodes.filter((one) => observedRole(one) === role));
  const others = nodes.filter((one) => one !== victim && one.shard === victim.shard);
  if (action === 'failover') {
    if (place === 'window') await failOver(app, lab.get(id), victim.id, work());
    else await succeed('failover', id, victim.name);
    return;
  }
  await act(action, id, victim, place);
  // Reads the command line's entry now, and not at a random time within the next seconds.
  await app.engineSessions.main.flush();
  if (role === 'master' && shape === 'replication') await promote(id, choose(others), place);
  else standStill(choose([0, 2500, 5000]));
  if (role === 'master')
    await lab.see(id, 'a new master', PATIENCE_MS, (now) =>
      now.nodes.some((one) => others.some((other) => other.id === one.id) && observedRole(one) === 'master'),
    );
  await act(action === 'kill' ? 'start' : 'unpause', id, victim, choose(['window', 'command line'] as const));
}

async function logsOf({ nodes }: TopologySnapshot): Promise<Fact[]> {
  const facts: Fact[] = [];
  for (const one of nodes) {
    const lines = (await readLogTail(await lab.engine(), requireContainer(one).id, 10_000)).split('\n');
    for (const { at = 0, message } of lines.flatMap((line) => parseServerLog(line)))
      facts.push({ node: one.name, at, message });
  }
  return facts;
}

testRows<[TopologyShape, number, number]>([
  ['sentinel', 11, 1],
  ['cluster', 4, 1],
  ['replication', 12, 2],
  forRelease(['sentinel', 2, 10]),
  forRelease(['sentinel', 3, 10]),
  forRelease(['cluster', 2, 10]),
  forRelease(['cluster', 3, 10]),
  forRelease(['replication', 2, 10]),
  forRelease(['replication', 3, 10]),
])(
  '%s, seed %i: the activity agrees with the logs after %i random moves, the command line’s kill and failover, and a kill on a slow engine',
  async (shape, seed, count) => {
    const { id } = await lab.create(await lab.spec(shape, 'redis:8.0', SETTINGS[shape]));
    const settled = () => lab.see(id, 'healthy', PATIENCE_MS, isHealthy);
    await settled();
    for (const sentinel of lab.get(id).nodes.filter(({ intendedRole: intended }) => intended === 'sentinel'))
      await expect
        .poll(() => lab.run(sentinel, 'CLIENT', 'LIST'), { timeout: PATIENCE_MS })
        .toMatch(/ psub=2/);
    const since = Date.now();
    const events: Fact[] = [];
    onTestFinished(
      lab.monitor.onEvent(({ topology, node: name = '', at, action }) => {
        if (topology === id) events.push({ node: name, at, message: action });
      }),
    );

    const choose = chooser(seed);
    const moves: Move[] = [];
    while (moves.length < count) moves.push(choose(MOVES.filter((move) => !moves.includes(move))));
    moves.push({ action: 'kill', role: 'master', place: 'command line' });
    const slowMove: Move = { action: 'kill', role: 'master', place: 'window' };
    moves.push({ action: 'failover', role: 'replica', place: 'command line' }, slowMove);
    for (const move of moves) {
      if (move === slowMove) slowDownEngine();
      await play(id, move, choose);
      await lab.monitor.queryNodesOrThrow(id, { relist: true });
      await settled();
    }

    const entries = () => app.activity.latestEntries(id, 2000).filter(({ at }) => at >= since);
    const faults = async (): Promise<string[]> => {
      await app.engineSessions.main.flush();
      const facts = [...events, ...(await logsOf(lab.get(id)))].filter(({ at }) => at >= since);
      facts.sort((a, b) => a.at - b.at);
      const found = [
        ...misplaced(entries(), facts),
        ...listedAfterEffects(entries()),
        ...leftOpen(entries()),
        ...misreported(entries(), facts),
      ];
      return found.length > 0 ? [...found, JSON.stringify(moves), printed(entries())] : [];
    };
    await expect.poll(faults, { timeout: 20_000, interval: 1000 }).toEqual([]);
    await removeTopology({ monitor: lab.monitor, operation: work() }, id);
  },
  1_200_000,
);
