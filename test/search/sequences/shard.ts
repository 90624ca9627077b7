import { type Connections, type Info, waitFor } from './connections';
import type { Data } from './data';
import type { Programs } from './programs';
import { readData } from './read-data';
import type { Topology } from './topology';

/** Far more than servers need to find each other. Some setups never do, and then cost this much after each step. ms */
const SETTLED_MS = 20_000;

/** A sentinel would take 10 s or more to correct a role, and do nothing for 30 s after a stall of the machine. */
const QUICK_SENTINEL = ['info-period', 400, 'publish-period', 500, 'tilt-trigger', 60_000] as const;

/** That of the tag in all keys. */
const SLOT = 3300;

const BUSY = [
  ...['loading', 'async_loading', 'rdb_bgsave_in_progress'],
  ...['aof_rewrite_in_progress', 'aof_rewrite_scheduled', 'aof_buffer_length'],
];

export const CLUSTER_DOWN = 'the cluster is down';

export interface RunningNode {
  readonly node: number;
  readonly isMaster: boolean;
  /** The node whose replica it is, whether or not that runs. */
  readonly follows: number | undefined;
  /** Whether it is kept from elections. */
  readonly isHeld: boolean;
  readonly data: Data;
}

/** The shard at one moment. */
export interface View {
  /** When the reading of the data began, in ms since 1970. */
  readonly readAt: number;
  readonly running: readonly RunningNode[];
  readonly paused: readonly number[];
  /** The master that clients find. */
  readonly serving: RunningNode | undefined;
  /** What the servers had not finished when they were read. */
  readonly unsettled: string | undefined;
}

const isMaster = (info: Info | undefined): boolean => info?.get('role') === 'master';

const isLinked = (info: Info | undefined): boolean => info?.get('master_link_status') === 'up';

/** The node that a sentinel or another node of the cluster takes for the master, or -1. */
export async function masterNamedBy(
  voter: number,
  { setup, name, dataPorts: ports }: Topology,
  connections: Connections,
): Promise<number> {
  if (setup.shape === 'sentinel') {
    const address = await connections.send(voter, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name);
    return ports.indexOf(Number((address as string[])[1]));
  }
  const nodes = String(await connections.send(voter, 'CLUSTER', 'NODES')).split('\n');
  const hasSlot = (range: string): boolean => {
    const [first, last = first] = range.split('-');
    return Number(first) <= SLOT && SLOT <= Number(last);
  };
  const owner = nodes.find((line) => line.split(' ').slice(8).some(hasSlot));
  return ports.indexOf(Number(/:(\d+)@/.exec(owner ?? '')?.[1]));
}

/** Looks at the servers of a sequence as an administrator would, without the product. */
export class Shard {
  #nodes: readonly number[] = [];
  #paused: readonly number[] = [];
  #voters: readonly number[] = [];
  /** The master of another shard that has received the slot. */
  #receiver: number | undefined;

  constructor(
    private readonly topology: Topology,
    private readonly programs: Programs,
    private readonly connections: Connections,
  ) {}

  /** The ports of the sentinels or other cluster nodes that run. */
  get voters(): readonly number[] {
    return this.#voters;
  }

  /** Finds out which containers run, after a command that may have changed that. */
  async list(): Promise<void> {
    const { topology } = this;
    this.connections.close();
    const lines = (await this.programs.docker('ps', '--format', '{{.Names}} {{.State}}')).split('\n');
    const is = (state: string, port: number): boolean =>
      lines.includes(`${topology.container(port)} ${state}`);
    const members = this.#receiver === undefined ? [...topology.ports.keys()] : [this.#receiver];
    this.#nodes = members.filter((node) => is('running', topology.portOf(node)));
    this.#paused = topology.ports.flatMap((port, node) => (is('paused', port) ? [node] : []));
    this.#voters = topology.voters.filter((port) => is('running', port));
  }

  /** If a drain has moved the slot of the keys, only its new owner is looked at from now on. */
  async followSlot(): Promise<void> {
    const { topology, connections } = this;
    const owners = await Promise.all(
      this.#voters.map((voter) => masterNamedBy(voter, topology, connections)),
    );
    this.#receiver = owners.find((node) => node >= topology.ports.length);
  }

