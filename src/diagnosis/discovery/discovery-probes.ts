import type { Engine } from '../../core/docker/engine';
import { isWaitingForDns } from '../../core/docker/networks/name-lookups';
import { listeningPorts } from '../../core/docker/networks/ports';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { Login } from '../../core/model/secrets';
import type { ContainerFacts } from '../../core/model/snapshot';
import type { DiscoveryOptions } from '../../core/monitor/discoverer';
import { connectionKey, serverTarget } from '../../core/monitor/server-target';
import type { NodeConnection } from '../../core/redis/connection';
import { answersTls, type ProbeVerdict, probe } from '../../core/redis/queries/probe';
import { queryNode } from '../../core/redis/queries/query-node';
import type { TlsIdentity } from '../../core/redis/tls';
import { idsOnFile, readStartup, type Startup } from '../../core/startup/read-startup';
import { timeLimits } from '../../core/time-limits';
import { type DiscoveredContainer, DiscoveredServer } from './discovered-container';
import { areNeighbors } from './grouping/compose';

interface InquiryOptions extends Pick<DiscoveryOptions, 'connections' | 'log' | 'now' | 'onChange'> {
  readonly loginOf: (server: DiscoveredServer) => Promise<Login | undefined>;
  /** How to verify a server over TLS, or undefined if it is reached without TLS. Rejects with a Failure. */
  readonly identityOf: (server: DiscoveredServer) => Promise<TlsIdentity | undefined>;
}

/** How long to wait before probing something again that turned out not to be a server, ms. */
const AGAIN_MS = 60_000;

/**
 * A starting server is not listening or answering yet. It is probed again after this delay, which doubles each time. ms
 */
const STARTING_MS = 500;

/** How many stopped containers to read at a time. The engine mounts each one's file system for this. */
const READ_AT_A_TIME = 4;

/** Examines containers when they are due. Only reads from servers. */
export class DiscoveryProbes {
  readonly #running = new Set<Promise<void>>();
  /** Examinations of running containers whose command does not rule out a server. Views wait only for these. */
  readonly #hopeful = new Set<Promise<void>>();
  /** One timer per container that waits for another attempt, since their delays differ. */
  readonly #retries = new Set<NodeJS.Timeout>();
  #reading = 0;
  /** Containers that are due, and wait until fewer are being read. */
  #queue: DiscoveredContainer[] = [];
  #engine: Engine | undefined;

  constructor(private readonly options: InquiryOptions) {}

  /** Sets the engine; undefined for none. Examinations in progress finish without reporting. */
  use(engine: Engine | undefined): void {
    this.#engine = engine;
    this.#queue = [];
    for (const timer of this.#retries) clearTimeout(timer);
    this.#retries.clear();
  }

  get busy(): boolean {
    return this.#running.size > 0;
  }

  begin(cases: Iterable<DiscoveredContainer>): void {
    const engine = this.#engine;
    if (!engine) return;
    const all = [...cases];
    this.#queue = [];
    for (const one of all) {
      if (!one.isDue(this.options.now())) continue;
      // A topology would be reported without its stopped nodes if they had to wait for their turn.
      const isUrgent = all.some((other) => other.runs && areNeighbors(other.row, one.row));
      if (!isUrgent && this.#reading >= READ_AT_A_TIME) this.#queue.push(one);
      else this.#begin(engine, one);
    }
  }

  /** Views do not wait for queued containers: there may be hundreds. */
  #beginQueued(): void {
    while (this.#engine && this.#reading < READ_AT_A_TIME) {
      const one = this.#queue.shift();
      if (!one) return;
      if (one.isDue(this.options.now())) this.#begin(this.#engine, one, { holdsViews: false });
    }
  }

  #begin(engine: Engine, one: DiscoveredContainer, { holdsViews = true } = {}): void {
    one.examining = true;
    const tell = () => {
      if (this.#engine === engine) this.options.onChange();
    };
    const { promise: hope, resolve: give } = Promise.withResolvers<void>();
    if (holdsViews) this.#hopeful.add(hope);
    const giveUp = () => {
      give();
      if (this.#hopeful.delete(hope) && this.#hopeful.size === 0) tell();
    };
    const inquiry = this.#inquire(engine, one, giveUp).finally(() => {
      one.examining = false;
      this.#running.delete(inquiry);
      giveUp();
      this.#beginQueued();
      if (!this.busy) tell();
    });
    this.#running.add(inquiry);
  }

