import { inspectContainer } from '../../core/docker/containers/containers';
import { warnOf } from '../../core/model/failure';
import { isPresent, isUp } from '../../core/model/node-presence';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { containerOf, dataNodes, observedRole, sentinelNodes, viewsOf } from '../../core/model/topology';
import { rest } from '../../core/wait';
import { isNeverElected } from '../failover/plan-failover';
import { isServerTrouble, type Task } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { afterFailover, outlastsHold } from './elections';
import { holdReplica, NOTICED_MS, postponeFailover } from './holds';
import { awaitReconnection, releaseHolds } from './release-holds';
import { detectionMs, namedBySentinels } from './succession';

/** How long a master takes to start and be heard by the sentinels. In ms. */
const START_MS = 5000;

/** How long sentinels take to agree that a master is down, and to begin an election. In ms. */
const AGREED_MS = 2500;

/** Sees to it that a master returns either as the one that the sentinels wait for, or after they have replaced it. */
export class SentinelGuard {
  /** Ids of the replicas that it has held back, because the sentinels could not be told to wait. */
  heldReplicas: readonly string[] = [];
  hasHolds = false;
  /** Whether any node comes back beside live sentinels, or is one that wakes up. */
  readonly isWatched: boolean;
  /** The data nodes that come back beside live sentinels. */
  readonly #starting: readonly NodeSnapshot[];

  /** @param nodeIds the nodes that start; none if the sentinels are to be left alone */
  constructor(
    private readonly task: Task,
    nodeIds: readonly string[],
  ) {
    this.isWatched = nodeIds.length > 0 && sentinelNodes(task.topology).some(isUp);
    this.#starting = dataNodes(task.topology).filter(
      (node) => this.isWatched && nodeIds.includes(node.id) && !isPresent(node),
    );
  }

  /** Those of these nodes that are data nodes, and come back beside live sentinels. */
  startingAmong(nodeIds: readonly string[]): NodeSnapshot[] {
    return this.#starting.filter(({ id }) => nodeIds.includes(id));
  }

  /** The starting node that the sentinels still take for their master, if a running node could replace it. @throws Failure */
  async awaited(): Promise<NodeSnapshot | undefined> {
    const { monitor, topology } = this.task;
    if (this.#starting.length === 0 || !dataNodes(topology).some(isPresent)) return undefined;
    return this.#namedIn(await monitor.query(topology.id));
  }

  /** Prevents a failover, or lets it finish. Without the lock, it can only do the latter. @throws Failure, Cancelled */
  async beforePlan(): Promise<void> {
    const { monitor, topology, operation } = this.task;
    if (this.#starting.length === 0 || !dataNodes(topology).some(isPresent)) return;
    const before = await monitor.query(topology.id);
    const master = this.#namedIn(before);
    if (master && operation.withLock) await this.#untilNoticed(master, before);
    if (!master || operation.withLock) return void (await afterFailover(this.task));
    await operation.proveLock?.();
    this.hasHolds = true;
    const isPostponed = await postponeFailover(monitor, before);
    // A failover may have begun before the hold. The longer timeout would keep its leader waiting for frozen replicas.
    const resume = () => releaseHolds(this.task, topology.id, { complete: this.heldReplicas });
    const now = await afterFailover(this.task, resume);
    if (!this.#namedIn(now) || (isPostponed && !outlastsHold(before))) return;
    const replicas = now.nodes.filter((node) => observedRole(node) === 'replica' && !isNeverElected(node));
    if (replicas.length === 0) return;
    this.heldReplicas = replicas.map((node) => node.id);
    await operation.proveLock?.();
    await settleAll(replicas.map((node) => holdReplica(monitor, now, node)));
    await rest(NOTICED_MS, operation.signal);
    await afterFailover(this.task, resume);
  }

  /**
   * Waits until the sentinels have heard from their master, if it is among these nodes. Until then they would promote the next
   * replica that starts, or find the next container at the master's previous address.
   * @throws Failure
   */
  async afterStart(nodeIds: readonly string[]): Promise<void> {
    const { monitor, topology } = this.task;
    if (dataNodes(topology).length < 2 || this.startingAmong(nodeIds).length === 0) return;
    const now = await monitor.query(topology.id);
    const master = this.#namedIn(now);
    if (!master || !nodeIds.includes(master.id) || (await monitor.postMortem(master)) !== undefined) return;
    await settleAll(
      now.nodes.map(async (node) => {
        const [view] = viewsOf(node);
        if (!view) return;
        const unasked = warnOf(monitor.log, node.name, isServerTrouble);
        await awaitReconnection(this.task, node, view.masterName).catch(unasked);
      }),
    );
  }

  /** If the sentinels are about to give up on their master, this waits until they have. */
  async #untilNoticed(master: NodeSnapshot, now: TopologySnapshot): Promise<void> {
    const { monitor, operation } = this.task;
    const engine = await monitor.connect();
    const { State } = await inspectContainer(engine, containerOf(master).id);
    const leftMs = engine.onOurClock(Date.parse(State.FinishedAt)) + (detectionMs(now) ?? 0) - Date.now();
    if (leftMs > START_MS || leftMs < -AGREED_MS) return;
    operation.step(text('Waiting for the sentinels to finish their failover'));
    await rest(leftMs + AGREED_MS, operation.signal);
  }

  #namedIn(now: TopologySnapshot): NodeSnapshot | undefined {
    const named = namedBySentinels(now);
    return this.#starting.some(({ id }) => id === named?.id) ? named : undefined;
  }
}
