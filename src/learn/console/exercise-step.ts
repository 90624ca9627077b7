import { capabilities } from '../../core/model/capabilities';
import { knows, ownSlots, peersOf, selfPeer } from '../../core/model/cluster-facts';
import { MASTER_NAME, type StepId } from '../../core/model/exercise-steps';
import { isBeingDemoted } from '../../core/model/health/node-health';
import {
  countSlots,
  includesSlot,
  type SlotRange,
  slotsInBoth,
  slotsWithout,
} from '../../core/model/slot-ranges';
import { keySlot } from '../../core/model/slots/key-slot';
import { slotOwners } from '../../core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import {
  dataNodes,
  isAt,
  keysOf,
  masterOf,
  mastersOf,
  observedRole,
  rightfulMaster,
  sentinelNodes,
  viewsOf,
  votingMasters,
} from '../../core/model/topology';
import { allotSlots } from '../../topologies/create/cluster-config';
import { nodeRef, type RedisCommand, replicaOfCommand } from '../../topologies/failover/failover-plan';
import { withoutOwnKey } from '../exercises/goals/copied-keys';
import { CLUSTER_MASTERS, MIN_SLOTS, replicasOf, SENTINEL_SETTINGS } from '../exercises/goals/nodes';
import { isReached } from '../exercises/goals/progress';
import { failedMaster, isShort } from '../exercises/goals/sentinel-goals';

/** Something to do on a node: start it, or type a command into its terminal. */
export type StepAction =
  | { readonly kind: 'start'; readonly node: NodeSnapshot }
  | {
      readonly kind: 'command';
      readonly node: NodeSnapshot;
      readonly command: RedisCommand;
      /** The master whose data replaces the node's own. */
      readonly copies?: NodeSnapshot;
    };

type Stage = (snapshot: TopologySnapshot) => StepAction[];

const send = (node: NodeSnapshot, ...words: (string | number)[]): StepAction => ({
  kind: 'command',
  node,
  command: words.map(String),
});

const start = (nodes: readonly NodeSnapshot[]): StepAction[] =>
  nodes.filter((node) => capabilities(node).includes('startable')).map((node) => ({ kind: 'start', node }));

/** Keeps the master that the learner has chosen, or else the one with the most keys. */
const follow: Stage = (snapshot) => {
  const byKeys = dataNodes(snapshot).sort((a, b) => keysOf(b) - keysOf(a));
  const master = rightfulMaster(snapshot) ?? byKeys.find((node) => observedRole(node) === 'master');
  if (!master) return byKeys.slice(0, 1).map((node) => send(node, 'REPLICAOF', 'NO', 'ONE'));
  return dataNodes(snapshot)
    .filter((node) => node !== master && masterOf(node, snapshot) !== master)
    .map((node) => ({ kind: 'command', node, command: replicaOfCommand(nodeRef(master)), copies: master }));
};

/** Corrects the node that the learner has tried, before it touches another. */
const followFirst: Stage = (snapshot) => {
  const actions = follow(snapshot);
  if (snapshot.nodes.every((node) => observedRole(node) === 'master')) return actions.slice(0, 1);
  return actions.filter(({ node }) => observedRole(node) === 'replica');
};

const write: Stage = (snapshot) =>
  withoutOwnKey(snapshot).map((node) =>
    send(node, 'SET', keysOf(node) === 0 ? 'greeting' : `greeting:${keysOf(node) + 1}`, 'hello'),
  );

const writeNewKey: Stage = (snapshot) =>
  withoutOwnKey(snapshot).map((node) => send(node, 'SET', `greeting:${keysOf(node) + 1}`, 'hello'));

