import type { Backup } from '../backup';
import type { Position } from '../copies/copy';
import { forkOf } from '../copies/running-copy';
import type { WriteCount } from '../format';
import { isUp } from '../node-presence';
import { areSeparated } from '../observed/partition';
import type { DataAnswer, NodeSnapshot, TopologySnapshot, WriteCounters } from '../snapshot';
import { dataNodes, sentinelsMaster } from '../topology';
import type { DataLoss } from './data-loss';
import { WriteHistory, writesBetween } from './write-history';

/** One server process under one replication id. Times are in ms since 1970. */
interface Stream {
  readonly node: string;
  readonly id: string;
  /** Whether it has been the master of this stream. */
  readonly isAuthor: boolean;
  readonly history: WriteHistory;
  /** What it had received as a replica, before it was promoted. */
  readonly followed: WriteHistory | undefined;
  readonly firstReplyAt: number;
  reply: DataAnswer;
  counters: WriteCounters;
  hadReplicas: boolean;
  /** Whether a partition separated it from other nodes at its last reply. */
  isCutOff?: boolean;
  /** The two replies between which it last wrote. */
  wrote?: readonly [after: number, before: number];
  /** For how long we have not polled the topology since the last reply, ms. */
  unwatchedMs: number;
  /** What its backlog has told of the time before polling began. */
  counted?: CountedWrites;
  /** The node that was last seen to continue this stream as master. */
  heir?: Heir | undefined;
  /** Set once the process is gone. With `clean`, it had waited for its replicas. */
  exit?: 'clean' | 'unknown' | undefined;
  /** Set once it has copied another master: when, which stream, and how many writes it may have run unseen before. */
  copied?: { readonly at: number; readonly id: string; readonly isFull: boolean; readonly unseen: number };
}

/** How many writes a master has run between an offset and a later position. */
export interface CountedWrites {
  readonly after: number;
  readonly end: Position;
  readonly count: number;
}

type Crash = Extract<DataLoss, { kind: 'crashed' }>;

interface Heir {
  readonly stream: Stream;
  /** The last offset that it has of the former stream. */
  readonly offset: number;
}

/** What the store knows besides the topology. */
export interface Circumstances {
  /** ms since 1970 */
  readonly now: number;
  readonly backups: readonly Backup[];
  /** The nodes on which a drill is running. Its report says whether its clients lost anything. */
  readonly drills: readonly { readonly node: string }[];
}

/** After a longer break in polling, a whole failover may have gone unseen. ms */
const PAUSE_MS = 10_000;

/** Polls are at most a minute apart. After a longer break, the last count of keys says nothing. ms */
const STALE_MS = 65_000;

/** A client whose last write was seen longer before a master's last reply had stopped writing. ms */
const WRITING_MS = 1500;

const isWriting = ({ wrote, reply }: Stream): boolean =>
  wrote !== undefined && reply.at - wrote[1] <= WRITING_MS;

/** A promotion can be seen before the exit that led to it, so only a later reply proves that there were two masters. */
const hasRepliedSincePromotion = ({ heir, reply }: Stream): boolean =>
  heir !== undefined && reply.at >= heir.stream.firstReplyAt;

const isMaster = ({ reply, exit }: Stream): boolean => reply.replication.role === 'master' && !exit;

const originOf = ({ reply }: Stream): Position | undefined => forkOf(reply.replication)[0];

const countOf = ({ least, most }: WriteCount): WriteCount =>
  Number.isFinite(most) ? { least, most } : { least };

function writesWithout(
  { stream, offset }: Heir,
  { history, counted }: Stream,
): { least: number; most: number } {
  if (counted?.after !== offset) return history.after(offset, stream.followed);
  const { least, most } = history.after(counted.end.offset);
  return { least: counted.count + least, most: counted.count + most };
}

/** The name of the newest backup that was made of a node since a time. */
const backupOfNode = (backups: readonly Backup[], node: string, since: number): string | undefined =>
  backups.find(
    ({ at, topology, shards }) =>
      at >= since && shards.some((shard) => `${topology.id}/${shard.node}` === node),
  )?.name;

