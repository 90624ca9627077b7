import { rootOf } from './chains';
import type { CopyOrder } from './copy-order';
import type { Loss, Plan, Restart, Step, Stop } from './decision';
import { electsReplicas, isServing, type Member, mayHaveKeys, type Shard } from './shard';

export function planStop(shard: Shard, action: Stop, order: CopyOrder): Plan {
  const stopping = shard.members.filter(({ id, state }) => action.nodes.includes(id) && state !== 'stopped');
  const dropped = stopping.filter(({ afterStop }) => !afterStop?.keepsData);
  const kept = shard.members.filter((one) => !dropped.includes(one) && !one.isGivenUp);
  const staying = shard.members.filter((one) => one.state === 'running' && !stopping.includes(one));
  // A replica keeps its data only until it reaches its master.
  const lasting = kept.filter((one) => !staying.includes(one) || (rootOf(one, staying) ?? one) === one);
  const { steps, losses } = drop(action.acceptsLoss ? [] : dropped, lasting, order);
  return { steps: [...steps, ...guardElection(shard, action, stopping, kept, order)], losses };
}

/** What it takes to drop the memory of some nodes, while the copies of others are kept. */
function drop(dropped: readonly Member[], kept: readonly Member[], order: CopyOrder): Plan {
  const steps: Step[] = [];
  const losses: Loss[] = [];
  // Running nodes are cheaper to compare than files.
  const copies = [
    ...kept.filter(({ state }) => state === 'running'),
    ...kept.filter(({ state }) => state === 'stopped'),
  ];
  for (const one of dropped.filter(mayHaveKeys)) {
    const isKept =
      one.state === 'silent'
        ? copies.some((other) => other.state === 'running' && mayHaveKeys(other))
        : copies.some((other) => order.descends(other, one)) ||
          copies.some(
            (other) =>
              order.covers(other, one) || (order.hasKeysOf(other, one) && !order.descends(one, other)),
          );
    if (isKept) continue;
    // A master that has copied nobody can only have changed by writes of its own.
    const { history, changedAt } = one.copy.details ?? {};
    const hasOwnWrites = isServing(one) && !history?.sync && changedAt === undefined;
    const doubtful =
      one.state === 'running' &&
      !hasOwnWrites &&
      copies.find((other) => !order.descends(one, other) && !order.hasKeysOf(one, other));
    if (doubtful) steps.push({ kind: 'backUp', node: one.id, other: doubtful.id });
    else losses.push({ kind: 'dropped', node: one.id });
  }
  return { steps, losses };
}

/** Holds back the replicas that could be elected although a copy that is kept has more. */
function guardElection(
  shard: Shard,
  action: Stop,
  stopping: readonly Member[],
  kept: readonly Member[],
  order: CopyOrder,
): Step[] {
  const serving = shard.members.filter(isServing);
  const master =
    serving.find(({ id }) => id === shard.named) ?? serving.find((one) => stopping.includes(one));
  if (master && (!stopping.includes(master) || (action.isPreview && kept.includes(master)))) return [];
  const replicas = shard.members.filter((one) => one.state === 'running' && !isServing(one));
  const complete = master ? replicas.filter((one) => order.covers(one, master)) : [];
  const trusted = complete.map(({ id }): Step => ({ kind: 'trust', node: id }));
  if (!electsReplicas(shard)) return trusted;

  const isMasterKept =
    master !== undefined && mayHaveKeys(master) && [master, ...complete].some((one) => kept.includes(one));
  const rivals = master
    ? [...(isMasterKept ? [master] : []), ...kept]
    : kept.filter((one) => stopping.includes(one));
  // Without logs, nothing may show where a replica's data came from, but its master is by far the most likely source.
  const isPresumed = (one: Member): boolean =>
    isMasterKept &&
    (one.copy.content === 'unknown' || !one.copy.details?.history || !master.copy.details?.history);
  const lacksData = (one: Member): boolean =>
    one.isUnfit === true ||
    (!complete.includes(one) && (isPresumed(one) || rivals.some((other) => order.isNewer(other, one))));
  const behind = replicas.filter(lacksData);
  const candidates = replicas.filter((one) => !behind.includes(one) && !stopping.includes(one));
  const isForGood = !action.comesBack;
  // Whoever accepts the loss wants the failover, also to a replica that comes back later.
  if (action.acceptsLoss && isForGood && candidates.length === 0) {
    const isAwaited =
      master !== undefined &&
      shard.isWatched &&
      complete.length === 0 &&
      kept.some(({ state }) => state !== 'running');
    const isReplaced = isAwaited || behind.some((one) => !stopping.includes(one));
    const givenUp = isReplaced ? stopping.filter((one) => kept.includes(one)) : [];
    return [...givenUp.map(({ id }): Step => ({ kind: 'giveUp', node: id })), ...trusted];
  }
  const steps = [...behind.map(({ id }): Step => ({ kind: 'hold', node: id })), ...trusted];
  // No file keeps the master's writes from a replica that could not be compared with it.
  const isExposed = isMasterKept && !kept.includes(master) && isForGood && !action.acceptsLoss;
  const doubtful =
    isExposed && candidates.find((one) => !complete.includes(one) && !order.hasKeysOf(one, master));
  return doubtful ? [{ kind: 'backUp', node: master.id, other: doubtful.id }, ...steps] : steps;
}

/** What has to be settled before a node is stopped, since its start cannot be refused afterwards. */
export function planRestart(shard: Shard, { node, acceptsLoss }: Restart, order: CopyOrder): Plan {
  const one = shard.members.find(({ id }) => id === node);
  if (!one?.afterStop) return { steps: [], losses: [] };
  const { keepsData, follows } = one.afterStop;
  const others = shard.members.filter((other) => other !== one && !other.isGivenUp);
  const running = others.filter(({ state }) => state === 'running');
  if (keepsData) {
    const source = follows === undefined ? undefined : rootOf({ ...one, follows }, running);
    const isLost = source !== undefined && !acceptsLoss && order.isNewer(one, source);
    return { steps: [], losses: isLost ? [{ kind: 'overwritten', node, other: source.id }] : [] };
  }
  // A failover needs every replica. Without one, the start promotes the replica that has the most.
  const canFailOver =
    isServing(one) &&
    mayHaveKeys(one) &&
    (shard.named ?? node) === node &&
    running.every((other) => other.isLinked && other.follows === node);
  const [successor] = canFailOver ? running : [];
  if (successor) return { steps: [{ kind: 'handOver', node, other: successor.id }], losses: [] };
  // A master would come back empty, and overwrite the stopped nodes when they return.
  return drop(acceptsLoss ? [] : [one], isServing(one) ? running : others, order);
}
