import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { pauseContainer, unpauseContainer } from '../../../../src/core/docker/containers/containers';
import { Failure } from '../../../../src/core/model/failure';
import type { OperationContext } from '../../../../src/core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Spec } from '../../../../src/core/model/spec';
import { requireContainer } from '../../../../src/core/model/topology';
import { createHeadlessApplication } from '../../../../src/features';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { killNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { deleteBackupsOf, putBack } from '../../../fixtures/backups';
import { EngineRelay } from '../../../fixtures/engine-relay';
import { Fixture, node, pollTopology, work } from '../../../fixtures/fixture';
import { Repairer } from '../../../fixtures/repairer';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { fill } from '../../../fixtures/slot-data';
import { harm, master, UNHARMED } from '../../../fixtures/slot-moves';
import { type Server, tagsOf } from '../../../fixtures/variants';
import { recover } from '../../../search/recover';
import { Writers } from '../../../search/writers';
import { ACTS } from './acts';
import { type Moment, withFaultAt } from './moments';

const STILL_MS = 15_000;

/** In every slot of a cluster. */
const KEYS = 4;

const WHO = {
  'the engine': () => undefined,
  'the master': headOf,
  'a replica': (t) => node(t, (n) => replicasOf(t).includes(n)),
  'the target': (t) => master(t, 1),
  'a sentinel': (t) => node(t, (n) => n.intendedRole === 'sentinel'),
} satisfies Record<string, (t: TopologySnapshot) => NodeSnapshot | undefined>;

/** Who stops or stands still, at which step of which operation. */
type Row = readonly [
  Spec['shape'],
  keyof typeof ACTS,
  keyof typeof WHO | 'the extension',
  'stops' | 'stands still',
  at: Moment,
  changes?: Partial<Spec>,
  image?: Server,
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

/**
 * Declares a test for each row, to fill cells of the tables in README.md. Among the rows of all files that are not marked
 * with `forRelease`, every act occurs, and so does every party with either fault.
 */
export function checkFaults(rows: readonly Row[]): void {
  const fixture = new Fixture();
  const repairer = new Repairer(fixture.monitor);
  const window = createHeadlessApplication(fixture.monitor, 'another window', '1.0.0');
  afterAll(async () => {
    repairer.dispose();
    await fixture.dispose();
    window.engineSessions.dispose();
  }, 60_000);

  async function check(row: Row): Promise<void> {
    const [shape, what, who, befalls, at, changes, image = 'redis:8.0'] = row;
    const relay = new EngineRelay();
    await relay.listen();
    const app = createHeadlessApplication(relay.monitor(), 'the test', '1.0.0');
    const { id } = await fixture.create(await fixture.spec(shape, image, changes));
    fixture.monitor.setViewing(id, id);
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
          fault = await befall(fixture, relay, WHO[who](t), befalls);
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
      fixture.monitor.setViewing(id, undefined);
      await app.close();
      await relay.close();
      await deleteBackupsOf(window, fixture.get(id));
      // Dozens of idle servers would slow down the later rows.
      await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
    }
  }

  for (const row of rows) test(titleOf(row), { tags: tagsOf(row), timeout: 300_000 }, () => check(row));
}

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
  fixture: Fixture,
  relay: EngineRelay,
  who: NodeSnapshot | undefined,
  what: 'stops' | 'stands still',
): Promise<Fault> {
  if (who && what === 'stops') {
    await killNodes({ monitor: fixture.monitor, operation: work() }, [who.id]);
    return { over: Promise.resolve() };
  }
  const over = sleep(STILL_MS);
  if (who) {
    const engine = await fixture.engine();
    await pauseContainer(engine, requireContainer(who).id);
    return { over: over.then(() => unpauseContainer(engine, requireContainer(who).id)) };
  }
  if (what === 'stands still') relay.standStill(over);
  else relay.shut();
  return { over: over.then(() => relay.reopen()) };
}
