import { randomUUID } from 'node:crypto';
import { claimedSlotsOf } from '../../core/model/cluster-facts';
import type { NodeRef } from '../../core/model/node-ref';
import type { DrillReport } from '../../core/model/observed/drill-report';
import { DRILL_KEY_MARKER } from '../../core/model/observed/interrupted-drill';
import { findKeyInSlots } from '../../core/model/slots/key-slot';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { findNodeByRef } from '../../topologies/failover/failover-plan';
import { ConditionNotMet, waitUntil } from '../../topologies/nodes/wait';
import { faultDisconnectsNode, faultSilencesNode } from '../faults/faults';
import {
  createMasterLookup,
  DrillClientConnections,
  DrillWriter,
  verifyAndDeleteWrites,
} from './drill-client';
import { PRE_FAULT_DURATION_MS } from './drill-phases';
import type { DrillPlan } from './plan-drill';

/** Clients that can write at all reach this number at once. */
const MIN_FIRST_WRITES = 20;

const FIRST_WRITES_TIMEOUT_MS = 10_000;

function withAddedNodes(before: TopologySnapshot, latest: TopologySnapshot = before): TopologySnapshot {
  const addedNodes = latest.nodes.filter(({ id }) => !before.nodes.some((node) => node.id === id));
  return { ...before, nodes: [...before.nodes, ...addedNodes] };
}

/** The clients of a drill: one for each master that is written to. */
export class DrillClients {
  readonly #connections: DrillClientConnections;
  readonly #writers: readonly { readonly master: NodeRef; readonly writer: DrillWriter }[];
  #hasEnded = false;

  /** @param hasScript whether the user's script runs, which may pause writes or add nodes */
  constructor(
    private readonly monitor: RedisServerAccess,
    topology: TopologySnapshot,
    { fault, mastersToWrite }: DrillPlan,
    hasScript = false,
  ) {
    const connections = new DrillClientConnections(monitor, !faultDisconnectsNode(fault));
    this.#connections = connections;
    // A client that gave up after a second would escape from a paused master, and hide the loss that follows the pause.
    const usesLongTimeout = hasScript && !faultSilencesNode(fault) && !faultDisconnectsNode(fault);
    const currentTopology = (): TopologySnapshot =>
      hasScript ? withAddedNodes(topology, monitor.store.get(topology.id)) : topology;
    this.#writers = mastersToWrite.map((master) => {
      const name = `${DRILL_KEY_MARKER}${randomUUID()}`;
      const node = findNodeByRef(topology, master);
      const [slots] = node ? claimedSlotsOf(node) : [];
      const prefix = slots ? `{${findKeyInSlots(name, slots)}}` : name;
      const findMaster = () => createMasterLookup(currentTopology(), prefix, connections, master.id)();
      return { master, writer: new DrillWriter(prefix, findMaster, connections, fault, usesLongTimeout) };
    });
  }

  get keyPrefixes(): string[] {
    return this.#writers.map(({ writer }) => writer.prefix);
  }

  /**
   * Starts the clients and waits until all have written long enough to show normal behavior.
   * @throws Failure naming a master that cannot be written to; Cancelled
   */
  async start(signal: AbortSignal): Promise<void> {
    for (const { writer } of this.#writers) writer.start();
    for (const { master, writer } of this.#writers) {
      const hasWrittenEnough = async () =>
        (writer.acknowledgedCount >= MIN_FIRST_WRITES && writer.msSinceFirstWrite >= PRE_FAULT_DURATION_MS) ||
        new ConditionNotMet(writer.writeErrors[0]?.words ?? 'no write was acknowledged');
      await waitUntil(text('Writing to {0}', master.name), hasWrittenEnough, {
        signal,
        timeoutMs: FIRST_WRITES_TIMEOUT_MS,
      });
    }
  }

  /** The longest current wait of any client, in ms. */
  get waitingMs(): number {
    return Math.max(...this.#writers.map(({ writer }) => writer.waitingMs));
  }

  /** Time since any client was last interrupted, in ms. */
  get uninterruptedMs(): number {
    return Math.min(...this.#writers.map(({ writer }) => writer.uninterruptedMs));
  }

  /**
   * Stops the clients, checks what they wrote and deletes their keys.
   * @param since start of the measurement (performance.now())
   * @returns the impact on each client, and the present master of the first client's keys
   */
  async stopAndVerify(since: number): Promise<Pick<DrillReport, 'felt' | 'masterAfter'>> {
    this.#hasEnded = true;
    const results = await Promise.all(
      this.#writers.map(async ({ master, writer }) => {
        await writer.stop();
        const waits = writer.outagesSince(since);
        const writes = writer.writeCountsAround(since);
        const verification = await verifyAndDeleteWrites(writer, this.#connections, this.monitor.log);
        const { acknowledgedCount, writeErrors: refusals } = writer;
        return {
          felt: {
            master: master.name,
            waits,
            acknowledged: acknowledgedCount,
            lost: verification?.lost,
            refusals,
            writes,
          },
          found: verification,
        };
      }),
    );
    return { felt: results.map(({ felt }) => felt), masterAfter: results[0]?.found?.master };
  }

  /** Stops the clients if they still run, and closes their connections. */
  async dispose(): Promise<void> {
    if (!this.#hasEnded) await this.stopAndVerify(0);
    this.#connections.close();
  }
}
