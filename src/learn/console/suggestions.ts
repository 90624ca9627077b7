import { claimedSlotsOf, hasMetClusterPeer } from '../../core/model/cluster-facts';
import { countSlots, intersectSlots, SLOT_COUNT, type SlotRange } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import {
  findNodeAt,
  masterChosenBySentinels,
  observedRole,
  rootMaster,
  sentinelNodes,
  sentinelViewsOf,
  slotOwningMasters,
} from '../../core/model/topology';
import { currentBuiltInStep, EXERCISE_MASTER_NAME } from '../goals/exercise-steps';
import {
  directReplicasOf,
  EXERCISE_MASTER_COUNT,
  EXERCISE_SENTINEL_SETTINGS,
  MIN_SLOTS_PER_MASTER,
} from '../goals/nodes';
import { findNodeByClusterId } from './addresses';
import { type EnteredCommand, fullSubcommandNames, splitCommandLine } from './command-line';
import { findServerCommandInfo, type ServerCommandInfo } from './command-list';
import type { ConsoleNote } from './entry';
import { decodeUtf8, hasCommandOption, matchesCommandName } from './typed-command';

const MASTER_NAME_SUBCOMMANDS =
  'SET REMOVE MASTER REPLICAS SLAVES SENTINELS CKQUORUM FAILOVER GET-MASTER-ADDR-BY-NAME';

/** Whether the nodes' present state shows that a command would be rejected, or be followed by a warning. */
export function wouldCommandFailOrWarn(
  enteredCommand: EnteredCommand,
  commandList: readonly ServerCommandInfo[] = [],
): boolean {
  const { args, node, topology } = enteredCommand;
  const isOneOf = (...names: string[]): boolean => matchesCommandName(args, ...names);
  const role = observedRole(node);
  if (currentBuiltInStep(topology) && leadsToExerciseMistake(enteredCommand)) return true;
  if (isOneOf('CLUSTER') && topology.shape !== 'cluster') return true;
  if (isOneOf('SENTINEL') && node.intendedRole !== 'sentinel') return true;
  if (isOneOf('REPLICAOF', 'SLAVEOF')) return !isValidReplicaOf(enteredCommand);
  if (isOneOf('SENTINEL MONITOR')) return !isValidSentinelMonitor(enteredCommand);
  if (isOneOf(...fullSubcommandNames('SENTINEL', MASTER_NAME_SUBCOMMANDS)))
    return !sentinelViewsOf(node).some(({ masterName }) => masterName === args[2]);
  if (isOneOf('CLUSTER MEET'))
    return [undefined, node].includes(findNodeAt(topology, args[2] ?? '', Number(args[3])));
  if (isOneOf('CLUSTER REPLICATE')) {
    const master = findNodeByClusterId(topology, args[2]);
    if (!master || master === node || observedRole(master) !== 'master') return true;
    return !hasMetClusterPeer(node, master) || claimedSlotsOf(node).length > 0;
  }
  if (isOneOf('CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE'))
    return role === 'replica' || !areSlotsFree(enteredCommand);
  const listedCommand = findServerCommandInfo(commandList, args);
  const replication =
    node.pollResult.kind === 'data' && !node.pollResult.cluster ? node.pollResult.replication : undefined;
  return (
    replication?.role === 'replica' &&
    replication.readOnly &&
    listedCommand?.hasKeys === true &&
    !listedCommand.isReadOnly
  );
}

