import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../model/failure';
import type { TopologySnapshot } from '../model/snapshot';
import type { EngineMonitor } from './engine-monitor';
import type { TopologyReader } from './monitor-interfaces';

/** The topology created by this extension that has this name, if any. */
export const findCreatedTopology = (monitor: TopologyReader, name: string): TopologySnapshot | undefined =>
  monitor.store.topologies.find((topology) => topology.name === name && topology.origin === 'created');

/** A topology and the monitor of its engine. */
export interface TopologyOnEngine {
  readonly topology: TopologySnapshot;
  readonly monitor: EngineMonitor;
}

/**
 * The topologies of this engine and the others in this window. If two sessions reach the same engine, each topology is
 * included once.
 */
export function topologiesOfAllEngines(monitor: EngineMonitor): TopologyOnEngine[] {
  const seenIds = new Set<string>();
  return [monitor, ...monitor.otherMonitors]
    .flatMap((engineMonitor) =>
      engineMonitor.store.topologies.map((topology) => ({ topology, monitor: engineMonitor })),
    )
    .filter(({ topology: { id } }) => !seenIds.has(id) && seenIds.add(id));
}

/** How long a picker waits for the other engines, which may be remote and slow, ms. */
const OTHER_ENGINES_TIMEOUT_MS = 2000;

/**
 * Connects to the engine and lists its contents, so that there is something to choose from. Does the same for the other
 * engines in this window if possible.
 * @throws Failure if no engine can be reached
 */
export async function ensureTopologiesListed(monitor: EngineMonitor): Promise<void> {
  const otherListings = Promise.allSettled(monitor.otherMonitors.map(connectAndList));
  try {
    await connectAndList(monitor);
  } catch (error) {
    await otherListings;
    if (!monitor.otherMonitors.some(({ store }) => store.hasBeenListed)) throw error;
    monitor.log.debug(`offering what the other engines have: ${errorMessage(error)}`);
  }
  await Promise.race([otherListings, sleep(OTHER_ENGINES_TIMEOUT_MS, undefined, { ref: false })]);
}

async function connectAndList(monitor: EngineMonitor): Promise<void> {
  await monitor.connect();
  if (!monitor.store.hasBeenListed) await monitor.refresh();
}

interface EngineMonitors {
  readonly all: readonly { readonly monitor: EngineMonitor }[];
  readonly main: { readonly monitor: EngineMonitor };
}

/**
 * The known topology for a topology file: the one created from it, or else one with the same name, which may have been
 * created in another way.
 * @param fileId identifies the file, as `TopologySnapshot.file` does
 */
export function topologyOfFile(
  { all }: EngineMonitors,
  name: string,
  fileId: string,
): TopologyOnEngine | undefined {
  const topologiesWithName = all.flatMap(({ monitor: engineMonitor }) => {
    const topology = findCreatedTopology(engineMonitor, name);
    return topology ? [{ topology, monitor: engineMonitor }] : [];
  });
  return (
    topologiesWithName.find(({ topology }) => topology.topologyFileId === fileId) ?? topologiesWithName[0]
  );
}

/**
 * Like {@link topologyOfFile}, but lists all engines first. If no topology is found, returns the current engine, where
 * it would be created.
 * @throws Failure if none is found and the current engine cannot be reached
 */
export async function findTopologyForFile(
  sessions: EngineMonitors,
  name: string,
  fileId: string,
): Promise<{ readonly topology: TopologySnapshot | undefined; readonly monitor: EngineMonitor }> {
  const [currentEngineResult] = await Promise.allSettled(
    sessions.all.map(({ monitor }) => monitor.relistTopologies()),
  );
  const match = topologyOfFile(sessions, name, fileId);
  if (!match && currentEngineResult?.status === 'rejected') throw currentEngineResult.reason;
  return match ?? { topology: undefined, monitor: sessions.main.monitor };
}
