/** The addresses that a client tries: where it begins, and where the sentinels or the cluster's map send it. */

import type { Place } from '../../core/model/addresses/server-url';
import { peerReportOn } from '../../core/model/answers/peer-reports';
import { clusterOf, peersById } from '../../core/model/cluster-facts';
import { hostPort } from '../../core/model/connection-info';
import type { Arrival } from '../../core/model/observed/client-access';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { nodeAt, rightfulMaster, viewsOf } from '../../core/model/topology';
import { itemsIn } from '../../core/model/util/json';

/** An address, and the node that is meant by it if we know that one. */
export interface Stop {
  readonly place: Place;
  readonly node: NodeSnapshot | undefined;
}

/** A node, and the address at which a client asks it. */
export type Entry = Stop & { readonly node: NodeSnapshot };

export interface Redirection extends Stop {
  readonly role: 'master' | 'replica';
  /** Set if only a port is named, on the host at which the client has asked. */
  readonly isRelative?: boolean;
  /** Set if a cluster node says this of itself. */
  readonly isOwnWord?: boolean;
}

/** What a client on this machine has met. */
export interface ClientWalk {
  /** The address of each node that the user gave, or that is published. */
  readonly entries: readonly (Entry & Arrival)[];
  readonly redirections: readonly (Redirection & Arrival)[];
  /** The redirections of all nodes, also of those at which no client on this machine can begin. */
  readonly told: readonly Redirection[];
  /** Where further servers by address have answered us. */
  readonly others?: readonly Stop[];
  /** Why the cluster's map could not be read. */
  readonly unread?: Text | undefined;
}

/** An address that leads to a node from this machine. */
export const foundAt = ({ entries, others = [] }: ClientWalk, { id }: NodeSnapshot): Place | undefined =>
  [...entries.filter(({ outcome }) => outcome === 'reached'), ...others].find(({ node }) => node?.id === id)
    ?.place;

/** The nodes whose addresses a client is configured with. */
export function firstNodes({ entries }: ClientWalk, topology: TopologySnapshot): readonly NodeSnapshot[] {
  const { shape, origin, nodes } = topology;
  const given = entries.map(({ node }) => node);
  const candidates = origin === 'address' ? given : nodes;
  if (shape === 'cluster') return candidates;
  const sentinels = candidates.filter(({ intended }) => intended === 'sentinel');
  if (sentinels.length > 0) return sentinels;
  return origin === 'address' ? given : [rightfulMaster(topology) ?? []].flat();
}

/** Where a sentinel sends clients: to the master now, and to a replica after a failover. */
export function sentinelRedirections(sentinel: NodeSnapshot, topology: TopologySnapshot): Redirection[] {
  const to = (role: Redirection['role'], place: Place, runId: string | undefined): Redirection => ({
    role,
    place,
    node:
      topology.nodes.find((one) => 'server' in one.answer && one.answer.server.runId === runId) ??
      nodeAt(topology, place.host, place.port),
  });
  return viewsOf(sentinel).flatMap((view) => [
    to('master', { host: view.masterIp, port: view.masterPort }, view.masterRunId),
    ...view.replicas
      .filter(({ flags }) => flags.join() === 'slave')
      .map(({ ip, port, runId }) => to('replica', { host: ip, port }, runId)),
  ]);
}

/** Where a reply to CLUSTER SLOTS sends clients. Unlike CLUSTER NODES, it has the endpoints that are meant for them. */
export function clusterRedirections(reply: unknown, asked: Entry, topology: TopologySnapshot): Redirection[] {
  const byId = new Map(topology.nodes.map((node) => [clusterOf(node)?.myId, node]));
  const view = clusterOf(asked.node);
  return itemsIn(reply).flatMap((range) =>
    itemsIn(range)
      .slice(2)
      .map((server, i): Redirection => {
        const [host, port, id] = itemsIn(server);
        const peer = view && peersById(view).get(String(id));
        return {
          role: i === 0 ? 'master' : 'replica',
          isRelative: !host,
          isOwnWord: id === view?.myId,
          // An endpoint that is empty or null means the host that was asked.
          place: { host: host ? String(host) : asked.place.host, port: Number(port) },
          node: byId.get(String(id)) ?? (peer && nodeAt(topology, peer.ip, peer.port)),
        };
      }),
  );
}

/** A node that is down fails every client, and the findings say so. Nothing is learned about its address. */
export const isRunning = (node: NodeSnapshot | undefined, topology: TopologySnapshot): boolean =>
  node !== undefined && ('server' in node.answer || peerReportOn(node, topology)?.isUp === true);

/** Whether only a node itself gives this address, and others give one that works. No MOVED reply has it then. */
export function outvoted<R extends Redirection>(
  stop: R,
  all: readonly R[],
  works: (other: R) => boolean,
): boolean {
  if (!stop.isOwnWord) return false;
  const others = all.filter(({ node, isOwnWord }) => !isOwnWord && node?.id === stop.node?.id);
  return others.length > 0 && others.every(works);
}

export const sentTo = ({ shape }: TopologySnapshot, address: Text): Text =>
  shape === 'cluster'
    ? text('the cluster redirects it to {0}', address)
    : text('the sentinels send it to {0}', address);

/** What a client meets if it takes its map from a node that is {@link outvoted}. */
export const staleWord = ({ node, place }: Stop): Text =>
  text('one that begins at {0} is first sent to {1}, and stalls or fails', node?.name ?? '', hostPort(place));

/** The walk runs while the evidence is gathered, so its own nodes have none. */
export function withNodesOf({ nodes }: TopologySnapshot, walk: ClientWalk): ClientWalk {
  const evidence = new Map(nodes.map((node) => [node.id, node.evidence]));
  const examined = <S extends Stop>(stop: S): S =>
    stop.node ? { ...stop, node: { ...stop.node, evidence: evidence.get(stop.node.id) } } : stop;
  const { entries, redirections, told } = walk;
  return {
    ...walk,
    entries: entries.map(examined),
    redirections: redirections.map(examined),
    told: told.map(examined),
  };
}