  /** Waits until containers have been examined, for at most the given time, ms. @returns whether there were any */
  async settle(mostMs: number, which: 'likely' | 'all'): Promise<boolean> {
    const awaited = which === 'all' ? this.#running : this.#hopeful;
    if (awaited.size === 0) return false;
    const { promise: late, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, mostMs);
    const finished = async (): Promise<void> => {
      do await Promise.all(awaited);
      while (which === 'all' && this.#reading > 0);
    };
    await Promise.race([finished(), late]);
    clearTimeout(timer);
    return true;
  }

  async #inquire(engine: Engine, one: DiscoveredContainer, giveUp: () => void): Promise<void> {
    try {
      await (one.runs ? this.#examine(engine, one, giveUp) : this.#readStopped(engine, one));
    } catch (error) {
      // An error of the engine says nothing about the container.
      one.attempts++;
      this.#soonAgain(one);
      this.options.log.debug(`${one.row.facts.name} could not be examined: ${errorMessage(error)}`);
    }
  }

  async #examine(engine: Engine, one: DiscoveredContainer, giveUp: () => void): Promise<void> {
    const { now } = this.options;
    const startup = await readStartup(engine, one.row.facts.id);
    one.startup = startup;
    if (!startup.isServer) giveUp();
    const tools = this.#toolsFor(engine, one);
    const spokenOf = [...one.spokenOf];
    one.spokenOf.clear();
    if (one.servers.size > 0 && !one.asleep) {
      const { servers } = await attempts(await mayBeOwn(spokenOf, tools), tools);
      return this.#welcome(one, servers, tools);
    }
    const { verdict, servers } = await probeContainer(startup, tools);
    one.attempts++;
    if (servers.length > 0) {
      one.awake(servers);
      return this.#welcome(one, servers, tools);
    }
    if (startup.isServer && verdict !== 'other') {
      // A server that hangs, keeps crashing or was never started by its script still belongs to its topology.
      if (!startup.isStarting) await this.#addFromFiles(engine, one, startup);
      this.#soonAgain(one);
      return;
    }
    one.awake([]);
    one.notBefore = now() + AGAIN_MS;
  }

  /** Schedules another attempt after 0.5 s, then after twice as long each time, up to a minute. */
  #soonAgain(one: DiscoveredContainer): void {
    const wait = Math.min(STARTING_MS * 2 ** (one.attempts - 1), AGAIN_MS);
    one.notBefore = this.options.now() + wait;
    const timer = setTimeout(() => {
      this.#retries.delete(timer);
      this.options.onChange();
    }, wait);
    this.#retries.add(timer.unref());
  }

  /** Queries servers that were just discovered. */
  async #welcome(one: DiscoveredContainer, ports: readonly number[], { connect }: ProbeTools): Promise<void> {
    const { now } = this.options;
    await Promise.all(
      one.found(ports).map(async (server) => {
        server.take(await queryNode(connect(server.port), { kind: 'unknown' }, now, timeLimits.poll));
      }),
    );
  }

  /** A stopped server cannot be queried, but its command and files may show which topology it belongs to. */
  async #readStopped(engine: Engine, one: DiscoveredContainer): Promise<void> {
    this.#reading++;
    try {
      const startup = await readStartup(engine, one.row.facts.id);
      if (startup.isServer) await this.#addFromFiles(engine, one, startup);
      else one.startup = startup;
    } finally {
      this.#reading--;
    }
  }

  async #addFromFiles(engine: Engine, one: DiscoveredContainer, startup: Startup): Promise<void> {
    const ids = await idsOnFile(engine, one.row.facts.id, startup);
    one.startup = startup;
    one.asleep = true;
    one.found([startup.expectedPort], ids);
  }

  /** Such a server may take longer than a list waits. Its files show meanwhile where it belongs. */
  async #isWaitingForDns(engine: Engine, one: DiscoveredContainer): Promise<boolean> {
    if (!(await isWaitingForDns(engine, one.row.facts.id))) return false;
    if (one.servers.size === 0 && one.startup?.isServer) await this.#addFromFiles(engine, one, one.startup);
    return true;
  }

  #toolsFor(engine: Engine, one: DiscoveredContainer): ProbeTools {
    const { connections, log } = this.options;
    const serverAt = (port: number) => one.servers.get(port) ?? new DiscoveredServer(one, port);
    const targetAt = (server: DiscoveredServer) => {
      const login = () => this.options.loginOf(server);
      const target = serverTarget(engine, server.node, login, () => this.options.identityOf(server));
      const isSentinel = one.startup?.sentinel === true;
      return { ...target, isSentinel, isWaitingForDns: () => this.#isWaitingForDns(engine, one) };
    };
    const connect = (port: number) => {
      const server = serverAt(port);
      return connections.to(connectionKey(server.node), targetAt(server));
    };
    const probeTls = async (port: number) => {
      const answers = await answersTls(targetAt(serverAt(port)));
      if (answers) one.answeredTls(port);
      return answers;
    };
    const close = (port: number) => {
      // Polling would have to find out again that it is blocked.
      if (!connect(port).sentinelStalls.isStalling) connections.drop(connectionKey(serverAt(port).node));
    };
    const { row, foreignPorts } = one;
    const seesOthers = row.hostNetwork || one.isHolder || one.startup?.joins !== undefined;
    return { engine, log, container: row.facts, seesOthers, connect, probeTls, close, foreignPorts };
  }
}

