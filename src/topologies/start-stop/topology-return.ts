import type { TakeDownRecord } from '../../core/model/copies/take-down-record';
import { isAbsent, isPaused, isPresent, isUp } from '../../core/model/node-presence';
import { type OperationContext, refuseLoss } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, sentinelsMaster } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { NodeControl } from '../../core/monitor/roles';
import { NoRoute } from '../../core/redis/dial';
import { isLoading, ServerError } from '../../core/redis/reply';
import { rest } from '../../core/wait';
import { PROMOTE } from '../failover/failover-plan';
import { explained, failWith, isServerTrouble, type Remark, type Task } from '../nodes/node-handle';
import { reportingWait, settleAll } from '../nodes/wait';
import { WriteBlocks } from '../nodes/write-blocks';
import { ClientGate } from './client-gate';
import { afterClusterElection, replicasOfAbsent } from './elections';
import { type AfterStart, follow, followIfPromoted, leaveOldMaster, roleNotSet } from './follow-master';
import { holdAtStart, holdReplica, NOTICED_MS, postponeFailover } from './holds';
import { informSentinels, withoutMisledSentinels } from './misled-sentinels';
import { type Step, stepsOf } from './newest-copy/decision';
import { planSafeStarts, type ShardPlan, type StartOptions } from './newest-copy/prepare-starts';
import { examine } from './newest-copy/read-member';
import { recordConsent } from './newest-copy/record-stop';
import { backUpDoubtful, backUpStrandedKeys } from './newest-copy/safeguards';
import { releaseHolds } from './release-holds';
import { handBack, takeOver } from './roles-at-start';
import { SentinelGuard } from './sentinel-guard';
import { cancelStalledPromotions, mayWakeAsMaster, refuseIfChosen } from './stalled-promotion';
import { namedBySentinels } from './succession';
import { cancelSuspendedFailovers } from './suspended-failover';
import { endReplacedMaster, replacedWhilePaused, wasMaster } from './unrecorded-pause';

/** How long a server may take to respond after its start, and a master to be accepted again by the others. In ms. */
export const BACK_MS = 15_000;

/** The steps that change no node but those that start. */
const HARMLESS: readonly Step['kind'][] = ['startFirst', 'secondMaster', 'follow', 'backUp'];

/** What bring-back.ts does in one topology. */
export class Return implements Task {
  readonly #afterStart: AfterStart[] = [];
  /** What comes first for the nodes that are being unpaused. */
  readonly #afterWaking: (() => Promise<void>)[] = [];
  readonly #remarks: Remark[] = [];
  readonly #starting: readonly NodeSnapshot[];
  #plans: readonly ShardPlan[] = [];
  readonly #guard: SentinelGuard;
  readonly #gate: ClientGate;
  readonly #blocks: WriteBlocks;
  /** Ids of the paused nodes whose data can be backed up only once they are awake. */
  readonly #backUpLater: string[] = [];
  /** The sentinels wait until they can have noticed that a replica is held back. */
  #postponesElection = false;
  /** Ids of the nodes whose role can only be corrected once they run. */
  readonly demoted: string[] = [];
  #hasRecords: boolean;
  /** The node that we have made the master of a Sentinel topology. */
  #promoted: NodeSnapshot | undefined;

  constructor(
    readonly monitor: NodeControl,
    readonly topology: TopologySnapshot,
    private readonly nodeIds: readonly string[],
    private readonly records: readonly TakeDownRecord[],
    readonly operation: OperationContext,
    private readonly options: StartOptions,
  ) {
    this.#starting = topology.nodes.filter(({ id }) => nodeIds.includes(id));
    this.#hasRecords = records.length > 0;
    const isGuarded = topology.shape === 'sentinel' && !this.#isLesson;
    this.#guard = new SentinelGuard({ monitor, topology, operation }, isGuarded ? nodeIds : []);
    this.#gate = new ClientGate(monitor, topology, this.#starting);
    this.#blocks = new WriteBlocks({ monitor, operation });
  }