function exitOf(node: NodeSnapshot): Stream['exit'] {
  const { container, answer } = node;
  if (!container) return answer.kind === 'unreachable' && answer.reason === 'refused' ? 'unknown' : undefined;
  if (isUp(node)) return undefined;
  return /^\w+ \(0\)/.test(container.status) ? 'clean' : 'unknown';
}

/**
 * Counts a replaced master's writes while it runs, and remembers from polling what the servers no longer know afterwards: how
 * many writes a discarded stream had, and what a master had before it crashed. activity/find-losses.ts asks them the rest.
 */
export class LossWatch {
  /** The present stream of each node. */
  readonly #streams = new Map<string, Stream>();
  /** The streams of masters that have ended, until it is clear what became of their data. */
  readonly #ended = new Set<Stream>();
  /** The masters that another node has taken over from while they were down. */
  readonly #replaced = new Set<string>();
  /** By node id, the losses of crashed masters that have not copied their heirs yet. A start may still back them up. */
  readonly #crashes = new Map<string, Crash>();
  #polledAt: number | undefined;

  /**
   * @param isPoll whether a node has just been asked
   * @returns the losses that have become known, and by node id the writes that only a replaced master has
   */
  see(
    snapshot: TopologySnapshot,
    isPoll: boolean,
    circumstances: Circumstances,
  ): { losses: DataLoss[]; soleWrites: Map<string, WriteCount> } {
    const { now } = circumstances;
    const running = snapshot.activities?.filter(({ endedAt }) => endedAt === undefined) ?? [];
    const replacesData = running.some(({ effects }) => effects.loads || effects.removesAll);
    if (replacesData || snapshot.unfinishedRestore || snapshot.state === 'creating') {
      for (const known of [this.#streams, this.#ended, this.#replaced, this.#crashes]) known.clear();
      return { losses: [], soleWrites: new Map() };
    }
    const pause = now - (this.#polledAt ?? now);
    if (isPoll) this.#polledAt = now;
    if (pause > PAUSE_MS)
      for (const stream of this.#streams.values()) if (!stream.exit) stream.unwatchedMs = pause;
    for (const node of snapshot.nodes) {
      this.#follow(node, now);
      const stream = this.#streams.get(node.id);
      if (stream && !stream.exit && node.answer.kind === 'data')
        stream.isCutOff = dataNodes(snapshot).some(
          (other) => other.shard === node.shard && areSeparated(snapshot, node, other),
        );
    }
    if (!isPoll) this.#dropAbsent(snapshot);
    const soleWrites = this.#soleWrites(snapshot);
    // An operation passes through states that look like a loss, and may yet make a backup.
    if (running.length > 0) return { losses: [], soleWrites };
    const losses = [...this.#ended].flatMap((one) => this.#judge(one, snapshot, circumstances));
    return { losses: [...losses, ...this.#backedUpCrashes(circumstances)], soleWrites };
  }

  /** Reports the loss of a crashed master once more if its data was backed up before it copied its heir. */
  #backedUpCrashes({ backups }: Circumstances): DataLoss[] {
    return [...this.#crashes.values()].flatMap((crash) => {
      const backup = backupOfNode(backups, crash.node, crash.at);
      const present = this.#streams.get(crash.node);
      const replication = present?.id === crash.stream ? undefined : present?.reply.replication;
      if (backup || (replication?.role === 'replica' && replication.link === 'up'))
        this.#crashes.delete(crash.node);
      return backup ? [{ ...crash, backup }] : [];
    });
  }

  count(counted: CountedWrites): void {
    for (const stream of this.#streams.values())
      if (stream.isAuthor && stream.id === counted.end.replicationId) stream.counted = counted;
  }

  #follow(node: NodeSnapshot, now: number): void {
    const { answer } = node;
    const known = this.#streams.get(node.id);
    if (answer.kind !== 'data') {
      if (known) this.#exit(known, exitOf(node));
      return;
    }
    const { server, replication } = answer;
    const counters = server.writes;
    if (!counters || counters === known?.counters) return;
    const isSameProcess = known?.reply.server.runId === server.runId;
    // Of a process that we did not see start, all that is known is whether it has ever written.
    const sinceStart = known || counters.commands === 0 ? counters.commands : undefined;
    const writes = isSameProcess
      ? writesBetween(known.counters, counters)
      : (sinceStart ?? Number.POSITIVE_INFINITY);
    const hasReplicas = Boolean(replication.replicas?.length);
    if (hasReplicas || replication.role === 'replica') this.#replaced.delete(node.id);
    if (isSameProcess && known.id === replication.replicationId) {
      if (known.exit) this.#ended.delete(known);
      known.history.add(counters.offset, writes, () => this.#offsetsIn(known));
      if (writes > 0) known.wrote = [known.reply.at, answer.at];
      Object.assign(known, { reply: answer, counters, unwatchedMs: 0, exit: undefined });
      known.hadReplicas ||= hasReplicas;
      return;
    }
    const continues = isSameProcess && replication.former?.id === known.id;
    if (known && !isSameProcess) this.#exit(known, 'unknown');
    else if (known?.isAuthor && !continues && replication.role === 'replica') {
      const unseen = isMaster(known) ? writes : 0;
      known.copied = { at: now, id: replication.replicationId, isFull: !replication.former, unseen };
      this.#ended.add(known);
    }
    this.#streams.set(node.id, {
      node: node.id,
      id: replication.replicationId,
      isAuthor: replication.role === 'master',
      history: new WriteHistory(counters.offset, writes),
      followed: continues ? known.history : undefined,
      firstReplyAt: answer.at,
      reply: answer,
      counters,
      hadReplicas: hasReplicas,
      unwatchedMs: 0,
    });
  }

  #exit(stream: Stream, exit: Stream['exit']): void {
    if (!exit) return;
    if (!stream.exit && stream.isAuthor) this.#ended.add(stream);
    if (stream.exit !== 'clean') stream.exit = exit;
  }

  /** A node that has left the topology has not crashed, unless its container is missing. */
  #dropAbsent({ nodes, missing }: TopologySnapshot): void {
    for (const [id, stream] of this.#streams) {
      if (missing?.nodes.some((node) => node.id === id)) this.#exit(stream, 'unknown');
      else if (!nodes.some((node) => node.id === id)) this.#streams.delete(id);
    }
  }

  #offsetsIn({ id, heir }: Stream): number[] {
    const followers = [...this.#streams.values()].filter((other) => other.id === id);
    return [...followers.map(({ history }) => history.offset), ...(heir ? [heir.offset] : [])];
  }

  /** By replication id, the master that has most of that stream among those that continue it. */
  #heirs(): Map<string, Heir> {
    const heirs = new Map<string, Heir>();
    for (const stream of this.#streams.values()) {
      const origin = isMaster(stream) && originOf(stream);
      if (origin && origin.offset > (heirs.get(origin.replicationId)?.offset ?? -1))
        heirs.set(origin.replicationId, { stream, offset: origin.offset });
    }
    return heirs;
  }

  #soleWrites(snapshot: TopologySnapshot): Map<string, WriteCount> {
    const counts = new Map<string, WriteCount>();
    const heirs = this.#heirs();
    for (const stream of this.#streams.values()) {
      if (!stream.isAuthor || stream.exit) continue;
      // The heir forgets where it came from at the next failover, and is none once it follows its master again.
      const isBack = stream.heir && this.#streams.get(stream.heir.stream.node)?.id === stream.id;
      stream.heir = heirs.get(stream.id) ?? (isBack ? undefined : stream.heir);
      const isReplaced = this.#replaced.has(stream.node) && snapshot.shape !== 'cluster';
      const writes = stream.heir ? writesWithout(stream.heir, stream) : isReplaced && stream.history.all;
      if (writes && writes.most > 0 && sentinelsMaster(snapshot)?.id !== stream.node)
        counts.set(stream.node, countOf(writes));
    }
    return counts;
  }

