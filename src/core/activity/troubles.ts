import { isDown, serversIn } from '../model/answers/peer-reports';
import { peersOf } from '../model/cluster-facts';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { type Text, text } from '../model/text';
import { masterOf, nodeAt, viewsOf } from '../model/topology';
import { eventWords } from '../stored/event-texts';
import { aboutContainer, type TimelineEvent } from './timeline-event';

/** Something that entries open and close. Both lists hold observations: a subject with its state. */
export interface Trouble {
  readonly opens: readonly string[];
  readonly closes: readonly string[];
  /** Says that it is over, in case nobody has seen it end. */
  readonly ending: TimelineEvent;
  /** The observations that tell when it ended, although they do not say so. */
  readonly datedBy?: readonly string[];
}

/**
 * The troubles that a healthy topology does not have. Not every end is announced: sentinels forget their suspicions when
 * they switch, and the process that noticed a trouble may have exited before it was over.
 * @param at ms since 1970
 */
export function troublesOver(snapshot: TopologySnapshot, at: number): Trouble[] {
  const ofNodes = snapshot.nodes.flatMap((node) => troublesOf(node, snapshot, at));
  const clusterUp = { about: 'cluster', state: 'ok', what: eventWords('clusterUp') };
  const ending: TimelineEvent = { at, kind: 'cluster', severity: 'good', nodes: [], ...clusterUp };
  return [...ofNodes, { opens: ['cluster fail'], closes: ['cluster ok'], ending }];
}

function troublesOf(node: NodeSnapshot, snapshot: TopologySnapshot, at: number): Trouble[] {
  const { id, name, shard, answer } = node;
  if (!('server' in answer) || isSuspected(node, snapshot)) return [];
  const part = shard === undefined ? {} : ({ part: { role: 'recovery', shard, node: id } } as const);
  const trouble = (opens: string[], closes: string[], about: string, state: string, what: Text): Trouble => ({
    opens,
    closes: [...closes, `${about} ${state}`],
    ending: { at, kind: 'role', severity: 'good', what, nodes: [id], about, state, ...part },
  });
  const container = (...states: string[]): string[] =>
    states.map((state) => `${aboutContainer(id)} ${state}`);
  const responds = [`answers ${id}`, 'answers', eventWords('responds', name)] as const;
  const isBack = [`agreed ${id}`, 'up', eventWords('backInCluster', name)] as const;
  const running = container('started', 'unpaused', 'connected');
  const suspected = [`seen ${name} down`, `agreed ${name} down`, `answers ${id} silent`];
  const troubles: Trouble[] = [
    { ...trouble(suspected, [`seen ${name} up`], ...responds), datedBy: running },
    trouble(container('died', 'stopped', 'paused', 'cut'), running, ...responds),
    trouble([`seen ${id} down`, `agreed ${id} down`], [`seen ${id} up`], ...isBack),
  ];
  if (answer.kind === 'sentinel') {
    const what = text('{0}: {1}', name, eventWords('tiltEnded'));
    return answer.tilt
      ? troubles
      : [...troubles, trouble([`tilt ${name} on`], [], `tilt ${name}`, 'off', what)];
  }
  const unlinked = [`follows ${id} lost`, `copy ${id} refused`];
  const linked = [`follows ${id} new`, `follows ${id} again`, `role ${id} master`];
  const master = answer.replication.role === 'replica' && masterOf(node, snapshot);
  if (master === undefined) return troubles;
  return [
    ...troubles,
    master
      ? trouble(unlinked, linked, `follows ${id}`, 'again', eventWords('linkUp', name, master.name))
      : trouble(unlinked, linked, `role ${id}`, 'master', eventWords('isMaster', name)),
  ];
}

/** Whether a sentinel or another node of the cluster still takes a node for down. */
function isSuspected(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  const reports = snapshot.nodes.flatMap((one) => [...peersOf(one), ...viewsOf(one).flatMap(serversIn)]);
  return reports.some(
    ({ ip, port, flags }) =>
      (isDown(flags) || flags.some((flag) => flag.startsWith('fail'))) && nodeAt(snapshot, ip, port) === node,
  );
}
