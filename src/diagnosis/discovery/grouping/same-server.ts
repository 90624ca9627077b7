import { bestOf, type PeerReport, peerReportsIn } from '../../../core/model/answers/peer-reports';
import { type AddressRecord, historyOf, type LiveAnswer, type ServerRecord, type Sighting } from './sighting';

/**
 * Equal run ids are one server.
 * @returns for each sighting that is merely another way to a server, the sighting that stands for that server
 */
export function duplicatesAmong(sightings: readonly Sighting[]): ReadonlyMap<Sighting, Sighting> {
  const servers = new Map<string, Sighting>();
  const duplicates = new Map<Sighting, Sighting>();
  for (const one of sightings.toSorted(mostDirectFirst)) {
    const runId = one.told?.server.runId;
    if (!runId) continue;
    const server = servers.get(runId);
    if (server) duplicates.set(one, server);
    else servers.set(runId, one);
  }
  return duplicates;
}

/** Addresses that are equally direct keep their order, so that a server keeps the name that the user gave first. */
const mostDirectFirst = (a: Sighting, b: Sighting): number =>
  directness(b) - directness(a) || (a.row && b.row ? a.id.localeCompare(b.id) : 0);

/** Whether its container starts one server, on this very port. An id has no port if it is the configured one. */
export const isStartedThere = ({ startsServer, isOnlyServer, id, row }: ServerRecord): boolean =>
  startsServer === true && isOnlyServer === true && id === row.facts.name;

/** Stopping a node must stop its server, and a command for it must not reach another. */
function directness(one: Sighting): number {
  if (!one.row) return one.isShared ? 0 : one.isSeed ? 2 : 1;
  if (one.ours) return 5;
  if (isStartedThere(one)) return 4;
  if (one.startsServer) return one.isOnlyServer ? 3 : 2;
  return Number(/redis|valkey|keydb/i.test(one.row.facts.image));
}

/**
 * Behind a port forward, an announced address may lead to an unrelated server. Such an address counts as one that does
 * not answer, so that nothing is followed from there.
 */
export function withoutUnrelated(sightings: readonly Sighting[]): readonly Sighting[] {
  const isNew = (one: Sighting): one is AddressRecord =>
    !one.row && !one.isSeed && one.before === undefined && one.told !== undefined;
  if (!sightings.some(isNew)) return sightings;
  const known = sightings.filter((one): boolean => !isNew(one));
  const said = known.flatMap((one) => [
    ...(one.told ? peerReportsIn(one.told) : []),
    ...(one.row ? [] : (one.greetings ?? [])),
  ]);
  return sightings.map((one) => {
    if (!isNew(one) || !one.told) return one;
    const expected = bestOf(said.filter(({ ip, port }) => one.addresses.includes(`${ip}:${port}`)));
    if (!expected?.isUp || isAsExpected(one, one.told, expected, known)) return one;
    const cause = 'from here, this address leads to another server';
    const answer = { kind: 'notAsked', reason: 'outOfReach', cause } as const;
    return { ...one, answer, told: undefined, lastAnswer: undefined, ids: [] };
  });
}

function isAsExpected(
  one: Sighting,
  told: LiveAnswer,
  expected: PeerReport,
  known: readonly Sighting[],
): boolean {
  if (told.kind === 'sentinel' && told.myId === '') return expected.role === 'sentinel';
  // A cluster node that does not tell its view does not tell its id either.
  if (expected.id && told.refused !== 'CLUSTER') return one.ids.includes(expected.id);
  if (told.kind !== 'data') return false;
  const { replicationId, former } = told.replication;
  const histories = known.flatMap((other) => historyOf(other) ?? []);
  // While a replica loads its first copy, it has a history of its own.
  const isSyncing = [told.replication, ...histories].some((h) => h.role === 'replica' && h.link === 'down');
  return (
    isSyncing ||
    histories.length === 0 ||
    histories.some((other) => [replicationId, former?.id].includes(other.replicationId))
  );
}
