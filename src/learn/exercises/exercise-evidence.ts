import { randomUUID } from 'node:crypto';
import { readLogTail } from '../../core/docker/containers/logs';
import { readFile } from '../../core/docker/files/files';
import { ownSlots } from '../../core/model/cluster-facts';
import type { Seen } from '../../core/model/exercise-progress';
import { builtInSteps, MASTER_NAME } from '../../core/model/exercise-steps';
import { existing, warnOf } from '../../core/model/failure';
import { NEVER } from '../../core/model/operation-context';
import { decode } from '../../core/model/parse/typed-command';
import { includesSlot } from '../../core/model/slot-ranges';
import { keySlot } from '../../core/model/slots/key-slot';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { containerOf, dataNodes, mastersOf, observedRole, sentinelNodes } from '../../core/model/topology';
import { getOrCreate } from '../../core/model/util/collections';
import { deepEqual } from '../../core/model/util/deep-equal';
import { timeLimits } from '../../core/time-limits';
import { settleAll } from '../../topologies/nodes/wait';
import { joinWords, splitLine } from '../console/command-line';
import { type ConsoleEntry, hasWorked } from '../console/entry';
import {
  EVIDENCE,
  type EvidenceId,
  evidenceIn,
  hasFailedOver,
  isObservable,
  REPLICATION_FIELDS,
} from './goals/evidence';
import { layoutOf } from './goals/layout';
import { Clients, excerpt } from './runner/commands';
import { type Monitor, type Transcript, transcriptOf } from './transcript';

interface Collection {
  /** Spares most commands a reading of the stored transcript. */
  readonly collected: Set<string>;
  turn: Promise<void>;
}

const collections = new WeakMap<Transcript, Collection>();

/**
 * Records what the servers of an exercise now show and its report still lacks. Await it before anything that may end that
 * state. What fails is logged, and tried again next time.
 */
export async function collectEvidence(monitor: Monitor, topologyId: string): Promise<void> {
  const progress = monitor.store.get(topologyId)?.exercise;
  if (!progress || builtInSteps(progress).length === 0) return;
  const own = getOrCreate(collections, transcriptOf(monitor, topologyId), () => ({
    collected: new Set<string>(),
    turn: Promise.resolve(),
  }));
  own.turn = own.turn.then(async () => {
    const shape = monitor.store.get(topologyId)?.exercise?.shape;
    for (const id of shape ? EVIDENCE[shape] : [])
      await record(monitor, topologyId, id, own.collected).catch(
        warnOf(monitor.log, `evidence of an exercise (${id})`),
      );
  });
  await own.turn;
}

async function record(
  monitor: Monitor,
  topologyId: string,
  id: EvidenceId,
  collected: Set<string>,
): Promise<void> {
  const topology = monitor.store.get(topologyId);
  if (!topology?.exercise || !isObservable(id, topology, collected)) return;
  // Learners go on changing settings, and the report needs those under which the master failed.
  const mayChange = id === 'config' && !hasFailedOver(topology);
  if (collected.has(id) && !mayChange) return;
  const transcript = transcriptOf(monitor, topologyId);
  const entries = await transcript.ofExercise();
  for (const { evidence } of entries) if (evidence) collected.add(evidence.id);
  if (collected.has(id) && !mayChange) return;
  const seen = await new Probes(monitor, topology, entries).observe(id);
  if (deepEqual(seen[0]?.reply, evidenceIn(entries, id)[0]?.reply)) return;
  const evidence = { id, batch: randomUUID().slice(0, 8) };
  const step = topology.exercise.done;
  for (const [i, one] of seen.entries())
    transcript.add({
      ...one,
      by: 'check',
      step,
      state: 'done',
      evidence,
      ...(i === 0 && { layout: layoutOf(topology) }),
    });
  collected.add(id);
}

const CLUSTER_FIELDS = /^cluster_(state|slots_(assigned|ok|fail)|known_nodes|size):/;

