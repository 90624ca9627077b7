import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { messageOf } from '../../../lab/say';
import { connectTo } from '../../states/servers';
import { Connections, sendOn } from '../connections';
import { masterNamedBy } from '../shard';
import type { Topology } from '../topology';
import type { ClientName, Ledger } from './ledger';
import { seriesOf } from './workloads';

/** Between two writes, and between two attempts. ms */
const PACE_MS = 50;

/** The fixed client waits for a paused master; the other one soon asks for a new one. ms */
const TIMEOUT_MS = { fixed: 60_000, asking: 3000 };

/** Two clients that write until they are stopped: one to the first master's address, one to the master that it is told of. */
export class Clients {
  readonly #questions = new Connections(TIMEOUT_MS.asking);
  readonly #open = new Map<ClientName, Redis>();
  /** What was last said of each client, since it tries the same many times a second. */
  readonly #states = new Map<ClientName, string>();
  readonly #running: Promise<unknown>;
  #isStopped = false;
  #isRestoring = false;

  constructor(
    private readonly topology: Topology,
    private readonly ledger: Ledger,
    private readonly say: (line: string) => void,
  ) {
    this.#running = Promise.all([this.#run('fixed'), this.#run('asking')]);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const connection of this.#open.values()) connection.disconnect();
    await this.#running;
    for (const connection of this.#open.values()) connection.disconnect();
    this.#questions.close();
  }

  /** A restore deletes what later writes would build on, at a moment that no client knows. So each stands alone meanwhile. */
  async duringRestore<Result>(restore: () => Promise<Result>): Promise<Result> {
    this.#isRestoring = true;
    try {
      return await restore();
    } finally {
      this.#isRestoring = false;
    }
  }

  async #run(client: ClientName): Promise<void> {
    for (let attempt = 0; !this.#isStopped; attempt++) {
      try {
        await this.#write(client, client === 'fixed' ? 0 : await this.#findMaster(attempt), attempt);
      } catch (error) {
        // A write that was not acknowledged may or may not have happened, and is not checked.
        const cause = messageOf(error instanceof Error ? (error.cause ?? error) : error);
        if (!this.#isStopped) this.#tell(client, `fails: ${cause}`);
      }
      await sleep(PACE_MS);
    }
  }

  async #findMaster(attempt: number): Promise<number> {
    const { topology } = this;
    const voter = topology.voters[attempt % topology.voters.length];
    const node =
      voter === undefined
        ? attempt % topology.ports.length
        : await masterNamedBy(voter, topology, this.#questions);
    const role = this.#questions.send(topology.portOf(node), 'ROLE').then((reply) => (reply as string[])[0]);
    // In plain replication it tries the nodes in turn, and one message for all of them keeps the log short.
    if ((await role.catch(messageOf)) !== 'master') throw new Error('it finds no master');
    return node;
  }

  /** Goes on until the first error. */
  async #write(client: ClientName, node: number, attempt: number): Promise<void> {
    const { shape, workload = 'everything' } = this.topology.setup;
    const connection = this.#connect(client, this.topology.portOf(node));
    let isFirst = true;
    for (const write of seriesOf(workload, shape === 'cluster' ? [0] : [0, 3], client, attempt)) {
      const standsAlone = this.#isRestoring;
      if (this.#isStopped || (standsAlone && !isFirst)) return;
      isFirst = false;
      await sendOn(connection, [['SELECT', write.db], ...write.commands]);
      this.ledger.enter({ write, client, node, at: Date.now() });
      this.#tell(client, `writes to ${node}`);
      if (standsAlone) return;
      await sleep(PACE_MS);
    }
  }

  #connect(client: ClientName, port: number): Redis {
    const old = this.#open.get(client);
    if (old?.status === 'ready' && old.options.port === port) return old;
    old?.disconnect();
    const connection = connectTo(port, undefined, TIMEOUT_MS[client]);
    this.#open.set(client, connection);
    return connection;
  }

  #tell(client: ClientName, state: string): void {
    if (this.#states.get(client) !== state) this.say(`the ${client} client ${state}`);
    this.#states.set(client, state);
  }
}
