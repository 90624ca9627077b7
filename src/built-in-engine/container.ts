import type { ChildProcess } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:net';
import { constants } from 'node:os';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import type { HostConfig } from 'dockerode';
import type { ContainerConfig, Mount } from './container-options';
import { conflict, Refusal } from './http';
import { launch, type Program, type Running, type Traces, watch } from './launch';
import { killOthersInSession, processorTime, signalFirst, signalSession } from './processes';
import { type PublishedPort, publish } from './published-ports';
import { writeRecord } from './records';
import { hasProgram, pathIn, userIn } from './root-folder';
import { writeServerAddress } from './server-address';

/** A container's membership in a network. */
export interface Endpoint {
  readonly aliases: readonly string[];
  /** The fixed address that was requested for it. */
  readonly fixed?: string | undefined;
  /** Its current address, only while it runs. */
  readonly address?: string | undefined;
}

export interface ContainerRecord {
  readonly id: string;
  readonly name: string;
  readonly imageId: string;
  /** ms since 1970, like all times here. */
  readonly createdAt: number;
  readonly config: ContainerConfig;
  readonly host: HostConfig;
  readonly mounts: readonly Mount[];
  readonly ports: readonly PublishedPort[];
  /** By network name. */
  readonly endpoints: Readonly<Record<string, Endpoint>>;
  readonly startedAt?: number;
  readonly endedAt?: number;
  readonly exitCode?: number;
  /** Undefined while it is not running. */
  readonly running?: Running | undefined;
  readonly paused?: boolean;
}

export const RECORD = 'container.json';

/** What a container needs from the rest of the engine. */
export interface Surroundings {
  /** Puts the container's volumes in their places in its root folder. @throws Refusal */
  prepare(container: Container): void;
  /** @returns the container's networks, with the addresses it gets in them. @throws Refusal */
  join(container: Container): Record<string, Endpoint>;
  tell(container: Container, action: string, more?: Record<string, string>): void;
  /** Called after the container has exited. */
  ended(container: Container): void;
}

/** A container: a root folder, a record, and processes while it runs. */
export class Container {
  /** Programs started in the container by exec. */
  readonly beside = new Set<ChildProcess>();
  /** Standard input of the first process, if the container was created with it open. */
  input: Writable | undefined;
  #publishing: Server[] = [];
  #starting = false;
  #end = Promise.withResolvers<number>();

  constructor(
    readonly folder: string,
    public record: ContainerRecord,
    private readonly around: Surroundings,
  ) {}

  get id(): string {
    return this.record.id;
  }

  get root(): string {
    return join(this.folder, 'root');
  }

  get traces(): Traces {
    return { log: join(this.folder, 'log'), exitCode: join(this.folder, 'exit-code') };
  }

  get state(): 'created' | 'running' | 'paused' | 'exited' {
    const { running, paused, startedAt } = this.record;
    return running ? (paused ? 'paused' : 'running') : startedAt === undefined ? 'created' : 'exited';
  }

  /** Resolves with the exit code the next time the container exits. */
  nextEnd(): Promise<number> {
    return this.#end.promise;
  }

  change(changes: Partial<ContainerRecord>): void {
    this.record = { ...this.record, ...changes };
    writeRecord(join(this.folder, RECORD), this.record);
  }