interface ProbeResult {
  /** The most informative verdict among its ports. */
  readonly verdict: ProbeVerdict;
  /** The ports where servers respond, in ascending order. */
  readonly servers: readonly number[];
}

export interface ProbeTools {
  readonly engine: Engine;
  readonly log: Log;
  readonly container: Pick<ContainerFacts, 'id' | 'name'>;
  /** In a network that is not its own alone, a reply on a container's port does not show that the server is its own. */
  readonly seesOthers?: boolean;
  /** Connects to a port of the container. Call `close` if it turns out not to be a server. */
  readonly connect: (port: number) => NodeConnection;
  /** Whether a port answers a TLS greeting. If so, `connect` uses TLS from then on. */
  readonly probeTls: (port: number) => Promise<boolean>;
  readonly close: (port: number) => void;
  /** Ports of the container where something other than a server replied. */
  readonly foreignPorts: Set<number>;
}

const MAX_PORTS = 24;

/** The offset from a cluster node's port to its cluster bus port. */
const BUS = 10_000;

const WORDS: Readonly<Record<ProbeVerdict, string>> = {
  server: 'a Redis or Valkey server',
  sealed: 'it requires TLS and rejected the connection',
  closed: 'nothing is listening',
  silent: 'no reply',
  hungUp: 'it closed the connection',
  other: 'not a Redis or Valkey server',
};

const BEST_FIRST: readonly ProbeVerdict[] = ['server', 'sealed', 'other', 'hungUp', 'silent', 'closed'];

/** A `sealed` port counts as a server because of its command and configuration. */
const isThere = (verdict: ProbeVerdict) => verdict === 'server' || verdict === 'sealed';

/**
 * Finds the servers in a container. If its command starts a single server, only that server's port is probed;
 * otherwise, every port that the container's own processes listen on. Each port gets one attempt.
 */
export async function probeContainer(startup: Startup, tools: ProbeTools): Promise<ProbeResult> {
  const expected = startup.expectedPort;
  const isOne = startup.isServer && !startup.several;
  const tryOne = isOne ? attemptEither : attempt;
  if (isOne && (startup.port !== undefined || !tools.seesOthers)) {
    const verdict = await tryOne(expected, tools);
    const settled = verdict !== 'closed' || startup.port !== undefined;
    if (settled) return { verdict, servers: isThere(verdict) ? [expected] : [] };
  }
  const listening = await ownPorts(tools);
  return attempts(startup.several ? listening : likeliest(listening, expected), tools, tryOne);
}

/** Probes each of these ports once. */
async function attempts(ports: readonly number[], tools: ProbeTools, tryOne = attempt): Promise<ProbeResult> {
  const verdicts = await Promise.all(
    ports.slice(0, MAX_PORTS).map(async (port) => ({ port, verdict: await tryOne(port, tools) })),
  );
  return {
    verdict: BEST_FIRST.find((one) => verdicts.some((v) => v.verdict === one)) ?? 'closed',
    servers: verdicts.filter((v) => isThere(v.verdict)).map((v) => v.port),
  };
}

/**
 * If a known server hangs up, it may use TLS although its configuration does not say so. Or it only started listening
 * during the probe, so it is probed again in either case.
 */
async function attemptEither(port: number, tools: ProbeTools): Promise<ProbeVerdict> {
  const verdict = await attempt(port, tools);
  if (verdict !== 'hungUp') return verdict;
  await tools.probeTls(port);
  return attempt(port, tools);
}

async function attempt(port: number, tools: ProbeTools): Promise<ProbeVerdict> {
  if (tools.foreignPorts.has(port)) return 'other';
  const said = await probe(tools.connect(port), timeLimits.poll);
  // Without certificates, no connection was attempted, so first check whether anything is listening.
  const verdict = said === 'sealed' && !(await tools.probeTls(port)) ? 'closed' : said;
  if (!isThere(verdict)) tools.close(port);
  if (verdict === 'other') tools.foreignPorts.add(port);
  tools.log.debug(`${tools.container.name}, port ${port}: ${WORDS[verdict]}`);
  return verdict;
}

const likeliest = (ports: readonly number[], expected: number): readonly number[] =>
  ports.includes(expected) ? [expected] : ports.slice(0, 1);

async function mayBeOwn(ports: readonly number[], tools: ProbeTools): Promise<readonly number[]> {
  if (!tools.seesOthers || ports.length === 0) return ports;
  const own = await ownPorts(tools);
  return ports.filter((port) => own.includes(port));
}

/** The ports that the container's processes listen on, in ascending order, without cluster bus ports. */
async function ownPorts({ engine, log, container, seesOthers }: ProbeTools): Promise<readonly number[]> {
  try {
    const ports = await listeningPorts(engine, container.id, seesOthers === true);
    return ports.filter((port) => !ports.includes(port - BUS));
  } catch (error) {
    log.debug(`the ports of ${container.name} could not be read: ${errorMessage(error)}`);
    return [];
  }
}
