import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../lab/say';
import { Connections, waitFor } from '../sequences/connections';
import type { Ended, Programs } from '../sequences/programs';
import { type Crash, type Fate, judgeWrites, type NamedLoss } from './account';
import { describeSetup, describeStep, type PartitionSequence, type Step } from './plan-partition';
import { type Node, Topology } from './topology';
import { KEY_PATTERN, Writers } from './writers';

export type FindingKind = 'Lost silently' | 'Dead end' | 'Heal was not enough' | 'Broken';

export interface Finding {
  readonly kind: FindingKind;
  readonly what: string;
}

export interface PartitionResult {
  readonly findings: readonly Finding[];
  /** How many writes had each fate. */
  readonly fates: Partial<Record<Fate, number>>;
  readonly course: readonly string[];
  /** Those of the servers, if something was found. */
  readonly logs: string;
}

const ELECTED_MS = 25_000;

/** When `heal` returns, only the sentinels' and the replicas' next attempt to connect is left to wait for. In ms. */
const WRITABLE_MS = 10_000;

/** A replica copies its master, and the sentinels correct one that follows an old master. In ms. */
const LINKED_MS = 30_000;

/** Clients write to both sides for at least this long, and a master's file has what is older than two seconds. In ms. */
const SPLIT_MS = 2500;

/** How long each command took when it last ran to its end, by command and shape, in ms. It depends on the machine's load. */
const usualMs = new Map<string, number>();

/** Runs one sequence, and removes its topology. */
export class PartitionRun {
  readonly #topology: Topology;
  readonly #connections = new Connections(3000);
  readonly #course: string[] = [];
  readonly #findings: Finding[] = [];
  readonly #crashes: Crash[] = [];
  readonly #losses = new Map<string, NamedLoss>();
  /** The keys by the name of their backup. */
  readonly #backedUp = new Map<string, string[]>();
  /** All that our commands have printed. */
  #printed = '';
  readonly #began = Date.now();

  constructor(
    private readonly sequence: PartitionSequence,
    private readonly programs: Programs,
    private readonly hear: (line: string) => void,
  ) {
    this.#topology = new Topology(sequence.setup, programs);
  }

  async run(): Promise<PartitionResult> {
    let fates: PartitionResult['fates'] = {};
    try {
      fates = await this.#play();
    } catch (error) {
      this.#find('Broken', messageOf(error));
    }
    const nodes = this.#findings.length > 0 ? this.#topology.all : [];
    const logs = await Promise.all(
      nodes.map(async ({ name }) => `\n== ${name}\n${await this.programs.logOf(name)}`),
    );
    this.#connections.close();
    await this.#topology.remove().catch((error: unknown) => this.#find('Broken', messageOf(error)));
    return { findings: this.#findings, fates, course: this.#course, logs: logs.join('') };
  }

  #say(what: string): void {
    const line = `${new Date().toISOString().slice(11, 23)} ${((Date.now() - this.#began) / 1000).toFixed(1).padStart(5)} s ${what}`;
    this.#course.push(line);
    this.hear(line);
  }