  /** @throws Refusal, with status 304 if the container is already running */
  async start(): Promise<void> {
    if (this.record.paused) throw conflict('cannot start a paused container, try unpause instead');
    if (this.isActive) throw new Refusal(304, 'it runs already');
    this.#starting = true;
    try {
      this.around.prepare(this);
      this.change({ endpoints: this.around.join(this) });
      this.#publishing = await publish(this.record.ports, this.address);
      writeServerAddress(this.root, this.address, this.record.config.Labels);
      const { Entrypoint, Cmd, OpenStdin } = this.record.config;
      const program = this.program([...(Entrypoint ?? []), ...(Cmd ?? [])]);
      const { running, input, ended } = await launch(program, this.traces, OpenStdin);
      this.input = input;
      // A program that exits at once closes its input, which may raise an error here.
      input?.on('error', () => {});
      this.change({ running, paused: false, startedAt: Date.now() });
      this.around.tell(this, 'start');
      void ended.then((code) => this.#finish(code));
    } catch (error) {
      this.#release();
      throw error;
    } finally {
      this.#starting = false;
    }
  }

  /** Takes over a container that an earlier engine started. */
  async resume(): Promise<void> {
    const { running, ports } = this.record;
    if (!running) return;
    void watch(running, this.traces).then((code) => this.#finish(code));
    this.#publishing = await publish(ports, this.address);
  }

  /** Whether it runs or is being started. */
  get isActive(): boolean {
    return this.#starting || this.record.running !== undefined;
  }

  /** The address its servers listen on and connect from. */
  get address(): string {
    const own = Object.values(this.record.endpoints).find(({ address }) => address !== undefined);
    return own?.address ?? '127.0.0.1';
  }

  /** Prepares a program to run in the container. @throws Refusal if the program or the user does not exist there */
  program(command: readonly string[], user = this.record.config.User, more: readonly string[] = []): Program {
    const { Env, Hostname, WorkingDir } = this.record.config;
    const folder = WorkingDir || '/';
    const identity = userIn(this.root, user);
    const environment = [`HOSTNAME=${Hostname}`, `HOME=${identity.home}`, ...Env, ...more];
    if (!hasProgram(this.root, environment, command[0] ?? '')) {
      const why = `exec: "${command[0] ?? ''}": executable file not found in $PATH`;
      throw new Refusal(400, `OCI runtime create failed: ${why}`);
    }
    mkdirSync(pathIn(this.root, folder), { recursive: true });
    return { root: this.root, folder, user: identity, environment, command };
  }

  /** Sends a signal to the first process. @throws Refusal */
  kill(signal: NodeJS.Signals): void {
    const { main, keeper } = this.#processes('kill');
    // A paused server behind an init process would otherwise run for a moment after that has died.
    if (this.record.paused && signal === 'SIGKILL') killOthersInSession(keeper.pid, main.pid);
    signalFirst(main, signal);
    this.around.tell(this, 'kill', { signal: String(constants.signals[signal]) });
    // A paused process could not exit.
    if (this.record.paused && (signal === 'SIGKILL' || signal === this.record.config.StopSignal)) {
      this.#signalAll('SIGCONT');
      this.change({ paused: false });
    }
  }

  /**
   * Sends the stop signal, then SIGKILL after `seconds`; never if that is negative, or longer than a timer can last.
   * @throws Refusal, with status 304 if it is not running
   */
  async stop(seconds = this.record.config.StopTimeout ?? 10): Promise<void> {
    if (!this.record.running) throw new Refusal(304, 'it does not run');
    const end = this.nextEnd();
    this.kill(this.record.config.StopSignal);
    const kill = () => {
      if (this.record.running) this.kill('SIGKILL');
    };
    const isLimited = seconds >= 0 && seconds * 1000 < 2 ** 31;
    const patience = isLimited ? setTimeout(kill, seconds * 1000) : undefined;
    await end;
    clearTimeout(patience);
    this.around.tell(this, 'stop');
  }

  /** @throws Refusal */
  pause(): void {
    this.#processes('pause');
    if (this.record.paused) throw conflict(`Container ${this.id} is already paused`);
    this.#signalAll('SIGSTOP');
    this.change({ paused: true });
    this.around.tell(this, 'pause');
  }

  /** @throws Refusal */
  unpause(): void {
    this.#processes('unpause');
    if (!this.record.paused) throw conflict(`Container ${this.id} is not paused`);
    this.#signalAll('SIGCONT');
    this.change({ paused: false });
    this.around.tell(this, 'unpause');
  }

  /** Processor time used since the container started, ns. */
  processorTime(): number {
    return this.record.running ? processorTime(this.record.running.keeper.pid) : 0;
  }

  #processes(action: string): Running {
    if (!this.record.running)
      throw conflict(`Cannot ${action} container: ${this.id}: Container ${this.id} is not running`);
    return this.record.running;
  }

  /** Each program started in a container has a session of its own, which includes its descendants. */
  #signalAll(signal: NodeJS.Signals): void {
    const first = this.record.running?.keeper.pid;
    for (const pid of [first, ...[...this.beside].map((child) => child.pid)])
      if (pid !== undefined) signalSession(pid, signal);
  }

  #finish(exitCode: number): void {
    for (const { pid } of this.beside) if (pid !== undefined) signalSession(pid, 'SIGKILL');
    this.#release();
    this.change({ running: undefined, paused: false, exitCode, endedAt: Date.now() });
    this.around.tell(this, 'die', { exitCode: String(exitCode) });
    this.#end.resolve(exitCode);
    this.#end = Promise.withResolvers();
    this.around.ended(this);
  }

  /** Releases what only a running container holds: published ports, input and addresses. */
  #release(): void {
    for (const server of this.#publishing) server.close();
    this.#publishing = [];
    this.input = undefined;
    const endpoints = Object.entries(this.record.endpoints);
    this.change({
      endpoints: Object.fromEntries(endpoints.map(([name, one]) => [name, { ...one, address: undefined }])),
    });
  }
}

/** Writes the container's `/etc/hosts`. @param names host names by address, its own included */
export function writeHosts(container: Container, names: ReadonlyMap<string, readonly string[]>): void {
  const lines = [...names].map(([address, called]) => `${address}\t${called.join(' ')}\n`);
  writeFileSync(pathIn(container.root, '/etc/hosts'), `127.0.0.1\tlocalhost\n${lines.join('')}`);
}
