import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterAll, test, vi } from 'vitest';
import { applicationOn } from '../../../src/app/application';
import { pauseContainer, unpauseContainer } from '../../../src/docker/containers';
import { Failure } from '../../../src/domain/failure';
import type { OperationContext } from '../../../src/domain/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../../src/domain/snapshot';
import type { Spec } from '../../../src/domain/spec';
import { containerOf } from '../../../src/domain/topology';
import { killNodes } from '../../../src/operations/lifecycle';
import { removeTopology } from '../../../src/operations/remove-topology';
import { deleteBackupsOf, putBack } from '../../fixtures/backups';
import { EngineRelay } from '../../fixtures/engine-relay';
import { Fixture, node, pollTopology, work } from '../../fixtures/fixture';
import { Repairer } from '../../fixtures/repairer';
import { headOf, replicasOf } from '../../fixtures/shards';
import { fill } from '../../fixtures/slot-data';
import { harm, master, UNHARMED } from '../../fixtures/slot-moves';
import type { Server } from '../../fixtures/variants';
import { recover } from '../../search/recover';
import { Writers } from '../../search/writers';
import { ACTS } from './acts';
import { type Moment, withFaultAt } from './moments';

/** Fills cells of the tables in README.md: who stops or stands still, at which step of which operation. */
const STILL_MS = 15_000;

/** In every slot of a cluster. */
const KEYS = 4;

const fixture = new Fixture();
const repairer = new Repairer(fixture.monitor);
const window = applicationOn(fixture.monitor, 'another window', '1.0.0');
afterAll(async () => {
  repairer.dispose();
  await fixture.dispose();
  window.sessions.dispose();
}, 60_000);

const WHO = {
  'the engine': () => undefined,
  'the master': headOf,
  'a replica': (t) => node(t, (n) => replicasOf(t).includes(n)),
  'the target': (t) => master(t, 1),
  'a sentinel': (t) => node(t, (n) => n.intended === 'sentinel'),
} satisfies Record<string, (t: TopologySnapshot) => NodeSnapshot | undefined>;

type Row = readonly [
  Spec['shape'],
  keyof typeof ACTS,
  keyof typeof WHO | 'the extension',
  'stops' | 'stands still',
  at: Moment,
  changes?: Partial<Spec>,
  image?: Server,
];

const SNAPSHOTS = { persistence: 'rdb' } as const;
const IN_MEMORY = { persistence: 'none' } as const;

/** For faults that come after a master was drained. Key by key, the drain alone takes minutes on a busy machine. */
const QUICK_DRAIN: Server = 'redis:8.6';