  #judge(stream: Stream, snapshot: TopologySnapshot, circumstances: Circumstances): DataLoss[] {
    const verdict = stream.copied
      ? this.#afterCopy(stream, stream.copied, snapshot, circumstances)
      : this.#afterExit(stream, snapshot, circumstances);
    if (verdict === 'open') return [];
    this.#ended.delete(stream);
    if (verdict?.kind === 'crashed') this.#crashes.set(verdict.node, verdict);
    return verdict ? [verdict] : [];
  }

  /** A master has become a replica, and could not simply continue its own stream. */
  #afterCopy(
    stream: Stream,
    copied: NonNullable<Stream['copied']>,
    { shape, activities }: TopologySnapshot,
    { now, backups }: Circumstances,
  ): DataLoss | 'open' | undefined {
    const { node, history, reply, wrote } = stream;
    const source = this.#streams.values().find(({ id, isAuthor }) => isAuthor && id === copied.id);
    if (!source && now - copied.at <= PAUSE_MS) return 'open';
    const origin = source && originOf(source);
    const heir =
      source && origin?.replicationId === stream.id ? { stream: source, offset: origin.offset } : stream.heir;
    // In a cluster, a master without replicas becomes one itself when it has handed over its slots.
    const wasAlone = !stream.hadReplicas && copied.isFull && shape !== 'cluster' && reply.server.keys > 0;
    const successor = source ?? heir?.stream;
    const seen = heir ? writesWithout(heir, stream) : wasAlone && history.all;
    if (!seen || !successor) return undefined;
    if (seen.least === 0) {
      const isOurs = activities?.some(({ effects }) => effects.switches?.includes(node));
      const isUnseen = heir && history.offset < heir.offset && isWriting(stream) && copied.unseen > 0;
      const isInDoubt = isUnseen || (heir && seen.most > 0 && Number.isFinite(seen.most));
      if (!isInDoubt || isOurs || !copied.isFull || stream.unwatchedMs > 0) return undefined;
    }
    const writes = countOf({ least: seen.least, most: seen.most + copied.unseen });
    const loss = { node, stream: stream.id, at: copied.at, heir: successor.node, writes };
    return { kind: 'discarded', ...loss, backup: wrote && backupOfNode(backups, node, wrote[0]) };
  }

  /** A master's process is gone. What it wrote after its last reply is unknown. */
  #afterExit(
    stream: Stream,
    snapshot: TopologySnapshot,
    { now, drills }: Circumstances,
  ): DataLoss | 'open' | undefined {
    const { node, history } = stream;
    const heir = this.#heirs().get(stream.id);
    const hasMore = (other: Stream): boolean =>
      other.id === stream.id && !other.exit && other.history.offset > (heir?.offset ?? -1);
    // A replica that still has the writes may yet be promoted.
    if (this.#streams.values().some(hasMore)) return 'open';
    const loss = { node, stream: stream.id, at: now };
    if (heir && heir.stream.node !== node) {
      this.#replaced.add(node);
      const { least } = writesWithout(heir, stream);
      const isInDoubt =
        stream.exit !== 'clean' && isWriting(stream) && !drills.some((one) => one.node === node);
      return least > 0 || isInDoubt
        ? {
            kind: 'crashed',
            ...loss,
            heir: heir.stream.node,
            writes: { least },
            wasSplit: stream.isCutOff || hasRepliedSincePromotion(stream),
          }
        : undefined;
    }
    const restarted = this.#streams.get(node);
    if (!restarted || restarted === stream) return 'open';
    const { replication } = restarted.reply;
    if (replication.role === 'replica') return replication.link === 'up' ? undefined : 'open';
    if (heir && heir.offset >= history.offset) return undefined;
    const { keys } = stream.reply.server;
    if (restarted.counters.hasLoadedNothing) {
      const isEverywhere = dataNodes(snapshot).every(({ id }) => this.#streams.get(id)?.id === restarted.id);
      const isLost = keys > 0 && stream.unwatchedMs <= STALE_MS;
      return isLost ? { kind: 'restartedEmpty', ...loss, keys, isEverywhere } : undefined;
    }
    // A snapshot tells where in which stream it was taken. An append-only file goes on from there.
    const loaded = originOf(restarted)?.replicationId;
    const isOlder = loaded !== undefined && loaded === originOf(stream)?.replicationId;
    if (restarted.reply.server.appendOnlyFile || !(heir || isOlder)) return undefined;
    const { least } = heir ? history.after(heir.offset) : history.all;
    if (least === 0 && stream.counters.changes === 0) return undefined;
    return { kind: 'restartedStale', ...loss, writes: { least: Math.max(least, 1) } };
  }
}
