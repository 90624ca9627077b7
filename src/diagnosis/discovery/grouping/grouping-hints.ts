/** What the names, states and neighbors of servers suggest about which of them belong together. */

import { composeProjectOf, composeServiceOf } from '../../../core/model/compose-labels';
import { shareReplicationHistory } from '../../../core/model/copies/compare-replies';
import { onlyItem } from '../../../core/model/util/collections';
import { areDeployedTogether } from './container-proximity';
import type { ContainerObservation } from './server-observation';

/**
 * Whether a server gave up by itself. Exit codes 130, 137 and 143 stand for signals that somebody sent. Outside Compose,
 * an engine collects many forgotten containers, so only those count that failed in the last hour. Cluster nodes count for
 * two days: since Redis 8.12, the `docker run` lines of most cluster tutorials end that way.
 */
export function hasServerCrashed({
  container: row,
  notRunSinceDiscovery,
  kind,
}: ContainerObservation): boolean {
  const { state, status } = row.facts;
  if (composeProjectOf(row) === undefined) {
    const [, unit] = /^(?:Exited|Restarting) \(1\) .*(second|minute|hour)/.exec(status) ?? [];
    return unit !== undefined && (unit !== 'hour' || kind === 'cluster');
  }
  if (state === 'running') return notRunSinceDiscovery === true;
  return state === 'restarting' || /^Exited \((?!(0|130|137|143)\))/.test(status);
}

/** The engine does not remember which address it had assigned to a container that has stopped. */
export const isStoppedWithoutAddress = ({
  notRunSinceDiscovery,
  container: row,
  formerAddresses = [],
}: ContainerObservation): boolean =>
  notRunSinceDiscovery === true && !row.facts.ip && !row.usesHostNetwork && formerAddresses.length === 0;

export const hasReplicaLikeName = (server: ContainerObservation): boolean =>
  /replica|slave/i.test(serviceOrContainerNameOf(server));

export const hasMasterLikeName = (server: ContainerObservation): boolean =>
  /master|primary|leader/i.test(serviceOrContainerNameOf(server));

const serviceOrContainerNameOf = ({ container: row }: ContainerObservation): string =>
  composeServiceOf(row) ?? row.facts.name;

/** A name without numbers and roles: `orders-redis-1` and `orders-replica-2` have the same stem. */
export const serverNameStemOf = (server: ContainerObservation): string =>
  serviceOrContainerNameOf(server)
    .toLowerCase()
    .replace(/redis|valkey|master|primary|replica|slave|sentinel|node|[^a-z]/g, '')
    .replace(/^[mrs]$/, '');

export const neighborsOf = (
  server: ContainerObservation,
  servers: readonly ContainerObservation[],
): ContainerObservation[] =>
  servers.filter(
    (candidate) =>
      candidate !== server &&
      !candidate.isCreatedByUs &&
      areDeployedTogether(candidate.container, server.container),
  );

/** Whether two masters have neither their Compose project nor any replication history in common. */
export function areUnrelatedMasters(a: ContainerObservation, b: ContainerObservation): boolean {
  if (
    !a.currentReply ||
    !b.currentReply ||
    ![a, b].every(({ container: row, isCreatedByUs }) => isCreatedByUs || composeProjectOf(row))
  )
    return false;
  return (
    composeProjectOf(a.container) !== composeProjectOf(b.container) &&
    !shareReplicationHistory({ pollResult: a.currentReply }, { pollResult: b.currentReply })
  );
}

type ServerPreference = (server: ContainerObservation) => boolean;

/** The servers that meet a preference, or all if none does. */
export const narrowByPreference = (
  servers: readonly ContainerObservation[],
  prefers: ServerPreference,
): readonly ContainerObservation[] => (servers.some(prefers) ? servers.filter(prefers) : servers);

export const pickByPreferences = (
  servers: readonly ContainerObservation[],
  preferences: readonly ServerPreference[],
): ContainerObservation | undefined => onlyItem(preferences.reduce(narrowByPreference, servers));
