// @module-tag all

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterAll, test } from 'vitest';
import { applicationOn } from '../../../src/app/application';
import { pauseContainer, unpauseContainer } from '../../../src/docker/containers';
import { Failure } from '../../../src/domain/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../../src/domain/snapshot';
import type { Spec } from '../../../src/domain/spec';
import { containerOf } from '../../../src/domain/topology';
import { killNodes } from '../../../src/operations/lifecycle';
import { removeTopology } from '../../../src/operations/remove-topology';
import { fill } from '../../bench/reshard/slot-data';
import { deleteBackupsOf, putBack } from '../../search/backups';
import { recover } from '../../search/recover';
import { Writers } from '../../search/writers';
import type { Server } from '../core';
import { Bed, lookAt, node, work } from '../create/bed';
import { EngineRelay } from '../create/engine-relay';
import { harm, master, UNHARMED } from '../migration/ground';
import { Mender } from '../repair/mend';
import { ACTS } from './acts';
import { headOf, replicasOf } from './shards';

/** Fills cells of the tables in README.md: who stops or stands still, at which step of which operation. */
const STILL_MS = 15_000;

/** In every slot of a cluster. */
const KEYS = 4;

const bed = new Bed();
const mender = new Mender(bed.monitor);
const window = applicationOn(bed.monitor, 'another window', '1.0.0');
afterAll(async () => {
  mender.dispose();
  await bed.dispose();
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
  at: RegExp,
  changes?: Partial<Spec>,
  image?: Server,
];

const SNAPSHOTS = { persistence: 'rdb' } as const;
const IN_MEMORY = { persistence: 'none' } as const;

/** Keys move from a moment after these steps on. */
const MOVING = /^Moving .* slots/;
const RETURNING = /^Undoing/;
const TRANSFERRING = / transfers \d+ keys?/;
const MOMENTS_MS = new Map([
  [MOVING, 300],
  [RETURNING, 100],
  [TRANSFERRING, 50],
]);

const ROWS: readonly Row[] = [
  ['replication', 'is restarted', 'the engine', 'stands still', /^Restarting/, SNAPSHOTS],
  ['replication', 'is restarted', 'the engine', 'stops', /^Starting/, SNAPSHOTS],
  ['sentinel', 'is restarted', 'a sentinel', 'stands still', /^Restarting/, SNAPSHOTS],
  ['replication', 'is restarted', 'the engine', 'stands still', /becomes master first$/, IN_MEMORY],
  ['replication', 'is restarted', 'a replica', 'stands still', /becomes master first$/, IN_MEMORY],
  ['sentinel', 'is restarted', 'a sentinel', 'stops', /becomes master first$/, IN_MEMORY],
  [
    'replication',
    'has died and is started',
    'the engine',
    'stands still',
    /becomes master first$/,
    SNAPSHOTS,
  ],
  ['replication', 'fails over', 'the engine', 'stands still', / has received everything/],
  ['sentinel', 'fails over', 'the engine', 'stops', / is master$/],
  ['cluster', 'fails over', 'the engine', 'stands still', /^Failing over/],
  ['replication', 'has died and is replaced', 'the engine', 'stands still', /^Promoting/],
  ['replication', 'has died and is replaced', 'a replica', 'stands still', /^Promoting/],
  ['cluster', 'has died and is replaced', 'the engine', 'stands still', /^Promoting/],
  ['cluster', 'has died and is replaced', 'a replica', 'stands still', /^Promoting/],
  ['cluster', 'sends keys', 'the engine', 'stops', MOVING],
  ['cluster', 'sends keys', 'the master', 'stands still', MOVING],
  ['cluster', 'sends keys', 'the master', 'stops', MOVING],
  ['cluster', 'sends keys', 'a replica', 'stands still', MOVING],
  ['cluster', 'sends whole slots', 'the engine', 'stops', MOVING, {}, 'valkey/valkey:9.1'],
  ['cluster', 'sends whole slots', 'the master', 'stands still', MOVING, {}, 'valkey/valkey:9.1'],
  ['cluster', 'sends whole slots', 'the master', 'stops', MOVING, {}, 'valkey/valkey:9.1'],
  ['cluster', 'sends whole slots', 'the target', 'stands still', MOVING, {}, 'valkey/valkey:9.1'],
  ['cluster', 'sends whole slots', 'the target', 'stops', MOVING, {}, 'redis:8.6'],
  ['cluster', 'sends whole slots', 'a replica', 'stands still', MOVING, {}, 'redis:8.6'],
  ['cluster', 'is removed', 'the engine', 'stops', /^Stopping/],
  ['cluster', 'takes slots back', 'the engine', 'stops', RETURNING],
  ['cluster', 'takes slots back', 'the master', 'stands still', RETURNING],
  ['cluster', 'takes slots back', 'the target', 'stands still', RETURNING],
  ['cluster', 'takes slots back', 'a replica', 'stands still', RETURNING],
  ['replication', 'is recreated', 'the engine', 'stands still', / is recreated/],
  ['replication', 'is recreated', 'a replica', 'stands still', / is recreated/],
  ['replication', 'is killed in a drill', 'a replica', 'stands still', /^Starting .* again/, SNAPSHOTS],
  ['sentinel', 'is killed in a drill', 'a sentinel', 'stands still', /^Killing/, { downAfterMs: 5000 }],
  ['sentinel', 'is killed in a drill', 'the engine', 'stands still', /^Killing/, { downAfterMs: 5000 }],
  ['replication', 'is restored from a backup', 'the engine', 'stops', /^Deleting the current/],
  ['replication', 'is restored from a backup', 'the master', 'stands still', /^Deleting the current/],
  ['replication', 'is restored from a backup', 'a replica', 'stands still', /^Deleting the current/],
  ['replication', 'is restarted', 'the extension', 'stops', /^Starting/, SNAPSHOTS],
  ['replication', 'is restarted', 'the extension', 'stands still', /becomes master first$/, IN_MEMORY],
  ['cluster', 'has died and is replaced', 'the extension', 'stops', /^Promoting/],
  ['cluster', 'takes slots back', 'the extension', 'stops', RETURNING],
  ['cluster', 'sends whole slots', 'the extension', 'stops', MOVING, {}, 'valkey/valkey:9.1'],
  ['cluster', 'is removed', 'the extension', 'stops', /^Stopping/],
  ['replication', 'is recreated', 'the extension', 'stands still', / is recreated/],
  ['replication', 'is restored from a backup', 'the extension', 'stands still', /^Deleting the current/],
  ['replication', 'is restored from a backup', 'the master', 'stops', /^Deleting the current/],
  ['sentinel', 'is restored from a backup', 'a sentinel', 'stops', /^Deleting the current/],
  ['sentinel', 'has died and is started', 'a sentinel', 'stands still', /becomes master first$/, SNAPSHOTS],
  ['sentinel', 'is recreated', 'a sentinel', 'stands still', / is recreated/],
  ['sentinel', 'is killed in a drill', 'a sentinel', 'stops', /^Starting .* again/, { downAfterMs: 5000 }],
  ['replication', 'is killed in a drill', 'the extension', 'stands still', /^Starting .* again/, SNAPSHOTS],
  ['cluster', 'takes slots back', 'the target', 'stops', RETURNING],
  ['replication', 'is removed', 'the engine', 'stops', /^Removing/],
  ['cluster', 'is removed', 'the extension', 'stops', /^Removing/],
  ['cluster', 'loses a replica that was half added', 'a replica', 'stands still', /^Cleaning up/],
  ['sentinel', 'loses a replica that was half added', 'a sentinel', 'stands still', /^Cleaning up/],
  ['replication', 'loses a replica that was half added', 'the engine', 'stops', /^Cleaning up/],
  ['cluster', 'gets stray keys back', 'the master', 'stands still', TRANSFERRING],
  ['cluster', 'gets stray keys back', 'the target', 'stands still', TRANSFERRING],
  ['cluster', 'gets stray keys back', 'the target', 'stops', TRANSFERRING],
  ['cluster', 'gets stray keys back', 'a replica', 'stops', TRANSFERRING],
  ['cluster', 'gets stray keys back', 'the engine', 'stops', TRANSFERRING],
  ['cluster', 'gets unassigned slots back', 'a replica', 'stands still', / serves slots/],
  ['cluster', 'gets unassigned slots back', 'the engine', 'stops', / serves slots/],
  ['cluster', 'gets unassigned slots back', 'the extension', 'stops', / serves slots/],
  ['replication', 'gets a second master as its replica', 'the master', 'stands still', / follows /],
  ['replication', 'gets a second master as its replica', 'a replica', 'stands still', / follows /],
  ['replication', 'gets a second master as its replica', 'the engine', 'stops', / follows /],
  ['sentinel', 'gets a second master as its replica', 'a sentinel', 'stops', / follows /],
];

/** Replication is asynchronous, so a master that is killed takes with it what no replica has received yet. */
const killsMaster = ([, what, who, befalls]: Row): boolean =>
  /^(has died|is killed) /.test(what) ||
  (befalls === 'stops' && (who === 'the master' || who === 'the target'));

function titleOf(row: Row): string {
  const [shape, what, who, befalls, at] = row;
  const kept = killsMaster(row) ? 'replicated' : 'acknowledged';
  return `${shape}: a master ${what} while ${who} ${befalls} at ${at}, and no ${kept} write is lost`;
}

test.concurrent.for(ROWS.map((row) => [titleOf(row), row] as const))(
  '%s',
  { timeout: 300_000 },
  async ([, row], { expect }) => {
    const [shape, what, who, befalls, at, changes, image = 'redis:8.0'] = row;
    const relay = new EngineRelay();
    await relay.listen();
    const app = applicationOn(relay.monitor(), 'the test', '1.0.0');
    const { id } = await bed.create(await bed.spec(shape, image, changes));
    bed.monitor.attention(id, id);
    const usual = new Set(await mender.rules(id));
    const writers = new Writers(bed.monitor, id, 2);
    try {
      const t = await lookAt(app.monitor, id);
      if (!t) throw new Error('no topology');
      if (shape === 'cluster') await fill(bed.monitor, t, KEYS);
      writers.goOn();
      while (heldBy(writers).length < 100) await sleep(50);

      // What clients write during a restore is lost, and a second master that has accepted writes cannot be repaired.
      if (what === 'is restored from a backup' || what === 'gets a second master as its replica')
        await writers.rest();

      let course: string;
      if (who === 'the extension') {
        course = await actAlone(what, id, befalls, at);
      } else {
        let trouble: Promise<void> | undefined;
        let hasBegun = false;
        const cause = async (afterMs = 0): Promise<void> => {
          if (afterMs > 0) await sleep(afterMs);
          hasBegun = true;
          await befall(relay, WHO[who](t), befalls);
        };
        const operation = work((step) => {
          if (at.test(step)) trouble ??= cause(MOMENTS_MS.get(at));
        });
        const ended = await ACTS[what](app, t, operation).catch((error: unknown) => error);
        const wasInTime = hasBegun;
        course = `${operation.steps.join('; ')}: ${ended}`;
        await trouble;
        expect(wasInTime, `the fault began during: ${course}`).toBe(true);
        if (ended instanceof Error) expect(ended).toBeInstanceOf(Failure);
      }

      if (what === 'is restored from a backup') {
        // Only another restore ends this finding, and that needs running nodes.
        const meanwhile = new Set([...usual, 'unfinished-restore']);
        expect(await recover(window, id, meanwhile, Math.random, () => {}), course).toBeUndefined();
        await putBack(window, bed.get(id));
      }
      expect(await recover(window, id, usual, Math.random, () => {}), course).toBeUndefined();
      await writers.rest();
      const promised = killsMaster(row) ? heldBy(writers) : writers.written.keys();
      expect(await writers.missing(promised), course).toEqual([]);
      if (shape === 'cluster') expect(await harm(bed, id, KEYS), course).toEqual(UNHARMED);
    } finally {
      await writers.rest();
      bed.monitor.attention(id, undefined);
      await app.close();
      await relay.close();
      await deleteBackupsOf(window, bed.get(id));
      // Dozens of idle servers would slow down the other rows.
      await removeTopology(bed.monitor, id, work());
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
  at: RegExp,
): Promise<string> {
  const harm = [befalls, at.source, String(MOMENTS_MS.get(at) ?? 0), String(STILL_MS / 1000)];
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

/** The engine if no node is given. */
async function befall(
  relay: EngineRelay,
  who: NodeSnapshot | undefined,
  what: 'stops' | 'stands still',
): Promise<void> {
  const over = sleep(STILL_MS);
  if (who && what === 'stops') return void (await killNodes(bed.monitor, [who.id], work()));
  if (who) {
    const engine = await bed.engine();
    await pauseContainer(engine, containerOf(who).id);
    await over;
    return unpauseContainer(engine, containerOf(who).id);
  }
  if (what === 'stands still') relay.standStill(over);
  else relay.shut();
  await over;
  relay.reopen();
}
