import type { Application } from '../../core/application';
import type { ActivityEntry } from '../../core/model/activity-entry';
import { countUnreplicatedWrites } from '../../core/model/losses/unreplicated-writes';
import { joinNames } from '../../core/model/node-names';
import { hasProcess } from '../../core/model/node-presence';
import { isPartitioned } from '../../core/model/observed/partition';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { isReadOnly, readOnlyFailure } from '../../core/model/sources';
import { joinTexts, nameList, type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import { describeWrites, type WriteCount } from '../../core/model/write-count';
import { selectNode } from '../../core/select-node';
import { readUnreplicatedWrites } from '../backlog/read-own-writes';
import { settleAll } from '../nodes/wait';
import type { Proposal } from '../proposal';
import { runOperation } from '../run-operation';
import { checkPartition, cutOffNodes } from './cut';
import { findPartition } from './find-partition';
import { type DataAtRisk, mastersAtStake, planHeal } from './plan-heal';
import { planPartition, replaceableMasters } from './plan-partition';
import { storeLosses } from './restarted-masters';
import { type HealResult, NOT_PARTITIONED, refuseLossOnUnresponsiveNodes, runHeal } from './run-heal';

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
  const names = joinNames(plan.nodes);
  const summary = text('Cut off {0} from the other nodes. Clients still reach both sides.', names);
  const options = {
    doing: text('Cutting off {0}', names),
    // The operation is announced, so that other windows do not take the partition for an interrupted one.
    effects: {},
    entry: {
      nodes: ids,
      stepActions: [],
      describeOutcome: () => ({ severity: 'warning' as const, what: summary }),
    },
  };
  return {
    title: text('Cut off {0} from the other nodes?', names),
    remarks: [
      text('Clients still reach both sides, until you use {0}.', userAction('heal')),
      ...replaceableMasters(plan).map((node) =>
        text(
          'The other side can replace {0}, which then discards the writes that it accepts meanwhile.',
          node.name,
        ),
      ),
    ],
    lines: [
      plan.bindTo === undefined
        ? text('Remove the routes from {0} to {1}', names, joinNames(plan.others))
        : text('Make {0} stop listening on 127.0.0.1, where the other nodes reach it', names),
    ],
    check: (operation) => checkPartition({ monitor: app.monitor, operation }, plan),
    run: (operation) =>
      runOperation(app, topology, options, operation, async (innerOperation) => {
        const currentTopology = await app.monitor.query(topology.id, { retry: true });
        await cutOffNodes(
          { monitor: app.monitor, operation: innerOperation },
          planPartition(currentTopology, ids),
        );
        return { nodes: plan.nodes.map(({ name }) => name), summary };
      }),
  };
}

export interface HealOutcome extends HealResult {
  readonly summary: Text;
  /** The entries of the activity about what was lost since the cut, unless they are dismissed. */
  readonly losses: readonly ActivityEntry[];
}

export interface HealProposal extends Proposal<HealOutcome> {
  /** The names of the running nodes that may discard writes, also ones that they accept from now on. */
  readonly atStake: readonly string[];
}

/**
 * Plans to end a partition, and to start the nodes that have stopped meanwhile. What a node will discard is backed up first.
 * @throws Failure
 */
export async function proposeHeal(app: Application, listedTopology: TopologySnapshot): Promise<HealProposal> {
  if (isReadOnly(listedTopology)) throw readOnlyFailure();
  const nothingToDo = text('Nothing to do: {0} is not partitioned.', listedTopology.name);
  const detected = listedTopology.partition ? undefined : await findPartition(app.monitor, listedTopology);
  const partition =
    listedTopology.partition ??
    (detected && { nodes: detected.record.nodes.map(({ id }) => id), since: detected.record.since });
  if (!partition) {
    const run = async (): Promise<HealOutcome> => ({ ...NOT_PARTITIONED, summary: nothingToDo, losses: [] });
    return { title: nothingToDo, remarks: [], lines: [], atStake: [], run };
  }
  // If it is recorded but not listed, restarts have ended the cut.
  const topology = detected?.isRecorded ? listedTopology : { ...listedTopology, partition };
  const cutNodes = topology.nodes.filter((node) => isPartitioned(topology, node));
  const plan = planHeal(topology);
  const atStake = plan.stakes.filter(({ needsBackup }) => needsBackup);
  const countedStakes = await settleAll(atStake.map((stake) => countWrites(app, topology, stake)));
  const stakesToBackUp = countedStakes.filter(({ writes }) => writes.most !== 0);
  const masters = mastersAtStake(plan);
  const describeEnd = ({ summary, remarks }: HealOutcome) => ({
    severity: remarks.length > 0 ? ('warning' as const) : ('good' as const),
    what: joinTexts([summary, ...remarks], ' ') ?? summary,
  });
  const options = {
    doing: text('Healing the partition of {0}', topology.name),
    // The operation is announced, so that other windows judge what was discarded only once they know its backup.
    effects: {},
    duringPartition: true,
    startsNodes: plan.stopped.length > 0,
    entry: { nodes: partition.nodes, stepActions: ['start' as const], describeOutcome: describeEnd },
  };
  const lineAbout = (nodes: readonly NodeSnapshot[], describe: (names: string) => Text): Text[] =>
    nodes.length > 0 ? [describe(joinNames(nodes))] : [];
  return {
    title: text('Heal the partition of {0}?', topology.name),
    remarks: stakesToBackUp.map(describeDataAtRisk),
    lines: [
      ...lineAbout(masters, (names) =>
        text('Pause writes on {0} until the nodes agree on their masters', names),
      ),
      ...lineAbout(
        stakesToBackUp.map(({ node }) => node),
        (names) => text('Back up the data of {0}', names),
      ),
      ...lineAbout(cutNodes, (names) => text('Reconnect {0} to the other nodes', names)),
      ...lineAbout(plan.stopped, (names) => text('Start {0}', names)),
    ],
    atStake: atStake.map(({ node }) => node.name),
    check: async (operation) => refuseLossOnUnresponsiveNodes(plan, operation),
    run: (operation) =>
      runOperation(app, topology, options, operation, async (innerOperation) => {
        const result = await runHeal(
          { monitor: app.monitor, operation: innerOperation },
          topology.id,
          (losses) => storeLosses(app, topology.id, losses),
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
        return { ...result, losses, summary: result.nodes.length > 0 ? summary : nothingToDo };
      }),
  };
}

interface CountedDataAtRisk extends DataAtRisk {
  /** The writes that only this node has. */
  readonly writes: WriteCount;
}

/** Counting pauses a master's writes for a moment, so it is done only on a master that has been replaced already. */
async function countWrites(
  { monitor }: Application,
  topology: TopologySnapshot,
  stake: DataAtRisk,
): Promise<CountedDataAtRisk> {
  const { node, winner } = stake;
  const task = { monitor, topology, operation: { signal: NEVER_ABORTED, step() {} } };
  const count =
    winner && hasProcess(winner)
      ? countUnreplicatedWrites(await readUnreplicatedWrites(task, node), winner.id)
      : undefined;
  return {
    ...stake,
    writes: count === undefined ? (node.soleWrites ?? { least: 0 }) : { least: count, most: count },
  };
}

const describeDataAtRisk = ({ node, winner, writes }: CountedDataAtRisk): Text =>
  winner
    ? text(
        '{0} will copy {1}, and discard {2} that only it has. Its data is backed up first.',
        node.name,
        winner.name,
        describeWrites(writes),
      )
    : text(
        'If the other side has begun to replace {0}, it will discard its latest writes. Its data is then kept in a backup.',
        node.name,
      );
