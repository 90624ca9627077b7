/**
 * Heals a partition so that every acknowledged write is afterwards on the master or in a backup. Masters that are at stake hold
 * back writes from before their backup until they are replicas, or until nobody doubts them any more, however long that takes.
 * The record of the partition goes last, so another heal can take over after any step.
 */

import {
  markPartitionUnfinished,
  type PartitionRecord,
  removePauseRecords,
  stillPaused,
  writePartitionRecord,
} from '../../core/docker/records/partition-records';
import { isLoadingData } from '../../core/model/answers/node-answers';
import { startableNodes } from '../../core/model/capabilities';
import { hasAllWritesOf } from '../../core/model/copies/compare-replies';
import {
  afterChanges,
  Failure,
  isFailure,
  nothingChanged,
  throwIfCancelled,
  warnOf,
} from '../../core/model/failure';
import type { DataLoss } from '../../core/model/losses/data-loss';
import { namesOf } from '../../core/model/node-names';
import { isUp } from '../../core/model/node-presence';
import { NEVER, type OperationContext, refuseLoss } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { render, type Text, text } from '../../core/model/text';
import { hostOf, mastersOf, observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { Provisioner } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { poll } from '../../core/wait';
import { DROP_CLIENTS, REWRITE } from '../failover/failover-plan';
import { explained, type Task } from '../nodes/node-handle';
import { reportingWait } from '../nodes/wait';
import { removeCut, removeRecord } from './cut';
import { lossesOfDemoted } from './demoted-masters';
import { findPartition } from './find-partition';
import { HealBackups, type NodeBackup } from './heal-backups';
import { trustedUntil } from './master-trust';
import { PausedMasters } from './paused-masters';
import { type HealPlan, mastersAtStake, planHeal, replacementOf, type Stake } from './plan-heal';
import { endedMasters, lossesOfEnded } from './restarted-masters';
import {
  afterRestarts,
  holdOutdated,
  recreateRemoved,
  sentinelsToAsk,
  startSentinels,
  startStopped,
  untilWritable,
} from './stopped-nodes';

export interface Healed {
  /** The names of the nodes that were cut off; none if there was no partition. */
  readonly nodes: readonly string[];
  /** The names of the nodes that had stopped meanwhile, and run again. */
  readonly started: readonly string[];
  /** What nodes had before they copied another master. */
  readonly backups: readonly NodeBackup[];
  readonly remarks: readonly Text[];
}

export const NOT_PARTITIONED: Healed = { nodes: [], started: [], backups: [], remarks: [] };

/** An election of sentinels takes up to 10 s, and a cluster keeps a master's FAIL for twice the node timeout. In ms. */
const DECIDED_MS = 60_000;

/** How often masters are paused until no further one is at stake. */
const PAUSE_ATTEMPTS = 3;

/** @throws LossRefused if a node may discard data that cannot be backed up */
export function refuseUnseenLoss({ silent }: HealPlan, operation: OperationContext): void {
  refuseLoss(
    operation,
    silent.map(({ name }) =>
      text('{0} is not responding, so data that it may discard cannot be backed up.', name),
    ),
    nothingChanged(text('Wait until it responds. If it is paused, use {0}.', userAction('unpauseNode'))),
  );
}

/** Gets the losses that only a heal knows of, and its proofs that a replaced master has lost nothing. */
type LossListener = (losses: readonly DataLoss[]) => Promise<void>;

/** @throws LossRefused, Failure, Cancelled; running it again continues */
export async function runHeal(
  monitor: Provisioner,
  topologyId: string,
  operation: OperationContext,
  onLosses?: LossListener,
): Promise<Healed> {
  const engine = await monitor.connect();
  const listed = await monitor.query(topologyId, { relist: true, retry: true });
  const found = await findPartition(monitor, listed);
  if (!found) return NOT_PARTITIONED;
  const { record } = found;
  await operation.proveLock?.();
  if (!found.isRecorded) await writePartitionRecord(engine, listed, record);
  // If that fails, the start at the end says why, once the other nodes are healed.
  await recreateRemoved({ monitor, topology: listed, operation }).catch(
    warnOf(monitor.log, `creating the removed nodes of ${listed.name}`, isFailure),
  );
  const topology = await afterRestarts({ monitor, operation }, topologyId);
  refuseUnseenLoss(planHeal(topology), operation);
  const task = { monitor, topology, operation };
  using paused = new PausedMasters(task, await stillPaused(engine, record));
  try {
    const rest = await new Healing(task, record, paused).run(onLosses);
    const nodes = topology.nodes.filter((node) => record.nodes.some(({ id }) => id === node.id));
    return { nodes: nodes.map(({ name }) => name), ...rest };
  } catch (error) {
    const left = topology.nodes.filter((node) => paused.has(node));
    throw afterChanges(
      explained(text('The partition of {0} could not be healed', topology.name), error),
      left.length > 0
        ? [text('Writes on {0} stay paused until you use {1} again.', namesOf(left), userAction('heal'))]
        : [],
    );
  } finally {
    await monitor.relistAfterwards();
  }
}

const describeBackup = ({ node, backup }: NodeBackup): Text =>
  text('The previous data of {0} is in the backup “{1}”.', node, backup);

class Healing {
  readonly #backups: HealBackups;
  readonly #remarks: Text[] = [];
  /** The ids of the nodes that we have made replicas. */
  readonly #demoted = new Set<string>();
  /** Only a complete partition keeps the other side from making a master discard its data at any moment. */
  #isCutWhole: boolean;

  constructor(
    private readonly task: Task<Provisioner>,
    private readonly record: PartitionRecord,
    private readonly paused: PausedMasters,
  ) {
    const { partition } = task.topology;
    this.#backups = new HealBackups(task, record.since);
    this.#isCutWhole = partition?.nodes.length === record.nodes.length && !partition.isUnfinished;
  }

  async run(onLosses: LossListener | undefined): Promise<Omit<Healed, 'nodes'>> {
    const { monitor, operation, topology: before } = this.task;
    const { topology, stakes } = await this.#secure().catch(async (error: unknown) => {
      if (this.#isCutWhole)
        await this.#undo().catch(warnOf(monitor.log, `resuming the writes of ${before.name}`));
      throw error;
    });
    // From here on, only the end of the pauses lets clients write again, so it cannot be canceled until then.
    await holdOutdated({ ...this.task, topology }, this.record);
    for (const { node, winner, isDecided } of stakes) if (isDecided) await this.#demote(node, winner);
    await removeCut(monitor, before.id, this.record, operation);
    const doubted = await this.#settle();
    const ended = await endedMasters(await monitor.connect(), this.record);
    const started = await this.#startStopped();
    const now = await this.#query();
    await this.#backups.discardNeedless(now, doubted);
    const backups = await this.#backups.list();
    const found = { backups, compared: this.#backups.compared, at: monitor.now() };
    const ofEnded = lossesOfEnded(ended, now, found);
    // A master that has restarted has a new stream, but its backup has the writes of both.
    const ofRunning = [
      ...this.#backups.lossesIn(now),
      ...lossesOfDemoted(this.record, topology, backups, found.at),
    ].filter(({ node }) => !ofEnded.some((one) => one.node === node));
    await onLosses?.([...ofRunning, ...ofEnded]);
    await removeRecord(monitor, before.id, operation);
    const masters = mastersOf(now);
    if (before.shape === 'replication' && masters.length > 1)
      this.#remarks.push(
        text('{0} are still masters. Use {1} to choose one.', namesOf(masters), userAction('repair')),
      );
    // A start names its own backups.
    const unnamed = backups.filter(
      ({ backup }) => !started.some((one) => render(one).includes(`“${backup}”`)),
    );
    return {
      started: startableNodes(before).map(({ name }) => name),
      backups,
      remarks: [...unnamed.map(describeBackup), ...this.#backups.failures, ...started, ...this.#remarks],
    };
  }

  #query(): Promise<TopologySnapshot> {
    return this.task.monitor.query(this.task.topology.id, { retry: true });
  }

  /** Pauses the masters, and backs up what is at stake. */
  async #secure(): Promise<{ topology: TopologySnapshot; stakes: readonly Stake[] }> {
    const { monitor, operation, topology: before } = this.task;
    await this.paused.pause(mastersAtStake(planHeal(before)));
    const sentinels = sentinelsToAsk(before);
    if (sentinels.length > 0) {
      // A sentinel that starts has lost its routes, and may reach both sides.
      this.#isCutWhole = false;
      await markPartitionUnfinished(await monitor.connect(), before.id);
      await startSentinels(this.task, sentinels);
      await afterRestarts(this.task, before.id);
    }
    for (let attempt = 1; attempt <= PAUSE_ATTEMPTS; attempt++) {
      // Only now do the offsets stand still.
      const topology = await this.#query();
      const plan = planHeal(topology);
      refuseUnseenLoss(plan, operation);
      const writable = mastersAtStake(plan).filter((node) => !this.paused.has(node));
      await this.paused.pause(writable);
      if (writable.length > 0) continue;
      for (const { node, winner, needsBackup } of plan.stakes)
        if (needsBackup) await this.#backups.save(topology, node, winner);
      throwIfCancelled(operation.signal);
      return { topology, stakes: plan.stakes };
    }
    throw new Failure(text('The masters changed while their writes were being paused'), {
      next: nothingChanged(text('Try again.')),
      remedies: ['retry'],
    });
  }

  async #undo(): Promise<void> {
    const { monitor, operation, topology } = this.task;
    await operation.proveLock?.();
    await this.#backups.discardAll();
    for (const node of topology.nodes) if (this.paused.has(node)) await this.paused.resume(node);
    await removePauseRecords(await monitor.connect(), topology);
  }

  /** Sentinels would take ten seconds to do it, and minutes for replicas. Cluster nodes do it at once. */
  async #demote(node: NodeSnapshot, winner: NodeSnapshot | undefined): Promise<void> {
    const { operation, topology } = this.task;
    if (!winner || topology.shape !== 'sentinel') return;
    operation.step(text('Making {0} a replica of {1}', node.name, winner.name));
    const connection = await this.#connectionTo(node);
    await operation.proveLock?.();
    await connection.run(['REPLICAOF', hostOf(winner) ?? '', String(winner.port)]);
    this.#demoted.add(node.id);
  }

  async #connectionTo(node: NodeSnapshot): Promise<NodeConnection> {
    return this.paused.has(node) ? this.paused.connectionTo(node) : this.task.monitor.connectionTo(node.id);
  }

  /** Ends every pause, once the nodes reach each other again. @returns the masters that are still doubted */
  async #settle(): Promise<NodeSnapshot[]> {
    const { paused } = this;
    const { operation } = this.task;
    const reconnectedAt = performance.now();
    const pace = { timeoutMs: DECIDED_MS, everyMs: 100, signal: NEVER };
    const look = (): Promise<NodeSnapshot[]> => this.#undecided(reconnectedAt);
    const waiting = text('Waiting for the nodes to agree on their masters');
    const doubted = await reportingWait(operation.step, waiting, () =>
      poll(look, (left) => left.length === 0, pace),
    );
    const losses = doubted.map(({ name }) =>
      text('The nodes do not agree yet on {0}, so it may discard the writes that it accepts.', name),
    );
    refuseLoss(operation, losses, text('{0} shows the cause.', userAction('showStatus')));
    this.#remarks.push(...losses);
    const topology = await this.#query();
    for (const node of topology.nodes.filter(isUp)) {
      // An interrupted heal may have demoted it.
      const wasDemoted =
        topology.shape === 'sentinel' && paused.has(node) && observedRole(node) === 'replica';
      if (wasDemoted || this.#demoted.has(node.id)) {
        const connection = await this.#connectionTo(node);
        // Not earlier, because the file must not get the `bind` of the partition.
        await connection.run(REWRITE);
        // As sentinels do, so that clients ask them for the master again.
        if (paused.has(node)) await connection.run(DROP_CLIENTS);
      }
      if (paused.has(node)) await paused.resume(node);
    }
    return doubted;
  }

  /** The masters that may still be replaced. Demotes those that have been, and resumes those that will not be. */
  async #undecided(reconnectedAt: number): Promise<NodeSnapshot[]> {
    const { monitor, operation, topology: before } = this.task;
    const isOpen = (node: NodeSnapshot): boolean => this.paused.has(node) && !this.#demoted.has(node.id);
    if (!before.nodes.some(isOpen)) return [];
    const topology = await monitor.query(before.id);
    // A node that was a master a moment ago loads only what its new master has sent.
    const masters = topology.nodes.filter(
      (node) => isOpen(node) && isUp(node) && observedRole(node) !== 'replica' && !isLoadingData(node),
    );
    for (const node of masters) {
      const winner = replacementOf(node, topology);
      // Its pause can make the sentinels replace a master that was not at stake.
      if (winner && !hasAllWritesOf(winner, node)) await this.#backups.save(topology, node, winner);
      await this.#demote(node, winner);
      if (winner || !observedRole(node)) continue;
      const connection = this.paused.connectionTo(node);
      const until = await trustedUntil({ monitor, topology, operation }, node, connection, reconnectedAt);
      if (until > 0) await this.paused.resume(node, until);
    }
    return masters.filter(isOpen);
  }

  /** @returns remarks */
  async #startStopped(): Promise<Text[]> {
    const { monitor, operation, topology: before } = this.task;
    if (startableNodes(await this.#query()).length > 0) {
      // A start refuses a topology that is partitioned. This record names no run that is cut off, but leaves something to heal.
      const nodes = this.record.nodes.map((node) => ({ ...node, startedAt: '' }));
      await operation.proveLock?.();
      await writePartitionRecord(await monitor.connect(), before, { ...this.record, nodes, paused: [] });
      await monitor.relist();
    }
    const topology = await this.#query();
    const backedUp = this.#backups.unchangedIn(topology).filter((node) => observedRole(node) === 'replica');
    const task = { monitor, topology, operation };
    const remarks = await startStopped(
      task,
      backedUp.map(({ id }) => id),
    ).catch(async (error: unknown) => {
      throw afterChanges(error, (await this.#backups.list()).map(describeBackup));
    });
    return [...remarks, ...(await untilWritable(task))];
  }
}