const ROWS: readonly Row[] = [
  ['replication', 'is restarted', 'the engine', 'stands still', 'as the restart begins', SNAPSHOTS],
  ['replication', 'is restarted', 'the engine', 'stops', 'as it is started', SNAPSHOTS],
  ['sentinel', 'is restarted', 'a sentinel', 'stands still', 'as the restart begins', SNAPSHOTS],
  ['replication', 'is restarted', 'the engine', 'stands still', 'before a replica takes over', IN_MEMORY],
  ['replication', 'is restarted', 'a replica', 'stands still', 'before a replica takes over', IN_MEMORY],
  ['sentinel', 'is restarted', 'a sentinel', 'stops', 'before a replica takes over', IN_MEMORY],
  [
    'replication',
    'has died and is started',
    'the engine',
    'stands still',
    'before a replica with more data takes over',
    SNAPSHOTS,
  ],
  ['replication', 'fails over', 'the engine', 'stands still', 'once the replica has caught up'],
  ['sentinel', 'fails over', 'the engine', 'stops', 'once the replica is master'],
  ['cluster', 'fails over', 'the engine', 'stands still', 'as the failover begins'],
  ['replication', 'has died and is replaced', 'the engine', 'stands still', 'as the promotion begins'],
  ['replication', 'has died and is replaced', 'a replica', 'stands still', 'as the promotion begins'],
  ['cluster', 'has died and is replaced', 'the engine', 'stands still', 'as the promotion begins'],
  ['cluster', 'has died and is replaced', 'a replica', 'stands still', 'as the promotion begins'],
  ['cluster', 'sends keys', 'the engine', 'stops', 'while keys move'],
  ['cluster', 'sends keys', 'the master', 'stands still', 'while keys move'],
  ['cluster', 'sends keys', 'the master', 'stops', 'while keys move'],
  ['cluster', 'sends keys', 'a replica', 'stands still', 'while keys move'],
  ['cluster', 'sends whole slots', 'the engine', 'stops', 'while slots move', {}, 'valkey/valkey:9.1'],
  ['cluster', 'sends whole slots', 'the master', 'stands still', 'while slots move', {}, 'valkey/valkey:9.1'],
  ['cluster', 'sends whole slots', 'the master', 'stops', 'while slots move', {}, 'valkey/valkey:9.1'],
  ['cluster', 'sends whole slots', 'the target', 'stands still', 'while slots move', {}, 'valkey/valkey:9.1'],
  ['cluster', 'sends whole slots', 'the target', 'stops', 'while slots move', {}, 'redis:8.6'],
  ['cluster', 'sends whole slots', 'a replica', 'stands still', 'while slots move', {}, 'redis:8.6'],
  ['cluster', 'is removed', 'the engine', 'stops', 'as it is stopped', {}, QUICK_DRAIN],
  ['cluster', 'takes slots back', 'the engine', 'stops', 'while keys move'],
  ['cluster', 'takes slots back', 'the master', 'stands still', 'while keys move'],
  ['cluster', 'takes slots back', 'the target', 'stands still', 'while keys move'],
  ['cluster', 'takes slots back', 'a replica', 'stands still', 'while keys move'],
  ['replication', 'is recreated', 'the engine', 'stands still', 'as its container is replaced'],
  ['replication', 'is recreated', 'a replica', 'stands still', 'as its container is replaced'],
  [
    'replication',
    'is killed in a drill',
    'a replica',
    'stands still',
    'as the drill starts it again',
    SNAPSHOTS,
  ],
  [
    'sentinel',
    'is killed in a drill',
    'a sentinel',
    'stands still',
    'as it is killed',
    { downAfterMs: 5000 },
  ],
  [
    'sentinel',
    'is killed in a drill',
    'the engine',
    'stands still',
    'as it is killed',
    { downAfterMs: 5000 },
  ],
  ['replication', 'is restored from a backup', 'the engine', 'stops', 'as the data is flushed'],
  ['replication', 'is restored from a backup', 'the master', 'stands still', 'as the data is flushed'],
  ['replication', 'is restored from a backup', 'a replica', 'stands still', 'as the data is flushed'],
  ['replication', 'is restarted', 'the extension', 'stops', 'as it is started', SNAPSHOTS],
  ['replication', 'is restarted', 'the extension', 'stands still', 'before a replica takes over', IN_MEMORY],
  ['cluster', 'has died and is replaced', 'the extension', 'stops', 'as the promotion begins'],
  ['cluster', 'takes slots back', 'the extension', 'stops', 'while keys move'],
  ['cluster', 'sends whole slots', 'the extension', 'stops', 'while slots move', {}, 'valkey/valkey:9.1'],
  ['cluster', 'is removed', 'the extension', 'stops', 'as it is stopped', {}, QUICK_DRAIN],
  ['replication', 'is recreated', 'the extension', 'stands still', 'as its container is replaced'],
  ['replication', 'is restored from a backup', 'the extension', 'stands still', 'as the data is flushed'],
  ['replication', 'is restored from a backup', 'the master', 'stops', 'as the data is flushed'],
  ['sentinel', 'is restored from a backup', 'a sentinel', 'stops', 'as the data is flushed'],
  [
    'sentinel',
    'has died and is started',
    'a sentinel',
    'stands still',
    'before a replica with more data takes over',
    SNAPSHOTS,
  ],
  ['sentinel', 'is recreated', 'a sentinel', 'stands still', 'as its container is replaced'],
  [
    'sentinel',
    'is killed in a drill',
    'a sentinel',
    'stops',
    'as the drill starts it again',
    { downAfterMs: 5000 },
  ],
  [
    'replication',
    'is killed in a drill',
    'the extension',
    'stands still',
    'as the drill starts it again',
    SNAPSHOTS,
  ],
  ['cluster', 'takes slots back', 'the target', 'stops', 'while keys move'],
  ['replication', 'is removed', 'the engine', 'stops', 'as its container is deleted'],
  ['cluster', 'is removed', 'the extension', 'stops', 'as its container is deleted', {}, QUICK_DRAIN],
  ['cluster', 'loses a replica that was half added', 'a replica', 'stands still', 'as the cleanup begins'],
  ['sentinel', 'loses a replica that was half added', 'a sentinel', 'stands still', 'as the cleanup begins'],
  ['replication', 'loses a replica that was half added', 'the engine', 'stops', 'as the cleanup begins'],
  ['cluster', 'gets stray keys back', 'the master', 'stands still', 'while keys move'],
  ['cluster', 'gets stray keys back', 'the target', 'stands still', 'while keys move'],
  ['cluster', 'gets stray keys back', 'the target', 'stops', 'while keys move'],
  ['cluster', 'gets stray keys back', 'a replica', 'stops', 'while keys move'],
  ['cluster', 'gets stray keys back', 'the engine', 'stops', 'while keys move'],
  ['cluster', 'gets unassigned slots back', 'a replica', 'stands still', 'as the slots are assigned'],
  ['cluster', 'gets unassigned slots back', 'the engine', 'stops', 'as the slots are assigned'],
  ['cluster', 'gets unassigned slots back', 'the extension', 'stops', 'as the slots are assigned'],
  [
    'replication',
    'gets a second master as its replica',
    'the master',
    'stands still',
    'as the replica is connected',
  ],
  [
    'replication',
    'gets a second master as its replica',
    'a replica',
    'stands still',
    'as the replica is connected',
  ],
  [
    'replication',
    'gets a second master as its replica',
    'the engine',
    'stops',
    'as the replica is connected',
  ],
  ['sentinel', 'gets a second master as its replica', 'a sentinel', 'stops', 'as the replica is connected'],
];

