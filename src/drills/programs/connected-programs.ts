import { setTimeout as sleep } from 'node:timers/promises';
import type { ActivityEntry } from '../../core/model/activity-entry';
import { debugOnError, warnOnError } from '../../core/model/failure';
import type { ClientListEntry } from '../../core/model/parse/client-list';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { dataNodes, observedRole } from '../../core/model/topology';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { RedisServerAccess, TopologySource } from '../../core/monitor/monitor-interfaces';
import type { TrafficLog } from './forwarded/traffic-log';
import {
  type ConnectedProgram,
  groupByProgram,
  mayBeSameProgram,
  programIdentityKey,
  programIdentityOf,
} from './program-identity';
import { parseProgramClients } from './sampled/node-connections';

type ProgramMonitor = Pick<TopologySource, 'connectionTo' | 'log' | 'now'>;

/**
 * Time between two listings of a node's clients, ms. Listing thousands of connections blocks a server for milliseconds,
 * so it is rare while their number, which every poll reports anyway, stays the same.
 */
const LISTING_INTERVAL_MS = { changing: 2000, steady: 30_000 };

/**
 * A node with more connections is not asked. Each adds about 350 bytes to the reply, which over a slow tunnel would hold up
 * the polls on the same connection until the node counts as down.
 */
const MAX_CLIENTS = 1000;

/** A program that disconnects this soon after a node failed or changed its role probably did so because of that. */
const MAX_FAILURE_AGE_MS = 20_000;

/**
 * How long a program that a failure has driven away stays in the list: as long as the dashboard's chart shows the
 * failure.
 */
const MAX_MISSING_AGE_MS = 5 * 60_000;

/** How long a program stays in the list if it has left around a failure of other nodes. */
const MAX_QUIT_AGE_MS = 10_000;

const hasExpired = ({ goneAt, hasQuit }: ConnectedProgram, now: number): boolean =>
  goneAt !== undefined && now - goneAt > (hasQuit ? MAX_QUIT_AGE_MS : MAX_MISSING_AGE_MS);

/** Whether a drill has started a program, and has stopped it at its end. Its report says how that program fared. */
const wasStoppedByDrill = (program: ConnectedProgram, entry: ActivityEntry): boolean =>
  program.goneAt !== undefined &&
  entry.drill !== undefined &&
  program.goneAt >= entry.drill.at &&
  program.goneAt <= (entry.resultAt ?? entry.at) + MAX_FAILURE_AGE_MS &&
  // Servers see the proxy's address in place of the program's.
  (entry.drill.programs ?? []).some(
    (drilledProgram) =>
      drilledProgram.stillRunning &&
      mayBeSameProgram({ ...drilledProgram, host: program.host, user: program.user }, program),
  );

/** @throws Failure, NoRouteError, NoReplyError, ServerError */
async function listProgramClients(
  monitor: Pick<RedisServerAccess, 'connectionTo'>,
  id: string,
  nodes: readonly NodeSnapshot[],
): Promise<ClientListEntry[]> {
  const reply = await (await monitor.connectionTo(id)).run(['CLIENT', 'LIST']);
  return parseProgramClients(String(reply), nodes);
}

/** Undefined if the node does not list them. Polling reports one that does not respond, and a user may lack the permission. */
const tryListProgramClients = (monitor: ProgramMonitor, node: NodeSnapshot, nodes: readonly NodeSnapshot[]) =>
  listProgramClients(monitor, node.id, nodes).catch(debugOnError(monitor.log, `programs on ${node.name}`));

export const programConnectionCount = ({ connectionCountByNode: connections }: ConnectedProgram): number =>
  Object.values(connections).reduce((sum, one) => sum + one, 0);

/** The programs that are connected to some nodes now. Nodes that do not respond have none. */
export async function listConnectedPrograms(
  monitor: ProgramMonitor & Pick<TopologySource, 'store'>,
  nodes: readonly NodeSnapshot[],
): Promise<ConnectedProgram[]> {
  const listings = nodes.map(async (node) => ({
    node: node.name,
    clients:
      (await tryListProgramClients(
        monitor,
        node,
        monitor.store.findNode(node.id)?.topology.nodes ?? nodes,
      )) ?? [],
  }));
  return groupByProgram(await Promise.all(listings));
}

/** This is longer than a server takes to notice that a connection was closed. */
const CLOSE_NOTICE_DELAY_MS = 200;