const monitor: Stage = (snapshot) => {
  const master = rightfulMaster(snapshot);
  if (!master) return [];
  const { quorum } = SENTINEL_SETTINGS;
  return sentinelNodes(snapshot).flatMap((node) => {
    const right = viewsOf(node).find(
      (view) => view.masterName === MASTER_NAME && isAt(master, view.masterIp, view.masterPort),
    );
    const actions = viewsOf(node)
      .filter((view) => view !== right)
      .map((view) => send(node, 'SENTINEL', 'REMOVE', view.masterName));
    if (!right)
      actions.push(send(node, 'SENTINEL', 'MONITOR', MASTER_NAME, nodeRef(master).ip, master.port, quorum));
    else if (right.quorum !== quorum)
      actions.push(send(node, 'SENTINEL', 'SET', MASTER_NAME, 'quorum', quorum));
    return actions;
  });
};

const monitorAgain: Stage = (snapshot) => monitor(snapshot).filter(({ node }) => viewsOf(node).length === 0);

const shortenTimeouts: Stage = (snapshot) => {
  const { downAfterMs, failoverTimeoutMs } = SENTINEL_SETTINGS;
  const options = ['down-after-milliseconds', downAfterMs, 'failover-timeout', failoverTimeoutMs];
  return sentinelNodes(snapshot)
    .filter((node) => viewsOf(node).some((view) => !isShort(view)))
    .map((node) => send(node, 'SENTINEL', 'SET', MASTER_NAME, ...options));
};

const stopMaster: Stage = (snapshot) =>
  isReached('monitor', snapshot) ? mastersOf(snapshot).map((node) => send(node, 'SHUTDOWN')) : [];

/** A node that was reset has forgotten the others, although they still know it. */
const meet: Stage = ({ nodes: [first, ...others] }) =>
  first
    ? others
        .filter((node) => !knows(first, node) || !knows(node, first))
        .map((node) => send(first, 'CLUSTER', 'MEET', nodeRef(node).ip, node.port))
    : [];

/** Keys would stay behind, out of reach, on a master that gives up their slots. */
const emptied = (master: NodeSnapshot): StepAction[] =>
  keysOf(master) > 0 ? [send(master, 'FLUSHALL')] : [];

/** Three nodes stay masters: first those that the learner gave slots or replicas. */
const pair: Stage = (snapshot) => {
  const hasReplica = (master: NodeSnapshot): boolean => replicasOf(master, snapshot).length > 0;
  const all = mastersOf(snapshot);
  const voters = votingMasters(snapshot);
  const ranked = new Set([
    ...voters.filter(hasReplica),
    ...voters,
    ...all.filter(hasReplica),
    ...all.filter(({ intended }) => intended === 'master'),
    ...all,
  ]);
  const masters = [...ranked].slice(0, CLUSTER_MASTERS);
  const settled = masters.flatMap((master) => [master, replicasOf(master, snapshot)[0]]);
  const spare = snapshot.nodes.filter((node) => !settled.includes(node));
  // Nothing else turns a replica into a master beside its own.
  if (masters.length < CLUSTER_MASTERS) return spare.slice(-1).map((node) => send(node, 'CLUSTER', 'RESET'));
  const owners = spare.filter((node) => voters.includes(node));
  if (owners.length > 0)
    return owners.flatMap((node) => [...emptied(node), send(node, 'CLUSTER', 'FLUSHSLOTS')]);
  const ids = masters.filter((master) => !hasReplica(master)).map((master) => selfPeer(master)?.id);
  return spare.flatMap((node, i) => {
    // Until it has heard that this node is a master, it would refuse.
    const master = peersOf(node).find(({ id, flags }) => id === ids[i] && flags.includes('master'));
    return master ? [send(node, 'CLUSTER', 'REPLICATE', master.id)] : [];
  });
};

/** Each master's third. One that has begun keeps to the third in which it began, whatever order the learner chose. */
function sharesOf(snapshot: TopologySnapshot): { readonly node: NodeSnapshot; readonly share: SlotRange }[] {
  const masters = mastersOf(snapshot);
  if (masters.length !== CLUSTER_MASTERS) return [];
  const shares = allotSlots(masters.length);
  const owners = shares.map((share) =>
    masters.find((node) =>
      slotsInBoth(ownSlots(node), [share]).some(([first]) => first === ownSlots(node)[0]?.[0]),
    ),
  );
  const others = masters.filter((node) => !owners.includes(node));
  return shares.flatMap((share, i) => {
    const node = owners[i] ?? others.shift();
    return node ? [{ node, share }] : [];
  });
}

