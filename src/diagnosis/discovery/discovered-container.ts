import { type ContainerRow, nameBefore } from '../../core/docker/containers/container-row';
import { serviceOf } from '../../core/model/compose-labels';
import type { Answer, ContainerFacts } from '../../core/model/snapshot';
import { getOrCreate } from '../../core/model/util/collections';
import { SENTINEL_PORT, type Startup } from '../../core/startup/read-startup';
import { mentionKey } from './grouping/peer-references';
import { idsIn, kindOfAnswer, type LiveAnswer, publishedPort, type ServerRecord } from './grouping/sighting';

/** A container that may run servers, and what is known about them so far. */
export class DiscoveredContainer {
  startup: Startup | undefined;
  /** The container whose network it shares. */
  holder: ContainerRow | undefined;
  /** Whether other containers share its network. */
  isHolder = false;
  readonly servers = new Map<number, DiscoveredServer>();
  /** It has not run since it was first seen, so its servers are known only from its files. */
  asleep = false;
  /** Do not examine it before this time, ms since 1970. */
  notBefore = 0;
  attempts = 0;
  examining = false;
  /** Ports that other servers mention and that have not been probed yet. */
  readonly spokenOf = new Set<number>();
  /** Ports where something other than a server replied. They are not probed again. */
  readonly foreignPorts = new Set<number>();
  /** Its addresses when it last ran. Its replicas go on mentioning them after it has stopped. */
  #hadAddresses: readonly string[] = [];
  readonly #tried = new Set<number>();
  readonly #hailed = new Set<number>();

  constructor(public row: ContainerRow) {
    this.#noteAddresses();
  }

  /** For a container that has stopped or is cut off: the addresses that it had. */
  get hadAddresses(): readonly string[] {
    return this.#isConnected ? [] : this.#hadAddresses;
  }

  #noteAddresses(): void {
    if (this.#isConnected) this.#hadAddresses = this.row.addresses.map(({ ip }) => ip);
  }

  get #isConnected(): boolean {
    return this.runs && this.row.facts.cutOffFrom === undefined;
  }

  get runs(): boolean {
    return this.row.facts.state === 'running';
  }

  /** Whether to use TLS for a port: it is configured for TLS, or it answered a TLS greeting. */
  speaksTls(port: number): boolean {
    return this.startup?.tls?.wanted || this.#hailed.has(port);
  }

  answeredTls(port: number): void {
    this.#hailed.add(port);
  }

  isDue(now: number): boolean {
    if (this.examining || now < this.notBefore) return false;
    if (this.runs) return this.servers.size === 0 || this.asleep || this.spokenOf.size > 0;
    return this.isAtRest && this.startup === undefined;
  }

  /** Whether it is stopped, paused or waiting for a restart, so that its files can be read. */
  get isAtRest(): boolean {
    return ['exited', 'created', 'paused', 'restarting'].includes(this.row.facts.state);
  }

  /** Updates the container from the engine's list. After a restart, earlier results no longer apply. */
  see(row: ContainerRow): void {
    if (!this.runs && row.facts.state === 'running') {
      this.notBefore = 0;
      this.attempts = 0;
      this.#tried.clear();
      this.#hailed.clear();
      this.foreignPorts.clear();
      for (const server of this.servers.values()) server.answer = undefined;
    }
    // A container that stopped before its server answered, such as a sentinel that rejects its own file, is known only
    // from its files.
    if (this.runs && row.facts.state !== 'running' && this.servers.size === 0) {
      this.notBefore = 0;
      this.startup = undefined;
    }
    this.row = row;
    this.#noteAddresses();
  }

  /**
   * Notes a port of this container that a server mentions, to be probed once while the container is running.
   * @returns whether the port is new
   */
  hear(port: number): boolean {
    if (this.servers.has(port) || this.#tried.has(port)) return false;
    this.#tried.add(port);
    this.spokenOf.add(port);
    return true;
  }

  /** The container is running, and servers respond on these ports. Drops other servers known only from its files. */
  awake(ports: readonly number[]): void {
    this.asleep = false;
    for (const port of this.servers.keys()) if (!ports.includes(port)) this.servers.delete(port);
  }

  /** Forgets a port that leads to the server of another container. */
  disown(port: number): void {
    this.servers.delete(port);
    this.foreignPorts.add(port);
  }

  /** The servers on these ports. Adds those that are not known yet. */
  found(ports: readonly number[], idsOnFile?: readonly string[]): readonly DiscoveredServer[] {
    return ports.map((port) =>
      getOrCreate(this.servers, port, () => new DiscoveredServer(this, port, idsOnFile)),
    );
  }
}

