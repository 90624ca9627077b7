/**
 * Heals a partition so that every acknowledged write is afterwards on the master or in a backup. Masters that are at stake hold
 * back writes from before their backup until they are replicas, or until nobody doubts them any more, however long that takes.
 * The record of the partition goes last, so another heal can take over after any step.
 */

import {
  findStillPausedNodes,
  markPartitionUnfinished,
  type PartitionRecord,
  removePauseRecords,
  writePartitionRecord,
} from '../../core/docker/records/partition-records';
import { isLoadingData } from '../../core/model/answers/node-answers';
import { startableNodes } from '../../core/model/capabilities';
import { hasAllWritesOf } from '../../core/model/copies/compare-replies';
import {
  addChangesToFailure,
  Failure,
  isFailure,
  nothingChanged,
  throwIfCancelled,
  warnOnError,
} from '../../core/model/failure';
import type { DataLoss } from '../../core/model/losses/data-loss';
import { joinNames } from '../../core/model/node-names';
import { hasProcess } from '../../core/model/node-presence';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { refuseLoss } from '../../core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { render, type Text, text } from '../../core/model/text';
import { hostOf, mastersOf, observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { Provisioner } from '../../core/monitor/roles';
import type { NodeConnection } from '../../core/redis/connection';
import { poll } from '../../core/wait';
import { DROP_CLIENTS_COMMAND, REWRITE_COMMAND } from '../nodes/commands';
import { wrapServerError } from '../nodes/server-errors';
import type { Task, Work } from '../nodes/task';
import { waitWithProgress } from '../nodes/wait';
import { forgetPartition, removeCut } from './cut';
import { lossesOfDemotedMasters } from './demoted-masters';
import { findPartition } from './find-partition';
import { HealBackups, type NodeBackup } from './heal-backups';
import { readTrustDeadline } from './master-trust';
import { PausedMasters } from './paused-masters';
import { type DataAtRisk, type HealPlan, mastersAtStake, planHeal, replacementOf } from './plan-heal';
import { findExitedMasters, lossesOfExitedMasters } from './restarted-masters';
import {
  holdOutdatedReplicas,
  recreateRemovedNodes,
  sentinelsToStartFirst,
  startSentinels,
  startStoppedNodes,
  waitForRestarts,
  waitUntilWritable,
} from './stopped-nodes';

export interface HealResult {
  /** The names of the nodes that were cut off; none if there was no partition. */
  readonly nodes: readonly string[];
  /** The names of the nodes that had stopped meanwhile, and run again. */
  readonly started: readonly string[];
  /** The backups of the data that nodes had before they copied another master. */
  readonly backups: readonly NodeBackup[];
  readonly remarks: readonly Text[];
}

export const NOT_PARTITIONED: HealResult = { nodes: [], started: [], backups: [], remarks: [] };

/** An election of sentinels takes up to 10 s, and a cluster keeps a master's FAIL for twice the node timeout. */
const AGREEMENT_TIMEOUT_MS = 60_000;

/** How often masters are paused until no further one is at stake. */
const MAX_PAUSE_ATTEMPTS = 3;

/** @throws LossRefused if a node may discard data that cannot be backed up */
export function refuseLossOnUnresponsiveNodes({ unresponsive }: HealPlan, operation: OperationContext): void {
  refuseLoss(
    operation,
    unresponsive.map(({ name }) =>
      text('{0} is not responding, so data that it may discard cannot be backed up.', name),
    ),
    nothingChanged(text('Wait until it responds. If it is paused, use {0}.', userAction('unpauseNode'))),
  );
}

/** Gets the losses that only a heal knows of, and its proofs that a replaced master has lost nothing. */
type LossListener = (losses: readonly DataLoss[]) => Promise<void>;

/** @throws LossRefused, Failure, Cancelled; running it again continues */
export async function runHeal(
  work: Work<Provisioner>,
  topologyId: string,
  onLosses?: LossListener,
): Promise<HealResult> {
  const { monitor, operation } = work;
  const engine = await monitor.connect();
  const listedTopology = await monitor.query(topologyId, { relist: true, retry: true });
  const detected = await findPartition(monitor, listedTopology);
  if (!detected) return NOT_PARTITIONED;
  const { record } = detected;
  await operation.proveLock?.();
  if (!detected.isRecorded) await writePartitionRecord(engine, listedTopology, record);
  // If that fails, the start at the end says why, once the other nodes are healed.
  await recreateRemovedNodes({ ...work, topology: listedTopology }).catch(
    warnOnError(monitor.log, `creating the removed nodes of ${listedTopology.name}`, isFailure),
  );
  const topology = await waitForRestarts(work, topologyId);
  refuseLossOnUnresponsiveNodes(planHeal(topology), operation);
  const task = { monitor, topology, operation };
  using paused = new PausedMasters(task, await findStillPausedNodes(engine, record));
  try {
    const result = await new PartitionHealer(task, record, paused).run(onLosses);
    const nodes = topology.nodes.filter((node) => record.nodes.some(({ id }) => id === node.id));
    return { nodes: nodes.map(({ name }) => name), ...result };
  } catch (error) {
    const stillPausedNodes = topology.nodes.filter((node) => paused.has(node));
    throw addChangesToFailure(
      wrapServerError(text('The partition of {0} could not be healed', topology.name), error),
      stillPausedNodes.length > 0
        ? [
            text(
              'Writes on {0} stay paused until you use {1} again.',
              joinNames(stillPausedNodes),
              userAction('heal'),
            ),
          ]
        : [],
    );
  } finally {
    await monitor.relistAfterOperation();
  }
}

const describeBackup = ({ node, backup }: NodeBackup): Text =>
  text('The previous data of {0} is in the backup “{1}”.', node, backup);

class PartitionHealer {
  readonly #backups: HealBackups;
  readonly #remarks: Text[] = [];
  /** The ids of the nodes that we have made replicas. */
  readonly #demoted = new Set<string>();
  /** Only a complete partition keeps the other side from making a master discard its data at any moment. */
  #isCutIntact: boolean;

  constructor(
    private readonly task: Task<Provisioner>,
    private readonly record: PartitionRecord,
    private readonly paused: PausedMasters,
  ) {
    const { partition } = task.topology;
    this.#backups = new HealBackups(task, record.since);
    this.#isCutIntact = partition?.nodes.length === record.nodes.length && !partition.isUnfinished;
  }

  async run(onLosses: LossListener | undefined): Promise<Omit<HealResult, 'nodes'>> {
    const { monitor, operation, topology: initialTopology } = this.task;
    const { topology, stakes } = await this.#pauseAndBackUp().catch(async (error: unknown) => {
      if (this.#isCutIntact)
        await this.#undo().catch(warnOnError(monitor.log, `resuming the writes of ${initialTopology.name}`));
      throw error;
    });
    // From here on, only the end of the pauses lets clients write again, so it cannot be canceled until then.
    await holdOutdatedReplicas({ ...this.task, topology }, this.record);
    for (const { node, winner, isDecided } of stakes) if (isDecided) await this.#demote(node, winner);
    await removeCut(monitor, initialTopology.id, this.record, operation);
    const disputedMasters = await this.#waitForAgreementAndResume();
    const exitedMasters = await findExitedMasters(await monitor.connect(), this.record);
    const startRemarks = await this.#startStopped();
    const finalTopology = await this.#query();
    await this.#backups.discardNeedless(finalTopology, disputedMasters);
    const backups = await this.#backups.list();
    const evidence = { backups, compared: this.#backups.identicalNodeIds, at: monitor.now() };
    const exitedLosses = lossesOfExitedMasters(exitedMasters, finalTopology, evidence);
    // A master that has restarted has a new stream, but its backup has the writes of both.
    const runningLosses = [
      ...this.#backups.lossesIn(finalTopology),
      ...lossesOfDemotedMasters(this.record, topology, backups, evidence.at),
    ].filter(({ node }) => !exitedLosses.some((one) => one.node === node));
    await onLosses?.([...runningLosses, ...exitedLosses]);
    await forgetPartition(monitor, initialTopology.id, operation);
    const masters = mastersOf(finalTopology);
    if (initialTopology.shape === 'replication' && masters.length > 1)
      this.#remarks.push(
        text('{0} are still masters. Use {1} to choose one.', joinNames(masters), userAction('repair')),
      );
    // A start names its own backups.
    const unmentionedBackups = backups.filter(
      ({ backup }) => !startRemarks.some((one) => render(one).includes(`“${backup}”`)),
    );
    return {
      started: startableNodes(initialTopology).map(({ name }) => name),
      backups,
      remarks: [
        ...unmentionedBackups.map(describeBackup),
        ...this.#backups.failures,
        ...startRemarks,
        ...this.#remarks,
      ],
    };
  }

  #query(): Promise<TopologySnapshot> {
    return this.task.monitor.query(this.task.topology.id, { retry: true });
  }

  async #pauseAndBackUp(): Promise<{ topology: TopologySnapshot; stakes: readonly DataAtRisk[] }> {
    const { monitor, operation, topology: initialTopology } = this.task;
    await this.paused.pause(mastersAtStake(planHeal(initialTopology)));
    const sentinels = sentinelsToStartFirst(initialTopology);
    if (sentinels.length > 0) {
      // A sentinel that starts has lost its routes, and may reach both sides.
      this.#isCutIntact = false;
      await markPartitionUnfinished(await monitor.connect(), initialTopology.id);
      await startSentinels(this.task, sentinels);
      await waitForRestarts(this.task, initialTopology.id);
    }
    for (let attempt = 1; attempt <= MAX_PAUSE_ATTEMPTS; attempt++) {
      // Only now do the offsets stand still.
      const topology = await this.#query();
      const plan = planHeal(topology);
      refuseLossOnUnresponsiveNodes(plan, operation);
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

  /** Sentinels would take ten seconds to demote a master, and minutes for replicas. Cluster nodes do it at once. */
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

  /** Ends every pause, once the nodes reach each other again. @returns the masters whose role is still disputed */
  async #waitForAgreementAndResume(): Promise<NodeSnapshot[]> {
    const { paused } = this;
    const { operation } = this.task;
    const reconnectedAt = performance.now();
    const pollOptions = { timeoutMs: AGREEMENT_TIMEOUT_MS, everyMs: 100, signal: NEVER_ABORTED };
    const check = (): Promise<NodeSnapshot[]> => this.#resolveMasters(reconnectedAt);
    const stepText = text('Waiting for the nodes to agree on their masters');
    const disputedMasters = await waitWithProgress(operation.step, stepText, () =>
      poll(check, (remaining) => remaining.length === 0, pollOptions),
    );
    const losses = disputedMasters.map(({ name }) =>
      text('The nodes do not agree yet on {0}, so it may discard the writes that it accepts.', name),
    );
    refuseLoss(operation, losses, text('{0} shows the cause.', userAction('showStatus')));
    this.#remarks.push(...losses);
    const topology = await this.#query();
    for (const node of topology.nodes.filter(hasProcess)) {
      // An interrupted heal may have demoted it.
      const wasDemoted =
        topology.shape === 'sentinel' && paused.has(node) && observedRole(node) === 'replica';
      if (wasDemoted || this.#demoted.has(node.id)) {
        const connection = await this.#connectionTo(node);
        // Not earlier, because the file must not get the `bind` of the partition.
        await connection.run(REWRITE_COMMAND);
        // As sentinels do, so that clients ask them for the master again.
        if (paused.has(node)) await connection.run(DROP_CLIENTS_COMMAND);
      }
      if (paused.has(node)) await paused.resume(node);
    }
    return disputedMasters;
  }

  /** The masters that may still be replaced. Demotes those that have been, and resumes those that will not be. */
  async #resolveMasters(reconnectedAt: number): Promise<NodeSnapshot[]> {
    const { monitor, operation, topology: initialTopology } = this.task;
    const isUndecided = (node: NodeSnapshot): boolean => this.paused.has(node) && !this.#demoted.has(node.id);
    if (!initialTopology.nodes.some(isUndecided)) return [];
    const topology = await monitor.query(initialTopology.id);
    // A node that was a master a moment ago loads only what its new master has sent.
    const masters = topology.nodes.filter(
      (node) =>
        isUndecided(node) && hasProcess(node) && observedRole(node) !== 'replica' && !isLoadingData(node),
    );
    for (const node of masters) {
      const winner = replacementOf(node, topology);
      // Its pause can make the sentinels replace a master that was not at stake.
      if (winner && !hasAllWritesOf(winner, node)) await this.#backups.save(topology, node, winner);
      await this.#demote(node, winner);
      if (winner || !observedRole(node)) continue;
      const connection = this.paused.connectionTo(node);
      const trustDeadline = await readTrustDeadline(
        { monitor, topology, operation },
        node,
        connection,
        reconnectedAt,
      );
      if (trustDeadline > 0) await this.paused.resume(node, trustDeadline);
    }
    return masters.filter(isUndecided);
  }

  /** @returns remarks */
  async #startStopped(): Promise<Text[]> {
    const { monitor, operation, topology: initialTopology } = this.task;
    if (startableNodes(await this.#query()).length > 0) {
      // A start refuses a topology that is partitioned. This record names no run that is cut off, but leaves something to heal.
      const nodes = this.record.nodes.map((node) => ({ ...node, startedAt: '' }));
      await operation.proveLock?.();
      await writePartitionRecord(await monitor.connect(), initialTopology, {
        ...this.record,
        nodes,
        paused: [],
      });
      await monitor.relist();
    }
    const topology = await this.#query();
    const backedUp = this.#backups.unchangedIn(topology).filter((node) => observedRole(node) === 'replica');
    const task = { monitor, topology, operation };
    const remarks = await startStoppedNodes(
      task,
      backedUp.map(({ id }) => id),
    ).catch(async (error: unknown) => {
      throw addChangesToFailure(error, (await this.#backups.list()).map(describeBackup));
    });
    return [...remarks, ...(await waitUntilWritable(task))];
  }
}
