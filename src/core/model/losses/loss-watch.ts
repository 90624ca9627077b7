import type { Backup } from '../backup';
import type { StreamPosition } from '../copies/copy';
import { divergencePositionOf } from '../copies/running-copy';
import { isRunningOrPaused } from '../node-presence';
import { areSeparatedByPartition } from '../observed/partition';
import type { DataPollResult, NodeSnapshot, TopologySnapshot, WriteCounters } from '../snapshot';
import { dataNodes, masterChosenBySentinels } from '../topology';
import type { WriteCount } from '../write-count';
import type { DataLoss } from './data-loss';
import { WriteHistory, writesBetween } from './write-history';

/** One server process under one replication id. Times are in ms since 1970. */
interface TrackedStream {
  readonly node: string;
  readonly id: string;
  /** Whether it has been the master of this stream. */
  readonly wasMaster: boolean;
  readonly history: WriteHistory;
  /** The writes that the server had received as a replica, before it was promoted. */
  readonly replicaHistory: WriteHistory | undefined;
  readonly firstReplyAt: number;
  lastReply: DataPollResult;
  counters: WriteCounters;
  hadReplicas: boolean;
  /** Whether a partition separated it from other nodes at its last reply. */
  isCutOff?: boolean;
  /** The two replies between which it last wrote. */
  lastWriteWindow?: readonly [after: number, before: number];
  /** For how long we have not polled the topology since the last reply, ms. */
  unwatchedMs: number;
  /** The writes that its backlog shows for the time before polling began. */
  backlogCount?: BacklogWriteCount;
  /** The node that was last seen to continue this stream as master. */
  successor?: Successor | undefined;
  /** Set once the process is gone. With `clean`, it had waited for its replicas. */
  exit?: 'clean' | 'unknown' | undefined;
  /** Set once it has copied another master: when, which stream, and how many writes it may have run unseen before. */
  resync?: {
    readonly at: number;
    readonly id: string;
    readonly isFull: boolean;
    readonly unobservedWrites: number;
  };
}

/** How many writes a master has run between an offset and a later position. */
export interface BacklogWriteCount {
  readonly afterOffset: number;
  readonly end: StreamPosition;
  readonly count: number;
}

type CrashLoss = Extract<DataLoss, { kind: 'crashed' }>;

interface Successor {
  readonly stream: TrackedStream;
  /** The last offset that it has of the former stream. */
  readonly offset: number;
}

/** The facts that the store knows besides the topology. */
export interface LossTrackingContext {
  /** ms since 1970 */
  readonly now: number;
  readonly backups: readonly Backup[];
  /** The nodes on which a drill is running. Its report says whether its clients lost anything. */
  readonly drills: readonly { readonly node: string }[];
}

/** After a longer break in polling, a whole failover may have gone unseen. */
const POLL_GAP_TOLERANCE_MS = 10_000;

/** Polls are at most a minute apart. After a longer break, the last count of keys says nothing. */
const MAX_KEY_COUNT_AGE_MS = 65_000;

/** If the last write was seen longer than this before a master's last reply, its clients had stopped writing. */
const MAX_LAST_WRITE_AGE_MS = 1500;

const isWriting = ({ lastWriteWindow, lastReply: reply }: TrackedStream): boolean =>
  lastWriteWindow !== undefined && reply.at - lastWriteWindow[1] <= MAX_LAST_WRITE_AGE_MS;

/** A promotion can be seen before the exit that led to it, so only a later reply proves that there were two masters. */
const hasRepliedSincePromotion = ({ successor: streamSuccessor, lastReply: reply }: TrackedStream): boolean =>
  streamSuccessor !== undefined && reply.at >= streamSuccessor.stream.firstReplyAt;

const isMaster = ({ lastReply: reply, exit }: TrackedStream): boolean =>
  reply.replication.role === 'master' && !exit;

const streamDivergencePosition = ({ lastReply: reply }: TrackedStream): StreamPosition | undefined =>
  divergencePositionOf(reply.replication)[0];

