import { describeRoles } from '../model/describe-roles';
import { awaitsManualSetup } from '../model/manual-mode';
import { isNodeSlow } from '../model/poll-results/slow-nodes';
import { mergeSlotRanges, type SlotRange, subtractSlots } from '../model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot, UnreachablePollResult } from '../model/snapshot';
import { activityEventText } from '../stored/event-texts';
import type { ActivityEvent } from './activity-event';
import { electionEvents, unreplacedMasterEvents } from './cluster-elections';
import {
  clusterViewEvents,
  nodeStateAfterPoll,
  reachabilityEvent,
  replicationEvents,
  shardIndexOf,
  slotOwnershipEvents,
} from './node-changes';
import {
  INITIAL_NODE_STATE,
  type NodeObservation,
  type NodeStateChange,
  type TrackedNodeState,
} from './node-state';

/** After a longer gap between two poll results, it is unknown when changes in between happened. */
const POLL_GAP_TOLERANCE_MS = 10_000;

/** Remembers the last state of a topology's nodes and turns differences in new poll results into activity events. */
export class NodeChangeDetector {
  readonly #nodes = new Map<string, TrackedNodeState>();
  /** The slots each node was last known to own. A node stays listed as the last owner until another one takes them. */
  readonly #slotsByNode = new Map<string, readonly SlotRange[]>();
  /** Whether each machine of a Swarm was away when it was last listed. */
  readonly #isUnresponsiveByMachine = new Map<string, boolean>();

  /** @param ignorePollResultsUntil poll results that were asked for until then are ignored, ms since 1970 */
  constructor(private readonly ignorePollResultsUntil = Number.NEGATIVE_INFINITY) {}

  /** The role in a node's last poll result. */
  roleOf(nodeId: string): TrackedNodeState['role'] {
    return this.#nodes.get(nodeId)?.role;
  }

