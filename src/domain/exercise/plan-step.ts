import { capabilities } from '../capabilities';
import { allotSlots } from '../create/cluster-config';
import { nodeRef, type RedisCommand, replicaOfCommand } from '../failover/failover-plan';
import { keySlot } from '../slots/key-slot';
import { slotOwners } from '../slots/slot-owners';
import { type SlotRange, slotsInBoth } from '../slots/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../snapshot';
import {
  dataNodes,
  isAt,
  keysOf,
  masterOf,
  observedRole,
  ownSlots,
  rightfulMaster,
  selfPeer,
  votingMasters,
} from '../topology';
import {
  awaitedNodes,
  knows,
  MASTER_NAME,
  SHORT_DOWN_AFTER_MS,
  type StepId,
  sentinelNodes,
  viewsOf,
} from './progress';

/** What the learner is told to configure. After a split vote, sentinels wait for twice the failover timeout. */
export const SENTINEL_SETTINGS = { quorum: 2, downAfterMs: 5000, failoverTimeoutMs: 10_000 } as const;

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

const mastersOf = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter((node) => observedRole(node) === 'master');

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
  mastersOf(snapshot)
    .filter((node) => keysOf(node) === 0)
    .map((node) => send(node, 'SET', 'greeting', 'hello'));

const monitor: Stage = (snapshot) => {
  const master = rightfulMaster(snapshot);
  if (!master) return [];
  const sentinels = sentinelNodes(snapshot);
  const { quorum } = SENTINEL_SETTINGS;
  return sentinels.flatMap((node) => {
    const right = viewsOf(node).find(
      (view) => view.masterName === MASTER_NAME && isAt(master, view.masterIp, view.masterPort),
    );
    const actions = viewsOf(node)
      .filter((view) => view !== right)
      .map((view) => send(node, 'SENTINEL', 'REMOVE', view.masterName));
    if (!right)
      actions.push(send(node, 'SENTINEL', 'MONITOR', MASTER_NAME, nodeRef(master).ip, master.port, quorum));
    else if (right.quorum > sentinels.length)
      actions.push(send(node, 'SENTINEL', 'SET', MASTER_NAME, 'quorum', quorum));
    return actions;
  });
};

const shortenTimeouts: Stage = (snapshot) => {
  const { downAfterMs, failoverTimeoutMs } = SENTINEL_SETTINGS;
  const options = ['down-after-milliseconds', downAfterMs, 'failover-timeout', failoverTimeoutMs];
  return sentinelNodes(snapshot)
    .filter((node) => viewsOf(node).some((view) => view.downAfterMs > SHORT_DOWN_AFTER_MS))
    .map((node) => send(node, 'SENTINEL', 'SET', MASTER_NAME, ...options));
};

const stopMaster: Stage = (snapshot) => {
  const isReady = [...awaitedNodes('replicas', snapshot), ...awaitedNodes('monitor', snapshot)].length === 0;
  return isReady ? mastersOf(snapshot).map((node) => send(node, 'SHUTDOWN')) : [];
};

const meet: Stage = ({ nodes: [first, ...others] }) =>
  first
    ? others
        .filter((node) => !knows(first, node))
        .map((node) => send(first, 'CLUSTER', 'MEET', nodeRef(node).ip, node.port))
    : [];

/** Half of the nodes stay masters: first those that the learner gave slots or replicas. */
const pair: Stage = (snapshot) => {
  const replicaOf = (master: NodeSnapshot) =>
    snapshot.nodes.find((node) => masterOf(node, snapshot) === master);
  const all = mastersOf(snapshot);
  const ranked = new Set([
    ...votingMasters(snapshot),
    ...all.filter(replicaOf),
    ...all.filter(({ intended }) => intended === 'master'),
    ...all,
  ]);
  const masters = [...ranked].slice(0, Math.floor(snapshot.nodes.length / 2));
  const settled = masters.flatMap((master) => [master, replicaOf(master)]);
  const bare = masters.filter((master) => !replicaOf(master));
  return snapshot.nodes
    .filter((node) => !settled.includes(node) && ownSlots(node).length === 0)
    .flatMap((node, i) => {
      const master = bare[i] ?? (observedRole(node) === 'master' ? masters[0] : undefined);
      const id = master && selfPeer(master)?.id;
      return id ? [send(node, 'CLUSTER', 'REPLICATE', id)] : [];
    });
};

const assignSlots: Stage = (snapshot) => {
  const masters = mastersOf(snapshot);
  const { unserved } = slotOwners(snapshot);
  const shares = allotSlots(masters.length);
  // A master that has begun keeps to the share in which it began, whatever order the learner chose.
  const owners = shares.map((share) =>
    masters.find((node) =>
      slotsInBoth(ownSlots(node), [share]).some(([first]) => first === ownSlots(node)[0]?.[0]),
    ),
  );
  const others = masters.filter((node) => !owners.includes(node));
  return shares.flatMap((share, i) => {
    const node = owners[i] ?? others.shift();
    const ranges = slotsInBoth(unserved, [share]);
    return node && ranges.length > 0 ? [send(node, 'CLUSTER', 'ADDSLOTSRANGE', ...ranges.flat())] : [];
  });
};

function keyIn(ranges: readonly SlotRange[]): string {
  for (let n = 1; ; n++) {
    const slot = keySlot(`user:${n}`);
    if (ranges.some(([first, last]) => first <= slot && slot <= last)) return `user:${n}`;
  }
}

const spread: Stage = (snapshot) =>
  awaitedNodes('slots', snapshot).length > 0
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
  rejoin: [],
  writeAgain: [follow, write],
  meet: [meet],
  pair: [meet, pair],
  slots: [meet, assignSlots],
  spread: [meet, assignSlots, spread],
};

/** Whether the master that the sentinels were given is gone or replaced. */
const hasMasterFailed = (snapshot: TopologySnapshot): boolean =>
  snapshot.nodes
    .flatMap(viewsOf)
    .some(
      ({ configEpoch, masterIp, masterPort }) =>
        configEpoch > 0 ||
        snapshot.nodes.some((node) => isAt(node, masterIp, masterPort) && !observedRole(node)),
    );

/** What to do next for a step, given what the learner has done. Empty while it is up to the servers. */
export function planStep(step: StepId, snapshot: TopologySnapshot): readonly StepAction[] {
  if (step === 'failover' && hasMasterFailed(snapshot)) return start(sentinelNodes(snapshot));
  // A silent node may be the master, or own slots.
  if (!snapshot.nodes.every(observedRole)) return start(snapshot.nodes);
  if (snapshot.nodes.flatMap(viewsOf).some(({ failoverState, masterRunId }) => failoverState && masterRunId))
    return [];
  return STAGES[step].map((stage) => stage(snapshot)).find((actions) => actions.length > 0) ?? [];
}
