import { readStopRecords } from '../../../core/docker/records/stop-records';
import { readTakeDownRecords } from '../../../core/docker/records/take-down-records';
import type { Hints, Implication } from '../../../core/model/copies/copy';
import { impliedByFarewell, runningCopy } from '../../../core/model/copies/examined-copy';
import { versionOf } from '../../../core/model/copies/running-copy';
import { recordAbout, type StopRecord } from '../../../core/model/copies/stop-record';
import { stoppedMastersIn, type TakeDownRecord } from '../../../core/model/copies/take-down-record';
import { existing, throwIfCancelled, warnOf } from '../../../core/model/failure';
import { someNames } from '../../../core/model/node-names';
import { isAbsent, isPaused, isUp } from '../../../core/model/node-presence';
import type { OperationContext } from '../../../core/model/operation-context';
import type { Info } from '../../../core/model/parse/info';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { containerOf, observedRole } from '../../../core/model/topology';
import { getOrCreate } from '../../../core/model/util/collections';
import type { NodeControl } from '../../../core/monitor/roles';
import { rest } from '../../../core/wait';
import { isServerTrouble } from '../../nodes/node-handle';
import { persistenceOf } from '../../nodes/persistence';
import { reportingWait, settleAll } from '../../nodes/wait';
import { hasReached, positionIn } from '../master-data';
import { knowsOpenSlots } from '../succession';
import { ContentReader } from './content-reader';
import { CopyOrder } from './copy-order';
import { decide } from './decide';
import type { Action, Decision, Plan, Step } from './decision';
import type { ShardNodes } from './find-shards';
import {
  absentMember,
  type Examined,
  examine,
  freezeOf,
  hasBeenMaster,
  idAt,
  idOfAddress,
  memberOf,
  readFullInfo,
  startupOf,
  stoppedMember,
} from './read-member';
import {
  type Comparison,
  isServing,
  keyOf,
  type Member,
  mayHaveData,
  type Question,
  type Shard,
} from './shard';

export interface ReadOptions {
  /** How long replicas that are connected or synchronizing may take to get what their master has, in ms. */
  readonly catchUpMs?: number;
  /** Clients are waiting, so nothing is read but INFO. What earlier plans have found counts while it is still true. */
  readonly isUrgent?: boolean;
  /** Clients have no master, so a comparison that takes longer than a backup is given up. */
  readonly isHurried?: boolean;
  /** The nodes that stop are told to save first. */
  readonly saves?: boolean | undefined;
  /** Ids of stopped nodes whose files are known to lack writes. */
  readonly unsaved?: readonly string[] | undefined;
}

const NO_HINTS: Hints = {
  changedAt: undefined,
  isTimeOfWrite: false,
  linkedUntil: undefined,
  isAppendOnly: false,
  hasReplicated: false,
};

/** Gets topologies/start-stop/newest-copy the facts that it asks for. It changes nothing. Call {@link close} in the end. */
export class ShardReader {
  /** Whether the last plan takes two copies to differ only because comparing them would have taken too long. */
  wasCutShort = false;
  readonly contents: ContentReader;
  readonly #members = new Map<string, Member>();
  readonly #infos = new Map<string, Info>();
  /** What the nodes that are paused or cut off have, as far as a start depends on that. */
  readonly #absent = new Map<string, Info>();
  readonly #answers = new Map<string, Comparison>();
  /** By the question and the versions of both nodes' data. */
  readonly #compared = new Map<string, Comparison>();
  /** What was read for earlier plans, and is still true. */
  readonly #links = new Map<string, readonly Implication[]>();
  readonly #stopped = new Map<string, Partial<Member>>();
  readonly #examined = new Map<string, Promise<Examined>>();
  readonly #keepsData = new Map<string, Promise<boolean>>();
  #records: Promise<TakeDownRecord[]> | undefined;
  #stopRecords: Promise<StopRecord[]> | undefined;