/**
 * The names of the programs that have connections to the nodes themselves, past our forwarders. Behind a published port,
 * servers do not see where a connection comes from, so the connections that last are counted on both sides.
 */
export async function findNamesOfClientsBypassingForwarders(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
  traffic: TrafficLog,
): Promise<Set<string>> {
  const respondingNodes = dataNodes(topology).filter(observedRole);
  const names = await Promise.all(respondingNodes.map((node) => directClientNamesOn(monitor, node, traffic)));
  return new Set(names.flat());
}

async function directClientNamesOn(
  monitor: RedisServerAccess,
  node: NodeSnapshot,
  traffic: TrafficLog,
): Promise<string[]> {
  const earlierIds = new Set((await clientsOf(monitor, node)).map(({ id }) => id));
  const openConnections = [...traffic.connections].filter((one) => one.node === node.name);
  await sleep(CLOSE_NOTICE_DELAY_MS);
  const forwardedConnections = openConnections.filter(
    (one) => traffic.connections.has(one) && !one.isServerGone,
  );
  await sleep(CLOSE_NOTICE_DELAY_MS);
  const lastingClients = (await clientsOf(monitor, node)).filter(({ id }) => earlierIds.has(id));
  const countNamed = (clients: readonly { readonly name: string }[], name: string): number =>
    clients.filter((one) => one.name === name).length;
  return lastingClients
    .filter(({ name }) => countNamed(lastingClients, name) > countNamed(forwardedConnections, name))
    .map((client) => programIdentityOf(client).name);
}

async function clientsOf(monitor: RedisServerAccess, { id, name }: NodeSnapshot): Promise<ClientListEntry[]> {
  // A node that does not list them cannot be sampled either.
  const warnNotListed = warnOnError(monitor.log, `the clients of ${name} could not be listed`);
  const nodes = monitor.store.findNode(id)?.topology.nodes ?? [];
  return (await listProgramClients(monitor, id, nodes).catch(warnNotListed)) ?? [];
}

/** The known clients of a responding data node. */
interface ClientListing {
  readonly node: string;
  /** The server process and its role. If either changes, its clients are affected. */
  readonly runIdAndRole: string;
  clients: readonly ClientListEntry[];
  /** The number of connections that the node reported before it was last asked. */
  connectionCount?: number;
  /** Whether that number was the same the time before. A new connection is not counted until it has introduced itself. */
  isCountSteady?: boolean;
  askedAt?: number;
  isRequestPending?: boolean;
}

/** The programs that use a topology, and those that a failure has driven away. Has no timer: it follows the polls. */
export class ConnectedProgramList {
  /** By node id. */
  #listings = new Map<string, ClientListing>();
  /** When a node last failed, restarted or changed its role. */
  #failedAt = Number.NEGATIVE_INFINITY;
  /** By key, the programs that were connected to such a node then, and have not connected anew since. */
  readonly #affectedKeys = new Set<string>();
  #programs: readonly ConnectedProgram[] = [];
  /** By key, when each listed program last connected to another node. */
  #joinedAt = new Map<string, number>();
  #isStale = false;

  /**
   * @param onListed called when a node has listed its clients, so that {@link update} has something new
   * @param getActivity returns the latest entries of the topology, which include the drills of other processes
   */
  constructor(
    private readonly monitor: ProgramMonitor,
    private onListed: (() => void) | undefined,
    private readonly getActivity: () => readonly ActivityEntry[] = () => [],
  ) {}

  /** The programs as of the last {@link update}; the same array until they change. */
  get current(): readonly ConnectedProgram[] {
    return this.#programs;
  }

