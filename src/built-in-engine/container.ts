import type { ChildProcess } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:net';
import { constants } from 'node:os';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import type { HostConfig } from 'dockerode';
import type { ContainerConfig, VolumeMount } from './container-options';
import { conflictError, HttpError } from './http-error';
import {
  type ContainerOutputFiles,
  type ContainerProcesses,
  type ContainerProgram,
  launchContainer,
  waitForAdoptedContainer,
} from './launch';
import { killOthersInSession, sessionCpuTimeNs, signalMainProcess, signalSession } from './processes';
import { type PublishedPortBinding, publishPorts } from './published-ports';
import { writeRecordFile } from './records';
import { containerHasProgram, hostPathOf, resolveContainerUser } from './root-folder';
import { writeServerAddress } from './server-address';

/** A container's membership in a network. */
export interface NetworkEndpoint {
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
  readonly mounts: readonly VolumeMount[];
  readonly ports: readonly PublishedPortBinding[];
  /** By network name. */
  readonly endpoints: Readonly<Record<string, NetworkEndpoint>>;
  readonly startedAt?: number;
  readonly endedAt?: number;
  readonly exitCode?: number;
  /** Undefined while it is not running. */
  readonly running?: ContainerProcesses | undefined;
  readonly paused?: boolean;
}

export const CONTAINER_RECORD_FILE = 'container.json';

/** The services that a container needs from the rest of the engine. */
export interface ContainerServices {
  /** Puts the container's volumes in their places in its root folder. @throws HttpError */
  mountVolumes(container: EngineContainer): void;
  /** @returns the container's networks, with the addresses it gets in them. @throws HttpError */
  joinNetworks(container: EngineContainer): Record<string, NetworkEndpoint>;
  emitEvent(container: EngineContainer, action: string, attributes?: Record<string, string>): void;
  /** Called after the container has exited. */
  onExit(container: EngineContainer): void;
}

/** A container: a root folder, a record, and processes while it runs. */
export class EngineContainer {
  /** Programs started in the container by exec. */
  readonly execProcesses = new Set<ChildProcess>();
  /** Standard input of the first process, if the container was created with it open. */
  stdin: Writable | undefined;
  #portServers: Server[] = [];
  #isStarting = false;
  #nextExit = Promise.withResolvers<number>();

  constructor(
    readonly folder: string,
    public record: ContainerRecord,
    private readonly services: ContainerServices,
  ) {}

  get id(): string {
    return this.record.id;
  }

  get rootFolder(): string {
    return join(this.folder, 'root');
  }

  get outputFiles(): ContainerOutputFiles {
    return { logFile: join(this.folder, 'log'), exitCodeFile: join(this.folder, 'exit-code') };
  }

  get state(): 'created' | 'running' | 'paused' | 'exited' {
    const { running, paused, startedAt } = this.record;
    return running ? (paused ? 'paused' : 'running') : startedAt === undefined ? 'created' : 'exited';
  }

  /** Resolves with the exit code the next time the container exits. */
  waitForNextExit(): Promise<number> {
    return this.#nextExit.promise;
  }

  updateRecord(changes: Partial<ContainerRecord>): void {
    this.record = { ...this.record, ...changes };
    writeRecordFile(join(this.folder, CONTAINER_RECORD_FILE), this.record);
  }

