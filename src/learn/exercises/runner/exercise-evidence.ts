import { randomUUID } from 'node:crypto';
import { readLogTail } from '../../../core/docker/containers/logs';
import { readContainerFile } from '../../../core/docker/files/files';
import { claimedSlotsOf } from '../../../core/model/cluster-facts';
import { requireDefined, requireTopologyExists, warnOnError } from '../../../core/model/failure';
import { NEVER_ABORTED } from '../../../core/model/operation-context';
import { includesSlot } from '../../../core/model/slot-ranges';
import { keySlot } from '../../../core/model/slots/key-slot';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import {
  dataNodes,
  mastersOf,
  observedRole,
  requireContainer,
  sentinelNodes,
} from '../../../core/model/topology';
import { getOrCreate } from '../../../core/model/util/collections';
import { deepEqual } from '../../../core/model/util/deep-equal';
import type { RecordedReply } from '../../../core/stored/exercise-progress';
import { timeLimits } from '../../../core/time-limits';
import { awaitAllThenThrow } from '../../../topologies/nodes/wait';
import { joinCommandLine, splitCommandLine } from '../../console/command-line';
import { type ConsoleEntry, hasEntrySucceeded } from '../../console/entry';
import { type ConsoleTranscript, type TranscriptAccess, transcriptOf } from '../../console/transcript';
import { decodeUtf8 } from '../../console/typed-command';
import {
  EVIDENCE_IDS_BY_SHAPE,
  type ExerciseEvidenceId,
  haveSentinelsFailedOver,
  INFO_REPLICATION_LINE_PATTERN,
  isEvidenceObservable,
  latestEvidenceEntries,
} from '../../goals/evidence';
import { builtInStepsOf, EXERCISE_MASTER_NAME } from '../../goals/exercise-steps';
import { reportNodeInfosOf } from '../../goals/layout';
import { ExerciseConnections, truncateRecordedReply } from './clients';

interface EvidenceCollection {
  /** The ids of the evidence that is recorded. It spares most commands a reading of the stored transcript. */
  readonly collectedIds: Set<string>;
  pendingRecording: Promise<void>;
}

const collections = new WeakMap<ConsoleTranscript, EvidenceCollection>();

/**
 * Records the evidence that the servers of an exercise show and its report still lacks. Await it before anything that
 * may end that state. A failure is logged, and tried again next time.
 */
export async function recordEvidenceForExerciseReport(
  monitor: TranscriptAccess,
  topologyId: string,
): Promise<void> {
  const progress = monitor.store.get(topologyId)?.exercise;
  if (!progress || builtInStepsOf(progress).length === 0) return;
  const collection = getOrCreate(collections, transcriptOf(monitor, topologyId), () => ({
    collectedIds: new Set<string>(),
    pendingRecording: Promise.resolve(),
  }));
  collection.pendingRecording = collection.pendingRecording.then(async () => {
    const shape = monitor.store.get(topologyId)?.exercise?.shape;
    for (const id of shape ? EVIDENCE_IDS_BY_SHAPE[shape] : [])
      await recordEvidence(monitor, topologyId, id, collection.collectedIds).catch(
        warnOnError(monitor.log, `evidence of an exercise (${id})`),
      );
  });
  await collection.pendingRecording;
}

async function recordEvidence(
  monitor: TranscriptAccess,
  topologyId: string,
  id: ExerciseEvidenceId,
  collectedIds: Set<string>,
): Promise<void> {
  const topology = monitor.store.get(topologyId);
  if (!topology?.exercise || !isEvidenceObservable(id, topology, collectedIds)) return;
  // Learners go on changing settings, and the report needs those under which the master failed.
  const mayStillChange = id === 'config' && !haveSentinelsFailedOver(topology);
  if (collectedIds.has(id) && !mayStillChange) return;
  const transcript = transcriptOf(monitor, topologyId);
  const entries = await transcript.readExerciseEntries();
  for (const { evidence } of entries) if (evidence) collectedIds.add(evidence.id);
  if (collectedIds.has(id) && !mayStillChange) return;
  const replies = await new EvidenceProbes(monitor, topology, entries).probe(id);
  if (deepEqual(replies[0]?.reply, latestEvidenceEntries(entries, id)[0]?.reply)) return;
  const evidence = { id, batch: randomUUID().slice(0, 8) };
  const step = topology.exercise.done;
  for (const [i, reply] of replies.entries())
    transcript.add({
      ...reply,
      by: 'check',
      step,
      state: 'done',
      evidence,
      ...(i === 0 && { layout: reportNodeInfosOf(topology) }),
    });
  collectedIds.add(id);
}

