import { type CopyOrder, changedLater } from './copy-order';
import type { Loss, Plan, Restart, Step, Stop } from './decision';
import { chainOf, electsReplicas, isServing, type Member, mayHaveData, rootOf, type Shard } from './shard';

/** The nodes of a shard, by what a stop does to them. */
interface Stopping {
  readonly shard: Shard;
  readonly action: Stop;
  readonly order: CopyOrder;
  readonly stopping: readonly Member[];
  /** Those whose data is still there afterwards, in memory or on disk. */
  readonly kept: readonly Member[];
  /** The running ones, also if they stop. */
  readonly replicas: readonly Member[];
}

export function planStop(shard: Shard, action: Stop, order: CopyOrder): Plan {
  const stopping = shard.members.filter(({ id, state }) => action.nodes.includes(id) && state !== 'stopped');
  const dropped = stopping.filter(({ afterStop }) => !afterStop?.keepsData);
  const kept = shard.members.filter((one) => !dropped.includes(one) && !one.isGivenUp);
  const staying = shard.members.filter((one) => one.state === 'running' && !stopping.includes(one));
  // A replica whose master keeps running is no safe copy: its next sync may replace its data with the master's.
  const lasting = kept.filter((one) => !staying.includes(one) || (rootOf(one, staying) ?? one) === one);
  const { steps, losses } = drop(action.acceptsLoss ? [] : dropped, lasting, order);
  const replicas = shard.members.filter((one) => one.state === 'running' && !isServing(one));
  return { steps: [...steps, ...guardElection({ shard, action, order, stopping, kept, replicas })], losses };
}

const stepsFor = (kind: 'trust' | 'hold' | 'giveUp', members: readonly Member[]): Step[] =>
  members.map(({ id }) => ({ kind, node: id }));

/** What it takes to drop the memory of some nodes, while the copies of others are kept. */
function drop(dropped: readonly Member[], kept: readonly Member[], order: CopyOrder): Plan {
  const steps: Step[] = [];
  const losses: Loss[] = [];
  const running = kept.filter(({ state }) => state === 'running');
  // Running nodes are cheaper to compare than files.
  const copies = [...running, ...kept.filter(({ state }) => state === 'stopped')];
  for (const one of dropped.filter(mayHaveData)) {
    // A frozen node can be neither compared nor backed up, and must still be stoppable beside a working master.
    if (one.state === 'silent') {
      if (!running.some((other) => isServing(other) && mayHaveData(other)))
        losses.push({ kind: 'dropped', node: one.id });
      continue;
    }
    const heir =
      copies.find((other) => order.descends(other, one)) ?? copies.find((other) => order.covers(other, one));
    if (heir) {
      if (order.isVetoed(heir, one)) steps.push({ kind: 'backUp', node: one.id, other: heir.id });
      continue;
    }
    // Say it has no keys, but a module that we do not know. Whether that keeps anything is no reason to refuse the stop.
    const isInDoubt = one.copy.content === 'unknown' && one.copy.kind === 'whole';
    const rival = isInDoubt ? one : copies.find((other) => !hasMore(one, other, order));
    if (rival) steps.push({ kind: 'backUp', node: one.id, other: rival.id });
    else losses.push({ kind: 'dropped', node: one.id });
  }
  return { steps, losses };
}

/** Whether a running node seems to have all that another has, and more. If that is unclear, a backup spares the user a question. */
function hasMore(one: Member, other: Member, order: CopyOrder): boolean {
  if (order.descends(one, other)) return true;
  if (order.hasKeysOf(other, one) || changedLater(other, one)) return false;
  // A master that has copied nobody can only have changed by writes of its own.
  const hasCopied = one.copy.hints?.hasReplicated || one.copy.hasFormerStream;
  const hasOwnWrites = isServing(one) && !hasCopied && one.copy.hints?.changedAt === Number.POSITIVE_INFINITY;
  return hasOwnWrites || order.hasKeysOf(one, other);
}

function guardElection(stop: Stopping): Step[] {
  const { shard, action, stopping, kept } = stop;
  const serving = shard.members.filter(isServing);
  const master =
    serving.find(({ id }) => id === shard.named) ?? serving.find((one) => stopping.includes(one));
  if (!master) return whenMasterIsDown(stop);
  if (!stopping.includes(master) || (action.isPreview && kept.includes(master))) return [];
  return whenMasterStops(stop, master);
}

