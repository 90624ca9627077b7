import { setTimeout as sleep } from 'node:timers/promises';
import { listBackups } from '../../src/core/docker/volumes/volumes';
import { errorMessage } from '../../src/core/model/failure';
import type { TopologySnapshot } from '../../src/core/model/snapshot';
import type { TopologyShape } from '../../src/core/model/spec';
import { observedRole } from '../../src/core/model/topology';
import { LABEL } from '../../src/core/stored/labels';
import { createHeadlessApplication } from '../../src/features';
import { deleteBackups } from '../../src/topologies/backup/backup';
import { tearDownTopology } from '../../src/topologies/create/create';
import { savedVolumes } from '../fixtures/backup-remains';
import { deleteBackupsOf, putBack } from '../fixtures/backups';
import { Fixture, work } from '../fixtures/fixture';
import { Repairer } from '../fixtures/repairer';
import { randomNumbers } from '../lab/random';
import { chooseFault, inflict } from './faults';
import type { PlannedFault, PlannedStep, RoundPlan } from './plan-round';
import { lacking, recover } from './recover';
import { type Ended, WindowProcess } from './window-process';
import { Writers } from './writers';

const WRITERS = 3;

/** So many writes are there before anything happens. */
const FIRST_WRITES = 300;

/** Every operation ends within this, however it does. ms */
const ENDS_MS = 150_000;

/** While its disk is busy, a server writes to its append-only file up to 2 s late. ms */
const WRITTEN_MS = 3000;

/** How long the next operation waits for the topology to recover by itself, ms. */
const RECOVERS_MS = 20_000;

const WRITABLE_MS = 15_000;

/** Who missed a master for a moment may replace it although it is back: an election takes some seconds. ms */
const CALM_MS: Readonly<Record<TopologyShape, number>> = { replication: 1000, sentinel: 5000, cluster: 5000 };

/** Settings that operations change for a while. */
const SETTINGS = [
  ...['appendonly', 'save', 'min-replicas-to-write', 'min-replicas-max-lag', 'replica-priority'],
  ...['cluster-node-timeout', 'cluster-replica-no-failover', 'cluster-allow-replica-migration'],
];

export interface RoundResult {
  /** What happened, line by line with its time. */
  readonly course: readonly string[];
  /** What must not be; none when the round passed. */
  readonly problems: readonly string[];
  readonly acknowledged: number;
  /** Acknowledged writes that died with a master before a replica had them, as asynchronous replication has it. */
  readonly unreplicated: number;
}

/**
 * Carries a round out and looks whether all is well afterwards.
 * @param hear is told its course while it happens
 */
export async function runRound(plan: RoundPlan, hear: (line: string) => void): Promise<RoundResult> {
  const round = new Round(plan, hear);
  try {
    await round.run();
  } catch (error) {
    round.wrong(error instanceof Error ? (error.stack ?? error.message) : String(error));
  } finally {
    await round.dispose();
  }
  return round;
}

class Round implements RoundResult {
  readonly course: string[] = [];
  readonly problems: string[] = [];
  unreplicated = 0;
  acknowledged = 0;
  readonly #plan: RoundPlan;
  readonly #fixture = new Fixture();
  readonly #app = createHeadlessApplication(this.#fixture.monitor, 'the search', '1.1.0');
  readonly #random: () => number;
  readonly #window = new WindowProcess((told) => this.#hear(told));
  readonly #began = Date.now();
  #id = '';
  #writers = new Writers(this.#fixture.monitor, '', 0);
  #usual: ReadonlySet<string> = new Set();
  #settings = '';
  /** Of the operation that runs: how many steps it told, whose data it takes, and who waits for a step. */
  #steps = 0;
  #taken: ReadonlySet<string> = new Set();
  #waiting: { readonly step: number; readonly go: () => void }[] = [];
  /** Faults and operations that do not spare unreplicated writes and last still. */
  #breaking = 0;
  #brokenAt = 0;
  /** Until then acknowledged writes may have been lost for want of a replica that had them, ms since 1970. */
  #unsafeUntil = 0;
  /** Since when everything has been well again, ms since 1970; undefined while it is not. */
  #wholeSince: number | undefined;
  #windowDied = false;
  /** What the operations have told the user. */
  #told = '';
  /** A drill could not reach its own keys at its end, and has said so. */
  #keysExpire = false;

  constructor(
    plan: RoundPlan,
    private readonly hear: (line: string) => void,
  ) {
    this.#plan = plan;
    this.#random = randomNumbers(plan.seed);
  }