  constructor(
    readonly monitor: NodeControl,
    readonly topology: TopologySnapshot,
    readonly shard: ShardNodes,
    readonly operation: OperationContext,
  ) {
    this.contents = new ContentReader(monitor, operation, async (node) => ({
      ...(await this.#examine(node)),
      isEmpty: this.#members.has(node.id) && !mayHaveData(this.member(node.id)),
    }));
  }

  node(nodeId: string): NodeSnapshot {
    return existing(this.topology.nodes.find(({ id }) => id === nodeId));
  }

  /** The reply by which the last plan has judged a node that is paused or cut off. */
  judged(nodeId: string): Info | undefined {
    return this.#absent.get(nodeId);
  }

  /** As of the last plan. */
  member(nodeId: string): Member {
    return existing(this.#members.get(nodeId));
  }

  /** Asks the running nodes anew. @throws Failure, Cancelled */
  async plan(action: Action, options: ReadOptions = {}): Promise<Plan> {
    const waiting = text('Reading the data of {0}', someNames(this.shard.nodes));
    await reportingWait(this.operation.step, waiting, () => this.#readRunning(options.catchUpMs ?? 0));
    await (action.kind === 'start'
      ? this.#prepareStart(action.nodes, options)
      : this.#prepareStop(action, options));
    const judge = (): Decision => decide(this.#facts(), action);
    const isHurried = action.kind === 'start' && !this.#hasMaster();
    let plan = await this.#answering(judge, { ...options, isHurried });
    // A refusal, a hold or a second master would cost more than the comparison that may spare it.
    const isCostly = ({ kind }: Step): boolean => kind === 'hold' || kind === 'secondMaster';
    if (this.wasCutShort && (plan.losses.length > 0 || plan.steps.some(isCostly))) {
      this.#forgetAnswers();
      plan = await this.#answering(judge, options);
    }
    this.monitor.log.debug(
      `newest copy: ${JSON.stringify([action, this.#facts(), [...this.#answers], plan])}`,
    );
    return plan;
  }

  /** Whether a running node may overwrite another without a backup. @throws Failure, Cancelled */
  async mayOverwrite(nodeId: string, otherId: string): Promise<boolean> {
    await this.#readRunning(0);
    const judge = (): { covers: boolean } | { question: Question } => {
      const order = new CopyOrder(this.#facts());
      const node = this.member(nodeId);
      const other = this.member(otherId);
      const covers = order.covers(node, other) && !order.isVetoed(node, other);
      return order.question ? { question: order.question } : { covers };
    };
    return (await this.#answering<{ covers: boolean }>(judge, { isHurried: !this.#hasMaster() })).covers;
  }

  async #answering<T extends object>(
    judge: () => T | { readonly question: Question },
    options: ReadOptions,
  ): Promise<T> {
    for (;;) {
      throwIfCancelled(this.operation.signal);
      const result = judge();
      if (!('question' in result)) return result;
      const { question } = result;
      if ('of' in question) this.#answers.set(keyOf(question), await this.#answer(question, options));
      else if (question.about === 'count') await this.#count(this.node(question.node), options);
      else await this.#readDetails(this.node(question.node), options);
    }
  }

  /** Whether a node that is up has all of its data after a clean stop. @throws Failure */
  keepsData(node: NodeSnapshot): Promise<boolean> {
    const { monitor, topology } = this;
    return getOrCreate(
      this.#keepsData,
      node.id,
      async () => (await persistenceOf(monitor, { node, topology })) !== 'none',
    );
  }

  close(): Promise<void> {
    return this.contents.close();
  }

  #hasMaster(): boolean {
    return [...this.#members.values()].some(isServing);
  }

  #forgetAnswers(): void {
    this.#answers.clear();
    this.wasCutShort = false;
  }

  #facts(): Shard {
    const { origin, nodes, exercise } = this.topology;
    // The sentinels of an exercise may not monitor anything yet.
    const shape = exercise && this.shard.named === undefined ? 'replication' : this.topology.shape;
    const isShunned = ({ id }: Member): number => Number(this.#infos.get(id)?.get('slave_priority') === '0');
    // Of equal copies, the first is promoted.
    const members = this.shard.nodes
      .map(({ id }) => this.member(id))
      .sort((a, b) => isShunned(a) - isShunned(b));
    return {
      shape,
      members,
      named: this.shard.named,
      answers: this.#answers,
      isWatched: shape !== 'replication' && nodes.some((node) => isUp(node) && !this.#members.has(node.id)),
      savesRoles: shape === 'cluster' || (origin === 'created' && !exercise),
    };
  }

  #update(nodeId: string, change: Partial<Member>): void {
    this.#members.set(nodeId, { ...this.member(nodeId), ...change });
  }

  /** The masters come first, so that a replica that keeps up is never behind them. */
  async #readRunning(catchUpMs: number): Promise<void> {
    const { nodes } = this.shard;
    this.#forgetAnswers();
    this.#infos.clear();
    const end = performance.now() + catchUpMs;
    const read = async (node: NodeSnapshot): Promise<void> => {
      if (isUp(node)) this.#examined.delete(node.id);
      for (; ; await rest(5, this.operation.signal)) {
        const info = isUp(node) && observedRole(node) ? await this.#infoOf(node) : undefined;
        if (info) this.#infos.set(node.id, info);
        this.#members.set(node.id, memberOf(this.topology, node, info));
        const isCatchingUp = this.#isCatchingUp(node.id);
        this.#update(node.id, { isCatchingUp });
        if (performance.now() > end || !isCatchingUp) return;
      }
    };
    await settleAll(nodes.filter((node) => observedRole(node) === 'master').map(read));
    await settleAll(nodes.filter((node) => observedRole(node) !== 'master').map(read));
  }

  #infoOf(node: NodeSnapshot): Promise<Info | undefined> {
    const untold = warnOf(this.monitor.log, `${node.name} does not tell what it has`, isServerTrouble);
    return readFullInfo(this.monitor, node).catch(untold);
  }

  #isCatchingUp(nodeId: string): boolean {
    const { follows = '', isLinked } = this.member(nodeId);
    const own = this.#infos.get(nodeId);
    const master = this.#infos.get(follows);
    if (!own || !master || (isLinked && hasReached(own, positionIn(master)))) return false;
    // A replica that waits for its master to begin a snapshot reports neither a link nor a synchronization.
    const isAwaited = [...master].some(
      ([name, line]) => /^slave\d+$/.test(name) && line.includes('state=wait_bgsave'),
    );
    return isLinked === true || own.get('master_sync_in_progress') === '1' || isAwaited;
  }

  async #prepareStop(action: Exclude<Action, { kind: 'start' }>, { saves }: ReadOptions): Promise<void> {
    const { monitor, topology, shard } = this;
    const ids = action.kind === 'stop' ? action.nodes : [action.node];
    const mayChangeRole = action.kind === 'restart' && !this.#facts().savesRoles;
    const read = async (node: NodeSnapshot): Promise<void> => {
      const { mayFollow: at } = mayChangeRole ? await startupOf(monitor, node) : {};
      const follows = mayChangeRole ? at && idAt(topology, at.ip, at.port) : this.member(node.id).follows;
      this.#update(node.id, { afterStop: { keepsData: saves || (await this.keepsData(node)), follows } });
    };
    await settleAll(shard.nodes.filter((node) => ids.includes(node.id) && isUp(node)).map(read));
    const master = shard.nodes.find(({ id }) => isServing(this.member(id)));
    if (master)
      for (const node of shard.nodes) this.#update(node.id, { isUnfit: !knowsOpenSlots(node, master) });
  }

  /** A paused master counts even if it stays paused, because no replica may be elected without its writes. */
  async #readAbsent(node: NodeSnapshot, returns: boolean): Promise<void> {
    const frozen = await freezeOf(await this.monitor.connect(), node);
    const recorded = frozen && new Map(Object.entries(frozen.info));
    const info = isPaused(node) || !returns ? recorded : await this.#infoOf(node);
    if (!info || !(returns || info.get('role') === 'master')) return;
    this.#absent.set(node.id, info);
    this.#members.set(node.id, memberOf(this.topology, node, info));
  }

