import type { TimelineEntry } from '../../core/activity/entry';
import type { Application } from '../../core/application';
import { describeWrites, type WriteCount } from '../../core/model/format';
import { countOwnWrites } from '../../core/model/losses/own-writes';
import { namesOf } from '../../core/model/node-names';
import { isUp } from '../../core/model/node-presence';
import { isPartitioned } from '../../core/model/observed/partition';
import { NEVER } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { isReadOnly, readOnlyFailure } from '../../core/model/sources';
import { joinTexts, nameList, type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import { selectNode } from '../../core/select-node';
import { readOwnWrites } from '../lost-writes/read-own-writes';
import { settleAll } from '../nodes/wait';
import type { Proposal } from '../proposal';
import { runOperation } from '../run-operation';
import { checkPartition, cutOff } from './cut';
import { findPartition } from './find-partition';
import { mastersAtStake, planHeal, type Stake } from './plan-heal';
import { planPartition, replaceableMasters } from './plan-partition';
import { enterLosses } from './restarted-masters';
import { type Healed, NOT_PARTITIONED, refuseUnseenLoss, runHeal } from './run-heal';

export interface Partitioned {
  /** The names of the nodes that are cut off. */
  readonly nodes: readonly string[];
  readonly summary: Text;
}

/**
 * Plans to cut nodes off from the others, while clients still reach all of them.
 * @param wanted names, ids or roles
 * @throws Failure
 */
export function proposePartition(
  app: Application,
  topology: TopologySnapshot,
  wanted: readonly string[],
): Proposal<Partitioned> {
  if (isReadOnly(topology)) throw readOnlyFailure();
  const ids = wanted.map((one) => selectNode(topology, one).id);
  const plan = planPartition(topology, ids);
  const names = namesOf(plan.nodes);
  const summary = text('Cut off {0} from the other nodes. Clients still reach both sides.', names);
  const shown = {
    doing: text('Cutting off {0}', names),
    // Announced, so that other windows do not take it for an interrupted one.
    effects: {},
    entry: { nodes: ids, gathers: [], ended: () => ({ severity: 'warning' as const, what: summary }) },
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
        ? text('Remove the routes from {0} to {1}', names, namesOf(plan.others))
        : text('Make {0} stop listening on 127.0.0.1, where the other nodes reach it', names),
    ],
    check: (operation) => checkPartition(app.monitor, plan, operation),
    run: (operation) =>
      runOperation(app, topology, shown, operation, async (own) => {
        const now = await app.monitor.query(topology.id, { retry: true });
        await cutOff({ monitor: app.monitor, operation: own }, planPartition(now, ids));
        return { nodes: plan.nodes.map(({ name }) => name), summary };
      }),
  };
}

export interface HealOutcome extends Healed {
  readonly summary: Text;
  /** The entries of the activity about what was lost since the cut, unless they are dismissed. */
  readonly losses: readonly TimelineEntry[];
}

export interface HealProposal extends Proposal<HealOutcome> {
  /** The names of the running nodes that may discard writes, also ones that they accept from now on. */
  readonly atStake: readonly string[];
}

/**
 * Plans to end a partition, and to start the nodes that have stopped meanwhile. What a node will discard is backed up first.
 * @throws Failure
 */
export async function proposeHeal(app: Application, listed: TopologySnapshot): Promise<HealProposal> {
  if (isReadOnly(listed)) throw readOnlyFailure();
  const nothing = text('Nothing to do: {0} is not partitioned.', listed.name);
  const found = listed.partition ? undefined : await findPartition(app.monitor, listed);
  const partition =
    listed.partition ??
    (found && { nodes: found.record.nodes.map(({ id }) => id), since: found.record.since });
  if (!partition) {
    const run = async (): Promise<HealOutcome> => ({ ...NOT_PARTITIONED, summary: nothing, losses: [] });
    return { title: nothing, remarks: [], lines: [], atStake: [], run };
  }
  // If it is recorded but not listed, restarts have ended the cut.
  const topology = found?.isRecorded ? listed : { ...listed, partition };
  const cut = topology.nodes.filter((node) => isPartitioned(topology, node));
  const plan = planHeal(topology);
  const atStake = plan.stakes.filter(({ needsBackup }) => needsBackup);
  const counted = await settleAll(atStake.map((stake) => countWrites(app, topology, stake)));
  const saved = counted.filter(({ writes }) => writes.most !== 0);
  const masters = mastersAtStake(plan);
  const ended = ({ summary, remarks }: HealOutcome) => ({
    severity: remarks.length > 0 ? ('warning' as const) : ('good' as const),
    what: joinTexts([summary, ...remarks], ' ') ?? summary,
  });
  const shown = {
    doing: text('Healing the partition of {0}', topology.name),
    // Announced, so that other windows judge what was discarded only once they know its backup.
    effects: {},
    duringPartition: true,
    startsNodes: plan.stopped.length > 0,
    entry: { nodes: partition.nodes, gathers: ['start' as const], ended },
  };
  const about = (nodes: readonly NodeSnapshot[], line: (names: string) => Text): Text[] =>
    nodes.length > 0 ? [line(namesOf(nodes))] : [];
  return {
    title: text('Heal the partition of {0}?', topology.name),
    remarks: saved.map(describeStake),
    lines: [
      ...about(masters, (names) => text('Pause writes on {0} until the nodes agree on their masters', names)),
      ...about(
        saved.map(({ node }) => node),
        (names) => text('Back up the data of {0}', names),
      ),
      ...about(cut, (names) => text('Reconnect {0} to the other nodes', names)),
      ...about(plan.stopped, (names) => text('Start {0}', names)),
    ],
    atStake: atStake.map(({ node }) => node.name),
    check: async (operation) => refuseUnseenLoss(plan, operation),
    run: (operation) =>
      runOperation(app, topology, shown, operation, async (own) => {
        const healed = await runHeal(app.monitor, topology.id, own, (losses) =>
          enterLosses(app, topology.id, losses),
        );
        const entries = await app.timeline.findLosses(topology.id);
        const losses = entries.filter(({ loss, at }) => loss === 'new' && at >= partition.since);
        const done = text(
          'Healed the partition: {0} can reach the other nodes again.',
          healed.nodes.join(', '),
        );
        const summary =
          healed.started.length > 0 ? text('{0} Started {1}.', done, nameList(healed.started)) : done;
        return { ...healed, losses, summary: healed.nodes.length > 0 ? summary : nothing };
      }),
  };
}

interface CountedStake extends Stake {
  /** Those that only it has. */
  readonly writes: WriteCount;
}

/** Counting pauses a master's writes for a moment, so only one that is replaced already is asked. */
async function countWrites(
  { monitor }: Application,
  topology: TopologySnapshot,
  stake: Stake,
): Promise<CountedStake> {
  const { node, winner } = stake;
  const task = { monitor, topology, operation: { signal: NEVER, step() {} } };
  const count =
    winner && isUp(winner) ? countOwnWrites(await readOwnWrites(task, node), winner.id) : undefined;
  return {
    ...stake,
    writes: count === undefined ? (node.soleWrites ?? { least: 0 }) : { least: count, most: count },
  };
}

const describeStake = ({ node, winner, writes }: CountedStake): Text =>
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
