import { inspectContainer } from '../../docker/containers';
import { readTakeDownRecords, removeTakeDownRecord } from '../../docker/take-down-records';
import { errorMessage } from '../../domain/failure';
import { refuseLoss } from '../../domain/loss';
import { LockLost, NEVER, type OperationContext } from '../../domain/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../domain/snapshot';
import { hasReached } from '../../domain/take-down/master-data';
import { type StoppedMaster, stoppedMastersIn } from '../../domain/take-down/records';
import { namedBySentinels } from '../../domain/take-down/succession';
import { text } from '../../domain/text';
import { containerOf, isUp, observedRole } from '../../domain/topology';
import type { NodeControl } from '../../monitor/roles';
import { isLoading, ServerError } from '../../redis/reply';
import { explained, isServerTrouble } from '../node-handle';
import type { Remark } from '../remark';
import { rest, settleAll } from '../wait';
import { failsOverByItself, holdAtStart, holdReplica, postponeFailover } from './holds';
import { readInfo } from './node-state';
import { awaitReconnection, releaseHolds } from './release-holds';
import {
  type AfterStart,
  afterFailover,
  follow,
  keepMaster,
  lastMaster,
  mastersIn,
  startupOf,
} from './roles-at-start';

/** How long a server may take to respond after its start, and a master to be accepted again by the others. In ms. */
const BACK_MS = 15_000;

/**
 * The counterpart of take-down.ts: lets stopped or paused nodes come back in such a way that no failover loses data.
 * @param start does it, and calls `started` after each group of nodes
 * @throws LossRefused, Failure, Cancelled
 */
export async function bringBack(
  monitor: NodeControl,
  nodeIds: readonly string[],
  operation: OperationContext,
  start: (
    returns: readonly Return[],
    started: (ids: readonly string[]) => Promise<void>,
  ) => Promise<Remark[]>,
): Promise<Remark[]> {
  const returns = await returnsOf(monitor, nodeIds);
  const end = async (waitMs: number): Promise<Remark[]> =>
    (await settleAll(returns.map((one) => one.end(operation, waitMs)))).flat();
  let remarks: Remark[];
  try {
    for (const one of returns) await one.prepare(operation);
    // Not cancellable: a replica that has started has to be held back.
    remarks = await start(
      returns,
      async (ids) => void (await settleAll(returns.map((one) => one.started(ids)))),
    );
  } catch (error) {
    if (!(error instanceof LockLost))
      await end(0).catch((failed: unknown) => monitor.log.warn(`releasing holds: ${errorMessage(failed)}`));
    throw error;
  }
  return [...remarks, ...(await end(BACK_MS))];
}

/** Whether bringing nodes back may change others, and so needs their topology's lock. @throws Failure */
export const changesOthers = async (monitor: NodeControl, nodeIds: readonly string[]): Promise<boolean> =>
  (await returnsOf(monitor, nodeIds)).some((one) => one.changesOthers);

const returnsOf = (monitor: NodeControl, nodeIds: readonly string[]): Promise<Return[]> =>
  settleAll(
    monitor.store.topologies
      .filter(({ nodes }) => nodes.some(({ id }) => nodeIds.includes(id)))
      .map((topology) => Return.of(monitor, topology, nodeIds)),
  );

/** What {@link bringBack} does in one topology. */
class Return {
  readonly #afterStart: AfterStart[] = [];
  /** The id of the last master, if its role or that of another node has to be corrected. */
  #master: string | undefined;

  private constructor(
    private readonly monitor: NodeControl,
    private readonly topology: TopologySnapshot,
    private readonly starting: readonly NodeSnapshot[],
    private readonly stops: readonly StoppedMaster[],
    private hasRecords: boolean,
  ) {}

  /** Changes nothing. @param nodeIds stopped nodes, or paused ones @throws Failure */
  static async of(
    monitor: NodeControl,
    topology: TopologySnapshot,
    nodeIds: readonly string[],
  ): Promise<Return> {
    const engine = await monitor.connect();
    const records = await readTakeDownRecords(engine, topology.id);
    const stops: StoppedMaster[] = [];
    for (const stop of stoppedMastersIn(records)) {
      const container = topology.nodes.find(({ id }) => id === stop.node)?.container;
      const { State } = container?.state === 'exited' ? await inspectContainer(engine, container.id) : {};
      // A container that was removed or created again has left its volume as it was.
      if (State ? State.StartedAt === stop.startedAt : (container?.state ?? 'created') === 'created')
        stops.push(stop);
    }
    const starting = topology.nodes.filter(({ id }) => nodeIds.includes(id));
    return new Return(monitor, topology, starting, stops, records.length > 0);
  }