  async #prepareStart(starting: readonly string[], options: ReadOptions): Promise<void> {
    const { nodes, named } = this.shard;
    await settleAll(nodes.filter(isAbsent).map((node) => this.#readAbsent(node, starting.includes(node.id))));
    const stopped = nodes.filter((node) => !isUp(node) || this.#absent.has(node.id));
    await settleAll(stopped.map((node) => this.#readDetails(node, options)));
    const [master, ...moreMasters] = stopped.filter(({ id }) => this.member(id).follows === undefined);
    const stop = stoppedMastersIn(await this.#readRecords()).find(({ node }) => node === named);
    for (const { id, state, follows } of this.#members.values()) {
      if (stop?.lagging.includes(id)) this.#update(id, { isUnfit: stop.hasOpenSlots || state === 'silent' });
      if (this.topology.shape === 'cluster') {
        if (state === 'stopped') this.#update(id, { follows: id === named ? undefined : named });
      } else if (follows !== undefined) {
        // A stopped container has no address, unless it is a fixed one.
        const source = (await this.#memberAt(follows)) ?? (moreMasters.length === 0 ? master?.id : undefined);
        const mayBeStray = source !== undefined && state === 'stopped' && !this.#facts().savesRoles;
        this.#update(id, {
          follows: source ?? follows,
          followsOldMaster: mayBeStray && (await this.#isOldMaster(source)),
        });
      }
    }
  }

  /** A topology knows a node by the name of its service only while a running server uses that name. */
  async #memberAt(idOrAddress: string): Promise<string | undefined> {
    if (this.#members.has(idOrAddress)) return idOrAddress;
    for (const node of this.shard.nodes) {
      const { aliases } = (await this.#examine(node)).startup;
      if (aliases.some((alias) => `${alias}:${node.port}` === idOrAddress)) return node.id;
    }
    return undefined;
  }

  /** Whether a node that is not the master now has been one, according to its command or its log. */
  async #isOldMaster(nodeId: string): Promise<boolean> {
    return !isServing(this.member(nodeId)) && hasBeenMaster(await this.#examine(this.node(nodeId)));
  }

  #readRecords(): Promise<TakeDownRecord[]> {
    const containers = this.shard.nodes.map((node) => containerOf(node).id);
    this.#records ??= this.monitor
      .connect()
      .then((engine) => readTakeDownRecords(engine, this.topology.id, containers));
    return this.#records;
  }

  #examine(node: NodeSnapshot): Promise<Examined> {
    const { monitor, topology } = this;
    return getOrCreate(this.#examined, node.id, () => examine(monitor, { node, topology }));
  }

  async #readDetails(node: NodeSnapshot, { unsaved = [], isUrgent }: ReadOptions): Promise<void> {
    const { monitor, topology } = this;
    const member = this.member(node.id);
    if (isUrgent) {
      const links = [...member.copy.links, ...(this.#links.get(node.id) ?? [])];
      const known = this.#stopped.get(node.id) ?? { copy: { ...member.copy, links, hints: NO_HINTS } };
      return this.#update(node.id, known);
    }
    const shown = text('Reading the data of {0}', node.name);
    const examined = await reportingWait(this.operation.step, shown, () => this.#examine(node));
    this.#stopRecords ??= monitor.connect().then(readStopRecords);
    const stopRecord = recordAbout(await this.#stopRecords, node.id, containerOf(node).id);
    const absent = this.#absent.get(node.id);
    const info = absent ?? this.#infos.get(node.id);
    const recorded = {
      records: info ? [] : await this.#readRecords(),
      stopRecord,
      isUnsaved: unsaved.includes(node.id),
      isNamed: node.id === this.shard.named,
    };
    const read = info
      ? { copy: runningCopy(info, { ...examined, stopRecord }) }
      : await stoppedMember(monitor, { node, topology }, examined, recorded);
    const farewell = examined.history?.farewell;
    const infoAt = (address: string) => this.#infos.get(idOfAddress(topology, address));
    const links = [...read.copy.links, ...(farewell ? impliedByFarewell(farewell, infoAt) : [])];
    const change = { ...read, copy: { ...read.copy, links } };
    this.#links.set(node.id, links);
    if (!info) this.#stopped.set(node.id, change);
    this.#update(node.id, change);
    if (absent)
      this.#update(node.id, absentMember(this.member(node.id), absent, Boolean(examined.startup.configFile)));
  }

  async #count(node: NodeSnapshot, { isUrgent }: ReadOptions): Promise<void> {
    const keys = isUrgent ? Number.NaN : await this.contents.count(node);
    const copy = { ...this.member(node.id).copy, keys };
    if (!isUrgent) this.#stopped.set(node.id, { ...this.#stopped.get(node.id), copy });
    this.#update(node.id, { copy });
  }

  async #answer(question: Extract<Question, { of: string }>, options: ReadOptions): Promise<Comparison> {
    const { about, node, of } = question;
    const { isUrgent, isHurried = false } = options;
    const versions = [node, of].map((id) => this.#infos.get(id)).map((info) => info && versionOf(info));
    const key = [keyOf(question), ...versions].join();
    if (!this.#compared.has(key) && !isUrgent && ![node, of].some((id) => this.member(id).isCatchingUp)) {
      const result = await this.contents.compare(about, this.node(node), this.node(of), isHurried);
      if (result === undefined) this.wasCutShort = true;
      else this.#compared.set(key, result);
    }
    return this.#compared.get(key) ?? false;
  }
}
