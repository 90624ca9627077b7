import { isSlow } from '../model/answers/slow-nodes';
import { describeRoles } from '../model/describe-roles';
import { isBeingWired } from '../model/exercise-steps';
import { type SlotRange, slotsWithout, uniteSlots } from '../model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot, Unreachable } from '../model/snapshot';
import { eventWords } from '../stored/event-texts';
import { electionEvents, vacancyEvents } from './cluster-elections';
import {
  clusterViewEvents,
  reachEvent,
  replicationEvents,
  shardOf,
  slotEvents,
  stateAfter,
} from './node-changes';
import { NEVER_SEEN, type NodeChange, type NodeState, type Sighting } from './node-state';
import type { TimelineEvent } from './timeline-event';

/** After a longer gap between two answers, it is unknown when changes in between happened. ms */
const PAUSE_MS = 10_000;

/** Remembers the last state of a topology's nodes and turns differences in new answers into timeline events. */
export class ChangeDetector {
  readonly #nodes = new Map<string, NodeState>();
  /** The slots each node was last known to own. A node stays listed as the last owner until another one takes them. */
  readonly #owned = new Map<string, readonly SlotRange[]>();
  /** Whether each machine of a Swarm was away when it was last listed. */
  readonly #away = new Map<string, boolean>();

  /** @param since answers that were asked for until then are ignored, ms since 1970 */
  constructor(private readonly since = Number.NEGATIVE_INFINITY) {}

  /** The role in a node's last answer. */
  roleOf(nodeId: string): NodeState['role'] {
    return this.#nodes.get(nodeId)?.role;
  }

  /**
   * Compares a node's answer with its previous one.
   * @param isDown whether another source already reported that a node cannot answer
   */
  see(
    snapshot: TopologySnapshot,
    node: NodeSnapshot,
    at: number,
    isDown: Sighting['isDown'],
  ): TimelineEvent[] {
    const sighting = { node, snapshot, before: this.#nodes.get(node.id) ?? NEVER_SEEN, at, isDown };
    return [...this.#seeMachine(sighting), ...this.#seeNode(sighting)];
  }

  /** Forgets all other nodes. */
  keepOnly(nodeIds: ReadonlySet<string>): void {
    for (const id of this.#nodes.keys()) if (!nodeIds.has(id)) this.#nodes.delete(id);
    for (const id of this.#owned.keys()) if (!nodeIds.has(id)) this.#owned.delete(id);
  }

  /** What happens to a machine happens to all of its nodes. Their own events become steps of this one. */
  #seeMachine({ node, snapshot, at }: Sighting): TimelineEvent[] {
    const { machine, machineIsAway = false } = node.container ?? {};
    if (machine === undefined) return [];
    const wasAway = this.#away.get(machine) ?? machineIsAway;
    this.#away.set(machine, machineIsAway);
    if (wasAway === machineIsAway) return [];
    const there = snapshot.nodes.filter(({ container }) => container?.machine === machine);
    const nodes = there.map(({ id }) => id);
    const event = { at, kind: 'engine', nodes, about: `machine ${machine}` } as const;
    if (!machineIsAway) {
      const what = eventWords('responds', machine);
      return [{ ...event, state: 'answers', severity: 'good', what, gathers: ['start'] }];
    }
    const roles = describeRoles(there.map(({ id, intended }) => this.roleOf(id) ?? intended));
    const what = eventWords('silentBecause', machine, roles);
    return [{ ...event, state: 'silent', severity: 'error', what, gathers: ['silence'] }];
  }

  #seeNode(sighting: Sighting): TimelineEvent[] {
    const { node, snapshot, before, at, isDown } = sighting;
    const { answer } = node;
    // Already compared: a new container list repeats the last answers.
    if (answer === before.answer || (answer.kind === 'data' && answer.at - answer.tookMs <= this.since))
      return [];
    const now = stateAfter(sighting);
    const afterPause =
      answer.kind === 'data' && before.reach === 'answers' && before.at > 0 && at - before.at > PAUSE_MS;
    const change: NodeChange = { ...sighting, now, afterPause };
    if (answer.kind === 'data') {
      this.#nodes.set(node.id, now);
      const events = [
        ...(before.reach === 'silent' ? [answersAgain(change)] : []),
        ...(now.election ? electionEvents(change, shardOf(snapshot, now.election.old)) : []),
        ...vacancyEvents(change),
        ...replicationEvents(change),
        ...(snapshot.shape === 'cluster' ? this.#clusterNotes(change) : []),
      ];
      // While a learner connects the nodes, changing roles and a cluster that is down are no failures.
      if (isBeingWired(snapshot))
        return events.map(({ part: _, ...event }) => ({ ...event, severity: 'info' }));
      return events.map((event) => ({ ...event, happening: 'settling' }));
    }
    // The engine reports both a container that stops and one that is disconnected from its network.
    const isKnown =
      answer.kind === 'notRunning' || node.container?.cutOffFrom !== undefined || isDown(node.id);
    if (answer.kind === 'unreachable' && before.reach === 'answers' && !isKnown && !isSlow(node, snapshot)) {
      this.#nodes.set(node.id, { ...before, answer, reach: 'silent' });
      return [fallsSilent(change, answer)];
    }
    // A silence that was reported ends only with an answer.
    if (isKnown && before.reach !== 'silent')
      this.#nodes.set(node.id, { ...before, answer, reach: 'unknown' });
    return [];
  }

  #clusterNotes(change: NodeChange): TimelineEvent[] {
    const { node, before, now } = change;
    const sameView = before.slots === now.slots && before.failing === now.failing;
    if (sameView && before.role === now.role && before.clusterState === now.clusterState) return [];
    const events = [
      ...slotEvents(change, this.#owned),
      ...clusterViewEvents(change, (id) => this.roleOf(id)),
    ];
    if (now.role === 'master') {
      for (const [id, slots] of this.#owned) {
        if (id !== node.id) this.#owned.set(id, slotsWithout(slots, now.slots));
      }
      this.#owned.set(node.id, uniteSlots(this.#owned.get(node.id) ?? [], now.slots));
    }
    return events;
  }
}

function fallsSilent(change: NodeChange, { cause, reason, since, unanswered }: Unreachable): TimelineEvent {
  const { name } = change.node;
  const isLoading = reason === 'loading';
  const what = isLoading ? eventWords('loading', name) : eventWords('silentBecause', name, cause);
  // A node that was slow at first has been silent since then.
  const at = unanswered ? since : change.at;
  return { ...reachEvent(change, 'silent', isLoading ? 'info' : 'error', what), at };
}

const answersAgain = (change: NodeChange): TimelineEvent =>
  reachEvent(change, 'answers', 'good', eventWords('responds', change.node.name));