  /** Whether it may change other nodes than those that start, and so needs the topology's lock. */
  get changesOthers(): boolean {
    return this.hasRecords || this.#watched().length > 0;
  }

  /** Ids of the masters that have to respond before their replicas start. */
  get first(): string[] {
    const masters = this.#master === undefined ? this.stops.map(({ node }) => node) : [this.#master];
    return masters.filter((id) => this.#isStarting(id) && !this.isUnsaved(id));
  }

  /** Whether a node's files lack writes although it exited cleanly. */
  isUnsaved(nodeId: string): boolean {
    return this.stops.some(({ node, isUnsaved }) => node === nodeId && isUnsaved);
  }

  /** Runs before the nodes start. @throws LossRefused, Failure, Cancelled */
  async prepare(operation: OperationContext): Promise<void> {
    const { monitor, topology } = this;
    if (topology.shape === 'cluster' || topology.exercise) await this.#refuseOverwrite(operation);
    else await this.#settleRoles(operation);
    for (const replica of await this.#toHold(operation)) {
      await holdAtStart(monitor, topology, replica);
      this.#afterStart.unshift([replica.id, () => holdReplica(monitor, topology, replica)]);
      this.hasRecords = true;
    }
  }

  /** Runs right after some of the nodes were started. @throws Failure, Cancelled */
  async started(nodeIds: readonly string[]): Promise<void> {
    const isAwaited = (id: string): boolean =>
      this.hasRecords || this.#afterStart.some(([one]) => one === id);
    const nodes = this.starting.filter(({ id }) => nodeIds.includes(id) && isAwaited(id));
    await settleAll(nodes.map((node) => this.#greet(node)));
    const isFirst = this.#master !== undefined && nodeIds.includes(this.#master) && this.starting.length > 1;
    if (isFirst && this.topology.origin === 'discovered') await this.#awaitSentinels();
  }

  /** The next container may get the master's previous address, where sentinels that are still trying it would find that one. */
  async #awaitSentinels(): Promise<void> {
    const { monitor } = this;
    const now = await monitor.query(this.topology.id);
    const { nodes } = now;
    if (namedBySentinels(now)?.id !== this.#master) return;
    await settleAll(
      nodes.map(async (node) => {
        const [view] = node.answer.kind === 'sentinel' ? node.answer.views : [];
        if (!view) return;
        await awaitReconnection(monitor, node, view.masterName).catch((error: unknown) => {
          if (!isServerTrouble(error)) throw error;
          monitor.log.warn(`${node.name}: ${errorMessage(error)}`);
        });
      }),
    );
  }

  /** Waits for a node to respond, and sends it what it has to get. The caller reports a server that has exited. */
  async #greet(node: NodeSnapshot): Promise<void> {
    const { monitor } = this;
    const acts = this.#afterStart.flatMap(([id, act]) => (id === node.id ? [act] : []));
    for (let end = Date.now() + BACK_MS; ; await rest(20, NEVER))
      try {
        await (await monitor.connectionTo(node.id)).batch([['PING']]);
        for (const act of acts) await act();
        return;
      } catch (error) {
        if (!isServerTrouble(error)) throw error;
        if (isLoading(error)) end = Date.now() + BACK_MS;
        else if ((await monitor.postMortem(node)) !== undefined) return;
        const isRefused = error instanceof ServerError && !isLoading(error);
        if (!isRefused && Date.now() < end) continue;
        if (acts.length === 0) return;
        throw explained(text('{0} was started, but its role could not be set', node.name), error);
      }
  }

  /** Runs at the end, whatever happened. @returns remarks on replicas that stay held back @throws Failure */
  async end(operation: OperationContext, waitMs: number): Promise<Remark[]> {
    // Unpausing takes no lock, so the holds may be those of an operation that is under way.
    if (!this.hasRecords || (this.starting.every(isUp) && this.stops.length === 0)) return [];
    const isBack = this.stops.every(({ node }) => this.#isStarting(node));
    return releaseHolds(this.monitor, this.topology.id, operation, { waitMs: isBack ? waitMs : 0 });
  }

  #isStarting(nodeId: string): boolean {
    return this.starting.some(({ id }) => id === nodeId);
  }

  /** The data nodes that were stopped on purpose, while sentinels and other data nodes went on. A crash stays one. */
  #watched(): NodeSnapshot[] {
    const { nodes, shape, exercise } = this.topology;
    const isSentinel = ({ intended }: NodeSnapshot): boolean => intended === 'sentinel';
    const up = nodes.filter(isUp);
    // An exercise is about what the sentinels do by themselves.
    if (shape !== 'sentinel' || exercise || !up.some(isSentinel) || up.every(isSentinel)) return [];
    return this.starting.filter(
      (node) => !isSentinel(node) && /^Exited \(0\)/.test(node.container?.status ?? ''),
    );
  }

  /** A master returns either as the one that the sentinels wait for, or as a replica of its successor. */
  async #settleRoles(operation: OperationContext): Promise<void> {
    const { monitor, stops } = this;
    const watched = this.#watched();
    const isPlain = this.topology.origin === 'created' && watched.length + stops.length === 0;
    const stopped = this.starting.filter(
      (node) => node.intended !== 'sentinel' && node.container && !isUp(node),
    );
    if (isPlain || stopped.length === 0) return;
    let now = await monitor.query(this.topology.id);
    const isAwaited = watched.some(({ id }) => id === namedBySentinels(now)?.id);
    if (isAwaited) {
      await operation.proveLock?.();
      this.hasRecords = true;
      await postponeFailover(monitor, now);
    }
    // A failover may have begun before the hold. The longer timeout would keep its leader waiting for frozen replicas.
    const resume = isAwaited ? () => releaseHolds(monitor, now.id, operation) : undefined;
    if (watched.length > 0) now = await afterFailover(monitor, now.id, operation.signal, resume);
    const master = await lastMaster(monitor, now, stops);
    const ids = stopped.map(({ id }) => id);
    if (master) this.#afterStart.push(...(await keepMaster(monitor, now, master, ids, operation)));
    await this.#refuseOverwrite(operation);
    if (!master) return;
    this.#master = master.id;
    const stop = stops.find(({ node }) => node === master.id);
    // Without sentinels, nobody would discard the data of an old master, so that is left to the user.
    const isFollower = ({ id }: NodeSnapshot): boolean =>
      now.shape === 'sentinel'
        ? stop !== undefined || ids.includes(master.id) || watched.some((node) => node.id === id)
        : stop?.complete.includes(id) === true;
    for (const node of stopped.filter((one) => one.id !== master.id && isFollower(one)))
      if (!(await startupOf(monitor, node)).follows)
        this.#afterStart.push(...(await follow(monitor, now, node, master, operation)));
  }

