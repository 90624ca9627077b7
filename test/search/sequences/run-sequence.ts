import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../lab/say';
import { Account } from './account';
import { savedName, takeBackups } from './backups';
import { Clients } from './busy/clients';
import { Ledger } from './busy/ledger';
import { cancelAtDeletion, hangingWrite, refusedWrite } from './busy/probes';
import { Connections } from './connections';
import { holdElection, raceElection, withFreshVotes } from './election';
import { isInLibrary } from './library';
import type { Ended, Programs } from './programs';
import { describeFinding, type Finding, type SequenceResult } from './result';
import {
  describeSetup,
  describeStep,
  type OurStep,
  optionsOf,
  type Sequence,
  type Step,
  type Work,
} from './sequence';
import { CLUSTER_DOWN, Shard, type View } from './shard';
import { Topology } from './topology';
import { afterCommands, commandsOf } from './writes';

type Outcome = SequenceResult['outcomes'][number];

type Command = Extract<Step, { by: 'us' | 'docker' }>;

export interface Ran extends Pick<SequenceResult, 'outcomes' | 'findings' | 'backups' | 'writes'> {
  /** What happened, line by line with its time. */
  readonly course: readonly string[];
  /** The servers' logs, if anything was found. */
  readonly logs: string;
}

/** Takes the steps of a sequence on real servers. @param hear is told the course while it happens */
export function runSequence(
  sequence: Sequence,
  programs: Programs,
  hear = (_line: string) => {},
): Promise<Ran> {
  return new SequenceRun(sequence, programs, hear).run();
}

function describeView({ running, paused, serving, unsettled }: View): string {
  const nodes = running.map(({ node, follows, isHeld, data }) => {
    const role =
      follows === undefined ? (node === serving?.node ? 'serves' : 'is a master') : `follows ${follows}`;
    return `${node} ${role}${isHeld ? ', held' : ''}, ${data.size} entries`;
  });
  nodes.push(...paused.map((node) => `${node} is paused`));
  return `${nodes.join('; ') || 'no node runs'}${unsettled ? `; unsettled: ${unsettled}` : ''}`;
}

function isPossible(step: Command, node: number, { running, paused, serving }: View): boolean {
  if (step.command === 'unpause') return paused.includes(node);
  if (step.command === 'drain') return node === serving?.node;
  const runs = running.find((one) => one.node === node);
  if (step.command === 'start') return !runs && !paused.includes(node);
  // To confirm the promotion of a replica with a promotion block would be to accept a loss.
  if (step.by === 'us' && step.confirms && runs?.isHeld) return false;
  return runs !== undefined && (step.command !== 'failover' || node !== serving?.node);
}

const isRestore = (step: Step): boolean => step.by === 'us' && step.command === 'restore';

class SequenceRun {
  readonly #connections = new Connections();
  readonly #topology: Topology;
  readonly #shard: Shard;
  readonly #account: Account;
  /** Takes the place of the account in a busy sequence. */
  readonly #ledger: Ledger | undefined;
  readonly #course: string[] = [];
  readonly #outcomes: Outcome[] = [];
  readonly #findings: Finding[] = [];
  /** All that the product has printed. */
  #said = '';
  /** When the last command ended, in ms since 1970. */
  #commandedAt = 0;
  #clients: Clients | undefined;
  /** The name of the last backup that a step has made. */
  #saved: string | undefined;

  constructor(
    private readonly sequence: Sequence,
    private readonly programs: Programs,
    private readonly hear: (line: string) => void,
  ) {
    this.#topology = new Topology(sequence.setup, programs, this.#connections);
    this.#shard = new Shard(this.#topology, programs, this.#connections);
    this.#account = new Account(sequence.setup.persistence);
    this.#ledger = sequence.setup.workload && new Ledger(sequence.setup);
  }

