// Damages a topology while a client writes, does what users do, and recovers it with the product's own commands. No loss
// is accepted and no crash takes the only copy of a write, so the client must then find everything that was acknowledged.
import { setTimeout as sleep } from 'node:timers/promises';
import { listBackups } from '../../../src/core/docker/volumes/volumes';
import type { Spec } from '../../../src/core/model/spec';
import { deleteBackups } from '../../../src/topologies/backup/backup';
import { Fixture, work } from '../../fixtures/fixture';
import { randomNumbers } from '../../lab/random';
import { tryRun } from '../../lab/run';
import { messageOf } from '../../lab/say';
import { ACTIONS, repairCommand } from './actions';
import { StateClient } from './client';
import { CommandLine, type Outcome, type Status } from './command-line';
import { type Cure, DAMAGES } from './damages';
import type { DamageKind, PlannedAction, StatePlan } from './plan-state';
import { NotPossible, type Scene } from './scene';
import { Servers } from './servers';

const FIRST_KEYS = 2000;

/** Sentinels need over ten seconds to demote a master that has come back, and 30 to leave TILT mode. ms */
const RECOVERED_MS = 75_000;

/** How long keys may be missing in a topology that has settled and offers no repair. ms */
const OFFERED_MS = 6000;

/** A repair that has not helped after so many runs will not. */
const MAX_REPAIRS = 6;

export interface StateResult {
  /** What happened, line by line with its time. */
  readonly course: string[];
  /** Undefined if the round passed. */
  problem: string | undefined;
  /** The servers' logs, after a problem. */
  logs: string;
  /** Those of the planned damages that were possible. */
  readonly damages: DamageKind[];
  /** The commands of the user's actions, without those of the recovery. */
  readonly commands: { readonly name: string; readonly outcome: Outcome }[];
  acknowledged: number;
}

/** The product has done what it must not. Any other error is a fault of the search, or a crash of the command line. */
class Wrong extends Error {}

/** @param hear is told the course while it happens */
export async function runState(plan: StatePlan, hear: (line: string) => void): Promise<StateResult> {
  const result: StateResult = {
    ...{ course: [], problem: undefined, logs: '' },
    ...{ damages: [], commands: [], acknowledged: 0 },
  };
  const say = (what: string): void => {
    // The time of day, as in the servers' logs.
    const line = `${new Date().toISOString().slice(11, 23)}  ${what}`;
    result.course.push(line);
    hear(line);
  };
  let created: Created | undefined;
  let scene: Scene | undefined;
  try {
    created = await create(plan);
    const { spec, admin, app } = created;
    say(`${spec.name}: ${plan.shape} of ${plan.image}, ${JSON.stringify(plan.spec)}`);
    const servers = new Servers(spec, admin, say);
    const client = new StateClient(spec, app, servers);
    scene = { plan, spec, servers, client, lab: new CommandLine(spec.name, say), damaged: new Set(), say };
    await servers.watch(created.nodes);
    await new StateRound(scene, result).run();
  } catch (error) {
    result.problem = error instanceof Wrong ? error.message : String((error as Error).stack ?? error);
    say(`WRONG: ${result.problem}`);
    for (const { name } of scene?.servers.all ?? []) {
      // The names of sentinels leave out that of the topology.
      const container = name.startsWith('sentinel-') ? `${created?.spec.name}-${name}` : name;
      const { stdout, stderr } = await tryRun('docker', ['logs', '--tail', '1000', container], {
        timeoutMs: 30_000,
      });
      result.logs += `\n--- ${name}\n${stdout}${stderr}`;
    }
  } finally {
    await scene?.client.close();
    scene?.servers.close();
    result.acknowledged = scene?.client.acknowledged ?? 0;
    if (created) await remove(created.id);
  }
  return result;
}

type Created = Awaited<ReturnType<typeof create>>;

/** Its monitor ends with the creation: from then on, only the command line knows the topology. */
async function create({ shape, image, spec: changes }: StatePlan) {
  const fixture = new Fixture();
  try {
    const spec: Spec = await fixture.spec(shape, image, changes);
    const { id, nodes } = await fixture.create(
      spec,
      spec.auth === 'password' ? { password: 'of-the-search' } : {},
    );
    const { credentials } = fixture.monitor;
    const [admin, app] = [await credentials.loginOf(id, 'admin'), await credentials.loginOf(id, 'app')];
    return { id, spec, nodes, admin, app };
  } finally {
    fixture.monitor.dispose();
  }
}

/** Removes a topology, and the backups that changes and repairs have made of it. */
async function remove(id: string): Promise<void> {
  const fixture = new Fixture();
  fixture.adopt(id);
  try {
    const { completed: saved } = await listBackups(await fixture.engine());
    const ours = saved.filter(({ topology }) => topology.id === id);
    await deleteBackups({ monitor: fixture.monitor, operation: work() }, ours);
  } finally {
    await fixture.dispose();
  }
}

class StateRound {
  readonly #cures: Cure[] = [];

  constructor(
    private readonly scene: Scene,
    private readonly result: StateResult,
  ) {}

