import { setTimeout as sleep } from 'node:timers/promises';
import { allSentinelViews } from '../../src/core/model/health/node-health';
import { keySlot } from '../../src/core/model/slots/key-slot';
import { slotOwners } from '../../src/core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import { findNodeAt, observedRole } from '../../src/core/model/topology';
import type { EngineMonitor } from '../../src/core/monitor/engine-monitor';
import type { NodeConnection } from '../../src/core/redis/connection';
import { ServerError } from '../../src/core/redis/reply';
import { openDedicatedConnection } from '../../src/topologies/nodes/node-handle';
import { lacking } from './recover';

const PACE_MS = 5;

const WRITE_MS = 1000;

/** After so many writes it is asked whether all replicas have them, and waited for so long. */
const ASKED_EVERY = 10;
const HAVE_IT_MS = 100;

const MAX_REDIRECTIONS = 5;

const READ_TRIES = 10;

/** An acknowledged write. */
export interface Write {
  /** When it was acknowledged, ms since 1970. */
  readonly at: number;
  /** Whether every replica of its master had it at some moment. */
  held: boolean;
}

const valueFor = (key: string) => `value of ${key}`;

/** Programs that write, each key once, and keep in mind which writes were acknowledged and which all replicas had. */
export class Writers {
  /** By key. */
  readonly written = new Map<string, Write>();
  readonly #monitor: EngineMonitor;
  readonly #topologyId: string;
  readonly #count: number;
  #running: Promise<unknown> | undefined;
  #resting = false;
  #next = 0;

  constructor(monitor: EngineMonitor, topologyId: string, count: number) {
    this.#monitor = monitor;
    this.#topologyId = topologyId;
    this.#count = count;
  }

  goOn(): void {
    this.#resting = false;
    this.#running ??= Promise.all(Array.from({ length: this.#count }, () => this.#run()));
  }

  /** Done when no write is under way. */
  async rest(): Promise<void> {
    this.#resting = true;
    await this.#running;
    this.#running = undefined;
  }

  /** Which of some keys are not where clients look for them. @throws Error when clients are sent nowhere */
  async missing(keys: Iterable<string>): Promise<string[]> {
    const topology = await this.#monitor.queryNodes(this.#topologyId);
    if (!topology) throw new Error('the topology is gone');
    const byMaster = new Map<string, string[]>();
    const nowhere: string[] = [];
    for (const key of keys) {
      const id = ownerOf(topology, key)?.id;
      if (id === undefined) throw new Error(`nobody has ${key}: ${lacking(topology)}`);
      if (!byMaster.get(id)?.push(key)) byMaster.set(id, [key]);
    }
    for (const [id, mine] of byMaster) {
      const found = await this.#read(id, mine);
      nowhere.push(...mine.filter((key, i) => found[i] !== valueFor(key)));
    }
    return nowhere;
  }

  /** Of writes since a moment, nobody expects any longer that a replica keeps them. @param since ms since 1970 */
  giveUp(since: number): void {
    for (const write of this.written.values()) if (write.at > since) write.held = false;
  }

  /** A server closes connections when its role changes, and a cluster master serves no key for 2 s after its start. */
  async #read(masterId: string, keys: readonly string[]): Promise<unknown[]> {
    for (let left = READ_TRIES; ; left--) {
      try {
        const connection = await this.#monitor.connectionTo(masterId);
        const replies = await connection.runAllSettled(
          keys.map((key) => ['GET', key]),
          20_000,
        );
        const refusal = replies.find((one) => one instanceof ServerError && one.code === 'CLUSTERDOWN');
        if (refusal) throw refusal;
        return replies;
      } catch (error) {
        if (left === 0) throw error;
        await sleep(500);
      }
    }
  }

  async #run(): Promise<void> {
    const program = new Program(this.#monitor, this.#topologyId, this.written);
    while (!this.#resting) {
      await program.write(`key:${this.#next++}`);
      await sleep(PACE_MS);
    }
    program.close();
  }
}