  /** Takes in the answers so far, and asks the nodes that are due without waiting for them. */
  update({ nodes }: TopologySnapshot): void {
    const now = this.monitor.now();
    const previousListings = this.#listings;
    this.#listings = new Map();
    for (const node of nodes) {
      if (node.pollResult.kind !== 'data') continue;
      const { server, replication } = node.pollResult;
      const runIdAndRole = `${server.runId} ${replication.role}`;
      const previousListing = previousListings.get(node.id);
      const clients = previousListing?.clients ?? [];
      const listing =
        previousListing?.runIdAndRole === runIdAndRole
          ? previousListing
          : { node: node.name, runIdAndRole, clients };
      this.#listings.set(node.id, listing);
      void this.#listIfDue(node, listing, server.connectedClients, now, nodes);
    }
    const failedListings = [...previousListings].flatMap(([id, listing]) =>
      this.#listings.get(id) === listing ? [] : listing,
    );
    if (now - this.#failedAt > MAX_FAILURE_AGE_MS) this.#affectedKeys.clear();
    if (failedListings.length > 0) this.#failedAt = now;
    for (const program of groupByProgram(failedListings)) this.#affectedKeys.add(programIdentityKey(program));
    if (
      failedListings.length > 0 ||
      this.#isStale ||
      this.#programs.some((one) => this.#shouldForget(one, now))
    )
      this.#regroup(now);
  }

  /** Answers that are still on their way are no longer reported. */
  dispose(): void {
    this.onListed = undefined;
  }

  async #listIfDue(
    node: NodeSnapshot,
    listing: ClientListing,
    count: number,
    now: number,
    nodes: readonly NodeSnapshot[],
  ): Promise<void> {
    const isCountUnchanged = count === listing.connectionCount;
    const intervalMs =
      isCountUnchanged && listing.isCountSteady ? LISTING_INTERVAL_MS.steady : LISTING_INTERVAL_MS.changing;
    if (listing.isRequestPending || (listing.askedAt !== undefined && now - listing.askedAt < intervalMs))
      return;
    Object.assign(listing, {
      connectionCount: count,
      isCountSteady: isCountUnchanged,
      askedAt: now,
      isRequestPending: true,
    });
    const clients = count > MAX_CLIENTS ? [] : await tryListProgramClients(this.monitor, node, nodes);
    listing.isRequestPending = false;
    if (!clients) return;
    listing.clients = clients;
    this.#isStale = true;
    this.onListed?.();
  }

  #shouldForget(program: ConnectedProgram, now: number): boolean {
    if (program.goneAt === undefined) return false;
    return hasExpired(program, now) || this.getActivity().some((entry) => wasStoppedByDrill(program, entry));
  }

  #regroup(now: number): void {
    this.#isStale = false;
    const byKey = new Map<string, ConnectedProgram>();
    for (const program of this.#programs) {
      const goneAt = program.goneAt ?? (now - this.#failedAt <= MAX_FAILURE_AGE_MS ? now : undefined);
      if (goneAt === undefined || this.#shouldForget({ ...program, goneAt }, now)) continue;
      const hasQuit = program.goneAt === undefined && !this.#affectedKeys.has(programIdentityKey(program));
      byKey.set(programIdentityKey(program), {
        ...program,
        connectionCountByNode: {},
        goneAt,
        ...(hasQuit && { hasQuit }),
      });
    }
    const earlierConnections = new Map(
      this.#programs.map((program) => [programIdentityKey(program), program.connectionCountByNode]),
    );
    for (const program of groupByProgram(this.#listings.values())) {
      const key = programIdentityKey(program);
      if (Object.keys(program.connectionCountByNode).some((node) => !earlierConnections.get(key)?.[node])) {
        this.#affectedKeys.delete(key);
        this.#joinedAt.set(key, now);
      }
      byKey.set(key, program);
    }
    for (const program of [...byKey.values()])
      for (const formerIdentity of this.#formerIdentities(program, [...byKey.values()]))
        byKey.delete(programIdentityKey(formerIdentity));
    this.#joinedAt = new Map([...this.#joinedAt].filter(([key]) => byKey.has(key)));
    const sortedPrograms = [...byKey].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, program]) => program);
    if (!deepEqual(sortedPrograms, this.#programs)) this.#programs = sortedPrograms;
  }

  /** The missing programs that have come back as this one, on a node that differs in whether it lists libraries. */
  #formerIdentities(program: ConnectedProgram, programs: readonly ConnectedProgram[]): ConnectedProgram[] {
    const joinedAt = (one: ConnectedProgram): number => this.#joinedAt.get(programIdentityKey(one)) ?? 0;
    const formerIdentities = programs.filter(
      (candidate) =>
        candidate.goneAt !== undefined &&
        (candidate.isLibraryUnknown || program.isLibraryUnknown) &&
        mayBeSameProgram(candidate, program) &&
        joinedAt(program) > Math.max(joinedAt(candidate), candidate.goneAt - MAX_FAILURE_AGE_MS),
    );
    // Say two programs are missing, and this one has a single connection. It cannot be both, so both stay missing.
    return programConnectionCount(program) >= formerIdentities.length ? formerIdentities : [];
  }
}
