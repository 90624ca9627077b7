import { setTimeout as sleep } from 'node:timers/promises';
import { MigrationRegistry } from '../../../src/core/activity/running-migrations';
import { claimedSlotsOf } from '../../../src/core/model/cluster-facts';
import type { OperationContext } from '../../../src/core/model/operation-context';
import { toSlotRanges } from '../../../src/core/model/slot-ranges';
import type {
  MigrationMethod,
  MigrationResult,
  SlotMove,
} from '../../../src/core/model/slots/migration-progress';
import type { NodeSnapshot, TopologySnapshot } from '../../../src/core/model/snapshot';
import { defaultSpec } from '../../../src/core/model/spec';
import { observedRole } from '../../../src/core/model/topology';
import type { EngineMonitor } from '../../../src/core/monitor/engine-monitor';
import { withFreePortRanges } from '../../../src/topologies/create/choose-ports';
import { createTopology } from '../../../src/topologies/create/create-topology';
import { removeTopology } from '../../../src/topologies/removal/remove-topology';
import { moveSlots } from '../../../src/topologies/slots/move-slots';
import { fill } from '../../fixtures/slot-data';
import { uniqueName } from '../../lab/run-record';

/** How many slots each measurement moves. */
export const SLOTS = 4096;
/** Servers tell their rates as the mean of so long. ms */
const RATES_MS = 2000;
const work: OperationContext = { signal: new AbortController().signal, reportStep() {} };

/** A cluster 3+3, filled, between two of whose masters slots go to and fro. */
export interface BenchCluster {
  readonly monitor: EngineMonitor;
  readonly id: string;
  /** Such as "redis 7.0". */
  readonly server: string;
  readonly keysPerSlot: number;
  now(): Promise<TopologySnapshot>;
  /** The two masters: the one that has more slots first. */
  ends(): Promise<readonly [NodeSnapshot, NodeSnapshot]>;
  /** The next move: from the one that has more, its lowest slots. */
  next(): Promise<SlotMove>;
  move(move: SlotMove, method: MigrationMethod): Promise<MigrationResult>;
}

/** Makes a cluster, fills it, and removes it at the end. */
export async function withCluster(
  monitor: EngineMonitor,
  image: string,
  keysPerSlot: number,
  act: (cluster: BenchCluster) => Promise<void>,
): Promise<void> {
  const name = uniqueName('bench-reshard');
  const wish = { ...defaultSpec('cluster', name, image), firstPort: 24_000 };
  const { id } = await createTopology(
    { monitor, operation: work },
    await withFreePortRanges(await monitor.connect(), wish),
    {},
  );
  const now = async () => {
    const topology = await monitor.queryNodes(id);
    if (!topology) throw new Error('no cluster');
    return topology;
  };
  const ends = async () => {
    const [a, b] = (await now()).nodes.filter((n) => observedRole(n) === 'master');
    if (!a || !b) throw new Error('no masters');
    return slotsOf(a).length >= slotsOf(b).length ? ([a, b] as const) : ([b, a] as const);
  };
  try {
    await monitor.refresh();
    await fill(monitor, await now(), keysPerSlot);
    await act({
      monitor,
      id,
      server: image.replace('valkey/', '').replace(':', ' '),
      keysPerSlot,
      now,
      ends,
      async next() {
        const [from, to] = await ends();
        return { from: from.id, to: to.id, slots: toSlotRanges(slotsOf(from).slice(0, SLOTS)) };
      },
      async move(move, method) {
        // What the measurement before it left in the servers' rates would count as somebody else's.
        await sleep(RATES_MS);
        return moveSlots({ monitor, operation: work }, new MigrationRegistry(), id, [move], { method });
      },
    });
  } finally {
    await removeTopology({ monitor, operation: work }, id);
  }
}

const slotsOf = (n: NodeSnapshot) =>
  claimedSlotsOf(n).flatMap(([a, b]) => Array.from({ length: b - a + 1 }, (_, i) => a + i));