const toWriteCount = ({ least, most }: WriteCount): WriteCount =>
  Number.isFinite(most) ? { least, most } : { least };

function writesMissingFrom(
  { stream, offset }: Successor,
  { history, backlogCount }: TrackedStream,
): { least: number; most: number } {
  if (backlogCount?.afterOffset !== offset) return history.writesAfter(offset, stream.replicaHistory);
  const { least, most } = history.writesAfter(backlogCount.end.offset);
  return { least: backlogCount.count + least, most: backlogCount.count + most };
}

/** The name of the newest backup that was made of a node since a time. */
const backupOfNode = (backups: readonly Backup[], node: string, since: number): string | undefined =>
  backups.find(
    ({ at, topology, shards }) =>
      at >= since && shards.some((shard) => `${topology.id}/${shard.node}` === node),
  )?.name;

function exitOf(node: NodeSnapshot): TrackedStream['exit'] {
  const { container, pollResult } = node;
  if (!container)
    return pollResult.kind === 'unreachable' && pollResult.reason === 'refused' ? 'unknown' : undefined;
  if (isRunningOrPaused(node)) return undefined;
  return /^\w+ \(0\)/.test(container.status) ? 'clean' : 'unknown';
}

/**
 * Counts a replaced master's writes while it runs, and remembers from polling what the servers no longer know afterwards: how
 * many writes a discarded stream had, and what a master had before it crashed. activity/find-losses.ts asks them the rest.
 */
export class LossTracker {
  /** The present stream of each node. */
  readonly #streams = new Map<string, TrackedStream>();
  /** The streams of masters that have ended, until it is clear what became of their data. */
  readonly #endedStreams = new Set<TrackedStream>();
  /** The masters that another node has taken over from while they were down. */
  readonly #replacedMasterIds = new Set<string>();
  /**
   * By node id, the losses of crashed masters that have not copied their successors yet. A start may still back them
   * up.
   */
  readonly #crashLossesByNode = new Map<string, CrashLoss>();
  #polledAt: number | undefined;