  #find(kind: FindingKind, what: string): void {
    this.#findings.push({ kind, what });
    this.#say(`${kind}: ${what}`);
  }

  async #play(): Promise<PartitionResult['fates']> {
    const { setup, steps } = this.sequence;
    this.#say(`${this.#topology.name}: ${describeSetup(setup)}`);
    await this.#topology.create();
    const writers = new Writers(this.#topology.shard);
    let beforeHeal: Set<string>;
    let master: Node | undefined;
    try {
      for (const step of steps) {
        this.#say(describeStep(step));
        await this.#take(step);
      }
      beforeHeal = await this.#keysOn(this.#topology.shard);
      master = await this.#heal();
    } finally {
      await writers.stop();
    }
    if (!master) return {};
    const onMaster = new Set((await this.#connections.send(master.port, 'KEYS', '{b}w*')) as string[]);
    const evidence = { persistence: setup.persistence, crashes: this.#crashes, beforeHeal, onMaster };
    const judge = (inNamedBackups: ReadonlySet<string>) =>
      judgeWrites(writers.acknowledged, { ...evidence, inNamedBackups, losses: [...this.#losses.values()] });
    const isMissing = writers.acknowledged.some(({ key }) => !onMaster.has(key));
    let fates = judge(isMissing ? await this.#keysInNamedBackups() : new Set());
    if (fates.has('lost silently')) {
      await this.#lab('status');
      fates = judge(await this.#keysInNamedBackups());
    }
    for (const [node, lost] of Map.groupBy(fates.get('lost silently') ?? [], (write) => write.node)) {
      const times = [lost[0], lost.at(-1)].map((write) =>
        new Date(write?.at ?? 0).toISOString().slice(11, 23),
      );
      this.#find(
        'Lost silently',
        `${lost.length} writes that ${node} acknowledged from ${times.join(' to ')}`,
      );
    }
    return Object.fromEntries([...fates].map(([fate, writes]) => [fate, writes.length]));
  }

  async #take(step: Step): Promise<void> {
    const topology = this.#topology;
    switch (step.kind) {
      case 'partition': {
        const names = step.side.map((role) => topology.node(role).name);
        if (step.killedAt !== undefined) return this.#killed(step.killedAt, 'partition', ...names);
        const { refusal } = await this.#lab('partition', ...names);
        if (refusal) throw new Error(`partition: ${refusal}`);
        const next = this.sequence.steps[1]?.kind;
        return next === 'election' || next === 'promotion' ? undefined : sleep(SPLIT_MS);
      }
      case 'election':
      case 'promotion':
        return this.#untilReplaced(step.kind === 'election');
      case 'killed heal':
        return this.#killed(step.killedAt, 'heal');
      case 'start':
        return void (await this.#lab('start'));
      case 'docker start': {
        const names = (await topology.stopped()).map(({ name }) => name);
        // A node that starts with less than its replicas have makes them discard that.
        const began = Date.now();
        if (names.length > 0) await this.programs.docker('start', ...names);
        if (this.sequence.setup.persistence !== 'aof')
          for (const node of names) this.#crashes.push({ node, began, ended: Date.now() });
        return;
      }
      case 'prune':
        return this.#say(`${await topology.prune()} volumes were deleted`);
      case 'wait':
        return sleep(step.ms);
      default:
        return this.#crash(step.kind, topology.node(step.node));
    }
  }

  /** @param isNoticed whether a sentinel has to name the new master too */
  async #untilReplaced(isNoticed: boolean): Promise<void> {
    const topology = this.#topology;
    const until = Date.now() + SPLIT_MS;
    const hasHeir = async (): Promise<string | undefined> => {
      const heir = (await topology.masters(this.#connections)).find(
        (node) => node !== topology.node('master'),
      );
      if (!heir) return 'no replica was promoted';
      if (!isNoticed || topology.sentinels.length === 0) return undefined;
      return (await topology.namedPorts(this.#connections)).includes(heir.port)
        ? undefined
        : 'no sentinel names the new master';
    };
    const missing = await waitFor(ELECTED_MS, hasHeir);
    if (missing) this.#say(missing);
    // The new master gets some writes of its own too.
    await sleep(Math.max(500, until - Date.now()));
  }

  async #crash(how: Extract<Step, { node: unknown }>['kind'], node: Node): Promise<void> {
    if (how !== 'docker restart' && (await this.#topology.stopped()).includes(node)) return;
    const began = Date.now();
    if (how === 'kill') await this.#lab('kill', node.name);
    // A master would otherwise wait ten seconds for the replicas that it cannot reach.
    else if (how === 'docker kill') await this.programs.docker('kill', node.name);
    else await this.programs.docker(how === 'docker stop' ? 'stop' : 'restart', '-t', '1', node.name);
    if (this.#topology.shard.includes(node))
      this.#crashes.push({ node: node.name, began, ended: Date.now() });
  }

  async #lab(command: string, ...args: string[]): Promise<Ended> {
    const began = Date.now();
    const ended = await this.programs.lab([command, this.#topology.name, ...args]);
    const result = JSON.parse(ended.stdout) as Printed;
    if (!result.error) usualMs.set(`${command} ${this.sequence.setup.shape}`, Date.now() - began);
    this.#printed += ended.stdout + ended.stderr;
    for (const loss of result.losses ?? []) this.#losses.set(`${loss.node} ${loss.at}`, loss);
    const said = command === 'status' ? { health: result.health, losses: result.losses } : result;
    this.#say(`${command} took ${Date.now() - began} ms: ${JSON.stringify(said)}`);
    return ended;
  }

  async #killed(share: number, command: string, ...args: string[]): Promise<void> {
    const afterMs = Math.round(share * (usualMs.get(`${command} ${this.sequence.setup.shape}`) ?? 4000));
    const printed = await this.programs.killAfter(afterMs, [command, this.#topology.name, ...args]);
    this.#printed += printed;
    this.#say(`${command} was killed after ${afterMs} ms: ${printed.replace(/\s+/g, ' ')}`);
  }

  /** Heals, and then does what a user would try. @returns the master, if the topology has recovered */
  async #heal(): Promise<Node | undefined> {
    const healed = await this.#lab('heal');
    // A killed command may have made no partition, or may have healed it. Stopped nodes are then none of heal's business.
    const isIdle = !healed.refusal && (JSON.parse(healed.stdout) as Printed).nodes?.length === 0;
    const started =
      isIdle && (await this.#topology.stopped()).length > 0 ? await this.#lab('start', '--wait') : undefined;
    const trouble = healed.refusal ?? started?.refusal ?? (await this.#untilRecovered());
    if (trouble) {
      const refusals: (string | undefined)[] = [];
      for (const command of ['start', 'heal', 'start']) refusals.push((await this.#lab(command)).refusal);
      const left = await this.#untilRecovered();
      if (left) {
        this.#find('Dead end', [left, ...new Set(refusals.filter(Boolean))].join('; '));
        return undefined;
      }
      this.#find('Heal was not enough', trouble);
    }
    return (await this.#topology.masters(this.#connections))[0];
  }

  /** @returns what is still wrong */
  async #untilRecovered(): Promise<string | undefined> {
    const topology = this.#topology;
    const connections = this.#connections;
    const isWritable = async (): Promise<string | undefined> => {
      const masters = await topology.masters(connections);
      if (masters.length === 0) return 'no node is master';
      await Promise.any(masters.map(({ port }) => connections.send(port, 'SET', '{b}probe', 1))).catch(
        ({ errors }: AggregateError) => Promise.reject(errors[0]),
      );
      return undefined;
    };
    const isWhole = async (): Promise<string | undefined> => {
      const [master, another] = await topology.masters(connections);
      if (!master || another) return 'there is not exactly one master';
      if ((await topology.namedPorts(connections)).some((port) => port !== master.port))
        return 'a sentinel names another master';
      const mark = String(Date.now());
      await connections.send(master.port, 'SET', '{b}probe', mark);
      const copies = await connections.send(master.port, 'WAIT', topology.shard.length - 1, 500);
      return copies === topology.shard.length - 1 ? undefined : `only ${copies} replicas get the writes`;
    };
    const trouble = (await waitFor(WRITABLE_MS, isWritable)) ?? (await waitFor(LINKED_MS, isWhole));
    // A probe that a paused node has not answered would block its connection.
    connections.close();
    this.#say(trouble ?? 'recovered');
    return trouble;
  }

  /** Nodes that do not reply have none. */
  async #keysOn(nodes: readonly Node[]): Promise<Set<string>> {
    const replies = await Promise.allSettled(
      nodes.map(({ port }) => this.#connections.send(port, 'KEYS', '{b}w*')),
    );
    return new Set(
      replies.flatMap((reply) => (reply.status === 'fulfilled' ? (reply.value as string[]) : [])),
    );
  }

  async #keysInNamedBackups(): Promise<Set<string>> {
    const pattern = new RegExp(`${this.#topology.name}-\\d+ before [\\d-]+ [\\d:]+(?: \\(?\\d+\\)?)?`, 'g');
    for (const name of new Set(this.#printed.match(pattern)))
      if (!this.#backedUp.has(name)) this.#backedUp.set(name, await this.#keysInBackup(name));
    return new Set([...this.#backedUp.values()].flat());
  }

  /** A snapshot has these short keys as they are, so no server has to load it. */
  async #keysInBackup(name: string): Promise<string[]> {
    const folder = mkdtempSync(join(tmpdir(), `${this.#topology.name}-`));
    try {
      // A heal deletes the backup of a master that stays, whose name a progress message may have shown.
      const { refusal, stdout } = await this.programs.lab(['export-backup', name, folder]);
      const { files = [] } = refusal ? {} : (JSON.parse(stdout) as { files: string[] });
      const snapshots = files.filter((file) => file.endsWith('.rdb'));
      const keys = snapshots.flatMap((file) => readFileSync(file, 'latin1').match(KEY_PATTERN) ?? []);
      this.#say(`${name}: ${refusal ?? `${keys.length} keys`}`);
      return keys;
    } finally {
      rmSync(folder, { recursive: true });
    }
  }
}

/** The parts of a command's JSON that a sequence reads. */
interface Printed {
  readonly error?: unknown;
  readonly health?: unknown;
  readonly nodes?: readonly unknown[];
  readonly losses?: readonly NamedLoss[];
}
