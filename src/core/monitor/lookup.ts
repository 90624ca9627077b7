import { Failure } from '../model/failure';
import { namesOf } from '../model/node-names';
import { text } from '../model/text';
import { scaled } from '../time-limits';
import type { EngineSession, EngineSessions, TopologyLocation } from './engine-sessions';

/** Finds an engine by its context or address, or else by its name. @throws Failure that names the known engines */
export function findSession({ all }: EngineSessions, name: string): EngineSession {
  const found = all.find((session) => session.asked === name) ?? all.find((session) => session.name === name);
  if (found) return found;
  throw new Failure(text('The engine {0} is not one of the known Docker engines', name), {
    why: `known: ${namesOf(all)}`,
  });
}

/** How long to wait for servers that are still being discovered: a caller that looks once would see half a topology. */
const DISCOVERY_MS = 15_000;

/**
 * Lists the containers of all engines again. An unreachable engine is skipped, as its contents are unknown.
 * @throws Failure if no engine can be reached
 */
export async function refreshAll({ all }: EngineSessions): Promise<void> {
  const outcomes = await Promise.allSettled(
    all.map(async ({ monitor }) => {
      await monitor.relist();
      if (await monitor.discovery.settle(scaled(DISCOVERY_MS), 'all')) await monitor.relist();
    }),
  );
  const failures = outcomes.flatMap((one) => (one.status === 'rejected' ? [one.reason as unknown] : []));
  if (failures.length === all.length) throw failures[0];
}

/**
 * Finds a topology by id or name, starting with the current engine, and queries its nodes.
 * @throws Failure if no engine can be reached
 */
export async function findTopology(
  sessions: EngineSessions,
  idOrName: string,
): Promise<TopologyLocation | undefined> {
  await refreshAll(sessions);
  const found = topologyNamed(sessions, idOrName);
  const asked = found && (await found.session.monitor.askAll(found.topology.id));
  return asked && { session: found.session, topology: asked };
}

/** Like {@link findTopology}, as of the last listing. */
export const topologyNamed = (
  { topologies }: EngineSessions,
  idOrName: string,
): TopologyLocation | undefined =>
  topologies.find(({ topology }) => topology.id === idOrName) ??
  topologies.find(({ topology }) => topology.name === idOrName);