/** Of CLUSTER SLOTS, the ranges and addresses: all but the third and fourth item of each node. */
const SLOT_LINES = /^(?! +[34]\) ["(])/;

/** Only listed directives and events are kept, and none of them can hold a password. */
const DIRECTIVES =
  /^(port|protected-mode|dir|sentinel (monitor|down-after-milliseconds|failover-timeout|parallel-syncs|known-\w+)) /;

const EVENTS =
  / [#*] [+-](monitor|slave|sentinel|[so]down|new-epoch|try-failover|vote-for-leader|elected-leader|(selected|promoted)-slave|slave-reconf-done|failover-(end|abort)\S*|switch-master) /;

const LOG_LINES = 5000;

const allShow = (seen: readonly Seen[], expected: RegExp): boolean =>
  seen.every(({ reply }) => reply.some((line) => expected.test(line)));

const ifAllShow = (seen: Seen[], expected: RegExp): Seen[] => (allShow(seen, expected) ? seen : []);

/** Asks the servers of an exercise for evidence, and changes nothing on them. */
class Probes {
  constructor(
    private readonly monitor: Monitor,
    private readonly topology: TopologySnapshot,
    private readonly entries: readonly ConsoleEntry[],
  ) {}

  /** Empty unless the replies bear out what the report says of them. @throws Failure, NoRoute, NoReply, Cancelled */
  async observe(id: EvidenceId): Promise<Seen[]> {
    const masters = mastersOf(this.topology);
    const replicas = this.topology.nodes.filter((node) => observedRole(node) === 'replica');
    const sentinels = sentinelNodes(this.topology);
    const first = masters.slice(0, 1);
    const roles = (): Promise<Seen[]> =>
      this.#ask([...masters, ...replicas], 'INFO replication', REPLICATION_FIELDS);
    switch (id) {
      case 'unlinked':
        return ifAllShow(await roles(), /^role:master$/);
      case 'linked':
      case 'rejoined':
        return ifAllShow(
          await roles(),
          new RegExp(`^(connected_slaves:${replicas.length}|master_link_status:up)$`),
        );
      case 'copied':
      case 'copiedAgain':
        return this.#readKey([...masters, ...replicas]);
      case 'refused':
        // XX sets only a key that exists, so not even a writable replica stores this one.
        return ifAllShow(await this.#ask(replicas, `SET probe:${randomUUID().slice(0, 8)} 1 XX`), /READONLY/);
      case 'config':
        return ifAllShow([await this.#readConfig(existing(sentinels[0]))], /^sentinel monitor/);
      case 'quorum':
        return ifAllShow(await this.#ask(sentinels, `SENTINEL CKQUORUM ${MASTER_NAME}`), /^OK/);
      case 'log':
        return ifAllShow(await Promise.all(sentinels.map((node) => this.#readLog(node))), /\+switch-master/);
      case 'promoted': {
        const named = await this.#ask(
          sentinels.slice(0, 1),
          `SENTINEL GET-MASTER-ADDR-BY-NAME ${MASTER_NAME}`,
        );
        const seen = await roles();
        return allShow(seen.slice(0, 1), /^role:master$/) ? [...seen, ...named] : [];
      }
      case 'alone':
        return ifAllShow(await this.#ask(first, 'CLUSTER INFO', CLUSTER_FIELDS), /known_nodes:1$/);
      case 'clusterInfo':
        return ifAllShow(await this.#ask(first, 'CLUSTER INFO', CLUSTER_FIELDS), /state:ok$/);
      case 'clusterNodes': {
        const seen = await this.#ask(first, 'CLUSTER NODES');
        // News of a replica takes a moment to reach the other nodes.
        return seen[0]?.reply.filter((line) => / slave /.test(line)).length === replicas.length ? seen : [];
      }
      case 'slots':
        return ifAllShow(await this.#ask(first, 'CLUSTER SLOTS', SLOT_LINES), /\(integer\)/);
      case 'redirected':
        return this.#redirect(masters);
      case 'spread':
        return ifAllShow(await this.#ask(dataNodes(this.topology), 'DBSIZE'), /^\(integer\) [1-9]/);
    }
  }

  /** The key that was last written in the console, or else any. */
  async #readKey(nodes: readonly NodeSnapshot[]): Promise<Seen[]> {
    const written = this.entries.findLast(
      (entry) => entry.by !== 'check' && hasWorked(entry) && (entry.path || /^set /i.test(entry.line)),
    );
    const typed = joinWords((splitLine(written?.line ?? '') ?? []).slice(1, 2).map(decode));
    const [any] = await this.#ask(nodes.slice(0, 1), 'RANDOMKEY');
    for (const key of [typed, any?.isCut ? '' : any?.reply[0]].filter(Boolean)) {
      const exists = await this.#ask(nodes, `EXISTS ${key}`);
      if (!allShow(exists, /^\(integer\) 1$/)) continue;
      const values = await this.#ask(nodes, `GET ${key}`);
      if (!allShow(values, /^"/)) return exists;
      if (values.every(({ reply }) => reply[0] === values[0]?.reply[0])) return values;
    }
    return [];
  }

  /** A node redirects by the key's name, so none has to be written. */
  async #redirect(masters: readonly NodeSnapshot[]): Promise<Seen[]> {
    const key = 'user:1';
    const slot = keySlot(key);
    const owners = masters.filter((node) => includesSlot(ownSlots(node), slot));
    const other = masters.filter((node) => !owners.includes(node)).slice(0, 1);
    const seen = [
      ...(await this.#ask(other, `CLUSTER KEYSLOT ${key}`)),
      ...(await this.#ask([...other, ...owners], `GET ${key}`)),
    ];
    return seen[1]?.reply[0]?.startsWith('(error) MOVED') ? seen : [];
  }

  async #readConfig(node: NodeSnapshot): Promise<Seen> {
    const { id, name } = containerOf(node);
    const path = '/data/sentinel.conf';
    const lines = (await readFile(await this.monitor.connect(), id, path))?.toString().split('\n') ?? [];
    return {
      node: '',
      line: `docker exec ${name} cat ${path}`,
      reply: lines.filter((line) => DIRECTIVES.test(line)),
    };
  }

  async #readLog(node: NodeSnapshot): Promise<Seen> {
    const { id, name } = containerOf(node);
    const log = await readLogTail(await this.monitor.connect(), id, LOG_LINES);
    const events = log.split(/\r?\n/).filter((line) => EVENTS.test(line));
    const end = events.findLastIndex((line) => line.includes('+switch-master'));
    return { node: '', line: `docker logs ${name}`, reply: events.slice(0, end + 1) };
  }

  async #ask(nodes: readonly NodeSnapshot[], line: string, kept = /(?:)/): Promise<Seen[]> {
    using clients = new Clients(this.monitor, timeLimits.reply, NEVER);
    const answers = await settleAll(nodes.map((node) => clients.send(node, existing(splitLine(line)))));
    return answers.map(({ seen }) => excerpt({ ...seen, reply: seen.reply.filter((one) => kept.test(one)) }));
  }
}

/**
 * Runs an action on containers, and records it for those that belong to an exercise.
 * @param verb Docker's name for it
 */
export async function recordingAction<T>(
  monitor: Monitor,
  verb: string,
  chosen: readonly { readonly node: NodeSnapshot; readonly topology: TopologySnapshot }[],
  act: () => Promise<T>,
): Promise<T> {
  const own = chosen.filter(({ topology }) => topology.exercise);
  const steps = new Map<string, number | undefined>();
  for (const id of new Set(own.map(({ topology }) => topology.id))) {
    steps.set(id, (await monitor.askAll(id))?.exercise?.done);
    await collectEvidence(monitor, id);
  }
  // Sentinels may have reacted by the time that a stop is confirmed.
  const begunAt = monitor.now();
  const result = await act();
  for (const { node, topology } of own) {
    const line = `docker ${verb} ${node.container?.name ?? node.name}`;
    const step = steps.get(topology.id);
    transcriptOf(monitor, topology.id).add(
      { by: 'action', step, node: '', line, state: 'done', reply: [] },
      begunAt,
    );
  }
  return result;
}