  async run(): Promise<Ran> {
    const topology = this.#topology;
    const noteError = (error: unknown): void =>
      void this.#findings.push({ kind: 'error', step: this.#outcomes.length, what: messageOf(error) });
    let [backups, logs] = [0, ''];
    try {
      await this.#takeSteps();
      const taken = await takeBackups(
        topology,
        this.programs,
        this.#connections,
        this.#ledger?.hasLosses ?? true,
      );
      backups = taken.length;
      this.#findings.push(...(this.#ledger ?? this.#account).close(taken, this.#said));
    } catch (error) {
      noteError(error);
    }
    this.#connections.close();
    if (this.#findings.length > 0)
      for (const port of [...topology.ports, ...topology.voters.slice(0, 1)])
        logs += `\n--- ${port}\n${await this.programs.logOf(topology.container(port))}`;
    await topology.remove().catch(noteError);
    for (const finding of this.#findings) this.#say(describeFinding(finding));
    const counts = { backups, ...(this.#ledger && { writes: this.#ledger.checked }) };
    return { outcomes: this.#outcomes, findings: this.#findings, ...counts, course: this.#course, logs };
  }

  #say(what: string): void {
    // The time of day, as in the servers' logs.
    const line = `${new Date().toISOString().slice(11, 23)}  ${what}`;
    this.#course.push(line);
    this.hear(line);
  }

  async #takeSteps(): Promise<void> {
    this.#say(`${this.#topology.name}: ${describeSetup(this.sequence.setup)}`);
    await this.#topology.create();
    this.#say(`its nodes have the ports ${this.#topology.ports.join(', ')}`);
    await this.#shard.list();
    let view = await this.#shard.look();
    if (view.unsettled || !view.serving) throw new Error(`it is not ready: ${describeView(view)}`);
    this.#clients =
      this.#ledger && new Clients(this.#topology, this.#ledger, (line) => this.#say(`    ${line}`));
    try {
      for (const [index, step] of this.sequence.steps.entries())
        view = await this.#takeAndLook(index, step, view);
    } finally {
      await this.#clients?.stop();
    }
  }

  async #takeAndLook(index: number, step: Step, before: View): Promise<View> {
    this.#say(`${index}: ${describeStep(step)}`);
    const outcome = await this.#take(step, before);
    const view = outcome === 'skipped' && !this.#ledger ? before : await this.#shard.look();
    this.#say(`    ${outcome}: ${describeView(view)}`);
    (this.#ledger ?? this.#account).observe(index, step, view);
    const isLast = index === this.sequence.steps.length - 1;
    if (this.#ledger && view.serving && !view.unsettled && (isLast || isRestore(step)))
      await this.#probe(view.serving.node, refusedWrite);
    this.#outcomes.push(outcome);
    return view;
  }

  async #probe(node: number, complain: (port: number) => Promise<string | undefined>): Promise<void> {
    const complaint = await complain(this.#topology.portOf(node));
    const step = this.#outcomes.length;
    if (complaint) this.#findings.push({ kind: 'blockedWrites', step, what: `node ${node}: ${complaint}` });
  }

  async #take(step: Step, view: View): Promise<Outcome> {
    if (step.by === 'client') return this.#work(step.work, view);
    if (step.by === 'time') return sleep(step.ms, 'done');
    if (step.by === 'timeout') {
      if (!view.serving) return 'skipped';
      await this.#connections.send(
        this.#topology.portOf(view.serving.node),
        'CLIENT',
        'KILL',
        'TYPE',
        'replica',
      );
      return 'done';
    }
    const voting = { topology: this.#topology, shard: this.#shard, connections: this.#connections };
    if (step.by === 'election') {
      const failure = await holdElection(view, voting);
      if (failure) this.#say(`    ${failure}`);
      return failure ? 'skipped' : 'done';
    }
    const nodes = step.nodes.filter((node) => isPossible(step, node, view));
    if (nodes.length === 0 && step.nodes.length > 0) return 'skipped';
    if (isRestore(step) && !(this.#saved && view.serving)) return 'skipped';
    const command = () => this.#command({ ...step, nodes }, view);
    if (isRestore(step) && this.#clients) return this.#clients.duringRestore(command);
    const { shape, workload } = this.sequence.setup;
    if (workload && shape === 'cluster' && step.command === 'failover' && view.serving)
      return withFreshVotes(view, voting, command);
    if (step.by === 'docker' || step.beforeElectionMs === undefined) return command();
    const leadMs = step.beforeElectionMs + (await this.#timePlanning(step.command, nodes));
    const timing = { missingSince: this.#commandedAt, leadMs };
    return raceElection(view, voting, timing, command);
  }

  #namesOf(nodes: readonly number[]): string[] {
    return nodes.map((node) => this.#topology.container(this.#topology.portOf(node)));
  }

  /** How long a command takes before it acts, which the load of the machine multiplies. ms */
  async #timePlanning(command: string, nodes: readonly number[]): Promise<number> {
    const began = Date.now();
    const { library, argument } = this.#topology;
    const dryRun = [command, argument, ...this.#namesOf(nodes), '--dry-run'];
    const refusal = library ? await library.look() : (await this.programs.lab(dryRun)).refusal;
    const ms = Date.now() - began;
    this.#say(`    a dry run took ${ms} ms${refusal ? `: ${refusal}` : ''}`);
    return ms;
  }

  async #command(step: Command, view: View): Promise<Outcome> {
    const began = Date.now();
    const names = this.#namesOf(step.nodes);
    let outcome: Outcome = 'done';
    if (step.by === 'us') outcome = this.#note(await this.#callProduct(step, view));
    else if (step.command === 'rm') for (const node of step.nodes) await this.#topology.removeContainer(node);
    else {
      await this.programs.docker(step.command, ...names);
      if (step.command === 'kill') await this.programs.docker('wait', ...names);
    }
    this.#commandedAt = Date.now();
    this.#ledger?.noteCommand({ began, ended: this.#commandedAt, isDone: outcome === 'done' });
    if (step.by === 'docker' && step.command === 'unpause')
      for (const node of step.nodes) await this.#probe(node, hangingWrite);
    if (step.command === 'drain') await this.#shard.followSlot();
    await this.#shard.list();
    return outcome;
  }

  async #callProduct(step: OurStep, view: View): Promise<Ended> {
    const { command, nodes, canceledAfter } = step;
    const { library, argument, ports } = this.#topology;
    if (library && isInLibrary(command)) {
      // Its methods take one node each.
      const all = [...ports.keys()].filter((node) => isPossible(step, node, view));
      return library.run(command, this.#namesOf(nodes.length > 0 ? nodes : all), step);
    }
    const lab = (name: string, args: readonly string[], cancel?: AbortSignal) =>
      this.programs.lab([name, argument, ...args, ...optionsOf(step)], cancel);
    if (command === 'drain') return lab('reshard', ['--drain', ...this.#namesOf(nodes)]);
    if (command === 'backup') {
      const name = savedName(this.#topology, this.#outcomes.length);
      const ended = await lab(command, [name]);
      if (!ended.refusal) this.#saved = name;
      return ended;
    }
    const args = command === 'restore' && this.#saved ? [this.#saved] : this.#namesOf(nodes);
    if (canceledAfter === 'deletion' && view.serving)
      return cancelAtDeletion(this.#topology.portOf(view.serving.node), (cancel) =>
        lab(command, args, cancel),
      );
    return lab(
      command,
      args,
      typeof canceledAfter === 'number' ? AbortSignal.timeout(canceledAfter) : undefined,
    );
  }

  #note({ refusal, isCanceled, stdout, stderr }: Ended): Outcome {
    this.#said += stdout + stderr;
    for (const line of [...stderr.split('\n'), stdout && JSON.stringify(JSON.parse(stdout))].filter(Boolean))
      this.#say(`    > ${line}`);
    if (isCanceled) return 'canceled';
    if (!refusal) return 'done';
    this.#findings.push({ kind: 'refusal', step: this.#outcomes.length, what: refusal });
    return 'refused';
  }

  async #work(work: readonly Work[], before: View): Promise<Outcome> {
    if (!before.serving || before.unsettled === CLUSTER_DOWN) return 'skipped';
    const master = before.serving.node;
    let served = before.serving.data;
    for (const one of work) {
      if ('db' in one) {
        const commands = commandsOf(one, served);
        await this.#connections.sendAll(this.#topology.portOf(master), [['SELECT', one.db], ...commands]);
        this.#account.enter(served, (data) => afterCommands(data, one.db, commands));
        served = afterCommands(served, one.db, commands);
        continue;
      }
      // Replicas must have the earlier writes when they save.
      await this.#shard.settle();
      for (const node of one.everywhere ? before.running.map(({ node }) => node) : [master]) {
        const isRewrite = one.kind === 'rewrite' && this.sequence.setup.persistence[node] === 'aof';
        if (isRewrite || one.kind === 'snapshot')
          await this.#connections.send(this.#topology.portOf(node), isRewrite ? 'BGREWRITEAOF' : 'SAVE');
      }
      await this.#shard.settle();
    }
    return 'done';
  }
}
