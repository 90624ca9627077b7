import { messageOf } from '../../lab/say';
import { Account } from './account';
import { takeBackups } from './backups';
import { Connections } from './connections';
import { holdElection } from './election';
import type { Programs } from './programs';
import { describeFinding, type Finding, type SequenceResult } from './result';
import { describeSetup, describeStep, type Sequence, type Step, type Work } from './sequence';
import { CLUSTER_DOWN, Shard, type View } from './shard';
import { Topology } from './topology';
import { afterCommands, commandsOf } from './writes';

type Outcome = SequenceResult['outcomes'][number];

export interface Ran extends Pick<SequenceResult, 'outcomes' | 'findings' | 'backups'> {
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

function describeView({ running, serving, unsettled }: View): string {
  const nodes = running.map(({ node, follows, isHeld, data }) => {
    const role =
      follows === undefined ? (node === serving?.node ? 'serves' : 'is a master') : `follows ${follows}`;
    return `${node} ${role}${isHeld ? ', held' : ''}, ${data.size} keys`;
  });
  return `${nodes.join('; ') || 'no node runs'}${unsettled ? `; unsettled: ${unsettled}` : ''}`;
}

class SequenceRun {
  readonly #connections = new Connections();
  readonly #topology: Topology;
  readonly #shard: Shard;
  readonly #account: Account;
  readonly #course: string[] = [];
  readonly #outcomes: Outcome[] = [];
  readonly #findings: Finding[] = [];
  /** All that the product has printed. */
  #said = '';

  constructor(
    private readonly sequence: Sequence,
    private readonly programs: Programs,
    private readonly hear: (line: string) => void,
  ) {
    this.#topology = new Topology(sequence.setup, programs, this.#connections);
    this.#shard = new Shard(this.#topology, programs, this.#connections);
    this.#account = new Account(sequence.setup.persistence);
  }

  async run(): Promise<Ran> {
    const topology = this.#topology;
    const noteError = (error: unknown): void =>
      void this.#findings.push({ kind: 'error', step: this.#outcomes.length, what: messageOf(error) });
    let [backups, logs] = [0, ''];
    try {
      await this.#takeSteps();
      const taken = await takeBackups(topology, this.programs, this.#connections);
      backups = taken.length;
      this.#findings.push(...this.#account.close(taken, this.#said));
    } catch (error) {
      noteError(error);
    }
    this.#connections.close();
    if (this.#findings.length > 0)
      for (const port of [...topology.ports, ...topology.voters.slice(0, 1)])
        logs += `\n--- ${port}\n${await this.programs.logOf(topology.container(port))}`;
    await topology.remove().catch(noteError);
    for (const finding of this.#findings) this.#say(describeFinding(finding));
    return { outcomes: this.#outcomes, findings: this.#findings, backups, course: this.#course, logs };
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
    for (const [index, step] of this.sequence.steps.entries()) {
      this.#say(`${index}: ${describeStep(step)}`);
      const outcome = await this.#take(step, view);
      if (step.by === 'us' || step.by === 'docker') await this.#shard.list();
      if (outcome !== 'skipped') view = await this.#shard.look();
      this.#say(`    ${outcome}: ${describeView(view)}`);
      this.#account.observe(index, step, view);
      this.#outcomes.push(outcome);
    }
  }

  async #take(step: Step, view: View): Promise<Outcome> {
    if (step.by === 'client') return this.#work(step.work, view);
    if (step.by === 'election') {
      const failure = await holdElection(view, this.#topology, this.#shard, this.#connections);
      if (failure) this.#say(`    ${failure}`);
      return failure ? 'skipped' : 'done';
    }
    const runs = (node: number): boolean => view.running.some((one) => one.node === node);
    const isPossible = (node: number): boolean => {
      if (step.command === 'failover') return runs(node) && node !== view.serving?.node;
      return runs(node) !== (step.command === 'start');
    };
    const names = step.nodes
      .filter(isPossible)
      .map((node) => this.#topology.container(this.#topology.portOf(node)));
    if (names.length === 0 && step.nodes.length > 0) return 'skipped';
    if (step.by === 'docker') {
      await this.programs.docker(step.command, ...names);
      if (step.command === 'kill') await this.programs.docker('wait', ...names);
      return 'done';
    }
    const args = [step.command, this.#topology.argument, ...names, ...(step.waits ? ['--wait'] : [])];
    const { refusal, stdout, stderr } = await this.programs.lab(...args);
    this.#said += stdout + stderr;
    for (const line of [...stderr.split('\n').filter(Boolean), JSON.stringify(JSON.parse(stdout))])
      this.#say(`    > ${line}`);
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