/** Replication is asynchronous, so a master that is killed takes with it what no replica has received yet. */
const killsMaster = ([, what, who, befalls]: Row): boolean =>
  /^(has died|is killed) /.test(what) ||
  (befalls === 'stops' && (who === 'the master' || who === 'the target'));

function titleOf(row: Row): string {
  const [shape, what, who, befalls, at] = row;
  const kept = killsMaster(row) ? 'replicated' : 'acknowledged';
  return `${shape}: a master ${what} while ${who} ${befalls} ${at}, and no ${kept} write is lost`;
}

// Each row's writers and its relay to the engine share this process. With more rows, the engine would seem too slow.
vi.setConfig({ maxConcurrency: 3 });
afterAll(() => vi.resetConfig());

test.concurrent.for(ROWS.map((row) => [titleOf(row), row] as const))(
  '%s',
  { timeout: 300_000 },
  async ([, row], { expect }) => {
    const [shape, what, who, befalls, at, changes, image = 'redis:8.0'] = row;
    const relay = new EngineRelay();
    await relay.listen();
    const app = applicationOn(relay.monitor(), 'the test', '1.0.0');
    const { id } = await fixture.create(await fixture.spec(shape, image, changes));
    fixture.monitor.attention(id, id);
    const usual = new Set(await repairer.rules(id));
    const writers = new Writers(fixture.monitor, id, 2);
    try {
      const t = await pollTopology(app.monitor, id);
      if (!t) throw new Error('no topology');
      if (shape === 'cluster') await fill(fixture.monitor, t, KEYS);
      writers.goOn();
      while (heldBy(writers).length < 100) await sleep(50);

      // What clients write during a restore is lost, and a second master that has accepted writes cannot be repaired.
      if (what === 'is restored from a backup' || what === 'gets a second master as its replica')
        await writers.rest();

      let course: string;
      if (who === 'the extension') {
        course = await actAlone(what, id, befalls, at);
      } else {
        let fault: Fault | undefined;
        const steps: string[] = [];
        const cause = async (): Promise<void> => {
          fault = await befall(relay, WHO[who](t), befalls);
        };
        const act = (operation: OperationContext) => ACTS[what](app, t, operation);
        const ended = await withFaultAt(at, cause, act, (step) => steps.push(step));
        course = `${steps.join('; ')}: ${ended}`;
        await fault?.over;
        if (ended instanceof Error) expect(ended).toBeInstanceOf(Failure);
      }

      if (what === 'is restored from a backup') {
        // Only another restore ends this finding, and that needs running nodes.
        const meanwhile = new Set([...usual, 'unfinished-restore']);
        expect(await recover(window, id, meanwhile, Math.random, () => {}), course).toBeUndefined();
        await putBack(window, fixture.get(id));
      }
      expect(await recover(window, id, usual, Math.random, () => {}), course).toBeUndefined();
      await writers.rest();
      const kept = killsMaster(row) ? heldBy(writers) : writers.written.keys();
      expect(await writers.missing(kept), course).toEqual([]);
      if (shape === 'cluster') expect(await harm(fixture, id, KEYS), course).toEqual(UNHARMED);
    } finally {
      await writers.rest();
      fixture.monitor.attention(id, undefined);
      await app.close();
      await relay.close();
      await deleteBackupsOf(window, fixture.get(id));
      // Dozens of idle servers would slow down the other rows.
      await removeTopology(fixture.monitor, id, work());
    }
  },
);