/** Whether a command that servers accept leads to a state that a step calls a mistake. */
function leadsToExerciseMistake({ args, node, topology }: EnteredCommand): boolean {
  const hasOtherReplica = (one: NodeSnapshot | undefined): boolean =>
    one !== undefined && directReplicasOf(one, topology).some((replica) => replica !== node);
  if (matchesCommandName(args, 'REPLICAOF', 'SLAVEOF'))
    return !hasCommandOption(args, 'ONE') && hasOtherReplica(node);
  if (matchesCommandName(args, 'CLUSTER REPLICATE'))
    return [node, findNodeByClusterId(topology, args[2])].some(hasOtherReplica);
  if (!matchesCommandName(args, 'CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE')) return false;
  const otherMasters = slotOwningMasters(topology).filter((one) => one !== node);
  const ownSlotCount = countSlots(claimedSlotsOf(node)) + countSlots(slotRangesInArgs(args));
  const takenSlotCount = otherMasters.reduce(
    (sum, one) => sum + Math.max(MIN_SLOTS_PER_MASTER, countSlots(claimedSlotsOf(one))),
    ownSlotCount,
  );
  const mastersWithoutSlots = EXERCISE_MASTER_COUNT - 1 - otherMasters.length;
  return mastersWithoutSlots < 0 || takenSlotCount + mastersWithoutSlots * MIN_SLOTS_PER_MASTER > SLOT_COUNT;
}

function isValidReplicaOf({ args, node, topology }: EnteredCommand): boolean {
  if (topology.shape === 'cluster' || node.intendedRole === 'sentinel' || args.length !== 3) return false;
  const electedMaster = masterChosenBySentinels(topology);
  if (hasCommandOption(args, 'ONE')) return !electedMaster || electedMaster === node;
  const source = findNodeAt(topology, args[1] ?? '', Number(args[2]));
  const root = source && rootMaster(source, topology);
  if (!root || root === node || source === node || (electedMaster && electedMaster !== root)) return false;
  return source === root || (topology.shape === 'replication' && !currentBuiltInStep(topology));
}

function isValidSentinelMonitor({ args, node, topology }: EnteredCommand): boolean {
  const [, , name, host = '', port, quorum] = args;
  const master = findNodeAt(topology, host, Number(port));
  if (!master || observedRole(master) !== 'master') return false;
  if (sentinelViewsOf(node).some(({ masterName }) => masterName === name)) return false;
  return currentBuiltInStep(topology)
    ? name === EXERCISE_MASTER_NAME && Number(quorum) === EXERCISE_SENTINEL_SETTINGS.quorum
    : Number(quorum) <= sentinelNodes(topology).length;
}

function slotRangesInArgs(args: EnteredCommand['args']): SlotRange[] {
  const numbers = args.slice(2).map(Number);
  return numbers.flatMap((first, i): SlotRange[] => {
    if (matchesCommandName(args, 'CLUSTER ADDSLOTS')) return [[first, first]];
    return i % 2 === 0 ? [[first, numbers[i + 1] ?? Number.NaN]] : [];
  });
}

function areSlotsFree({ args, topology }: EnteredCommand): boolean {
  return slotRangesInArgs(args).every(
    (range) =>
      range[0] <= range[1] &&
      range[1] < SLOT_COUNT &&
      topology.nodes.every((node) => intersectSlots(claimedSlotsOf(node), [range]).length === 0),
  );
}

/**
 * Returns the note without its suggested command if that would be a mistake too: correcting one thing can leave another
 * wrong.
 */
export function withoutFailingSuggestion(
  note: ConsoleNote,
  topology: TopologySnapshot,
  commandList: readonly ServerCommandInfo[] = [],
): ConsoleNote {
  let node = topology.nodes.find(({ name }) => name === note.instead?.node);
  for (const line of note.instead?.line.split('\n') ?? []) {
    const args = (splitCommandLine(line) ?? []).map(decodeUtf8);
    if (node && wouldCommandFailOrWarn({ args, node, topology }, commandList))
      return { ...note, instead: undefined };
    // The next line may monitor the same name again.
    if (node?.pollResult.kind === 'sentinel' && matchesCommandName(args, 'SENTINEL REMOVE')) {
      const views = node.pollResult.masterViews.filter(({ masterName }) => masterName !== args[2]);
      node = { ...node, pollResult: { ...node.pollResult, masterViews: views } };
    }
  }
  return note;
}