  /** Exercises and drills are about what the servers do by themselves. */
  get #isLesson(): boolean {
    return Boolean(this.topology.exercise || this.options.isFault);
  }

  get #steps(): Step[] {
    return this.#plans.flatMap(({ steps }) => steps);
  }

  /** Ids of the masters that have to respond before other nodes start. */
  get first(): string[] {
    return stepsOf(this.#steps, 'startFirst').map(({ node }) => node);
  }

  /** Ids of the nodes that have to run before a promotion, because they would otherwise not learn of it. */
  get voters(): string[] {
    const promoting = this.#plans.filter(({ steps }) => stepsOf(steps, 'promote').length > 0);
    // A cluster replica can take over by itself, but an old master first has to hear that it was replaced.
    const needsVoters = promoting.some(
      ({ reader, steps }) =>
        this.topology.shape !== 'cluster' ||
        stepsOf(steps, 'promote').some(({ node }) => reader.member(node).masterUntil),
    );
    const inShards = promoting.flatMap(({ reader }) => reader.shard.nodes.map(({ id }) => id));
    return needsVoters ? this.#starting.map(({ id }) => id).filter((id) => !inShards.includes(id)) : [];
  }

  /** Whether no node has to be started. Unpausing must be possible while another operation holds replicas back. */
  get #onlyWakes(): boolean {
    return this.#starting.every(isUp);
  }

  /** Whether the lock would let it prevent a failover, or end holds. @throws Failure */
  async wantsLock(): Promise<boolean> {
    if (this.#onlyWakes && this.#hasHolds) return true;
    return (await this.#guard.awaited()) !== undefined || (await this.#electable()).length > 0;
  }

  get #hasHolds(): boolean {
    return this.records.some(({ kind }) => kind !== 'consent');
  }

  /** The cluster replicas that could be elected just as their master accepts writes again. */
  async #electable(): Promise<NodeSnapshot[]> {
    if (this.topology.shape !== 'cluster' || this.#isLesson || !this.#starting.some(isAbsent)) return [];
    return replicasOfAbsent(await this.monitor.query(this.topology.id), this.nodeIds);
  }

  /** Changes no other node than those that come back. If no lock is needed, the start is planned afterwards. @throws LossRefused, Failure, Cancelled */
  async needsLock(): Promise<boolean> {
    if (this.#hasHolds && !this.#onlyWakes) return true;
    await this.plan();
    return this.#steps.some(({ kind }) => !HARMLESS.includes(kind));
  }

  /** @throws LossRefused, Failure, Cancelled */
  async plan(): Promise<void> {
    const { monitor, operation, options } = this;
    await this.#guard.beforePlan();
    if (this.topology.shape === 'cluster' && !this.#isLesson) await afterClusterElection(this, this.nodeIds);
    for (const replica of operation.withLock ? [] : await this.#electable()) {
      await operation.proveLock?.();
      this.#hasRecords = true;
      await holdReplica(monitor, this.topology, replica);
    }
    for (const old of this.#isLesson ? [] : await replacedWhilePaused(this, this.nodeIds)) {
      this.#remarks.push(...(await endReplacedMaster(old)));
      await monitor.relist();
    }
    this.#plans = await planSafeStarts(this, this.nodeIds, options);
    for (const { reader } of this.#plans)
      for (const node of reader.shard.nodes)
        if (this.#isCutOff(node) && reader.member(node.id).state === 'silent')
          refuseLoss(
            operation,
            [
              text(
                '{0} does not tell what data it has. Once it is reconnected, its data or that of other nodes may be replaced.',
                node.name,
              ),
            ],
            text('Stop it, connect it to its network, and then use {0}.', userAction('startNode')),
          );
  }

  /** Runs before any node starts. @throws LossRefused, Failure, Cancelled */
  async prepare(): Promise<void> {
    const { monitor, operation } = this;
    await this.#gate.prepare();
    const now = { monitor, topology: monitor.store.get(this.topology.id) ?? this.topology, operation };
    if (!this.#isLesson && !this.options.comesBack)
      this.#remarks.push(...(await backUpStrandedKeys(now, this.#starting)));
    for (const { reader, steps } of this.options.isFault ? [] : this.#plans) {
      const { topology } = reader;
      // A master copies nobody before we tell it to, so it can wake up first.
      const canWait = ({ kind, node }: Step): boolean =>
        kind === 'backUp' &&
        isPaused(reader.node(node)) &&
        reader.member(node).follows === undefined &&
        !topology.exercise &&
        stepsOf(steps, 'follow').some((step) => step.node === node);
      this.#backUpLater.push(...steps.filter(canWait).map(({ node }) => node));
      const atOnce = steps.filter((step) => !canWait(step));
      this.#remarks.push(
        ...(await backUpDoubtful(reader, atOnce, this.#blocks).finally(() => reader.close())),
      );
      for (const { node } of stepsOf(steps, 'giveUp')) await recordConsent(reader, reader.node(node));
      for (const replica of stepsOf(steps, 'hold').map(({ node }) => reader.node(node))) {
        await operation.proveLock?.();
        this.#hasRecords = true;
        const hold = () => holdReplica(monitor, topology, replica);
        if (this.nodeIds.includes(replica.id)) {
          // It answers the questions that have waited for it before we can hold it back.
          if (isUp(replica) && topology.shape === 'sentinel' && !this.#postponesElection) {
            this.#postponesElection = true;
            await postponeFailover(monitor, topology);
          }
          // This comes second, because with the longer timeout a sentinel no longer takes a paused replica for down.
          if (this.#guard.isWatched) await refuseIfChosen(reader, replica);
          if (!isUp(replica)) await holdAtStart(reader, replica);
          this.#whenStarted(replica.id, hold);
        } else await hold();
      }
    }
    // A server rejects PING until it has loaded its data.
    for (const { node } of [...stepsOf(this.#steps, 'keepMaster'), ...stepsOf(this.#steps, 'promote')])
      this.#whenStarted(node, async () => (await monitor.connectionTo(node)).run(['PING']));
    if (this.topology.shape === 'cluster' && !this.#isLesson)
      for (const { reader } of this.#plans)
        for (const node of reader.shard.nodes) {
          const isMaster = reader.judged(node.id)?.get('role') === 'master';
          if (isMaster && this.#gate.isClosed(node.id) && reader.shard.named !== node.id)
            this.#whenStarted(node.id, () => this.#gate.untilDemoted(node, operation));
        }
  }

  #whenStarted(nodeId: string, act: () => Promise<unknown>): void {
    this.#afterStart.push([nodeId, async () => void (await act())]);
  }

  /** Runs when only the masters that come first have started. @throws LossRefused, Failure, Cancelled */
  async settleRoles(): Promise<void> {
    const { monitor, operation } = this;
    const { exercise } = this.topology;
    for (const { reader, steps } of this.#plans) {
      let elected: NodeSnapshot | undefined;
      for (const step of steps) {
        const node = reader.node(step.node);
        if (step.kind === 'keepMaster') {
          await operation.proveLock?.();
          await (await monitor.connectionTo(node.id)).run(PROMOTE);
        } else if (step.kind === 'promote') {
          const old = reader.node(step.other);
          elected = await takeOver(this, node, old);
          if (this.topology.shape === 'sentinel') this.#promoted = elected;
          const names = [old.name, elected.name];
          const what = reader.wasCutShort
            ? text('{0} may have lost data that its replicas still have, so {1} is now master', ...names)
            : text('{0} lost data that its replicas still have, so {1} is now master', ...names);
          if (stepsOf(steps, 'handOver').length === 0) this.#remarks.push({ node: old.id, what });
        } else if (step.kind === 'follow') {
          // An exercise is about what the servers do by themselves.
          if (exercise && !elected) continue;
          const data = { judged: reader.judged(node.id), needsBackup: this.#backUpLater.includes(node.id) };
          const follower = { monitor, topology: reader.topology, operation, node, ...data };
          const acts = await follow(follower, elected ?? reader.node(step.other));
          this.#afterStart.unshift(...acts);
          if (acts.length > 0) this.demoted.push(node.id);
        } else if (step.kind === 'secondMaster' && (!exercise || isUp(reader.node(step.other)))) {
          const what = text(
            '{0} is now a second master in addition to {1}. Compare their data, and make one a replica of the other (REPLICAOF). That replaces its data, so save a copy first.',
            node.name,
            reader.node(step.other).name,
          );
          this.#remarks.push({ node: node.id, what });
        }
      }
    }
  }

  /** Runs right before some of the nodes are started, unpaused or reconnected. @throws Failure, Cancelled */
  async beforeStart(nodeIds: readonly string[]): Promise<void> {
    this.#blocks.confirm();
    await this.#cancelPromotions(this.#guard.startingAmong(nodeIds));
    for (const { reader } of this.#plans)
      for (const node of reader.shard.nodes.filter(({ id }) => nodeIds.includes(id))) {
        const startsAsMaster = !isUp(node) && reader.member(node.id).follows === undefined;
        if (startsAsMaster && this.demoted.includes(node.id) && !this.options.isFault)
          await this.#gate.isolate(node);
        // Its role is set while only we can reach it.
        else if (this.#isCutOff(node)) await this.#greet(node);
      }
  }

  /** The same task, with the topology as its nodes reply now. @throws Failure */
  async #askedAgain(options?: { retry: boolean }): Promise<Task> {
    const { monitor, operation } = this;
    return { monitor, topology: await monitor.query(this.topology.id, options), operation };
  }

  async #cancelPromotions(returning: readonly NodeSnapshot[]): Promise<void> {
    const [first] = returning;
    if (!first) return;
    const now = await this.#askedAgain();
    this.#remarks.push(...(await cancelStalledPromotions(now, first)));
    // Beside a master that stays down, the order of a failover that was abandoned could get a held replica elected.
    const isHeld = this.#postponesElection;
    const master = sentinelsMaster(now.topology) ?? (isHeld ? namedBySentinels(now.topology) : undefined);
    if (!master) return;
    for (const node of returning.filter((one) => isPaused(one) && !this.demoted.includes(one.id))) {
      const server = { ...now, node };
      const isAtRisk = node.id !== master.id && (isHeld || mayWakeAsMaster(node, now.topology));
      if (isAtRisk && !wasMaster(server, await examine(now.monitor, server)))
        this.#afterWaking.push(() => followIfPromoted(server, master).catch(failWith(roleNotSet(node.name))));
    }
  }

  #isCutOff(node: NodeSnapshot): boolean {
    return this.nodeIds.includes(node.id) && isAbsent(node) && !isPaused(node);
  }

  /** Runs right after some of the nodes were started. @throws Failure, Cancelled */
  async started(nodeIds: readonly string[]): Promise<void> {
    await settleAll(this.#afterWaking.splice(0).map((act) => act()));
    const isAwaited = (id: string): boolean =>
      this.#hasRecords ||
      this.#gate.isClosed(id) ||
      this.#plans.some(({ reader }) => this.topology.shape === 'sentinel' && reader.shard.named === id) ||
      [...this.first, ...this.voters].includes(id) ||
      this.#afterStart.some(([one]) => one === id);
    const nodes = this.#starting.filter(
      (node) => nodeIds.includes(node.id) && isAwaited(node.id) && !this.#isCutOff(node),
    );
    const greet = (node: NodeSnapshot): Promise<void> =>
      reportingWait(this.operation.step, text('Waiting for {0} to respond', node.name), async () => {
        await this.#greet(node);
        await this.#gate.open(node);
      });
    await settleAll(nodes.map(greet));
    await this.#guard.afterStart(nodeIds);
  }

  /** Ids of the starting nodes that sentinels may still take for their master, although we have promoted another. */
  get replaced(): string[] {
    const ids = this.#promoted ? stepsOf(this.#steps, 'promote').map(({ other }) => other) : [];
    return ids.filter((id) => this.nodeIds.includes(id));
  }

  /** @throws Failure, Cancelled */
  async startReplaced(start: (nodeIds: readonly string[]) => Promise<void>): Promise<void> {
    if (this.#promoted)
      await withoutMisledSentinels(this.monitor, this.topology.id, this.#promoted, this.operation, () =>
        start(this.replaced),
      );
  }

  /** Runs when all nodes have started. @throws Failure, Cancelled */
  async finishRoles(): Promise<void> {
    const { topology, nodeIds } = this;
    const master = this.#promoted;
    const misled = master && (await informSentinels(this, master));
    if (misled) this.#remarks.push({ node: master.id, what: misled });
    for (const { reader, steps } of this.#plans)
      for (const { node, other } of stepsOf(steps, 'handOver')) {
        const what = await handBack(this, reader.node(node), reader.node(other));
        this.#remarks.push({ node: other, what });
      }
    const wasAbsent = dataNodes({ ...topology, nodes: this.#starting }).some(isAbsent);
    if (topology.shape !== 'cluster' && !this.#isLesson && wasAbsent) {
      const now = await this.#askedAgain({ retry: true });
      for (const node of now.topology.nodes)
        if (nodeIds.includes(node.id)) await leaveOldMaster({ ...now, node });
    }
    if (this.#postponesElection) await rest(NOTICED_MS);
    // Anybody may start the replica later, as with a restart policy.
    if (this.#guard.isWatched)
      this.#remarks.push(...(await cancelStalledPromotions(await this.#askedAgain())));
    if (this.#underSentinels().length > 0)
      this.#remarks.push(...(await cancelSuspendedFailovers(this, nodeIds)));
  }

  /** Runs at the end, whatever happened. @returns all remarks @throws Failure */
  async end(waitMs: number): Promise<Remark[]> {
    await this.#blocks[Symbol.asyncDispose]();
    await this.#gate.end();
    // Without the lock, the holds may be those of an operation that is under way.
    const hasRecords = this.#hasRecords || this.#guard.hasHolds;
    if (!hasRecords || (this.#onlyWakes && this.operation.withLock)) return this.#remarks;
    const staysDown = this.#plans.some(({ reader: { shard } }) =>
      shard.nodes.some(
        (node) => node.id === shard.named && !isPresent(node) && !this.nodeIds.includes(node.id),
      ),
    );
    const held = await releaseHolds(this, this.topology.id, {
      waitMs: staysDown ? 0 : waitMs,
      complete: [...this.#guard.heldReplicas, ...this.#heirs].filter(
        (id) => !stepsOf(this.#steps, 'hold').some(({ node }) => node === id),
      ),
    });
    return [...this.#remarks, ...held];
  }

  /** Ids of the starting nodes in whose favor the user has given up the data of another. An earlier start may have held them. */
  get #heirs(): string[] {
    return this.#plans
      .filter(({ steps }) => stepsOf(steps, 'giveUp').length > 0)
      .flatMap(({ reader }) => reader.shard.nodes.flatMap(({ id }) => (this.nodeIds.includes(id) ? id : [])));
  }

  /** The nodes that a failover may have been under way for: data nodes beside live sentinels, and paused sentinels. */
  #underSentinels(): NodeSnapshot[] {
    const { nodes, shape } = this.topology;
    const isSentinel = ({ intended }: NodeSnapshot): boolean => intended === 'sentinel';
    const up = nodes.filter(isUp);
    if (shape !== 'sentinel' || this.#isLesson || !up.some(isSentinel) || up.every(isSentinel)) return [];
    return this.#starting.filter((node) => !isSentinel(node) || isUp(node));
  }

  /** Waits for a node to respond, and sends it what it has to get. The caller reports a server that has exited. */
  async #greet(node: NodeSnapshot): Promise<void> {
    const { monitor } = this;
    const acts = this.#afterStart.flatMap(([id, act]) => (id === node.id ? [act] : []));
    for (let end = performance.now() + BACK_MS; ; await rest(20))
      try {
        await this.#gate.renewPause(node);
        await (await monitor.connectionTo(node.id)).batch([['PING']]);
        const warnings: (Text | undefined)[] = [];
        for (const act of acts) warnings.push(await act());
        for (const what of warnings) if (what) this.#remarks.push({ node: node.id, what, isAboutData: true });
        return;
      } catch (error) {
        if (!isServerTrouble(error)) throw error;
        // Its image has no program through which we could reach it from inside.
        if (error instanceof NoRoute && error.how === 'unreachable' && !isUp(node))
          await this.#gate.open(node);
        if (isLoading(error)) end = performance.now() + BACK_MS;
        else if ((await monitor.postMortem(node)) !== undefined) return;
        const isRefused = error instanceof ServerError && !isLoading(error);
        if (!isRefused && performance.now() < end) continue;
        if (acts.length === 0) return;
        throw explained(roleNotSet(node.name), error);
      }
  }
}
