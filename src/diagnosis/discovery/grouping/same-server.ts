import {
  bestPeerReport,
  type PeerReport,
  peerReportsIn,
} from '../../../core/model/poll-results/peer-reports';
import {
  type AddressObservation,
  type ContainerObservation,
  type NodeReply,
  replicationStateOf,
  type ServerObservation,
} from './server-observation';

/**
 * Equal run ids are one server.
 * @returns for each observation that is merely another route to a server, the observation that stands for that server
 */
export function findDuplicateObservations(
  observations: readonly ServerObservation[],
): ReadonlyMap<ServerObservation, ServerObservation> {
  const servers = new Map<string, ServerObservation>();
  const duplicates = new Map<ServerObservation, ServerObservation>();
  for (const observation of observations.toSorted(mostDirectFirst)) {
    const runId = observation.currentReply?.server.runId;
    if (!runId) continue;
    const server = servers.get(runId);
    if (server) duplicates.set(observation, server);
    else servers.set(runId, observation);
  }
  return duplicates;
}

/** Addresses that are equally direct keep their order, so that a server keeps the name that the user gave first. */
const mostDirectFirst = (a: ServerObservation, b: ServerObservation): number =>
  directnessRank(b) - directnessRank(a) || (a.container && b.container ? a.id.localeCompare(b.id) : 0);

/** Whether its container starts one server, on this very port. An id has no port if it is the configured one. */
export const isSoleConfiguredServer = ({
  startsServer,
  isOnlyServer,
  id,
  container: row,
}: ContainerObservation): boolean => startsServer === true && isOnlyServer === true && id === row.facts.name;

/** Stopping a node must stop its server, and a command for it must not reach another. */
function directnessRank(observation: ServerObservation): number {
  if (!observation.container) return observation.isLoadBalanced ? 0 : observation.isSeed ? 2 : 1;
  if (observation.isCreatedByUs) return 5;
  if (isSoleConfiguredServer(observation)) return 4;
  if (observation.startsServer) return observation.isOnlyServer ? 3 : 2;
  return Number(/redis|valkey|keydb/i.test(observation.container.facts.image));
}

/**
 * Behind a port forward, an announced address may lead to an unrelated server. Such an address counts as one that does
 * not answer, so that nothing is followed from there.
 */
export function discardRepliesOfUnrelatedServers(
  observations: readonly ServerObservation[],
): readonly ServerObservation[] {
  const isNewlyAnnounced = (observation: ServerObservation): observation is AddressObservation =>
    !observation.container &&
    !observation.isSeed &&
    observation.lastTopologyId === undefined &&
    observation.currentReply !== undefined;
  if (!observations.some(isNewlyAnnounced)) return observations;
  const establishedServers = observations.filter((observation): boolean => !isNewlyAnnounced(observation));
  const reports = establishedServers.flatMap((observation) => [
    ...(observation.currentReply ? peerReportsIn(observation.currentReply) : []),
    ...(observation.container ? [] : (observation.sentinelHellos ?? [])),
  ]);
  return observations.map((observation) => {
    if (!isNewlyAnnounced(observation) || !observation.currentReply) return observation;
    const expectedReport = bestPeerReport(
      reports.filter(({ ip, port }) => observation.addresses.includes(`${ip}:${port}`)),
    );
    if (
      !expectedReport?.isUp ||
      matchesPeerReport(observation, observation.currentReply, expectedReport, establishedServers)
    )
      return observation;
    const cause = 'from here, this address leads to another server';
    const pollResult = { kind: 'notAsked', reason: 'outOfReach', cause } as const;
    return { ...observation, pollResult, currentReply: undefined, lastReply: undefined, ids: [] };
  });
}

function matchesPeerReport(
  observation: ServerObservation,
  currentReply: NodeReply,
  expectedReport: PeerReport,
  establishedServers: readonly ServerObservation[],
): boolean {
  if (currentReply.kind === 'sentinel' && currentReply.myId === '') return expectedReport.role === 'sentinel';
  // A cluster node that refuses to report its view does not report its id either.
  if (expectedReport.id && currentReply.refusedCommand !== 'CLUSTER')
    return observation.ids.includes(expectedReport.id);
  if (currentReply.kind !== 'data') return false;
  const { replicationId, formerHistory: former } = currentReply.replication;
  const replicationStates = establishedServers.flatMap((other) => replicationStateOf(other) ?? []);
  // While a replica loads its first copy, it has a history of its own.
  const isSyncing = [currentReply.replication, ...replicationStates].some(
    (h) => h.role === 'replica' && h.linkStatus === 'down',
  );
  return (
    isSyncing ||
    replicationStates.length === 0 ||
    replicationStates.some((other) => [replicationId, former?.id].includes(other.replicationId))
  );
}
