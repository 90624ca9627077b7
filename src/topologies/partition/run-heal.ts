/**
 * Heals a partition so that every acknowledged write is afterwards on the master or in a backup. Masters that may be
 * replaced hold back writes from before their backup until they are replicas, or until no node disputes their role,
 * however long that takes. The record of the partition is removed last, so another heal can take over after any step.
 */

import {
  findStillWritePausedNodes,
  markPartitionUnfinished,
  type PartitionRecord,
  removeWritePauseRecords,
  writePartitionRecord,
} from '../../core/docker/records/partition-records';
import { startableNodes } from '../../core/model/capabilities';
import { hasAllWritesOf } from '../../core/model/copies/compare-replies';
import {
  addChangesToFailure,
  Failure,
  isFailure,
  throwIfCancelled,
  warnOnError,
  withNothingChanged,
} from '../../core/model/failure';
import type { DataLoss } from '../../core/model/losses/data-loss';
import { joinNames } from '../../core/model/node-names';
import { isRunningOrPaused } from '../../core/model/node-presence';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { isLoadingData } from '../../core/model/poll-results/poll-results';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { render, type Text, text } from '../../core/model/text';
import { hostOf, mastersOf, observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import { poll } from '../../core/wait';
import { CONFIG_REWRITE_COMMAND, KILL_NORMAL_CLIENTS_COMMAND } from '../nodes/commands';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import { wrapServerError } from '../nodes/server-errors';
import { waitWithProgress } from '../nodes/wait';
import { clearPartitionRecord, reconnectCutOffNodes } from './cut-off-nodes';
import { lossesOfDemotedMasters } from './demoted-masters';
import { detectPartition } from './find-partition';
import { type NodeBackup, PartitionHealBackups } from './heal-backups';
import { WritePausedMasters } from './paused-masters';
import { findReplacingMaster, type HealPlan, mastersAtRisk, type NodeAtRisk, planHeal } from './plan-heal';
import { findExitedMasters, lossesOfExitedMasters } from './restarted-masters';
import { readSafeResumeDeadline } from './safe-resume';
import {
  blockOutdatedReplicaPromotion,
  recreateRemovedNodes,
  sentinelsToStartFirst,
  startSentinels,
  startStoppedNodes,
  waitForRestartingNodes,
  waitUntilWritable,
} from './stopped-nodes';

export interface PartitionHealResult {
  /** The names of the nodes that were cut off; none if there was no partition. */
  readonly nodes: readonly string[];
  /** The names of the nodes that had stopped meanwhile, and run again. */
  readonly started: readonly string[];
  /** The backups of the data that nodes had before they copied another master. */
  readonly backups: readonly NodeBackup[];
  readonly remarks: readonly Text[];
}

export const NOT_PARTITIONED_RESULT: PartitionHealResult = {
  nodes: [],
  started: [],
  backups: [],
  remarks: [],
};

/** An election of sentinels takes up to 10 s, and a cluster keeps a master's FAIL for twice the node timeout. */
const AGREEMENT_TIMEOUT_MS = 60_000;

/** How often masters are paused until no further one is at stake. */
const MAX_PAUSE_ATTEMPTS = 3;

/** @throws LossNotAcceptedFailure if a node may discard data that cannot be backed up */
export function refuseLossOnUnresponsiveNodes(
  { unresponsiveNodes: unresponsive }: HealPlan,
  operation: OperationContext,
): void {
  assertLossAccepted(
    operation,
    unresponsive.map(({ name }) =>
      text('{0} is not responding, so data that it may discard cannot be backed up.', name),
    ),
    withNothingChanged(
      text('Wait until it responds. If it is paused, use {0}.', userActionTitle('unpauseNode')),
    ),
  );
}

/** Gets the losses that only a heal knows of, and its proofs that a replaced master has lost nothing. */
type LossListener = (losses: readonly DataLoss[]) => Promise<void>;

/** @throws LossNotAcceptedFailure, Failure, Cancelled; running it again continues */
export async function runPartitionHeal(
  scope: OperationScope<NodeProvisioner>,
  topologyId: string,
  onLosses?: LossListener,
): Promise<PartitionHealResult> {
  const { monitor, operation } = scope;
  const engine = await monitor.connect();
  const listedTopology = await monitor.queryNodesOrThrow(topologyId, { relist: true, retry: true });
  const detectedPartition = await detectPartition(monitor, listedTopology);
  if (!detectedPartition) return NOT_PARTITIONED_RESULT;
  const { record } = detectedPartition;
  await operation.assertLockHeld?.();
  if (!detectedPartition.isFullyRecorded) await writePartitionRecord(engine, listedTopology, record);
  // If that fails, the start at the end says why, once the other nodes are healed.
  await recreateRemovedNodes({ ...scope, topology: listedTopology }).catch(
    warnOnError(monitor.log, `creating the removed nodes of ${listedTopology.name}`, isFailure),
  );
  const topology = await waitForRestartingNodes(scope, topologyId);
  refuseLossOnUnresponsiveNodes(planHeal(topology), operation);
  const topologyScope = { monitor, topology, operation };
  using pausedMasters = new WritePausedMasters(
    topologyScope,
    await findStillWritePausedNodes(engine, record),
  );
  try {
    const result = await new PartitionHealer(topologyScope, record, pausedMasters).run(onLosses);
    const nodes = topology.nodes.filter((node) => record.nodes.some(({ id }) => id === node.id));
    return { nodes: nodes.map(({ name }) => name), ...result };
  } catch (error) {
    const stillPausedNodes = topology.nodes.filter((node) => pausedMasters.has(node));
    throw addChangesToFailure(
      wrapServerError(text('The partition of {0} could not be healed', topology.name), error),
      stillPausedNodes.length > 0
        ? [
            text(
              'Writes on {0} stay paused until you use {1} again.',
              joinNames(stillPausedNodes),
              userActionTitle('heal'),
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
  readonly #backups: PartitionHealBackups;
  readonly #remarks: Text[] = [];
  /** The ids of the nodes that we have made replicas. */
  readonly #demotedIds = new Set<string>();
  /** Only a complete partition keeps the other side from making a master discard its data at any moment. */
  #isPartitionIntact: boolean;

  constructor(
    private readonly topologyScope: TopologyOperationScope<NodeProvisioner>,
    private readonly record: PartitionRecord,
    private readonly pausedMasters: WritePausedMasters,
  ) {
    const { partition } = topologyScope.topology;
    this.#backups = new PartitionHealBackups(topologyScope, record.since);
    this.#isPartitionIntact =
      partition?.cutOffNodeIds.length === record.nodes.length && !partition.isUnfinished;
  }

  async run(onLosses: LossListener | undefined): Promise<Omit<PartitionHealResult, 'nodes'>> {
    const { monitor, operation, topology: initialTopology } = this.topologyScope;
    const { topology, dataAtRisk } = await this.#pauseAndBackUp().catch(async (error: unknown) => {
      if (this.#isPartitionIntact)
        await this.#undoPausesAndBackups().catch(
          warnOnError(monitor.log, `resuming the writes of ${initialTopology.name}`),
        );
      throw error;
    });
    // From here on, only the end of the pauses lets clients write again, so it cannot be canceled until then.
    await blockOutdatedReplicaPromotion({ ...this.topologyScope, topology }, this.record);
    for (const { node, replacingMaster: successor, isSuccessorFinal: isDecided } of dataAtRisk)
      if (isDecided) await this.#demote(node, successor);
    await reconnectCutOffNodes(monitor, initialTopology.id, this.record, operation);
    const disputedMasters = await this.#waitForAgreementAndResume();
    const exitedMasters = await findExitedMasters(await monitor.connect(), this.record);
    const startRemarks = await this.#startStoppedNodes();
    const finalTopology = await this.#query();
    await this.#backups.discardUnneededBackups(finalTopology, disputedMasters);
    const backups = await this.#backups.list();
    const evidence = { backups, identicalNodeIds: this.#backups.identicalNodeIds, at: monitor.now() };
    const exitedLosses = lossesOfExitedMasters(exitedMasters, finalTopology, evidence);
    // A master that has restarted has a new stream, but its backup has the writes of both.
    const runningLosses = [
      ...this.#backups.lossesIn(finalTopology),
      ...lossesOfDemotedMasters(this.record, topology, backups, evidence.at),
    ].filter(({ node }) => !exitedLosses.some((one) => one.node === node));
    await onLosses?.([...runningLosses, ...exitedLosses]);
    await clearPartitionRecord(monitor, initialTopology.id, operation);
    const masters = mastersOf(finalTopology);
    if (initialTopology.shape === 'replication' && masters.length > 1)
      this.#remarks.push(
        text('{0} are still masters. Use {1} to choose one.', joinNames(masters), userActionTitle('repair')),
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
        ...this.#backups.failureRemarks,
        ...startRemarks,
        ...this.#remarks,
      ],
    };
  }

  #query(): Promise<TopologySnapshot> {
    return this.topologyScope.monitor.queryNodesOrThrow(this.topologyScope.topology.id, { retry: true });
  }

  async #pauseAndBackUp(): Promise<{ topology: TopologySnapshot; dataAtRisk: readonly NodeAtRisk[] }> {
    const { monitor, operation, topology: initialTopology } = this.topologyScope;
    await this.pausedMasters.pause(mastersAtRisk(planHeal(initialTopology)));
    const sentinels = sentinelsToStartFirst(initialTopology);
    if (sentinels.length > 0) {
      // A sentinel that starts has lost its routes, and may reach both sides.
      this.#isPartitionIntact = false;
      await markPartitionUnfinished(await monitor.connect(), initialTopology.id);
      await startSentinels(this.topologyScope, sentinels);
      await waitForRestartingNodes(this.topologyScope, initialTopology.id);
    }
    for (let attempt = 1; attempt <= MAX_PAUSE_ATTEMPTS; attempt++) {
      // Only now do the offsets stand still.
      const topology = await this.#query();
      const plan = planHeal(topology);
      refuseLossOnUnresponsiveNodes(plan, operation);
      const unpausedMasters = mastersAtRisk(plan).filter((node) => !this.pausedMasters.has(node));
      await this.pausedMasters.pause(unpausedMasters);
      if (unpausedMasters.length > 0) continue;
      for (const { node, replacingMaster: successor, needsBackup } of plan.nodesAtRisk)
        if (needsBackup) await this.#backups.backUpIfNeeded(topology, node, successor);
      throwIfCancelled(operation.signal);
      return { topology, dataAtRisk: plan.nodesAtRisk };
    }
    throw new Failure(text('The masters changed while their writes were being paused'), {
      next: withNothingChanged(text('Try again.')),
      remedies: ['retry'],
    });
  }

  async #undoPausesAndBackups(): Promise<void> {
    const { monitor, operation, topology } = this.topologyScope;
    await operation.assertLockHeld?.();
    await this.#backups.discardAll();
    for (const node of topology.nodes)
      if (this.pausedMasters.has(node)) await this.pausedMasters.resume(node);
    await removeWritePauseRecords(await monitor.connect(), topology);
  }

  /** Sentinels would take ten seconds to demote a master, and minutes for replicas. Cluster nodes do it at once. */
  async #demote(node: NodeSnapshot, successor: NodeSnapshot | undefined): Promise<void> {
    const { operation, topology } = this.topologyScope;
    if (!successor || topology.shape !== 'sentinel') return;
    operation.reportStep(text('Making {0} a replica of {1}', node.name, successor.name));
    const connection = await this.#connectionTo(node);
    await operation.assertLockHeld?.();
    await connection.run(['REPLICAOF', hostOf(successor) ?? '', String(successor.port)]);
    this.#demotedIds.add(node.id);
  }

  async #connectionTo(node: NodeSnapshot): Promise<NodeConnection> {
    return this.pausedMasters.has(node)
      ? this.pausedMasters.connectionTo(node)
      : this.topologyScope.monitor.connectionTo(node.id);
  }

  /** Ends every pause, once the nodes reach each other again. @returns the masters whose role is still disputed */
  async #waitForAgreementAndResume(): Promise<NodeSnapshot[]> {
    const { pausedMasters } = this;
    const { operation } = this.topologyScope;
    const reconnectedAt = performance.now();
    const pollOptions = { timeoutMs: AGREEMENT_TIMEOUT_MS, intervalMs: 100, signal: NEVER_ABORTED };
    const check = (): Promise<NodeSnapshot[]> => this.#demoteOrResumeMasters(reconnectedAt);
    const stepText = text('Waiting for the nodes to agree on their masters');
    const disputedMasters = await waitWithProgress(operation.reportStep, stepText, () =>
      poll(check, (remaining) => remaining.length === 0, pollOptions),
    );
    const losses = disputedMasters.map(({ name }) =>
      text('The nodes do not agree yet on {0}, so it may discard the writes that it accepts.', name),
    );
    assertLossAccepted(operation, losses, text('{0} shows the cause.', userActionTitle('showStatus')));
    this.#remarks.push(...losses);
    const topology = await this.#query();
    for (const node of topology.nodes.filter(isRunningOrPaused)) {
      // An interrupted heal may have demoted it.
      const wasDemoted =
        topology.shape === 'sentinel' && pausedMasters.has(node) && observedRole(node) === 'replica';
      if (wasDemoted || this.#demotedIds.has(node.id)) {
        const connection = await this.#connectionTo(node);
        // Not earlier, because the file must not get the `bind` of the partition.
        await connection.run(CONFIG_REWRITE_COMMAND);
        // As sentinels do, so that clients ask them for the master again.
        if (pausedMasters.has(node)) await connection.run(KILL_NORMAL_CLIENTS_COMMAND);
      }
      if (pausedMasters.has(node)) await pausedMasters.resume(node);
    }
    return disputedMasters;
  }

  /** The masters that may still be replaced. Demotes those that have been, and resumes those that will not be. */
  async #demoteOrResumeMasters(reconnectedAt: number): Promise<NodeSnapshot[]> {
    const { monitor, operation, topology: initialTopology } = this.topologyScope;
    const isUndecided = (node: NodeSnapshot): boolean =>
      this.pausedMasters.has(node) && !this.#demotedIds.has(node.id);
    if (!initialTopology.nodes.some(isUndecided)) return [];
    const topology = await monitor.queryNodesOrThrow(initialTopology.id);
    // A node that was a master a moment ago loads only what its new master has sent.
    const masters = topology.nodes.filter(
      (node) =>
        isUndecided(node) &&
        isRunningOrPaused(node) &&
        observedRole(node) !== 'replica' &&
        !isLoadingData(node),
    );
    for (const node of masters) {
      const successor = findReplacingMaster(node, topology);
      // Its pause can make the sentinels replace a master that was not at stake.
      if (successor && !hasAllWritesOf(successor, node))
        await this.#backups.backUpIfNeeded(topology, node, successor);
      await this.#demote(node, successor);
      if (successor || !observedRole(node)) continue;
      const connection = this.pausedMasters.connectionTo(node);
      const resumeDeadline = await readSafeResumeDeadline(
        { monitor, topology, operation },
        node,
        connection,
        reconnectedAt,
      );
      if (resumeDeadline > 0) await this.pausedMasters.resume(node, resumeDeadline);
    }
    return masters.filter(isUndecided);
  }

  /** @returns remarks */
  async #startStoppedNodes(): Promise<Text[]> {
    const { monitor, operation, topology: initialTopology } = this.topologyScope;
    if (startableNodes(await this.#query()).length > 0) {
      // A start refuses a topology that is partitioned. This record names no run that is cut off, but leaves something to heal.
      const nodes = this.record.nodes.map((node) => ({ ...node, startedAt: '' }));
      await operation.assertLockHeld?.();
      await writePartitionRecord(await monitor.connect(), initialTopology, {
        ...this.record,
        nodes,
        paused: [],
      });
      await monitor.relistTopologies();
    }
    const topology = await this.#query();
    const backedUpReplicas = this.#backups
      .nodesUnchangedSinceBackup(topology)
      .filter((node) => observedRole(node) === 'replica');
    const topologyScope = { monitor, topology, operation };
    const remarks = await startStoppedNodes(
      topologyScope,
      backedUpReplicas.map(({ id }) => id),
    ).catch(async (error: unknown) => {
      throw addChangesToFailure(error, (await this.#backups.list()).map(describeBackup));
    });
    return [...remarks, ...(await waitUntilWritable(topologyScope))];
  }
}
