import { randomUUID } from 'node:crypto';
import { ownSlots } from '../../core/model/cluster-facts';
import type { NodeRef } from '../../core/model/node-ref';
import type { DrillReport } from '../../core/model/observed/drill-report';
import { DRILL_KEY } from '../../core/model/observed/interrupted-drill';
import { keyInSlots } from '../../core/model/slots/key-slot';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { ServerAccess } from '../../core/monitor/roles';
import { nodeByRef } from '../../topologies/failover/failover-plan';
import { NotYet, waitUntil } from '../../topologies/nodes/wait';
import { disconnects, silences } from '../faults/faults';
import { ClientConnections, searchFor, verifyWrites, Writer } from './drill-client';
import { BEFORE_FAULT_MS } from './drill-result';
import type { DrillPlan } from './plan-drill';

/** Clients that can write at all reach this number at once. */
const FIRST_WRITES = 20;

const FIRST_WRITES_MS = 10_000;

function withAddedNodes(before: TopologySnapshot, now: TopologySnapshot = before): TopologySnapshot {
  const added = now.nodes.filter(({ id }) => !before.nodes.some((node) => node.id === id));
  return { ...before, nodes: [...before.nodes, ...added] };
}

/** The clients of a drill: one for each master that is written to. */
export class DrillClients {
  readonly #ways: ClientConnections;
  readonly #writers: readonly { readonly master: NodeRef; readonly writer: Writer }[];
  #ended = false;

  /** @param hasScript whether the user's script runs, which may pause writes or add nodes */
  constructor(
    private readonly monitor: ServerAccess,
    topology: TopologySnapshot,
    { fault, written }: DrillPlan,
    hasScript = false,
  ) {
    const connections = new ClientConnections(monitor, !disconnects(fault));
    this.#ways = connections;
    // A client that gave up after a second would escape from a paused master, and hide the loss that follows the pause.
    const isPatient = hasScript && !silences(fault) && !disconnects(fault);
    const known = (): TopologySnapshot =>
      hasScript ? withAddedNodes(topology, monitor.store.get(topology.id)) : topology;
    this.#writers = written.map((master) => {
      const name = `${DRILL_KEY}${randomUUID()}`;
      const node = nodeByRef(topology, master);
      const [slots] = node ? ownSlots(node) : [];
      const prefix = slots ? `{${keyInSlots(name, slots)}}` : name;
      const search = () => searchFor(known(), prefix, connections, master.id)();
      return { master, writer: new Writer(prefix, search, connections, fault, isPatient) };
    });
  }

  get keys(): string[] {
    return this.#writers.map(({ writer }) => writer.prefix);
  }

  /**
   * Starts the clients and waits until all have written long enough to show normal behavior.
   * @throws Failure naming a master that cannot be written to; Cancelled
   */
  async begin(signal: AbortSignal): Promise<void> {
    for (const { writer } of this.#writers) writer.start();
    for (const { master, writer } of this.#writers) {
      const test = async () =>
        (writer.acknowledged >= FIRST_WRITES && writer.writingMs >= BEFORE_FAULT_MS) ||
        new NotYet(writer.refusals[0]?.words ?? 'no write was acknowledged');
      await waitUntil(text('Writing to {0}', master.name), test, { signal, timeoutMs: FIRST_WRITES_MS });
    }
  }

  /** The longest current wait of any client, in ms. */
  get waitingMs(): number {
    return Math.max(...this.#writers.map(({ writer }) => writer.waitingMs));
  }

  /** Time since any client was last interrupted, in ms. */
  get calmMs(): number {
    return Math.min(...this.#writers.map(({ writer }) => writer.calmMs));
  }

  /**
   * Stops the clients, checks what they wrote and deletes their keys.
   * @param since start of the measurement (performance.now())
   * @returns what they noticed, and who is now master where the first of them wrote
   */
  async end(since: number): Promise<Pick<DrillReport, 'felt' | 'masterAfter'>> {
    this.#ended = true;
    const all = await Promise.all(
      this.#writers.map(async ({ master, writer }) => {
        await writer.stop();
        const waits = writer.waitsSince(since);
        const writes = writer.countsAround(since);
        const found = await verifyWrites(writer, this.#ways, this.monitor.log);
        const { acknowledged, refusals } = writer;
        return {
          felt: { master: master.name, waits, acknowledged, lost: found?.lost, refusals, writes },
          found,
        };
      }),
    );
    return { felt: all.map(({ felt }) => felt), masterAfter: all[0]?.found?.master };
  }

  /** Stops the clients if they still run, and closes their connections. */
  async dispose(): Promise<void> {
    if (!this.#ended) await this.end(0);
    this.#ways.close();
  }
}