/** The keys that all replicas have had. */
const heldBy = ({ written }: Writers): string[] =>
  [...written].flatMap(([key, { held }]) => (held ? [key] : []));

const PROGRAM = fileURLToPath(new URL('./act-alone.ts', import.meta.url));

/** Has a process of its own act, which stops or stands still meanwhile. @returns what it told */
async function actAlone(
  what: keyof typeof ACTS,
  topologyId: string,
  befalls: 'stops' | 'stands still',
  at: Moment,
): Promise<string> {
  const harm = [befalls, at, String(STILL_MS / 1000)];
  const child = spawn(process.execPath, ['--import', 'tsx', PROGRAM, what, topologyId, ...harm]);
  let told = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (piece: Buffer) => {
      told += piece;
    });
  const [code, signal] = await once(child, 'close');
  if (befalls === 'stops' ? signal !== 'SIGKILL' : code !== 0) throw new Error(`${code ?? signal}: ${told}`);
  return told;
}

interface Fault {
  readonly over: Promise<unknown>;
}

/** The engine if no node is given. Resolves once the fault has taken effect. */
async function befall(
  relay: EngineRelay,
  who: NodeSnapshot | undefined,
  what: 'stops' | 'stands still',
): Promise<Fault> {
  if (who && what === 'stops') {
    await killNodes(fixture.monitor, [who.id], work());
    return { over: Promise.resolve() };
  }
  const over = sleep(STILL_MS);
  if (who) {
    const engine = await fixture.engine();
    await pauseContainer(engine, containerOf(who).id);
    return { over: over.then(() => unpauseContainer(engine, containerOf(who).id)) };
  }
  if (what === 'stands still') relay.standStill(over);
  else relay.shut();
  return { over: over.then(() => relay.reopen()) };
}
