import { BLOCKS, nextPorts, SIZE } from '../../lab/port-blocks';
import { uniqueName } from '../../lab/run-record';
import { type Connections, waitFor } from './connections';
import { Library } from './library';
import type { Programs } from './programs';
import type { Setup } from './sequence';

/** Nobody is elected until a sequence says so, even on a busy machine. ms */
const PATIENT_MS = 60_000;

/** A sentinel also waits this long before it corrects a replica that follows an old master. ms */
const FAILOVER_TIMEOUT_MS = 4000;

const CREATED_MS = 60_000;

/** A cluster would otherwise never elect a replica that has started after its master stopped. */
const ANY_REPLICA = 'cluster-replica-validity-factor 0';

/** Valkey 8.1.1 can crash if it frees its functions in the background while it loads those of its master. */
const EAGER_FLUSH = 'replica-lazy-flush no';

const PERSISTENCE = { aof: ['--save', '', '--appendonly', 'yes'], rdb: [], none: ['--save', ''] };

const asOptions = (directives: readonly string[]): string[] =>
  directives.flatMap((directive) => `--${directive}`.split(' '));

/** Creates and removes the containers of a sequence. Only one shard is used; the other masters of a cluster vote, and take drained slots. */
export class Topology {
  readonly name = uniqueName('t-seq');
  readonly #block = nextPorts();
  /** Of the shard's nodes, by their numbers. */
  ports: readonly number[] = [];
  /** Of the sentinels, or of the cluster's other nodes. */
  voters: readonly number[] = [];
  /** Set if the test library has created it. */
  library: Library | undefined;
  /** The arguments with which each hand-made container was created, by its port. */
  readonly #recipes = new Map<number, readonly string[]>();
  /** What removes the things that were created so far, in the order of their creation. */
  readonly #removals: (() => Promise<unknown>)[] = [];

  constructor(
    readonly setup: Setup,
    private readonly programs: Programs,
    private readonly connections: Connections,
  ) {}

  /** What names it on the command line. */
  get argument(): string {
    if (this.setup.origin === 'ours') return this.name;
    return [...this.ports, ...this.voters].map((port) => this.container(port)).join();
  }

  /** A port of its own that no node uses. */
  get sparePort(): number {
    return this.#block.firstPort + 15;
  }

  container(port: number): string {
    const isSentinel = this.setup.shape === 'sentinel' && this.voters.includes(port);
    return `${this.name}-${isSentinel ? `sentinel-${this.voters.indexOf(port) + 1}` : port}`;
  }

  /** The ports of all data nodes, by their numbers. The other nodes of a cluster come after those of the shard. */
  get dataPorts(): readonly number[] {
    return this.setup.shape === 'cluster' ? [...this.ports, ...this.voters] : this.ports;
  }

  portOf(node: number): number {
    const port = this.dataPorts[node];
    if (port === undefined) throw new Error(`there is no node ${node}`);
    return port;
  }