  async run(): Promise<void> {
    await this.#create();
    const watch = setInterval(() => this.#lookWhetherWhole(), 250);
    try {
      for (const step of this.#plan.steps) {
        if (step.waits) await this.#recovers();
        if (step.operation === 'restore') await this.#restore(step);
        else await this.#operate(step);
        if (step.operation === 'backup') await deleteBackupsOf(this.#app, this.#topology);
      }
      await this.#putRight();
      await this.#provesWritable();
      await this.#writers.rest();
      await this.#checkWrites();
      await this.#checkRemains();
    } finally {
      clearInterval(watch);
    }
    this.#say('remove the topology');
    await tearDownTopology(this.#app, this.#topology, work());
    const left = await this.#fixture.leftovers(this.#id);
    if (left.length > 0) this.wrong(`left after its removal: ${left.join(', ')}`);
    this.#say('removed');
  }

  /** Something that must not be. */
  wrong(what: string): void {
    this.problems.push(what);
    this.#say(`WRONG: ${what}`);
  }

  async dispose(): Promise<void> {
    await this.#writers.rest();
    await this.#window.kill();
    await this.#fixture.dispose();
    this.#app.engineSessions.dispose();
  }

  #say(what: string): void {
    const line = `${((Date.now() - this.#began) / 1000).toFixed(3).padStart(8)} s  ${what}`;
    this.course.push(line);
    this.hear(line);
  }

  get #topology(): TopologySnapshot {
    return this.#fixture.get(this.#id);
  }

  async #create(): Promise<void> {
    const { shape, image, changes } = this.#plan;
    const { monitor } = this.#fixture;
    const spec = await this.#fixture.spec(shape, image, changes);
    const { id } = await this.#fixture.create(
      spec,
      spec.auth === 'password' ? { password: 'of-the-search' } : {},
    );
    this.#id = id;
    monitor.setViewing('search', id);
    const repairer = new Repairer(monitor);
    this.#usual = new Set(await repairer.rules(id));
    repairer.dispose();
    this.#settings = await this.#readSettings();
    this.#writers = new Writers(monitor, id, WRITERS);
    this.#writers.goOn();
    while (this.#writers.written.size < FIRST_WRITES) await sleep(20);
    this.#say(`${spec.name}: ${shape} of ${image}, ${JSON.stringify(changes)}`);
  }