  /**
   * Compares a node's poll result with its previous one.
   * @param isDown whether another source already reported that a node cannot answer
   */
  onPollResult(
    snapshot: TopologySnapshot,
    node: NodeSnapshot,
    at: number,
    isDown: NodeObservation['isReportedDown'],
  ): ActivityEvent[] {
    const observation = {
      node,
      snapshot,
      previousState: this.#nodes.get(node.id) ?? INITIAL_NODE_STATE,
      at,
      isReportedDown: isDown,
    };
    return [...this.#detectMachineChange(observation), ...this.#detectNodeChanges(observation)];
  }

  /** Forgets all other nodes. */
  keepOnlyNodes(nodeIds: ReadonlySet<string>): void {
    for (const id of this.#nodes.keys()) if (!nodeIds.has(id)) this.#nodes.delete(id);
    for (const id of this.#slotsByNode.keys()) if (!nodeIds.has(id)) this.#slotsByNode.delete(id);
  }

  /** A change of a machine affects all of its nodes. Their own events become steps of the machine's event. */
  #detectMachineChange({ node, snapshot, at }: NodeObservation): ActivityEvent[] {
    const { machine, isMachineUnreachable: machineIsAway = false } = node.container ?? {};
    if (machine === undefined) return [];
    const wasUnresponsive = this.#isUnresponsiveByMachine.get(machine) ?? machineIsAway;
    this.#isUnresponsiveByMachine.set(machine, machineIsAway);
    if (wasUnresponsive === machineIsAway) return [];
    const nodesOnMachine = snapshot.nodes.filter(({ container }) => container?.machine === machine);
    const nodes = nodesOnMachine.map(({ id }) => id);
    const event = { at, kind: 'engine', nodes, subject: `machine ${machine}` } as const;
    if (!machineIsAway) {
      const what = activityEventText('responds', machine);
      return [{ ...event, state: 'answers', severity: 'good', what, actionsShownAsSteps: ['start'] }];
    }
    const roles = describeRoles(
      nodesOnMachine.map(({ id, intendedRole: intended }) => this.roleOf(id) ?? intended),
    );
    const what = activityEventText('silentBecause', machine, roles);
    return [{ ...event, state: 'silent', severity: 'error', what, actionsShownAsSteps: ['silence'] }];
  }

  #detectNodeChanges(observation: NodeObservation): ActivityEvent[] {
    const { node, snapshot, previousState: before, at, isReportedDown: isDown } = observation;
    const { pollResult } = node;
    // Already compared: a new container list repeats the last poll results.
    if (
      pollResult === before.pollResult ||
      (pollResult.kind === 'data' && pollResult.at - pollResult.tookMs <= this.ignorePollResultsUntil)
    )
      return [];
    const current = nodeStateAfterPoll(observation);
    const isAfterPollGap =
      pollResult.kind === 'data' &&
      before.reachability === 'answers' &&
      before.lastReplyAt > 0 &&
      at - before.lastReplyAt > POLL_GAP_TOLERANCE_MS;
    const change: NodeStateChange = { ...observation, currentState: current, isAfterPollGap };
    if (pollResult.kind === 'data') {
      this.#nodes.set(node.id, current);
      const events = [
        ...(before.reachability === 'silent' ? [respondingAgainEvent(change)] : []),
        ...(current.election
          ? electionEvents(change, shardIndexOf(snapshot, current.election.oldMasterId))
          : []),
        ...unreplacedMasterEvents(change),
        ...replicationEvents(change),
        ...(snapshot.shape === 'cluster' ? this.#detectClusterChanges(change) : []),
      ];
      // While the user connects the nodes, changing roles and a cluster that is down are no failures.
      if (awaitsManualSetup(snapshot))
        return events.map(({ failoverRole: _, ...event }) => ({ ...event, severity: 'info' }));
      return events.map((event) => ({ ...event, groupingAction: 'settling' }));
    }
    // The engine reports both a container that stops and one that is disconnected from its network.
    const isKnownDown =
      pollResult.kind === 'notRunning' ||
      node.container?.disconnectedFromNetwork !== undefined ||
      isDown(node.id);
    if (
      pollResult.kind === 'unreachable' &&
      before.reachability === 'answers' &&
      !isKnownDown &&
      !isNodeSlow(node, snapshot)
    ) {
      this.#nodes.set(node.id, { ...before, pollResult, reachability: 'silent' });
      return [notRespondingEvent(change, pollResult)];
    }
    // A silence that was reported ends only with an answer.
    if (isKnownDown && before.reachability !== 'silent')
      this.#nodes.set(node.id, { ...before, pollResult, reachability: 'unknown' });
    return [];
  }

  #detectClusterChanges(change: NodeStateChange): ActivityEvent[] {
    const { node, previousState: before, currentState: current } = change;
    const sameView = before.slots === current.slots && before.failingPeers === current.failingPeers;
    if (sameView && before.role === current.role && before.clusterState === current.clusterState) return [];
    const events = [
      ...slotOwnershipEvents(change, this.#slotsByNode),
      ...clusterViewEvents(change, (id) => this.roleOf(id)),
    ];
    if (current.role === 'master') {
      for (const [id, slots] of this.#slotsByNode) {
        if (id !== node.id) this.#slotsByNode.set(id, subtractSlots(slots, current.slots));
      }
      this.#slotsByNode.set(node.id, mergeSlotRanges(this.#slotsByNode.get(node.id) ?? [], current.slots));
    }
    return events;
  }
}

function notRespondingEvent(
  change: NodeStateChange,
  { cause, reason, since, unanswered }: UnreachablePollResult,
): ActivityEvent {
  const { name } = change.node;
  const isLoading = reason === 'loading';
  const what = isLoading
    ? activityEventText('loading', name)
    : activityEventText('silentBecause', name, cause);
  // A node that was slow at first has been silent since then.
  const at = unanswered ? since : change.at;
  return { ...reachabilityEvent(change, 'silent', isLoading ? 'info' : 'error', what), at };
}

const respondingAgainEvent = (change: NodeStateChange): ActivityEvent =>
  reachabilityEvent(change, 'answers', 'good', activityEventText('responds', change.node.name));