/** Say the master was killed, and now its best replica stops. The other one must not be elected in its place. */
function whenMasterIsDown(stop: Stopping): Step[] {
  const { shard, order, stopping, kept, replicas } = stop;
  if (!electsReplicas(shard)) return [];
  const rivals = kept.filter((one) => stopping.includes(one));
  const behind = replicas.filter((one) => rivals.some((other) => order.isAhead(other, one)));
  return holdOrGiveUp(stop, behind, false);
}

/** Say one replica has lost its link. Only the other, which is proven to have every write, may replace the master. */
function whenMasterStops(stop: Stopping, master: Member): Step[] {
  const { shard, action, order, stopping, kept, replicas } = stop;
  const complete = replicas.filter((one) => {
    // Comparing all keys takes long, and is of no use if this replica will not replace the master anyway.
    const takesOver = electsReplicas(shard) && !action.comesBack && !stopping.includes(one);
    return takesOver || !kept.includes(master) ? order.covers(one, master) : order.descends(one, master);
  });
  const trusted = stepsFor('trust', complete);
  if (!electsReplicas(shard)) return trusted;
  const isMasterKept = [master, ...complete].some((one) => kept.includes(one));
  const lacksData = (one: Member): boolean =>
    !complete.includes(one) && (isMasterKept || kept.some((other) => order.isAhead(other, one)));
  const behind = replicas.filter((one) => one.isUnfit || lacksData(one));
  const isAwaited = shard.isWatched && complete.length === 0 && kept.some(({ state }) => state !== 'running');
  return [...holdOrGiveUp(stop, behind, isAwaited), ...trusted];
}

/**
 * Say the only replica is behind, and the user stops the master with --accept-loss. That is a wish for the failover.
 * @param isAwaited a replica that does not run may be elected when it returns
 */
function holdOrGiveUp(stop: Stopping, behind: readonly Member[], isAwaited: boolean): Step[] {
  const { action, stopping, kept, replicas } = stop;
  const staying = replicas.filter((one) => !stopping.includes(one));
  const wantsFailover =
    action.acceptsLoss && !action.comesBack && staying.every((one) => behind.includes(one));
  if (!wantsFailover) return stepsFor('hold', behind);
  const isReplaced = isAwaited || staying.length > 0;
  return stepsFor('giveUp', isReplaced ? stopping.filter((one) => kept.includes(one)) : []);
}

/** What has to be settled before a node is stopped, since its start cannot be refused afterwards. */
export function planRestart(shard: Shard, { node, acceptsLoss }: Restart, order: CopyOrder): Plan {
  const one = shard.members.find(({ id }) => id === node);
  if (!one?.afterStop) return { steps: [], losses: [] };
  const { keepsData, follows } = one.afterStop;
  const others = shard.members.filter((other) => other !== one && !other.isGivenUp);
  const running = others.filter(({ state }) => state === 'running');
  if (keepsData) {
    if (acceptsLoss) return { steps: [], losses: [] };
    const source = follows === undefined ? undefined : rootOf({ ...one, follows }, running);
    if (source && order.isAhead(one, source))
      return { steps: [], losses: [{ kind: 'overwritten', node, other: source.id }] };
    // Its replicas may connect anew when it is back. Comparing them now keeps no client waiting.
    const followers = running.filter(
      (other) => electsReplicas(shard) || chainOf(other, [one, ...running]).includes(one),
    );
    const mayLead = !running.some(isServing) && (follows === undefined || shard.named === node);
    const isMaster = isServing(one) || mayLead;
    const doubtful = isMaster
      ? followers.filter((other) => !other.isCatchingUp && !order.covers(one, other))
      : [];
    return { steps: doubtful.map(({ id }) => ({ kind: 'backUp', node: id, other: node })), losses: [] };
  }
  // A failover needs every replica. Without one, the start promotes the replica that has the most.
  const canFailOver =
    isServing(one) &&
    mayHaveData(one) &&
    (shard.named ?? node) === node &&
    running.every((other) => other.isLinked && other.follows === node);
  const [successor] = canFailOver ? running : [];
  if (successor) return { steps: [{ kind: 'handOver', node, other: successor.id }], losses: [] };
  // A master would come back empty, and overwrite the stopped nodes when they return.
  return drop(acceptsLoss ? [] : [one], isServing(one) ? running : others, order);
}