  /**
   * @param isPoll whether a node has just been asked
   * @returns the losses that have become known, and by node id the writes that only a replaced master has
   */
  onSnapshot(
    snapshot: TopologySnapshot,
    isPoll: boolean,
    context: LossTrackingContext,
  ): { losses: DataLoss[]; unreplicatedWrites: Map<string, WriteCount> } {
    const { now } = context;
    const unfinishedOperations =
      snapshot.runningOperations?.filter(({ endedAt }) => endedAt === undefined) ?? [];
    const replacesData = unfinishedOperations.some(({ effects }) => effects.loads || effects.removesAll);
    if (replacesData || snapshot.unfinishedRestore || snapshot.state === 'creating') {
      for (const collection of [
        this.#streams,
        this.#endedStreams,
        this.#replacedMasterIds,
        this.#crashLossesByNode,
      ])
        collection.clear();
      return { losses: [], unreplicatedWrites: new Map() };
    }
    const pollGapMs = now - (this.#polledAt ?? now);
    if (isPoll) this.#polledAt = now;
    if (pollGapMs > POLL_GAP_TOLERANCE_MS)
      for (const stream of this.#streams.values()) if (!stream.exit) stream.unwatchedMs = pollGapMs;
    for (const node of snapshot.nodes) {
      this.#trackNode(node, now);
      const stream = this.#streams.get(node.id);
      if (stream && !stream.exit && node.pollResult.kind === 'data')
        stream.isCutOff = dataNodes(snapshot).some(
          (other) => other.shard === node.shard && areSeparatedByPartition(snapshot, node, other),
        );
    }
    if (!isPoll) this.#dropStreamsOfAbsentNodes(snapshot);
    const unreplicatedWrites = this.#countUnreplicatedWrites(snapshot);
    // An operation passes through states that look like a loss, and may yet make a backup.
    if (unfinishedOperations.length > 0) return { losses: [], unreplicatedWrites };
    const losses = [...this.#endedStreams].flatMap((one) => this.#resolveEndedStream(one, snapshot, context));
    return { losses: [...losses, ...this.#backedUpCrashes(context)], unreplicatedWrites };
  }

  /** Reports the loss of a crashed master once more if its data was backed up before it copied its successor. */
  #backedUpCrashes({ backups }: LossTrackingContext): DataLoss[] {
    return [...this.#crashLossesByNode.values()].flatMap((crash) => {
      const backup = backupOfNode(backups, crash.node, crash.at);
      const currentStream = this.#streams.get(crash.node);
      const replication =
        currentStream?.id === crash.stream ? undefined : currentStream?.lastReply.replication;
      if (backup || (replication?.role === 'replica' && replication.linkStatus === 'up'))
        this.#crashLossesByNode.delete(crash.node);
      return backup ? [{ ...crash, backup }] : [];
    });
  }

  setBacklogCount(backlogCount: BacklogWriteCount): void {
    for (const stream of this.#streams.values())
      if (stream.wasMaster && stream.id === backlogCount.end.replicationId)
        stream.backlogCount = backlogCount;
  }

  #trackNode(node: NodeSnapshot, now: number): void {
    const { pollResult } = node;
    const tracked = this.#streams.get(node.id);
    if (pollResult.kind !== 'data') {
      if (tracked) this.#markExited(tracked, exitOf(node));
      return;
    }
    const { server, replication } = pollResult;
    const counters = server.writeCounters;
    if (!counters || counters === tracked?.counters) return;
    const isSameProcess = tracked?.lastReply.server.runId === server.runId;
    // Of a process that we did not see start, all that is known is whether it has ever written.
    const writesSinceStart =
      tracked || counters.writeCommandCount === 0 ? counters.writeCommandCount : undefined;
    const writes = isSameProcess
      ? writesBetween(tracked.counters, counters)
      : (writesSinceStart ?? Number.POSITIVE_INFINITY);
    const hasReplicas = Boolean(replication.replicas?.length);
    if (hasReplicas || replication.role === 'replica') this.#replacedMasterIds.delete(node.id);
    if (isSameProcess && tracked.id === replication.replicationId) {
      if (tracked.exit) this.#endedStreams.delete(tracked);
      tracked.history.add(counters.offset, writes, () => this.#followerOffsetsIn(tracked));
      if (writes > 0) tracked.lastWriteWindow = [tracked.lastReply.at, pollResult.at];
      Object.assign(tracked, { lastReply: pollResult, counters, unwatchedMs: 0, exit: undefined });
      tracked.hadReplicas ||= hasReplicas;
      return;
    }
    const continuesStream = isSameProcess && replication.formerHistory?.id === tracked.id;
    if (tracked && !isSameProcess) this.#markExited(tracked, 'unknown');
    else if (tracked?.wasMaster && !continuesStream && replication.role === 'replica') {
      const unobservedWrites = isMaster(tracked) ? writes : 0;
      tracked.resync = {
        at: now,
        id: replication.replicationId,
        isFull: !replication.formerHistory,
        unobservedWrites,
      };
      this.#endedStreams.add(tracked);
    }
    this.#streams.set(node.id, {
      node: node.id,
      id: replication.replicationId,
      wasMaster: replication.role === 'master',
      history: new WriteHistory(counters.offset, writes),
      replicaHistory: continuesStream ? tracked.history : undefined,
      firstReplyAt: pollResult.at,
      lastReply: pollResult,
      counters,
      hadReplicas: hasReplicas,
      unwatchedMs: 0,
    });
  }

  #markExited(stream: TrackedStream, exit: TrackedStream['exit']): void {
    if (!exit) return;
    if (!stream.exit && stream.wasMaster) this.#endedStreams.add(stream);
    if (stream.exit !== 'clean') stream.exit = exit;
  }

  /** A node that has left the topology has not crashed, unless its container is missing. */
  #dropStreamsOfAbsentNodes({ nodes, missingParts: missing }: TopologySnapshot): void {
    for (const [id, stream] of this.#streams) {
      if (missing?.nodes.some((node) => node.id === id)) this.#markExited(stream, 'unknown');
      else if (!nodes.some((node) => node.id === id)) this.#streams.delete(id);
    }
  }

