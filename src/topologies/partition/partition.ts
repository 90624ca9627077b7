import type { Application } from '../../core/application';
import type { ActivityEntry } from '../../core/model/activity-entry';
import { countUnreplicatedWrites } from '../../core/model/losses/unreplicated-writes';
import { joinNames } from '../../core/model/node-names';
import { isRunningOrPaused } from '../../core/model/node-presence';
import { isNodeCutOffByPartition } from '../../core/model/observed/partition';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { isReadOnly, readOnlyFailure } from '../../core/model/sources';
import { joinTexts, nameList, type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { describeWriteCount, type WriteCount } from '../../core/model/write-count';
import { selectNode } from '../../core/select-node';
import { readUnreplicatedWrites } from '../backlog/read-unreplicated-writes';
import { awaitAllThenThrow } from '../nodes/wait';
import type { Proposal } from '../proposal';
import { runOperation } from '../run-operation';
import { assertPartitionPossible, cutOffNodes } from './cut-off-nodes';
import { detectPartition } from './find-partition';
import { type HealPlan, mastersAtRisk, type NodeAtRisk, planHeal } from './plan-heal';
import { mastersReplaceableInPartition, planPartition } from './plan-partition';
import { storeDataLosses } from './restarted-masters';
import {
  NOT_PARTITIONED_RESULT,
  type PartitionHealResult,
  refuseLossOnUnresponsiveNodes,
  runPartitionHeal,
} from './run-heal';

export interface PartitionOutcome {
  /** The names of the nodes that are cut off. */
  readonly nodes: readonly string[];
  readonly summary: Text;
}

/**
 * Plans to cut nodes off from the others, while clients still reach all of them.
 * @param selectors names, ids or roles
 * @throws Failure
 */
export function proposePartition(
  app: Application,
  topology: TopologySnapshot,
  selectors: readonly string[],
): Proposal<PartitionOutcome> {
  if (isReadOnly(topology)) throw readOnlyFailure();
  const ids = selectors.map((one) => selectNode(topology, one).id);
  const plan = planPartition(topology, ids);
  const names = joinNames(plan.nodesToCutOff);
  const summary = text('Cut off {0} from the other nodes. Clients still reach both sides.', names);
  const options = {
    progressTitle: text('Cutting off {0}', names),
    // The operation is announced, so that other windows do not take the partition for an interrupted one.
    intendedEffects: {},
    activityEntry: {
      nodes: ids,
      actionsShownAsSteps: [],
      describeOutcome: () => ({ severity: 'warning' as const, what: summary }),
    },
  };
  return {
    title: text('Cut off {0} from the other nodes?', names),
    remarks: [
      text(
        'Clients can still reach both sides. The partition lasts until you use {0}.',
        userActionTitle('heal'),
      ),
      ...mastersReplaceableInPartition(plan).map((node) =>
        text(
          'If the other side promotes a replica to replace {0}, writes to {0} during the partition will be discarded.',
          node.name,
        ),
      ),
    ],
    stepLines: [
      plan.clientBindAddress === undefined
        ? text('Remove the routes from {0} to {1}', names, joinNames(plan.otherNodes))
        : text('Make {0} stop listening on 127.0.0.1, where the other nodes reach it', names),
    ],
    runPreflightChecks: (operation) => assertPartitionPossible({ monitor: app.monitor, operation }, plan),
    run: (operation) =>
      runOperation(app, topology, options, operation, async (innerOperation) => {
        const currentTopology = await app.monitor.queryNodesOrThrow(topology.id, { retry: true });
        await cutOffNodes(
          { monitor: app.monitor, operation: innerOperation },
          planPartition(currentTopology, ids),
        );
        return { nodes: plan.nodesToCutOff.map(({ name }) => name), summary };
      }),
  };
}

export interface HealOutcome extends PartitionHealResult {
  readonly summary: Text;
  /** The entries of the activity about what was lost since the cut, unless they are dismissed. */
  readonly losses: readonly ActivityEntry[];
}

export interface HealProposal extends Proposal<HealOutcome> {
  /** The names of the running nodes that may discard writes, also ones that they accept from now on. */
  readonly nodeNamesAtRisk: readonly string[];
}

/**
 * Plans to end a partition, and to start the nodes that have stopped meanwhile. What a node will discard is backed up first.
 * @throws Failure
 */
export async function proposeHeal(app: Application, listedTopology: TopologySnapshot): Promise<HealProposal> {
  if (isReadOnly(listedTopology)) throw readOnlyFailure();
  const notPartitionedMessage = text('Nothing to do: {0} is not partitioned.', listedTopology.name);
  const detectedPartition = listedTopology.partition
    ? undefined
    : await detectPartition(app.monitor, listedTopology);
  const partition =
    listedTopology.partition ??
    (detectedPartition && {
      cutOffNodeIds: detectedPartition.record.nodes.map(({ id }) => id),
      since: detectedPartition.record.since,
    });
  if (!partition) {
    const run = async (): Promise<HealOutcome> => ({
      ...NOT_PARTITIONED_RESULT,
      summary: notPartitionedMessage,
      losses: [],
    });
    return { title: notPartitionedMessage, remarks: [], stepLines: [], nodeNamesAtRisk: [], run };
  }
  // If it is recorded but not listed, restarts have ended the cut.
  const topology = detectedPartition?.isFullyRecorded ? listedTopology : { ...listedTopology, partition };
  const partitionedNodes = topology.nodes.filter((node) => isNodeCutOffByPartition(topology, node));
  const plan = planHeal(topology);
  const risksNeedingBackup = plan.nodesAtRisk.filter(({ needsBackup }) => needsBackup);
  const countedRisks = await awaitAllThenThrow(
    risksNeedingBackup.map((risk) => countWritesAtRisk(app, topology, risk)),
  );
  const risksToBackUp = countedRisks.filter(({ unreplicatedWrites: writes }) => writes.most !== 0);
  const masters = mastersAtRisk(plan);
  const describeEnd = ({ summary, remarks }: HealOutcome) => ({
    severity: remarks.length > 0 ? ('warning' as const) : ('good' as const),
    what: joinTexts([summary, ...remarks], ' ') ?? summary,
  });
  const options = {
    progressTitle: text('Healing the partition of {0}', topology.name),
    // The operation is announced, so that other windows judge what was discarded only once they know its backup.
    intendedEffects: {},
    isAllowedDuringPartition: true,
    startsNodes: plan.stoppedNodes.length > 0,
    activityEntry: {
      nodes: partition.cutOffNodeIds,
      actionsShownAsSteps: ['start' as const],
      describeOutcome: describeEnd,
    },
  };
  const lineIfAnyNodes = (nodes: readonly NodeSnapshot[], describe: (names: string) => Text): Text[] =>
    nodes.length > 0 ? [describe(joinNames(nodes))] : [];
  return {
    title: text('Heal the partition of {0}?', topology.name),
    remarks: risksToBackUp.map(describeDataAtRisk),
    ...(risksToBackUp.length === 0 && { disruptionSummary: describeHealWithoutLoss(plan, partitionedNodes) }),
    stepLines: [
      ...lineIfAnyNodes(masters, (names) =>
        text('Pause writes on {0} until the nodes agree on their masters', names),
      ),
      ...lineIfAnyNodes(
        risksToBackUp.map(({ node }) => node),
        (names) => text('Back up the data of {0}', names),
      ),
      ...lineIfAnyNodes(partitionedNodes, (names) => text('Reconnect {0} to the other nodes', names)),
      ...lineIfAnyNodes(plan.stoppedNodes, (names) => text('Start {0}', names)),
    ],
    nodeNamesAtRisk: risksNeedingBackup.map(({ node }) => node.name),
    runPreflightChecks: async (operation) => refuseLossOnUnresponsiveNodes(plan, operation),
    run: (operation) =>
      runOperation(app, topology, options, operation, async (innerOperation) => {
        const result = await runPartitionHeal(
          { monitor: app.monitor, operation: innerOperation },
          topology.id,
          (losses) => storeDataLosses(app, topology.id, losses),
        );
        const entries = await app.activity.findLosses(topology.id);
        const losses = entries.filter(({ loss, at }) => loss === 'new' && at >= partition.since);
        const healedMessage = text(
          'Healed the partition: {0} can reach the other nodes again.',
          result.nodes.join(', '),
        );
        const summary =
          result.started.length > 0
            ? text('{0} Started {1}.', healedMessage, nameList(result.started))
            : healedMessage;
        return { ...result, losses, summary: result.nodes.length > 0 ? summary : notPartitionedMessage };
      }),
  };
}

/** What healing does if no node is known to have writes that it would discard. */
function describeHealWithoutLoss(plan: HealPlan, cutOffNodes: readonly NodeSnapshot[]): Text[] {
  const masters = mastersAtRisk(plan);
  return [
    cutOffNodes.length > 0
      ? text('{0} will be reconnected to the other nodes.', joinNames(cutOffNodes))
      : text('No node is cut off anymore. What is left of the partition will be cleaned up.'),
    ...plan.nodesAtRisk.flatMap(({ node, replacingMaster }) =>
      replacingMaster && masters.includes(node)
        ? text(
            '{0} will become a replica of {1}, which has all of its writes so far.',
            node.name,
            replacingMaster.name,
          )
        : [],
    ),
    ...(plan.stoppedNodes.length > 0 ? [text('{0} will be started.', joinNames(plan.stoppedNodes))] : []),
  ];
}

interface NodeAtRiskWithWrites extends NodeAtRisk {
  /** The writes that only this node has. */
  readonly unreplicatedWrites: WriteCount;
}

/** Counting pauses a master's writes for a moment, so it is done only on a master that has been replaced already. */
async function countWritesAtRisk(
  { monitor }: Application,
  topology: TopologySnapshot,
  risk: NodeAtRisk,
): Promise<NodeAtRiskWithWrites> {
  const { node, replacingMaster: winner } = risk;
  const scope = { monitor, topology, operation: { signal: NEVER_ABORTED, reportStep() {} } };
  const count =
    winner && isRunningOrPaused(winner)
      ? countUnreplicatedWrites(await readUnreplicatedWrites(scope, node), winner.id)
      : undefined;
  return {
    ...risk,
    unreplicatedWrites:
      count === undefined ? (node.unreplicatedWrites ?? { least: 0 }) : { least: count, most: count },
  };
}

const describeDataAtRisk = ({
  node,
  replacingMaster: winner,
  unreplicatedWrites: writes,
}: NodeAtRiskWithWrites): Text =>
  winner
    ? text(
        '{0} will copy {1} and discard {2} that only it has. Its data will be backed up first.',
        node.name,
        winner.name,
        describeWriteCount(writes),
      )
    : text(
        'If a failover has already started on the other side, {0} will discard its latest writes. In that case, its data will be backed up.',
        node.name,
      );