/** A server discovered in a container, and its latest answer. */
export class DiscoveredServer {
  /** Its latest answer; undefined before the first. */
  answer: Answer | undefined;
  /** The topology it was last part of. */
  topology: string | undefined;
  /** The latest answer from a time when it responded. */
  #told: LiveAnswer | undefined;
  #mentions = '';

  constructor(
    readonly home: DiscoveredContainer,
    /** The port it listens on in its container's network. */
    readonly port: number,
    /** The cluster node id or sentinel id from its files, for a server that has not answered yet. */
    readonly idsOnFile: readonly string[] = [],
  ) {}

  /**
   * Unique, and the same after every restart: the container's name, followed by the port unless it is the expected one.
   */
  get id(): string {
    const { row, startup } = this.home;
    const name = lastingName(row.facts);
    return startup && this.port !== startup.expectedPort ? `${name}:${this.port}` : name;
  }

  /** The display name: the container's name, followed by the port if the container has several servers. */
  get name(): string {
    const name = lastingName(this.home.row.facts);
    return this.home.servers.size > 1 ? `${name}:${this.port}` : name;
  }

  /** The form in which connections need it. */
  get node() {
    const { row } = this.home;
    const container = { ...row.facts, publishedPort: publishedPort(row, this.port) };
    return { name: this.name, port: this.port, container };
  }

  /** Set if it uses TLS: whether it requires client certificates, which is assumed unless configured otherwise. */
  get tls(): 'server' | 'mutual' | undefined {
    if (!this.home.speaksTls(this.port)) return undefined;
    return this.home.startup?.tls?.files.mutual === false ? 'server' : 'mutual';
  }

  /** Stores an answer. @returns whether it mentions other peers than before */
  take(answer: Answer): boolean {
    this.answer = answer;
    if (answer.kind !== 'data' && answer.kind !== 'sentinel') return false;
    const mentions = mentionKey(answer);
    const changed = mentions !== this.#mentions;
    this.#told = answer;
    this.#mentions = mentions;
    return changed;
  }

  /** The record used for grouping. */
  get found(): ServerRecord {
    const { row, startup, asleep, hadAddresses, holder } = this.home;
    const told = this.#told;
    const answers = row.facts.state === 'running' && this.answer === told;
    return {
      row,
      port: this.port,
      id: this.id,
      name: this.name,
      kind: told ? kindOfAnswer(told) : kindByFile(startup, this.port),
      locked: !told && this.answer?.kind === 'unreachable' && this.answer.reason === 'auth',
      aliases: holder ? [holder.facts.name, serviceOf(holder) ?? []].flat() : (startup?.aliases ?? []),
      links: startup?.links,
      startsServer: startup?.isServer === true,
      otherPort: startup?.several ? undefined : startup?.otherPort,
      tls: this.tls,
      isOnlyServer: startup?.several === false,
      ours: false,
      asleep,
      hadAddresses,
      told: answers ? told : undefined,
      ids: told ? idsIn(told) : this.idsOnFile,
      before: this.topology,
      wouldMonitor: told ? [] : (startup?.monitors ?? []),
      wouldFollow: startup?.several && told ? undefined : startup?.mayFollow,
    };
  }
}

function kindByFile(startup: Startup | undefined, port: number): ServerRecord['kind'] {
  if (startup?.sentinel || (port === SENTINEL_PORT && !startup?.isServer)) return 'sentinel';
  return startup?.clusterFile ? 'cluster' : 'data';
}

/** A container that was set aside while it was being recreated is still the same node. */
const lastingName = ({ name, id }: ContainerFacts): string => nameBefore(name, id) ?? name;
