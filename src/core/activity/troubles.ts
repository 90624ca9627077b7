import { hasDownFlag, listedServersIn } from '../model/answers/peer-reports';
import { peersOf } from '../model/cluster-facts';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { type Text, text } from '../model/text';
import { findNodeAt, masterOf, sentinelViewsOf } from '../model/topology';
import { storedEventText } from '../stored/event-texts';
import type { ActivityEvent } from './activity-event';
import { containerSubjectOf } from './engine-events';

/** A problem that entries open and close. Both lists hold observations: a subject with its state. */
export interface TroublePattern {
  readonly openedBy: readonly string[];
  readonly closedBy: readonly string[];
  /** An event that says that the trouble is over, in case nobody has seen it end. */
  readonly closingEvent: ActivityEvent;
  /** The observations that tell when it ended, although they do not say so. */
  readonly datedBy?: readonly string[];
}

/**
 * The troubles that a healthy topology does not have. Not every end is announced: sentinels forget their suspicions when
 * they switch, and the process that noticed a trouble may have exited before it was over.
 * @param at ms since 1970
 */
export function resolvedTroubles(snapshot: TopologySnapshot, at: number): TroublePattern[] {
  const ofNodes = snapshot.nodes.flatMap((node) => troublesOf(node, snapshot, at));
  const clusterUp = { about: 'cluster', state: 'ok', what: storedEventText('clusterUp') };
  const closingEvent: ActivityEvent = { at, kind: 'cluster', severity: 'good', nodes: [], ...clusterUp };
  return [...ofNodes, { openedBy: ['cluster fail'], closedBy: ['cluster ok'], closingEvent }];
}

function troublesOf(node: NodeSnapshot, snapshot: TopologySnapshot, at: number): TroublePattern[] {
  const { id, name, shard, answer } = node;
  if (!('server' in answer) || isSuspected(node, snapshot)) return [];
  const part = shard === undefined ? {} : ({ part: { role: 'recovery', shard, node: id } } as const);
  const createTrouble = (
    openedBy: string[],
    closedBy: string[],
    about: string,
    state: string,
    what: Text,
  ): TroublePattern => ({
    openedBy,
    closedBy: [...closedBy, `${about} ${state}`],
    closingEvent: { at, kind: 'role', severity: 'good', what, nodes: [id], about, state, ...part },
  });
  const containerKeys = (...states: string[]): string[] =>
    states.map((state) => `${containerSubjectOf(id)} ${state}`);
  const respondsEnding = [`answers ${id}`, 'answers', storedEventText('responds', name)] as const;
  const backInClusterEnding = [`agreed ${id}`, 'up', storedEventText('backInCluster', name)] as const;
  const runningKeys = containerKeys('started', 'unpaused', 'connected');
  const suspectedKeys = [`seen ${name} down`, `agreed ${name} down`, `answers ${id} silent`];
  const troubles: TroublePattern[] = [
    { ...createTrouble(suspectedKeys, [`seen ${name} up`], ...respondsEnding), datedBy: runningKeys },
    createTrouble(containerKeys('died', 'stopped', 'paused', 'cut'), runningKeys, ...respondsEnding),
    createTrouble([`seen ${id} down`, `agreed ${id} down`], [`seen ${id} up`], ...backInClusterEnding),
  ];
  if (answer.kind === 'sentinel') {
    const what = text('{0}: {1}', name, storedEventText('tiltEnded'));
    return answer.tilt
      ? troubles
      : [...troubles, createTrouble([`tilt ${name} on`], [], `tilt ${name}`, 'off', what)];
  }
  const linkDownKeys = [`follows ${id} lost`, `copy ${id} refused`];
  const linkUpKeys = [`follows ${id} new`, `follows ${id} again`, `role ${id} master`];
  const master = answer.replication.role === 'replica' && masterOf(node, snapshot);
  if (master === undefined) return troubles;
  return [
    ...troubles,
    master
      ? createTrouble(
          linkDownKeys,
          linkUpKeys,
          `follows ${id}`,
          'again',
          storedEventText('linkUp', name, master.name),
        )
      : createTrouble(linkDownKeys, linkUpKeys, `role ${id}`, 'master', storedEventText('isMaster', name)),
  ];
}

/** Whether a sentinel or another node of the cluster still takes a node for down. */
function isSuspected(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  const reports = snapshot.nodes.flatMap((one) => [
    ...peersOf(one),
    ...sentinelViewsOf(one).flatMap(listedServersIn),
  ]);
  return reports.some(
    ({ ip, port, flags }) =>
      (hasDownFlag(flags) || flags.some((flag) => flag.startsWith('fail'))) &&
      findNodeAt(snapshot, ip, port) === node,
  );
}