const CLUSTER_INFO_FIELDS = /^cluster_(state|slots_(assigned|ok|fail)|known_nodes|size):/;

/** Of CLUSTER SLOTS, the ranges and addresses: all but the third and fourth item of each node. */
const CLUSTER_SLOTS_KEPT_LINES = /^(?! +[34]\) ["(])/;

/** Only listed directives and events are kept, and none of them can hold a password. */
const KEPT_CONFIG_DIRECTIVES =
  /^(port|protected-mode|dir|sentinel (monitor|down-after-milliseconds|failover-timeout|parallel-syncs|known-\w+)) /;

const KEPT_LOG_EVENTS =
  / [#*] [+-](monitor|slave|sentinel|[so]down|new-epoch|try-failover|vote-for-leader|elected-leader|(selected|promoted)-slave|slave-reconf-done|failover-(end|abort)\S*|switch-master) /;

const MAX_LOG_LINES = 5000;

const allRepliesMatch = (replies: readonly RecordedReply[], expected: RegExp): boolean =>
  replies.every(({ reply }) => reply.some((line) => expected.test(line)));

const repliesIfAllMatch = (replies: RecordedReply[], expected: RegExp): RecordedReply[] =>
  allRepliesMatch(replies, expected) ? replies : [];

/** Asks the servers of an exercise for evidence, and changes nothing on them. */
class EvidenceProbes {
  constructor(
    private readonly monitor: TranscriptAccess,
    private readonly topology: TopologySnapshot,
    private readonly entries: readonly ConsoleEntry[],
  ) {}

  /**
   * Returns no replies unless they bear out what the report says of them.
   * @throws Failure, NoRouteError, NoReplyError, Cancelled
   */
  async probe(id: ExerciseEvidenceId): Promise<RecordedReply[]> {
    const masters = mastersOf(this.topology);
    const replicas = this.topology.nodes.filter((node) => observedRole(node) === 'replica');
    const sentinels = sentinelNodes(this.topology);
    const firstMaster = masters.slice(0, 1);
    const queryRoles = (): Promise<RecordedReply[]> =>
      this.#query([...masters, ...replicas], 'INFO replication', INFO_REPLICATION_LINE_PATTERN);
    switch (id) {
      case 'unlinked':
        return repliesIfAllMatch(await queryRoles(), /^role:master$/);
      case 'linked':
      case 'rejoined':
        return repliesIfAllMatch(
          await queryRoles(),
          new RegExp(`^(connected_slaves:${replicas.length}|master_link_status:up)$`),
        );
      case 'copied':
      case 'copiedAgain':
        return this.#readSampleKey([...masters, ...replicas]);
      case 'refused':
        // XX sets only a key that exists, so not even a writable replica stores this one.
        return repliesIfAllMatch(
          await this.#query(replicas, `SET probe:${randomUUID().slice(0, 8)} 1 XX`),
          /READONLY/,
        );
      case 'config':
        return repliesIfAllMatch(
          [await this.#readConfig(requireTopologyExists(sentinels[0]))],
          /^sentinel monitor/,
        );
      case 'quorum':
        return repliesIfAllMatch(
          await this.#query(sentinels, `SENTINEL CKQUORUM ${EXERCISE_MASTER_NAME}`),
          /^OK/,
        );
      case 'log':
        return repliesIfAllMatch(
          await Promise.all(sentinels.map((node) => this.#readLog(node))),
          /\+switch-master/,
        );
      case 'promoted': {
        const masterAddressReplies = await this.#query(
          sentinels.slice(0, 1),
          `SENTINEL GET-MASTER-ADDR-BY-NAME ${EXERCISE_MASTER_NAME}`,
        );
        const replies = await queryRoles();
        return allRepliesMatch(replies.slice(0, 1), /^role:master$/)
          ? [...replies, ...masterAddressReplies]
          : [];
      }
      case 'alone':
        return repliesIfAllMatch(
          await this.#query(firstMaster, 'CLUSTER INFO', CLUSTER_INFO_FIELDS),
          /known_nodes:1$/,
        );
      case 'clusterInfo':
        return repliesIfAllMatch(
          await this.#query(firstMaster, 'CLUSTER INFO', CLUSTER_INFO_FIELDS),
          /state:ok$/,
        );
      case 'clusterNodes': {
        const replies = await this.#query(firstMaster, 'CLUSTER NODES');
        // News of a replica takes a moment to reach the other nodes.
        return replies[0]?.reply.filter((line) => / slave /.test(line)).length === replicas.length
          ? replies
          : [];
      }
      case 'slots':
        return repliesIfAllMatch(
          await this.#query(firstMaster, 'CLUSTER SLOTS', CLUSTER_SLOTS_KEPT_LINES),
          /\(integer\)/,
        );
      case 'redirected':
        return this.#provokeRedirection(masters);
      case 'spread':
        return repliesIfAllMatch(await this.#query(dataNodes(this.topology), 'DBSIZE'), /^\(integer\) [1-9]/);
    }
  }

  /** Reads the key that was last written in the console, or else any key. */
  async #readSampleKey(nodes: readonly NodeSnapshot[]): Promise<RecordedReply[]> {
    const lastWrite = this.entries.findLast(
      (entry) =>
        entry.by !== 'check' && hasEntrySucceeded(entry) && (entry.path || /^set /i.test(entry.line)),
    );
    const typedKey = joinCommandLine(
      (splitCommandLine(lastWrite?.line ?? '') ?? []).slice(1, 2).map(decodeUtf8),
    );
    const [randomKeyReply] = await this.#query(nodes.slice(0, 1), 'RANDOMKEY');
    for (const key of [typedKey, randomKeyReply?.isCut ? '' : randomKeyReply?.reply[0]].filter(Boolean)) {
      const existsReplies = await this.#query(nodes, `EXISTS ${key}`);
      if (!allRepliesMatch(existsReplies, /^\(integer\) 1$/)) continue;
      const valueReplies = await this.#query(nodes, `GET ${key}`);
      if (!allRepliesMatch(valueReplies, /^"/)) return existsReplies;
      if (valueReplies.every(({ reply }) => reply[0] === valueReplies[0]?.reply[0])) return valueReplies;
    }
    return [];
  }

  /** A node redirects by the key's name, so none has to be written. */
  async #provokeRedirection(masters: readonly NodeSnapshot[]): Promise<RecordedReply[]> {
    const key = 'user:1';
    const slot = keySlot(key);
    const owners = masters.filter((node) => includesSlot(claimedSlotsOf(node), slot));
    const nonOwner = masters.filter((node) => !owners.includes(node)).slice(0, 1);
    const replies = [
      ...(await this.#query(nonOwner, `CLUSTER KEYSLOT ${key}`)),
      ...(await this.#query([...nonOwner, ...owners], `GET ${key}`)),
    ];
    return replies[1]?.reply[0]?.startsWith('(error) MOVED') ? replies : [];
  }

  async #readConfig(node: NodeSnapshot): Promise<RecordedReply> {
    const { id, name } = requireContainer(node);
    const path = '/data/sentinel.conf';
    const lines =
      (await readContainerFile(await this.monitor.connect(), id, path))?.toString().split('\n') ?? [];
    return {
      node: '',
      line: `docker exec ${name} cat ${path}`,
      reply: lines.filter((line) => KEPT_CONFIG_DIRECTIVES.test(line)),
    };
  }

  async #readLog(node: NodeSnapshot): Promise<RecordedReply> {
    const { id, name } = requireContainer(node);
    const log = await readLogTail(await this.monitor.connect(), id, MAX_LOG_LINES);
    const events = log.split(/\r?\n/).filter((line) => KEPT_LOG_EVENTS.test(line));
    const end = events.findLastIndex((line) => line.includes('+switch-master'));
    return { node: '', line: `docker logs ${name}`, reply: events.slice(0, end + 1) };
  }

  async #query(nodes: readonly NodeSnapshot[], line: string, keptLines = /(?:)/): Promise<RecordedReply[]> {
    using clients = new ExerciseConnections(this.monitor, timeLimits.reply, NEVER_ABORTED);
    const responses = await awaitAllThenThrow(
      nodes.map((node) => clients.send(node, requireDefined(splitCommandLine(line)))),
    );
    return responses.map(({ recordedReply: seen }) =>
      truncateRecordedReply({ ...seen, reply: seen.reply.filter((one) => keptLines.test(one)) }),
    );
  }
}