  /** A replica that we could not hold back may have been promoted. The old master would copy its data. */
  async #refuseOverwrite(operation: OperationContext): Promise<void> {
    const { monitor } = this;
    for (const stop of this.stops.filter(({ node }) => this.#isStarting(node))) {
      const { nodes } = await monitor.query(this.topology.id);
      const master = nodes.find(({ id }) => id === stop.node);
      const successor = nodes.find((one) => stop.lagging.includes(one.id) && observedRole(one) === 'master');
      if (!master || !successor) continue;
      // Without the ids to tell, it may have copied a complete replica that was master in between.
      if (hasReached(await readInfo(monitor, successor), stop.position) ?? stop.complete.length > 0) continue;
      const loss = text(
        '{0} has replaced {1} without having received its last writes. They are lost when {1} starts and copies its data.',
        successor.name,
        master.name,
      );
      const next = text(
        'To keep them, copy the data folder out of the container {0} with docker cp first. You can import it into another topology.',
        containerOf(master).name,
      );
      refuseLoss(operation, [loss], next);
      await removeTakeDownRecord(await monitor.connect(), stop);
    }
  }

  /** The replicas that start without the writes of a master that stays down, and has not been replaced. */
  async #toHold({ acceptLoss }: OperationContext): Promise<NodeSnapshot[]> {
    const open = this.stops.filter(
      ({ node, lagging }) => !this.#isStarting(node) && lagging.some((id) => this.#isStarting(id)),
    );
    if (open.length === 0 || acceptLoss || !failsOverByItself(this.topology)) return [];
    const masters = mastersIn(await this.monitor.query(this.topology.id));
    const isMaster = (id: string): boolean => masters.includes(id);
    const ids = open.flatMap(({ complete, lagging }) =>
      [...complete, ...lagging].some(isMaster) ? [] : lagging,
    );
    return this.starting.filter(({ id }) => ids.includes(id));
  }
}