const release = (node: NodeSnapshot, slots: readonly SlotRange[]): StepAction[] =>
  slots.length > 0 ? [send(node, 'CLUSTER', 'DELSLOTSRANGE', ...slots.flat())] : [];

/** If a master could not get enough slots otherwise, all give up those outside their thirds. */
const releaseSurplus: Stage = (snapshot) => {
  const { unserved } = slotOwners(snapshot);
  const shares = sharesOf(snapshot);
  const isFair = shares.every(
    ({ node, share }) => countSlots(ownSlots(node)) + countSlots(slotsInBoth(unserved, [share])) >= MIN_SLOTS,
  );
  if (isFair) return [];
  return shares.flatMap(({ node, share }) => {
    const actions = release(node, slotsWithout(ownSlots(node), [share]));
    return actions.length > 0 ? [...emptied(node), ...actions] : [];
  });
};

/** A node does not tell the others that it has released slots, and they refuse to take what they think is still owned. */
const forgetReleased: Stage = (snapshot) => {
  const { unserved } = slotOwners(snapshot);
  const releasedFor = (node: NodeSnapshot): SlotRange[] =>
    peersOf(node).flatMap(({ slots }) => slotsInBoth(slots, unserved));
  return snapshot.nodes.flatMap((node) => release(node, releasedFor(node)));
};

const assignSlots: Stage = (snapshot) =>
  sharesOf(snapshot).flatMap(({ node, share }) => {
    const ranges = slotsInBoth(slotOwners(snapshot).unserved, [share]);
    return ranges.length > 0 ? [send(node, 'CLUSTER', 'ADDSLOTSRANGE', ...ranges.flat())] : [];
  });

function keyIn(ranges: readonly SlotRange[]): string {
  for (let n = 1; ; n++) {
    const slot = keySlot(`user:${n}`);
    if (includesSlot(ranges, slot)) return `user:${n}`;
  }
}

const spread: Stage = (snapshot) =>
  !isReached('slots', snapshot)
    ? []
    : votingMasters(snapshot)
        .filter((node) => keysOf(node) === 0)
        .map((node) => send(node, 'SET', keyIn(ownSlots(node)), 'hello'));

/** Each step's own stage comes last. The others restore what it builds on, in case the learner has undone that. */
const STAGES: Readonly<Record<StepId, readonly Stage[]>> = {
  firstReplica: [followFirst],
  secondReplica: [follow],
  write: [follow, write],
  replicas: [follow],
  monitor: [follow, monitor],
  timeouts: [follow, monitor, shortenTimeouts],
  failover: [follow, monitor, shortenTimeouts, stopMaster],
  // The sentinels turn the old master into a replica.
  rejoin: [monitorAgain],
  writeAgain: [follow, monitor, writeNewKey],
  meet: [meet],
  pair: [meet, pair],
  slots: [meet, pair, releaseSurplus, forgetReleased, assignSlots],
  spread: [meet, pair, releaseSurplus, forgetReleased, assignSlots, spread],
};

/** What to do next for a step, given what the learner has done. Empty while it is up to the servers. */
export function planStep(step: StepId, snapshot: TopologySnapshot): readonly StepAction[] {
  const failed = step === 'failover' && failedMaster(snapshot);
  if (failed) return start(snapshot.nodes.filter((node) => node !== failed));
  // A silent node may be the master, or own slots.
  if (!snapshot.nodes.every(observedRole)) return start(snapshot.nodes);
  if (snapshot.nodes.flatMap(viewsOf).some(({ failoverState, masterRunId }) => failoverState && masterRunId))
    return [];
  if (snapshot.nodes.some((node) => isBeingDemoted(node, snapshot))) return [];
  return STAGES[step].map((stage) => stage(snapshot)).find((actions) => actions.length > 0) ?? [];
}
