import { clusterPeersOf } from '../model/cluster-facts';
import { hasDownFlag, serversInSentinelView } from '../model/poll-results/peer-reports';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import type { Text } from '../model/text';
import { findNodeAt, masterOf, sentinelViewsOf } from '../model/topology';
import { activityEventText, withReporters } from '../stored/event-texts';
import type { ActivityEvent } from './activity-event';
import { containerSubjectOf } from './engine-events';

/** A problem that entries open and close. Both lists hold observations: a subject with its state. */
export interface IncidentPattern {
  readonly openedBy: readonly string[];
  readonly closedBy: readonly string[];
  /** An event that says that the incident is over, in case its end was not observed. */
  readonly closingEvent: ActivityEvent;
  /** The observations that tell when it ended, although they do not say so. */
  readonly endTimeGivenBy?: readonly string[];
}

/**
 * The incidents that a healthy topology does not have. Not every end is announced: sentinels forget their suspicions
 * when they switch, and the process that noticed an incident may have exited before it was over.
 * @param at ms since 1970
 */
export function resolvedIncidents(snapshot: TopologySnapshot, at: number): IncidentPattern[] {
  const nodeIncidents = snapshot.nodes.flatMap((node) => resolvedIncidentsOfNode(node, snapshot, at));
  const clusterUp = { subject: 'cluster', state: 'ok', what: activityEventText('clusterUpAgain') };
  const closingEvent: ActivityEvent = { at, kind: 'cluster', severity: 'good', nodes: [], ...clusterUp };
  return [...nodeIncidents, { openedBy: ['cluster fail'], closedBy: ['cluster ok'], closingEvent }];
}

function resolvedIncidentsOfNode(
  node: NodeSnapshot,
  snapshot: TopologySnapshot,
  at: number,
): IncidentPattern[] {
  const { id, name, shard, pollResult } = node;
  if (!('server' in pollResult) || isSuspected(node, snapshot)) return [];
  const recoveryRole =
    shard === undefined ? {} : ({ failoverRole: { role: 'recovery', shard, node: id } } as const);
  const createIncident = (
    openedBy: string[],
    closedBy: string[],
    subject: string,
    state: string,
    what: Text,
  ): IncidentPattern => ({
    openedBy,
    closedBy: [...closedBy, `${subject} ${state}`],
    closingEvent: { at, kind: 'role', severity: 'good', what, nodes: [id], subject, state, ...recoveryRole },
  });
  const containerKeys = (...states: string[]): string[] =>
    states.map((state) => `${containerSubjectOf(id)} ${state}`);
  const respondsEnding = [`answers ${id}`, 'answers', activityEventText('responds', name)] as const;
  const backInClusterEnding = [`agreed ${id}`, 'up', activityEventText('backInCluster', name)] as const;
  const runningKeys = containerKeys('started', 'unpaused', 'connected');
  const suspectedKeys = [`seen ${name} down`, `agreed ${name} down`, `answers ${id} silent`];
  const incidents: IncidentPattern[] = [
    { ...createIncident(suspectedKeys, [`seen ${name} up`], ...respondsEnding), endTimeGivenBy: runningKeys },
    createIncident(containerKeys('died', 'stopped', 'paused', 'cut'), runningKeys, ...respondsEnding),
    createIncident([`seen ${id} down`, `agreed ${id} down`], [`seen ${id} up`], ...backInClusterEnding),
  ];
  if (pollResult.kind === 'sentinel') {
    const what = withReporters(name, activityEventText('tiltEnded'));
    return pollResult.isInTilt
      ? incidents
      : [...incidents, createIncident([`tilt ${name} on`], [], `tilt ${name}`, 'off', what)];
  }
  const linkDownKeys = [`follows ${id} lost`, `copy ${id} refused`];
  const linkUpKeys = [`follows ${id} new`, `follows ${id} again`, `role ${id} master`];
  const master = pollResult.replication.role === 'replica' && masterOf(node, snapshot);
  if (master === undefined) return incidents;
  return [
    ...incidents,
    master
      ? createIncident(
          linkDownKeys,
          linkUpKeys,
          `follows ${id}`,
          'again',
          activityEventText('linkUp', name, master.name),
        )
      : createIncident(linkDownKeys, linkUpKeys, `role ${id}`, 'master', activityEventText('isMaster', name)),
  ];
}

/** Whether a sentinel or another node of the cluster still takes a node for down. */
function isSuspected(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  const reports = snapshot.nodes.flatMap((one) => [
    ...clusterPeersOf(one),
    ...sentinelViewsOf(one).flatMap(serversInSentinelView),
  ]);
  return reports.some(
    ({ ip, port, flags }) =>
      (hasDownFlag(flags) || flags.some((flag) => flag.startsWith('fail'))) &&
      findNodeAt(snapshot, ip, port) === node,
  );
}
