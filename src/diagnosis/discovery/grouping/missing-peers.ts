/** What an address means at which no server was found. */

import {
  isDockerHostAlias,
  isIpAddress,
  isLocalhost,
  isPublicAddress,
} from '../../../core/model/addresses/addresses';
import { composeProjectOf } from '../../../core/model/compose-labels';
import { shareReplicationHistory } from '../../../core/model/copies/compare-replies';
import { hasOrHadIpAddress } from './address-resolver';
import { areInSameComposeProject, haveCommonNetwork, projectNetworksOf } from './container-proximity';
import type { PeerReference } from './peer-references';
import { type ContainerObservation, listensOnPort, type ServerObservation } from './server-observation';

/** Whether a sentinel only remembers the port on which a replica used to listen. */
export const refersToFormerReplicaPort = (
  { kind, gone, ip, port }: PeerReference,
  servers: readonly ContainerObservation[],
): boolean =>
  kind === 'replica' &&
  gone === true &&
  servers.some(
    (candidate) =>
      candidate.isOnlyServer &&
      candidate.currentReply?.kind === 'data' &&
      hasOrHadIpAddress(candidate, ip) &&
      !listensOnPort(candidate, port),
  );

/** An address at which no server was found, and the server that uses it. */
export interface MissingPeerMention {
  readonly reference: PeerReference;
  readonly reporter: ServerObservation;
}

/** Whether two servers that miss a peer at the same address miss the same one. Each network has its own `redis-master`. */
export function referToSameMissingPeer(
  mention: MissingPeerMention,
  otherMention: MissingPeerMention,
): boolean {
  const reporter = mention.reporter;
  const otherReporter = otherMention.reporter;
  const { ip, id, connected } = mention.reference;
  if (
    !reporter.container ||
    !otherReporter.container ||
    areInSameComposeProject(reporter.container, otherReporter.container)
  )
    return true;
  if (mayBeOutsideEngine(ip) || isDockerHostAlias(ip) || connected || otherMention.reference.connected)
    return true;
  if (id !== '' && id === otherMention.reference.id) return true;
  if (
    reporter.currentReply &&
    otherReporter.currentReply &&
    shareReplicationHistory({ pollResult: reporter.currentReply }, { pollResult: otherReporter.currentReply })
  )
    return true;
  const rows = [reporter.container, otherReporter.container];
  if (isIpAddress(ip) && rows.some((row) => composeProjectOf(row) === undefined)) return true;
  return (
    haveCommonNetwork(reporter.container, otherReporter.container) &&
    rows.some((row) => projectNetworksOf(row).length === 0)
  );
}

/** Whether a host looks like a server outside this engine, which is merely unreachable now. */
export function mayBeOutsideEngine(host: string): boolean {
  if (isLocalhost(host) || isDockerHostAlias(host)) return false;
  return isIpAddress(host) ? isPublicAddress(host) : host.includes('.');
}