  /** Waits until the servers have done what they do by themselves. @returns what they have not finished in time */
  settle(): Promise<string | undefined> {
    return waitFor(SETTLED_MS, () => this.#unsettled());
  }

  /** Reads the servers, once they have settled. */
  async look(): Promise<View> {
    const unsettled = await this.settle();
    let view: View | undefined;
    const failure = await waitFor(SETTLED_MS, async () => {
      const readAt = Date.now();
      const infos = await this.#infos();
      const running = await Promise.all([...infos].map(([node, info]) => this.#read(node, info)));
      const master = await this.#serving(infos);
      const serving = running.find(({ node }) => node === master);
      view = { readAt, running, paused: this.#paused, serving, unsettled };
      return undefined;
    });
    if (!view) throw new Error(`the servers cannot be read: ${failure}`);
    return view;
  }

  async hasMaster(): Promise<boolean> {
    return (await this.#serving(await this.#infos())) !== undefined;
  }

  async #infos(): Promise<Map<number, Info>> {
    const ask = async (node: number) =>
      [node, await this.connections.info(this.topology.portOf(node))] as const;
    return new Map(await Promise.all(this.#nodes.map(ask)));
  }

  #followed(info: Info): number | undefined {
    return isMaster(info) ? undefined : this.topology.ports.indexOf(Number(info.get('master_port')));
  }

  async #read(node: number, info: Info): Promise<RunningNode> {
    const port = this.topology.portOf(node);
    const [name, held] =
      this.topology.setup.shape === 'cluster'
        ? ['cluster-replica-no-failover', 'yes']
        : ['replica-priority', '0'];
    return {
      ...{ node, isMaster: isMaster(info), follows: this.#followed(info) },
      isHeld: (await this.connections.setting(port, name)) === held,
      data: await readData(this.connections, port),
    };
  }

  async #serving(infos: ReadonlyMap<number, Info>): Promise<number | undefined> {
    const { topology, connections } = this;
    const masters = [...infos.keys()].filter((node) => isMaster(infos.get(node)));
    if (topology.setup.shape === 'replication') return masters.length === 1 ? masters[0] : undefined;
    const named = new Set(
      await Promise.all(this.#voters.map((voter) => masterNamedBy(voter, topology, connections))),
    );
    return masters.find((node) => named.size === 1 && named.has(node));
  }

  async #unsettled(): Promise<string | undefined> {
    const { shape } = this.topology.setup;
    if (shape === 'sentinel')
      for (const voter of this.#voters)
        await this.connections.send(voter, 'SENTINEL', 'DEBUG', ...QUICK_SENTINEL);
    const infos = await this.#infos();
    const serving = await this.#serving(infos);
    for (const [node, info] of infos) {
      const busy = BUSY.find((field) => Number(info.get(field) ?? 0) > 0);
      if (busy) return `${node} has ${busy}`;
      const followed = this.#followed(info);
      // Sentinels and clusters correct roles; in plain replication nobody does.
      if (shape !== 'replication' && serving !== undefined && node !== serving && followed !== serving)
        return `${node} does not follow ${serving}`;
      if (shape === 'cluster' && serving === undefined && isMaster(info))
        return `${node} is not accepted as master`;
      const source = followed === undefined ? undefined : infos.get(followed);
      if (!source || !(isMaster(source) || isLinked(source))) continue;
      const offset = (of: Info): number => Number(of.get('master_repl_offset'));
      if (!isLinked(info) || offset(info) < offset(source)) return `${node} is behind ${followed}`;
    }
    return serving === undefined ? undefined : this.#unfinishedFailover(serving);
  }

  async #unfinishedFailover(serving: number): Promise<string | undefined> {
    const { setup, name } = this.topology;
    if (setup.shape === 'cluster') {
      const info = String(await this.connections.send(this.topology.portOf(serving), 'CLUSTER', 'INFO'));
      return info.includes('cluster_state:ok') ? undefined : CLUSTER_DOWN;
    }
    for (const voter of this.#voters)
      if (
        /failover_in_progress|disconnected/.test(
          String(await this.connections.send(voter, 'SENTINEL', 'MASTER', name)),
        )
      )
        return 'the sentinel has not caught up';
    return undefined;
  }
}