  async create(): Promise<void> {
    const { shape, sentinels: length = 1 } = this.setup;
    if (shape === 'sentinel')
      this.voters = Array.from({ length }, (_, i) => this.#block.firstSentinelPort + i);
    await (this.setup.origin === 'ours' ? this.#createOurs() : this.#createByHand());
  }

  async remove(): Promise<void> {
    for (const remove of this.#removals.toReversed()) await remove();
  }

  /** Its volume stays. Only its author can create a hand-made container again, so that is done too, without a start. */
  async removeContainer(node: number): Promise<void> {
    const port = this.portOf(node);
    await this.programs.docker('rm', '-f', this.container(port));
    const recipe = this.#recipes.get(port);
    if (recipe) await this.programs.docker('create', ...recipe);
  }

  /** What every data node has in its configuration. */
  get #directives(): string[] {
    const { shape, logging, workload } = this.setup;
    return [
      ...(shape === 'cluster' ? [ANY_REPLICA] : []),
      ...(logging ? [logging] : []),
      ...(workload ? [EAGER_FLUSH] : []),
    ];
  }

  get #quorum(): number {
    return Math.floor(this.voters.length / 2) + 1;
  }

  async #createOurs(): Promise<void> {
    const { shape, image, persistence } = this.setup;
    const { firstPort, firstSentinelPort } = this.#block;
    const ofShape = {
      replication: {},
      sentinel: {
        ...{ sentinels: this.voters.length, quorum: this.#quorum, firstSentinelPort },
        ...{ downAfterMs: PATIENT_MS, failoverTimeoutMs: FAILOVER_TIMEOUT_MS },
      },
      cluster: { nodeTimeoutMs: PATIENT_MS },
    }[shape];
    const fields = { ...ofShape, persistence: persistence[0], extraConfig: this.#directives };
    const replicas = persistence.length - 1;
    if (this.setup.usesLibrary) {
      const options = { name: this.name, shape, image, firstPort, replicas, ...fields };
      const library = await Library.start(this.programs, options);
      this.library = library;
      this.#removals.push(() => library.remove());
    } else {
      const settings = Object.entries(fields).flatMap(([field, value]) => [
        '--set',
        `${field}=${Array.isArray(value) ? JSON.stringify(value) : value}`,
      ]);
      await this.programs.succeed(
        ...['up', this.name, '--shape', shape, '--image', image, '--port', `${firstPort}`],
        ...['--replicas', `${replicas}`, ...settings],
      );
      this.#removals.push(() => this.programs.succeed('down', this.name));
    }
    const replication = String(await this.connections.send(firstPort, 'INFO', 'replication'));
    const linked = [...replication.matchAll(/,port=(\d+)/g)].map(([, port]) => Number(port));
    this.ports = [firstPort, ...linked.sort()];
    if (shape !== 'cluster') return;
    const all = Array.from({ length: 3 * persistence.length }, (_, i) => firstPort + i);
    this.voters = all.filter((port) => !this.ports.includes(port));
  }

  async #createByHand(): Promise<void> {
    const { shape, persistence } = this.setup;
    const { firstPort } = this.#block;
    this.ports = persistence.map((_, i) => firstPort + i);
    if (shape === 'cluster') this.voters = [firstPort + 3, firstPort + 4];
    const subnet = await this.#createNetwork();
    const all = [...this.ports, ...this.voters];
    const ip = (port: number): string => subnet.replace(/\d+\/\d+$/, String(10 + all.indexOf(port)));
    const inCluster = [
      ...['cluster-enabled yes', `cluster-node-timeout ${PATIENT_MS}`],
      'cluster-allow-replica-migration no',
    ];
    for (const [i, port] of (shape === 'cluster' ? all : this.ports).entries()) {
      const role = shape === 'cluster' ? inCluster : i > 0 ? [`replicaof ${ip(firstPort)} ${firstPort}`] : [];
      const directives = [`port ${port}`, 'repl-diskless-sync-delay 0', ...role, ...this.#directives];
      const options = [...asOptions(directives), ...PERSISTENCE[persistence[i] ?? 'aof']];
      await this.#run(port, ip(port), ['redis-server', ...options]);
    }
    if (shape === 'cluster') await this.#formCluster(ip);
    for (const port of this.ports.slice(1)) await this.#expect(port, ['INFO'], /master_link_status:up/);
    if (shape === 'sentinel') await this.#runSentinels(ip);
  }

  async #runSentinels(ip: (port: number) => string): Promise<void> {
    const master = this.portOf(0);
    const file = [
      `sentinel monitor ${this.name} ${ip(master)} ${master} ${this.#quorum}`,
      `sentinel down-after-milliseconds ${this.name} ${PATIENT_MS}`,
      `sentinel failover-timeout ${this.name} ${FAILOVER_TIMEOUT_MS}`,
    ].join('\\n');
    for (const port of this.voters) {
      // The file is written once, so that the sentinel remembers the master when it restarts.
      const script = `[ -e s.conf ] || printf 'port ${port}\\n${file}\\n' > s.conf; exec redis-server s.conf --sentinel`;
      await this.#run(port, ip(port), ['sh', '-c', script]);
    }
    const knowsAll = new RegExp(`slaves=${this.ports.length - 1},sentinels=${this.voters.length}`);
    for (const port of this.voters) await this.#expect(port, ['INFO'], knowsAll);
  }

  /** Only a network with a subnet of its own allows fixed addresses. @returns that subnet */
  async #createNetwork(): Promise<string> {
    const network = (...args: string[]) => this.programs.docker('network', ...args);
    // Like the block of ports, this number is shared with no other topology.
    const number = (this.#block.firstPort / SIZE) % BLOCKS;
    const usual = await network('inspect', '-f', '{{(index .IPAM.Config 0).Subnet}}', 'bridge');
    // The built-in engine has only loopback addresses.
    const subnet = usual.startsWith('127.') ? `127.${100 + number}.0.0/16` : `10.213.${number}.0/24`;
    await network('create', '--subnet', subnet, this.name);
    this.#removals.push(() => network('rm', this.name));
    return subnet;
  }

  async #run(port: number, ip: string, command: readonly string[]): Promise<void> {
    const name = this.container(port);
    const place = ['--name', name, '--net', this.name, '--ip', ip, '-p', `127.0.0.1:${port}:${port}`];
    // Only busy sequences remove containers.
    const hasVolume = this.setup.workload !== undefined && this.ports.includes(port);
    if (hasVolume) this.#removals.push(() => this.programs.docker('volume', 'rm', '-f', name));
    const recipe = [...place, ...(hasVolume ? ['-v', `${name}:/data`] : []), this.setup.image, ...command];
    this.#recipes.set(port, recipe);
    await this.programs.docker('run', '-d', ...recipe);
    this.#removals.push(() => this.programs.docker('rm', '-fv', name));
    await this.#expect(port, ['PING'], /PONG/);
  }

  async #formCluster(ip: (port: number) => string): Promise<void> {
    const all = [...this.ports, ...this.voters];
    for (const [i, port] of [this.portOf(0), ...this.voters].entries())
      await this.connections.sendAll(port, [
        ['CLUSTER', 'ADDSLOTSRANGE', i * 5462, Math.min(16_383, i * 5462 + 5461)],
        ['CLUSTER', 'SET-CONFIG-EPOCH', i + 1],
      ]);
    // Gossip would take many seconds with so long a timeout.
    for (const port of all)
      await this.connections.sendAll(
        port,
        all.filter((other) => other !== port).map((other) => ['CLUSTER', 'MEET', ip(other), other]),
      );
    const id = String(await this.connections.send(this.portOf(0), 'CLUSTER', 'MYID'));
    for (const port of this.ports.slice(1)) await this.#expect(port, ['CLUSTER', 'REPLICATE', id], /OK/);
    const everyReplica = new RegExp(`(slave ${id}.*){${this.ports.length - 1}}`, 's');
    for (const port of all) await this.#expect(port, ['CLUSTER', 'NODES'], everyReplica);
  }

  async #expect(port: number, command: readonly [string, ...string[]], reply: RegExp): Promise<void> {
    const missing = await waitFor(CREATED_MS, async () =>
      reply.test(String(await this.connections.send(port, ...command))) ? undefined : `no ${reply}`,
    );
    if (missing) throw new Error(`${command.join(' ')} on ${port}: ${missing}`);
  }
}