  #followerOffsetsIn({ id, successor }: TrackedStream): number[] {
    const followers = [...this.#streams.values()].filter((other) => other.id === id);
    return [...followers.map(({ history }) => history.offset), ...(successor ? [successor.offset] : [])];
  }

  /** By replication id, the master that has most of that stream among those that continue it. */
  #findSuccessors(): Map<string, Successor> {
    const successors = new Map<string, Successor>();
    for (const stream of this.#streams.values()) {
      const divergencePosition = isMaster(stream) && streamDivergencePosition(stream);
      if (
        divergencePosition &&
        divergencePosition.offset > (successors.get(divergencePosition.replicationId)?.offset ?? -1)
      )
        successors.set(divergencePosition.replicationId, { stream, offset: divergencePosition.offset });
    }
    return successors;
  }

  #countUnreplicatedWrites(snapshot: TopologySnapshot): Map<string, WriteCount> {
    const counts = new Map<string, WriteCount>();
    const successors = this.#findSuccessors();
    for (const stream of this.#streams.values()) {
      if (!stream.wasMaster || stream.exit) continue;
      // The successor forgets where it came from at the next failover, and stops being the successor once it follows
      // its master again.
      const isSuccessorReplicaAgain =
        stream.successor && this.#streams.get(stream.successor.stream.node)?.id === stream.id;
      stream.successor =
        successors.get(stream.id) ?? (isSuccessorReplicaAgain ? undefined : stream.successor);
      const isReplaced = this.#replacedMasterIds.has(stream.node) && snapshot.shape !== 'cluster';
      const writes = stream.successor
        ? writesMissingFrom(stream.successor, stream)
        : isReplaced && stream.history.totalWrites;
      if (writes && writes.most > 0 && masterChosenBySentinels(snapshot)?.id !== stream.node)
        counts.set(stream.node, toWriteCount(writes));
    }
    return counts;
  }

  #resolveEndedStream(
    stream: TrackedStream,
    snapshot: TopologySnapshot,
    context: LossTrackingContext,
  ): DataLoss[] {
    const verdict = stream.resync
      ? this.#lossAfterResync(stream, stream.resync, snapshot, context)
      : this.#lossAfterExit(stream, snapshot, context);
    if (verdict === 'open') return [];
    this.#endedStreams.delete(stream);
    if (verdict?.kind === 'crashed') this.#crashLossesByNode.set(verdict.node, verdict);
    return verdict ? [verdict] : [];
  }

  /** A master has become a replica, and could not simply continue its own stream. */
  #lossAfterResync(
    stream: TrackedStream,
    resync: NonNullable<TrackedStream['resync']>,
    { shape, runningOperations }: TopologySnapshot,
    { now, backups }: LossTrackingContext,
  ): DataLoss | 'open' | undefined {
    const { node, history, lastReply: reply, lastWriteWindow } = stream;
    const source = this.#streams.values().find(({ id, wasMaster }) => wasMaster && id === resync.id);
    if (!source && now - resync.at <= POLL_GAP_TOLERANCE_MS) return 'open';
    const divergencePosition = source && streamDivergencePosition(source);
    const successor =
      source && divergencePosition?.replicationId === stream.id
        ? { stream: source, offset: divergencePosition.offset }
        : stream.successor;
    // In a cluster, a master without replicas becomes one itself when it has handed over its slots.
    const hadUnreplicatedKeys =
      !stream.hadReplicas && resync.isFull && shape !== 'cluster' && reply.server.keyCount > 0;
    const newMasterStream = source ?? successor?.stream;
    const observedWrites = successor
      ? writesMissingFrom(successor, stream)
      : hadUnreplicatedKeys && history.totalWrites;
    if (!observedWrites || !newMasterStream) return undefined;
    if (observedWrites.least === 0) {
      const isOurSwitch = runningOperations?.some(({ effects }) => effects.switches?.includes(node));
      const mayHaveUnobservedWrites =
        successor && history.offset < successor.offset && isWriting(stream) && resync.unobservedWrites > 0;
      const mayHaveLostWrites =
        mayHaveUnobservedWrites ||
        (successor && observedWrites.most > 0 && Number.isFinite(observedWrites.most));
      if (!mayHaveLostWrites || isOurSwitch || !resync.isFull || stream.unwatchedMs > 0) return undefined;
    }
    const writes = toWriteCount({
      least: observedWrites.least,
      most: observedWrites.most + resync.unobservedWrites,
    });
    const loss = { node, stream: stream.id, at: resync.at, heir: newMasterStream.node, writes };
    return {
      kind: 'discarded',
      ...loss,
      backup: lastWriteWindow && backupOfNode(backups, node, lastWriteWindow[0]),
    };
  }

  /** A master's process is gone. What it wrote after its last reply is unknown. */
  #lossAfterExit(
    stream: TrackedStream,
    snapshot: TopologySnapshot,
    { now, drills }: LossTrackingContext,
  ): DataLoss | 'open' | undefined {
    const { node, history } = stream;
    const successor = this.#findSuccessors().get(stream.id);
    const hasMoreWrites = (other: TrackedStream): boolean =>
      other.id === stream.id && !other.exit && other.history.offset > (successor?.offset ?? -1);
    // A replica that still has the writes may yet be promoted.
    if (this.#streams.values().some(hasMoreWrites)) return 'open';
    const loss = { node, stream: stream.id, at: now };
    if (successor && successor.stream.node !== node) {
      this.#replacedMasterIds.add(node);
      const { least } = writesMissingFrom(successor, stream);
      const mayHaveLostWrites =
        stream.exit !== 'clean' && isWriting(stream) && !drills.some((one) => one.node === node);
      return least > 0 || mayHaveLostWrites
        ? {
            kind: 'crashed',
            ...loss,
            heir: successor.stream.node,
            writes: { least },
            wasSplit: stream.isCutOff || hasRepliedSincePromotion(stream),
          }
        : undefined;
    }
    const restarted = this.#streams.get(node);
    if (!restarted || restarted === stream) return 'open';
    const { replication } = restarted.lastReply;
    if (replication.role === 'replica') return replication.linkStatus === 'up' ? undefined : 'open';
    if (successor && successor.offset >= history.offset) return undefined;
    const { keyCount: keys } = stream.lastReply.server;
    if (restarted.counters.startedWithoutKeys) {
      const isEverywhere = dataNodes(snapshot).every(({ id }) => this.#streams.get(id)?.id === restarted.id);
      const isLost = keys > 0 && stream.unwatchedMs <= MAX_KEY_COUNT_AGE_MS;
      return isLost ? { kind: 'restartedEmpty', ...loss, keys, isEverywhere } : undefined;
    }
    // A snapshot tells where in which stream it was taken. An append-only file goes on from there.
    const loadedStreamId = streamDivergencePosition(restarted)?.replicationId;
    const loadedOlderSnapshot =
      loadedStreamId !== undefined && loadedStreamId === streamDivergencePosition(stream)?.replicationId;
    if (restarted.lastReply.server.isAofEnabled || !(successor || loadedOlderSnapshot)) return undefined;
    const { least } = successor ? history.writesAfter(successor.offset) : history.totalWrites;
    if (least === 0 && stream.counters.changesSinceSave === 0) return undefined;
    return { kind: 'restartedStale', ...loss, writes: { least: Math.max(least, 1) } };
  }
}