  #hear(told: Parameters<ConstructorParameters<typeof WindowProcess>[0]>[0]): void {
    if (told.kind === 'takes') {
      this.#taken = new Set(told.nodes);
      return;
    }
    if (told.kind === 'log' && told.words.includes('they expire within an hour')) this.#keysExpire = true;
    this.#say(`    ${told.kind === 'step' ? '' : `(${told.kind}) `}${told.words}`);
    if (told.kind !== 'step') return;
    this.#steps++;
    this.#release();
  }

  /** Lets those go on who wait for a step that has been told. */
  #release(all = false): void {
    const due = ({ step }: { readonly step: number }) => all || step <= this.#steps;
    const ready = this.#waiting.filter(due);
    this.#waiting = this.#waiting.filter((one) => !due(one));
    for (const { go } of ready) go();
  }

  async #operate({ operation, seed, faults }: Omit<PlannedStep, 'waits'>): Promise<Ended> {
    this.#say(operation);
    this.#steps = 0;
    this.#taken = new Set();
    let over = false;
    const under = faults.map(async (fault) => {
      if (!over && fault.afterStep > this.#steps)
        await new Promise<void>((go) => this.#waiting.push({ step: fault.afterStep, go }));
      await sleep(fault.delayMs);
      await this.#befall(fault);
    });
    const act = () => this.#window.operate(operation, this.#id, seed);
    const ended = this.#within(operation === 'drill' || operation === 'promote' ? this.#breaks(act) : act());
    const result = await ended;
    over = true;
    this.#say(`  ${result.outcome} ${result.words}`);
    this.#told += `${result.words}\n`;
    if (result.outcome === 'defect') this.wrong(`${operation}: ${result.words}`);
    if (result.outcome === 'killed') this.#windowDied = true;
    this.#taken = new Set();
    this.#release(true);
    await Promise.all(under);
    return result;
  }

  /** Whoever waits longer for an operation waits for ever. */
  async #within(ended: Promise<Ended>): Promise<Ended> {
    const late = new AbortController();
    const timeout = sleep(ENDS_MS, undefined, { signal: late.signal }).then(async (): Promise<Ended> => {
      await this.#window.kill();
      return { outcome: 'defect', words: `it has not ended within ${ENDS_MS / 1000} s` };
    });
    timeout.catch(() => undefined);
    return Promise.race([ended, timeout]).finally(() => late.abort());
  }

  async #befall(fault: PlannedFault): Promise<void> {
    const { kind, forMs } = fault;
    const window = this.#window;
    switch (kind) {
      case 'cancel':
        this.#say('  ! it is cancelled');
        return window.cancel();
      case 'killWindow':
        this.#say('  ! the window dies');
        return window.kill();
      case 'stallWindow':
        this.#say(`  ! the window stands still for ${forMs} ms`);
        await window.stall(forMs);
        return this.#say('  ! the window goes on');
    }
    // What may destroy data is chosen by what is so now; the rest is to come at once.
    const sparing = kind === 'kill' && this.#plan.changes.persistence !== 'aof';
    const topology = (sparing && (await this.#fixture.monitor.queryNodes(this.#id))) || this.#topology;
    const chosen = chooseFault(fault, kind, topology, this.#taken);
    if (typeof chosen === 'string') return this.#say(`  ! no ${kind}: ${chosen}`);
    const names = chosen.victims.map(({ name }) => name).join(', ');
    this.#say(
      `  ! ${chosen.kind} of ${names} (${fault.befalls})${chosen.kind === 'pause' ? `, ${forMs} ms` : ''}`,
    );
    const engine = await this.#fixture.engine();
    const began = Date.now();
    try {
      await this.#breaks(() => inflict(engine, chosen, forMs));
      this.#say(`  ! ${chosen.kind} of ${names} is over`);
    } catch (error) {
      // An operation may have stopped or removed it meanwhile.
      this.#say(`  ! ${chosen.kind} of ${names}: ${errorMessage(error)}`);
    }
    // Nobody has survived who would have more than the files.
    if (chosen.kind === 'powerCut') this.#writers.giveUp(began - WRITTEN_MS);
  }

  /** Does what may cost writes that no replica has yet. */
  async #breaks<T>(act: () => Promise<T>): Promise<T> {
    this.#breaking++;
    this.#unsafeUntil = Number.POSITIVE_INFINITY;
    this.#wholeSince = undefined;
    try {
      return await act();
    } finally {
      this.#breaking--;
      this.#brokenAt = Date.now();
    }
  }

  /** Ends the time in which writes may be lost, when everything has recovered from what was broken. */
  #lookWhetherWhole(): void {
    const { nodes } = this.#topology;
    // The machine is too busy for it: others may take it for dead.
    if (
      nodes.some(({ pollResult }) => pollResult.kind === 'unreachable' && pollResult.reason === 'timeout')
    ) {
      this.#unsafeUntil = Number.POSITIVE_INFINITY;
      this.#brokenAt = Date.now();
    }
    if (this.#unsafeUntil !== Number.POSITIVE_INFINITY || this.#breaking > 0) return;
    const isLater = nodes.every(({ pollResult }) => 'at' in pollResult && pollResult.at > this.#brokenAt);
    const isWhole = isLater && lacking(this.#topology) === undefined;
    this.#wholeSince = isWhole ? (this.#wholeSince ?? Date.now()) : undefined;
    if (Date.now() - (this.#wholeSince ?? Date.now()) > CALM_MS[this.#plan.shape])
      this.#unsafeUntil = Date.now();
  }

  async #recovers(): Promise<void> {
    for (const end = Date.now() + RECOVERS_MS; Date.now() < end; await sleep(250))
      if (this.#unsafeUntil !== Number.POSITIVE_INFINITY && lacking(this.#topology) === undefined) return;
  }

  async #putRight(): Promise<void> {
    this.#say('put right');
    const wrong = await recover(this.#app, this.#id, this.#usual, this.#random, (done) =>
      this.#say(`    ${done}`),
    );
    if (wrong !== undefined) this.wrong(`it cannot be put right: ${wrong}`);
    await this.#recovers();
  }

  /** No pause of writes is left: that would end by itself within seconds, or never. */
  async #provesWritable(): Promise<void> {
    this.#writers.goOn();
    const wanted = this.#writers.written.size + 50;
    for (const end = Date.now() + WRITABLE_MS; this.#writers.written.size < wanted; await sleep(50))
      if (Date.now() > end) return this.wrong(`no 50 writes were acknowledged in ${WRITABLE_MS / 1000} s`);
  }

  /** Looks for every acknowledged write; those that were lost are told and forgotten. */
  async #checkWrites(): Promise<void> {
    const { written } = this.#writers;
    this.acknowledged = Math.max(this.acknowledged, written.size);
    const missing = await this.#writers.missing(written.keys());
    const told = { held: 0, safe: 0, unreplicated: 0 };
    for (const key of missing) {
      const write = written.get(key);
      written.delete(key);
      if (write?.held) told.held++;
      else if ((write?.at ?? 0) > this.#unsafeUntil) told.safe++;
      else told.unreplicated++;
    }
    this.unreplicated += told.unreplicated;
    this.#say(`${written.size} writes are there, ${JSON.stringify(told)} are not`);
    if (told.held > 0) this.wrong(`${told.held} writes are lost that all replicas had`);
    if (told.safe > 0) this.wrong(`${told.safe} writes are lost although no node was broken`);
  }

  /** Saves, goes on, and puts back what was saved: either all of that is there in the end, or all that was before. */
  async #restore(step: PlannedStep): Promise<void> {
    await this.#putRight();
    await this.#writers.rest();
    await this.#checkWrites();
    const { written } = this.#writers;
    const saved = new Set(written.keys());
    const backup = await this.#operate({ ...step, operation: 'backup', faults: [] });
    this.#writers.goOn();
    await sleep(1000);
    await this.#writers.rest();
    await this.#checkWrites();
    if (backup.outcome !== 'done') return this.#writers.goOn();
    const since = [...written.keys()].filter((key) => !saved.has(key));
    const { outcome } = await this.#operate(step);
    if (outcome !== 'done') {
      await this.#putRight();
      const before = await putBack(this.#app, this.#topology);
      if (before !== undefined) this.#say(`    restored ${before}`);
    }
    const gone = await this.#writers.missing(since);
    if (gone.length === since.length) for (const key of since) written.delete(key);
    else if (gone.length > 0)
      this.wrong(`${gone.length} of ${since.length} writes after the backup are gone`);
    else if (outcome === 'done') this.wrong('it has been restored, and has writes after the backup');
    await this.#checkWrites();
    await deleteBackupsOf(this.#app, this.#topology);
    this.#writers.goOn();
  }

  /** Nothing of ours is left behind: containers, volumes, keys, settings. */
  async #checkRemains(): Promise<void> {
    const engine = await this.#fixture.engine();
    const { name, nodes } = this.#topology;
    // A start or failover backs up the data that it would overwrite. If it has said so, that backup is the user's.
    const announced = (await listBackups(engine)).completed.filter(
      (one) => one.topology.name === name && this.#told.includes(`is in the backup “${one.name}”`),
    );
    await deleteBackups({ monitor: this.#app.monitor, operation: work() }, announced);
    const saved = await savedVolumes(engine, name);
    const containers = await engine.docker.listContainers({ all: true, filters: { label: [LABEL.held] } });
    const held = containers.filter(({ Mounts }) => Mounts.some(({ Name }) => Name?.startsWith(name)));
    const known = new Set(
      nodes.flatMap(({ container }) => [`container ${container?.name}`, `volume ${container?.volumeName}`]),
    );
    const others = (await this.#fixture.leftovers(this.#id)).filter(
      (one) =>
        !known.has(one) &&
        !one.startsWith('network ') &&
        // Where a node stopped is kept for later starts, until the topology is removed.
        !one.startsWith('volume redis-topology-lab-position-') &&
        // The volume of a node comes before its container. It goes with the topology.
        !(this.#windowDied && one.startsWith('volume ')),
    );
    const remains = [
      ...saved,
      ...held.map(({ Names }) => Names.join()),
      ...others,
      ...(await this.#foreignKeys()),
    ];
    if (remains.length > 0) this.wrong(`left behind: ${remains.join(', ')}`);
    const settings = await this.#readSettings();
    if (settings !== this.#settings) this.wrong(`settings were\n${this.#settings}\nand are\n${settings}`);
  }

  /** Keys that are not the writers'. Those of a drill whose window died, or that could not remove them, end by themselves. */
  async #foreignKeys(): Promise<string[]> {
    const found: string[] = [];
    for (const node of this.#topology.nodes.filter((one) => observedRole(one) === 'master')) {
      const keys = ((await this.#fixture.run(node, 'KEYS', '*')) as string[]).filter(
        (key) => !/^key:\d+$/.test(key),
      );
      for (const key of keys) {
        const seconds = Number(await this.#fixture.run(node, 'TTL', key));
        // A check whose node has died could not delete its key, which ends within a minute.
        if (seconds > 0 && seconds <= 60) continue;
        const expires = seconds > 0;
        if (!expires || !(this.#windowDied || this.#keysExpire)) found.push(`${key} on ${node.name}`);
      }
    }
    return found;
  }

  /** What all data nodes have in common; those that differ stand side by side. */
  async #readSettings(): Promise<string> {
    const nodes = this.#topology.nodes.filter((node) => node.pollResult.kind === 'data');
    const told = await Promise.all(
      nodes.map(async (node) => {
        const replies = (await this.#fixture.run(node, 'CONFIG', 'GET', ...SETTINGS)) as string[];
        return SETTINGS.flatMap((name) => {
          const at = replies.indexOf(name);
          return at < 0 ? [] : [`${name}=${replies[at + 1]}`];
        }).join(' ');
      }),
    );
    return [...new Set(told)].sort().join('\n');
  }
}