/** The master that clients write a key to, as the servers said last. */
function ownerOf(topology: TopologySnapshot, key: string): NodeSnapshot | undefined {
  if (topology.shape !== 'cluster') {
    // An old master that has come back is one too, until the sentinels have told it who is: they send nobody there.
    const told = allSentinelViews(topology).map(({ view }) =>
      findNodeAt(topology, view.masterIp, view.masterPort),
    );
    return (told.length > 0 ? told : topology.nodes).find((node) => node && observedRole(node) === 'master');
  }
  const id = slotOwners(topology).ownerIdBySlot[keySlot(key)];
  return topology.nodes.find((node) => node.id === id);
}

/** One program with connections of its own. */
class Program {
  readonly #connections = new Map<string, NodeConnection>();
  /** What a master acknowledged since its replicas were last known to have everything, by {@link reignOf}. */
  readonly #unproven = new Map<string, Write[]>();
  #count = 0;

  constructor(
    private readonly monitor: EngineMonitor,
    private readonly topologyId: string,
    private readonly written: Map<string, Write>,
  ) {}

  /** Writes once. What becomes of a write that was not acknowledged nobody may rely on. */
  async write(key: string): Promise<void> {
    const topology = this.monitor.store.get(this.topologyId);
    let to = topology && ownerOf(topology, key);
    let asking = false;
    for (let tries = 0; topology && to && tries < MAX_REDIRECTIONS; tries++) {
      const reply = await this.#send(to, key, asking);
      if (!(reply instanceof ServerError)) return;
      const [code, , place = ''] = reply.message.split(' ');
      if (code !== 'MOVED' && code !== 'ASK') break;
      asking = code === 'ASK';
      const colon = place.lastIndexOf(':');
      to = findNodeAt(topology, place.slice(0, colon), Number(place.slice(colon + 1)));
    }
    // Nobody takes it now: programs wait a moment before they try again.
    await sleep(50);
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
  }

  async #send(to: NodeSnapshot, key: string, asking: boolean): Promise<unknown> {
    const reign = reignOf(to);
    const replicas = this.#count++ % ASKED_EVERY === 0 ? replicasOf(this.monitor, to.id) : undefined;
    const commands = [
      ...(asking ? [['ASKING']] : []),
      ['SET', key, valueFor(key)],
      ...(replicas === undefined ? [] : [['WAIT', String(replicas), String(HAVE_IT_MS)]]),
    ];
    try {
      const replies = await this.#connectionTo(to).runAllSettled(commands, WRITE_MS);
      const reply = replies[asking ? 1 : 0];
      if (reply instanceof ServerError) throw reply;
      const write = { at: Date.now(), held: false };
      this.written.set(key, write);
      if (!this.#unproven.get(reign)?.push(write)) this.#unproven.set(reign, [write]);
      if (replicas !== undefined && Number(replies.at(-1)) >= replicas) this.#proven(reign);
      return reply;
    } catch (error) {
      // It may be another's replica by now, and have thrown away what it had acknowledged.
      this.#unproven.delete(reign);
      if (error instanceof ServerError) return error;
      this.#connections.get(to.id)?.close();
      this.#connections.delete(to.id);
      return new ServerError(String(error));
    }
  }

  #proven(reign: string): void {
    for (const write of this.#unproven.get(reign) ?? []) write.held = true;
    this.#unproven.delete(reign);
  }

  #connectionTo(node: NodeSnapshot): NodeConnection {
    const present = this.#connections.get(node.id);
    if (present) return present;
    const made = openDedicatedConnection(this.monitor, node);
    this.#connections.set(node.id, made);
    return made;
  }
}

/**
 * One time as master. Who loses the role and has it again later no longer has what it had acknowledged before: its
 * replication id is another one.
 */
const reignOf = ({ id, pollResult }: NodeSnapshot): string =>
  pollResult.kind === 'data' ? `${id} ${pollResult.replication.replicationId}` : id;

/** How many replicas a master has, those included that do not answer; undefined when that is not known. */
function replicasOf(monitor: EngineMonitor, masterId: string): number | undefined {
  const found = monitor.store.findNode(masterId);
  if (!found) return undefined;
  const { node, topology } = found;
  if (topology.shape !== 'cluster')
    return topology.nodes.filter(({ intendedRole: intended }) => intended !== 'sentinel').length - 1;
  if (node.pollResult.kind !== 'data') return undefined;
  const { cluster } = node.pollResult;
  return cluster?.peers.filter(({ masterId: of }) => of === cluster.myId).length;
}
