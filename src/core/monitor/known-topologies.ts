import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../model/failure';
import type { TopologySnapshot } from '../model/snapshot';
import type { EngineMonitor } from './engine-monitor';
import type { TopologyReader } from './roles';

/** The topology created by this extension that has this name, if any. */
export const ofName = (monitor: TopologyReader, name: string): TopologySnapshot | undefined =>
  monitor.store.topologies.find((topology) => topology.name === name && topology.origin === 'created');

/** A topology and the monitor of its engine. */
export interface Somewhere {
  readonly topology: TopologySnapshot;
  readonly on: EngineMonitor;
}

/**
 * The topologies of this engine and the others in this window. If two sessions reach the same engine, each topology is
 * included once.
 */
export function allTopologies(monitor: EngineMonitor): Somewhere[] {
  const seen = new Set<string>();
  return [monitor, ...monitor.beside]
    .flatMap((on) => on.store.topologies.map((topology) => ({ topology, on })))
    .filter(({ topology: { id } }) => !seen.has(id) && seen.add(id));
}

/** How long a picker waits for the other engines, which may be remote and slow, ms. */
const OTHERS_MS = 2000;

/**
 * Connects to the engine and lists its contents, so that there is something to choose from. Does the same for the other
 * engines in this window if possible.
 * @throws Failure if no engine can be reached
 */
export async function ensureListed(monitor: EngineMonitor): Promise<void> {
  const others = Promise.allSettled(monitor.beside.map(list));
  try {
    await list(monitor);
  } catch (error) {
    await others;
    if (!monitor.beside.some(({ store }) => store.listed)) throw error;
    monitor.log.debug(`offering what the other engines have: ${errorMessage(error)}`);
  }
  await Promise.race([others, sleep(OTHERS_MS, undefined, { ref: false })]);
}

async function list(monitor: EngineMonitor): Promise<void> {
  await monitor.connect();
  if (!monitor.store.listed) await monitor.refresh();
}

interface Engines {
  readonly all: readonly { readonly monitor: EngineMonitor }[];
  readonly main: { readonly monitor: EngineMonitor };
}

/**
 * The known topology for a topology file: the one created from it, or else one with the same name, which may have been
 * created in another way.
 * @param file the file's mark
 */
export function topologyOfFile({ all }: Engines, name: string, file: string): Somewhere | undefined {
  const named = all.flatMap(({ monitor: on }) => {
    const topology = ofName(on, name);
    return topology ? [{ topology, on }] : [];
  });
  return named.find(({ topology }) => topology.file === file) ?? named[0];
}

/**
 * Like {@link topologyOfFile}, but lists all engines first. If no topology is found, returns the current engine, where
 * it would be created.
 * @throws Failure if none is found and the current engine cannot be reached
 */
export async function findForFile(
  sessions: Engines,
  name: string,
  file: string,
): Promise<{ readonly topology: TopologySnapshot | undefined; readonly on: EngineMonitor }> {
  const [current] = await Promise.allSettled(sessions.all.map(({ monitor }) => monitor.relist()));
  const found = topologyOfFile(sessions, name, file);
  if (!found && current?.status === 'rejected') throw current.reason;
  return found ?? { topology: undefined, on: sessions.main.monitor };
}
