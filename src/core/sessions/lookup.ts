import { Failure } from '../model/failure';
import { joinNames } from '../model/node-names';
import { text } from '../model/text';
import { scaleTimeout } from '../time-limits';
import type { EngineSession, EngineSessions, TopologyInSession } from './engine-sessions';

/** Finds an engine by its context or address, or else by its name. @throws Failure that names the known engines */
export function requireEngineSession({ all }: EngineSessions, name: string): EngineSession {
  const match =
    all.find((session) => session.requestedEngine === name) ?? all.find((session) => session.name === name);
  if (match) return match;
  throw new Failure(text('The engine {0} is not one of the known Docker engines', name), {
    why: `known: ${joinNames(all)}`,
  });
}

/** How long to wait for servers that are still being discovered: a caller that looks once would see half a topology. */
const DISCOVERY_TIMEOUT_MS = 15_000;

/**
 * Lists the containers of all engines again. An unreachable engine is skipped, as its contents are unknown.
 * @throws Failure if no engine can be reached
 */
export async function relistAllEngines({ all }: EngineSessions): Promise<void> {
  const outcomes = await Promise.allSettled(
    all.map(async ({ monitor }) => {
      await monitor.relistTopologies();
      if (await monitor.discovery.waitForExaminations(scaleTimeout(DISCOVERY_TIMEOUT_MS), 'all'))
        await monitor.relistTopologies();
    }),
  );
  const failures = outcomes.flatMap((one) => (one.status === 'rejected' ? [one.reason as unknown] : []));
  if (failures.length === all.length) throw failures[0];
}

/**
 * Finds a topology by id or name, starting with the current engine, and queries its nodes.
 * @throws Failure if no engine can be reached
 */
export async function findAndQueryTopology(
  sessions: EngineSessions,
  idOrName: string,
): Promise<TopologyInSession | undefined> {
  await relistAllEngines(sessions);
  const location = findListedTopology(sessions, idOrName);
  const queriedTopology = location && (await location.session.monitor.queryNodes(location.topology.id));
  return queriedTopology && { session: location.session, topology: queriedTopology };
}

/** Like {@link findAndQueryTopology}, as of the last listing. */
export const findListedTopology = (
  { topologies }: EngineSessions,
  idOrName: string,
): TopologyInSession | undefined =>
  topologies.find(({ topology }) => topology.id === idOrName) ??
  topologies.find(({ topology }) => topology.name === idOrName);