  /** @throws HttpError, with status 304 if the container is already running */
  async start(): Promise<void> {
    if (this.record.paused) throw conflictError('cannot start a paused container, try unpause instead');
    if (this.isRunningOrStarting) throw new HttpError(304, 'it runs already');
    this.#isStarting = true;
    try {
      this.services.mountVolumes(this);
      this.updateRecord({ endpoints: this.services.joinNetworks(this) });
      this.#portServers = await publishPorts(this.record.ports, this.address);
      writeServerAddress(this.rootFolder, this.address, this.record.config.Labels);
      const { Entrypoint, Cmd, OpenStdin } = this.record.config;
      const program = this.prepareProgram([...(Entrypoint ?? []), ...(Cmd ?? [])]);
      const { running, input, ended } = await launchContainer(program, this.outputFiles, OpenStdin);
      this.stdin = input;
      // A program that exits at once closes its input, which may raise an error here.
      input?.on('error', () => {});
      this.updateRecord({ running, paused: false, startedAt: Date.now() });
      this.services.emitEvent(this, 'start');
      void ended.then((code) => this.#onExit(code));
    } catch (error) {
      this.#releaseRuntimeResources();
      throw error;
    } finally {
      this.#isStarting = false;
    }
  }

  /** Takes over a container that an earlier engine started. */
  async adoptIfRunning(): Promise<void> {
    const { running, ports } = this.record;
    if (!running) return;
    void waitForAdoptedContainer(running, this.outputFiles).then((code) => this.#onExit(code));
    this.#portServers = await publishPorts(ports, this.address);
  }

  /** Whether it runs or is being started. */
  get isRunningOrStarting(): boolean {
    return this.#isStarting || this.record.running !== undefined;
  }

  /** The address its servers listen on and connect from. */
  get address(): string {
    const endpoint = Object.values(this.record.endpoints).find(({ address }) => address !== undefined);
    return endpoint?.address ?? '127.0.0.1';
  }

  /** Prepares a program to run in the container. @throws HttpError if the program or the user does not exist there */
  prepareProgram(
    command: readonly string[],
    user = this.record.config.User,
    extraEnv: readonly string[] = [],
  ): ContainerProgram {
    const { Env, Hostname, WorkingDir } = this.record.config;
    const folder = WorkingDir || '/';
    const containerUser = resolveContainerUser(this.rootFolder, user);
    const environment = [`HOSTNAME=${Hostname}`, `HOME=${containerUser.home}`, ...Env, ...extraEnv];
    if (!containerHasProgram(this.rootFolder, environment, command[0] ?? '')) {
      const reason = `exec: "${command[0] ?? ''}": executable file not found in $PATH`;
      throw new HttpError(400, `OCI runtime create failed: ${reason}`);
    }
    mkdirSync(hostPathOf(this.rootFolder, folder), { recursive: true });
    return { rootFolder: this.rootFolder, workingDir: folder, user: containerUser, environment, command };
  }

  /** Sends a signal to the first process. @throws HttpError */
  kill(signal: NodeJS.Signals): void {
    const { main, keeper: supervisor } = this.#requireRunning('kill');
    // A paused server behind an init process would otherwise run for a moment after that has died.
    if (this.record.paused && signal === 'SIGKILL') killOthersInSession(supervisor.pid, main.pid);
    signalMainProcess(main, signal);
    this.services.emitEvent(this, 'kill', { signal: String(constants.signals[signal]) });
    // A paused process could not exit.
    if (this.record.paused && (signal === 'SIGKILL' || signal === this.record.config.StopSignal)) {
      this.#signalAll('SIGCONT');
      this.updateRecord({ paused: false });
    }
  }

  /**
   * Sends the stop signal, then SIGKILL after `timeoutSeconds`; never if that is negative, or longer than a timer can
   * last.
   * @throws HttpError, with status 304 if the container is not running
   */
  async stop(timeoutSeconds = this.record.config.StopTimeout ?? 10): Promise<void> {
    if (!this.record.running) throw new HttpError(304, 'it does not run');
    const exit = this.waitForNextExit();
    this.kill(this.record.config.StopSignal);
    const forceKill = () => {
      if (this.record.running) this.kill('SIGKILL');
    };
    const hasTimeout = timeoutSeconds >= 0 && timeoutSeconds * 1000 < 2 ** 31;
    const killTimer = hasTimeout ? setTimeout(forceKill, timeoutSeconds * 1000) : undefined;
    await exit;
    clearTimeout(killTimer);
    this.services.emitEvent(this, 'stop');
  }

  /** @throws HttpError */
  pause(): void {
    this.#requireRunning('pause');
    if (this.record.paused) throw conflictError(`Container ${this.id} is already paused`);
    this.#signalAll('SIGSTOP');
    this.updateRecord({ paused: true });
    this.services.emitEvent(this, 'pause');
  }

  /** @throws HttpError */
  unpause(): void {
    this.#requireRunning('unpause');
    if (!this.record.paused) throw conflictError(`Container ${this.id} is not paused`);
    this.#signalAll('SIGCONT');
    this.updateRecord({ paused: false });
    this.services.emitEvent(this, 'unpause');
  }

  /** Processor time used since the container started, ns. */
  cpuTimeNs(): number {
    return this.record.running ? sessionCpuTimeNs(this.record.running.keeper.pid) : 0;
  }

  #requireRunning(action: string): ContainerProcesses {
    if (!this.record.running)
      throw conflictError(`Cannot ${action} container: ${this.id}: Container ${this.id} is not running`);
    return this.record.running;
  }

  /** Each program started in a container has a session of its own, which includes its descendants. */
  #signalAll(signal: NodeJS.Signals): void {
    const supervisorPid = this.record.running?.keeper.pid;
    for (const pid of [supervisorPid, ...[...this.execProcesses].map((child) => child.pid)])
      if (pid !== undefined) signalSession(pid, signal);
  }

  #onExit(exitCode: number): void {
    for (const { pid } of this.execProcesses) if (pid !== undefined) signalSession(pid, 'SIGKILL');
    this.#releaseRuntimeResources();
    this.updateRecord({ running: undefined, paused: false, exitCode, endedAt: Date.now() });
    this.services.emitEvent(this, 'die', { exitCode: String(exitCode) });
    this.#nextExit.resolve(exitCode);
    this.#nextExit = Promise.withResolvers();
    this.services.onExit(this);
  }

  /** Releases what only a running container holds: published ports, input and addresses. */
  #releaseRuntimeResources(): void {
    for (const server of this.#portServers) server.close();
    this.#portServers = [];
    this.stdin = undefined;
    const endpoints = Object.entries(this.record.endpoints);
    this.updateRecord({
      endpoints: Object.fromEntries(endpoints.map(([name, one]) => [name, { ...one, address: undefined }])),
    });
  }
}

/** Writes the container's `/etc/hosts`. @param names host names by address, its own included */
export function writeHostsFile(
  container: EngineContainer,
  names: ReadonlyMap<string, readonly string[]>,
): void {
  const lines = [...names].map(([address, hostNames]) => `${address}\t${hostNames.join(' ')}\n`);
  writeFileSync(hostPathOf(container.rootFolder, '/etc/hosts'), `127.0.0.1\tlocalhost\n${lines.join('')}`);
}