  /** @throws Wrong */
  async run(): Promise<void> {
    const { plan, client, servers } = this.scene;
    await client.fill(FIRST_KEYS);
    client.goOn();
    for (const { kind, seed } of plan.damages)
      await this.#ifPossible(kind, async () => {
        this.#cures.push(await DAMAGES[kind](this.scene, randomNumbers(seed)));
        this.result.damages.push(kind);
        await servers.look();
      });
    let status: Status | undefined;
    for (const action of plan.actions) {
      await this.#ifPossible(action.kind, () => this.#act(action));
      status = await this.#checkedStatus();
    }
    const hasCause = this.#cures.some(({ beforeStart, afterStart }) => beforeStart ?? afterStart);
    if (hasCause || status?.health.level !== 'ok') await this.#recover();
  }

  async #ifPossible(what: string, act: () => Promise<unknown>): Promise<void> {
    this.scene.say(`* ${what}`);
    try {
      await act();
    } catch (error) {
      if (!(error instanceof NotPossible)) throw error;
      this.scene.say(`  not possible: ${error.message}`);
    }
  }

  #act({ kind, seed, cancelAfterMs }: PlannedAction): Promise<unknown> {
    const run = async (...words: string[]) => {
      const ended = await this.scene.lab.run(words, cancelAfterMs);
      this.result.commands.push({ name: words[0] ?? '', outcome: ended.outcome });
      return ended;
    };
    return ACTIONS[kind]({ ...this.scene, random: randomNumbers(seed), run });
  }

  /** Runs `status`, and holds it to its word. @throws Wrong if it reports health while the client misses keys */
  async #checkedStatus(): Promise<Status> {
    const { lab, servers } = this.scene;
    const status = await lab.status();
    await servers.watch(status.nodes.map(({ name, address }) => ({ name, port: address.port })));
    const loss = status.health.level === 'ok' ? await this.#loss() : undefined;
    if (loss) throw new Wrong(`status reports health, but ${loss}`);
    return status;
  }

  /** Takes away the causes of the damages, starts what is stopped, and repairs what `status` finds. @throws Wrong */
  async #recover(): Promise<void> {
    const { plan, lab, servers, say } = this.scene;
    say('* recover');
    const random = randomNumbers(plan.seed);
    for (const { beforeStart } of this.#cures) await beforeStart?.();
    let repairs = 0;
    let settledAt: number | undefined;
    let end = Date.now() + RECOVERED_MS;
    for (let mustStart = servers.data.some(({ info }) => !info); ; await sleep(1000)) {
      const isStartRefused = mustStart && (await lab.run(['start'])).outcome !== 'done';
      await servers.look();
      for (const { afterStart } of this.#cures)
        await afterStart?.().catch((error: unknown) => {
          // A server that is changing its role closes connections. The next pass tries again.
          if (!messageOf(error).includes('Connection is closed')) throw error;
          say('  a server closed the connection');
        });
      const isLate = Date.now() > end;
      const { health, nodes, findings } = await this.#checkedStatus();
      if (health.level === 'ok') return;
      mustStart = nodes.some(({ container }) => container.state !== 'running');
      const mayRepair = repairs < MAX_REPAIRS && (isStartRefused || !mustStart);
      const repair = mayRepair && (await repairCommand({ lab, random }, findings));
      if (repair) repairs++;
      if (repair && (await lab.run(repair)).outcome === 'done') {
        settledAt = undefined;
        end = Date.now() + RECOVERED_MS;
        continue;
      }
      settledAt = servers.areSettled && !mustStart ? (settledAt ?? Date.now()) : undefined;
      if (settledAt !== undefined && !repair) {
        // What the user asked for may be worth a warning, such as a master without replicas.
        const loss = await this.#loss();
        if (!loss) return;
        if (Date.now() - settledAt > OFFERED_MS) throw new Wrong(`after the recovery, ${loss}`);
      }
      if (isLate) {
        const loss = (await this.#loss()) ?? 'the client finds all keys';
        throw new Wrong(`it does not recover (${health.sentence}); ${loss}`);
      }
    }
  }

  /** What the client does not find; undefined if it finds everything. */
  async #loss(): Promise<string | undefined> {
    const { client, servers, plan, say } = this.scene;
    await client.rest();
    const { missing, stale, unreadable } = await client.readBack();
    await servers.look();
    const evicted = plan.evicts ? servers.evicted : 0;
    const some = (keys: readonly string[]) =>
      `${keys.slice(0, 3).join(', ')}${keys.length > 3 ? `, … ${keys.at(-1)}` : ''}`;
    const losses = [
      missing.length > evicted &&
        `${missing.length} keys are missing${evicted > 0 ? ` and only ${evicted} were evicted` : ''} (${some(missing)})`,
      stale.length > 0 && `${stale.length} keys have lost their last write (${some(stale)})`,
      unreadable !== undefined && `keys cannot be read (${unreadable})`,
    ];
    const loss = losses.filter(Boolean).join(', and ') || undefined;
    say(
      `read back ${client.acknowledged} writes: ${loss ?? (missing.length > 0 ? `${missing.length} keys were evicted` : 'all are there')}`,
    );
    client.goOn();
    return loss;
  }
}
