import { knows, ownSlots } from '../../core/model/cluster-facts';
import { currentStep, MASTER_NAME } from '../../core/model/exercise-steps';
import { decode, hasOption, isCommand } from '../../core/model/parse/typed-command';
import { countSlots, SLOT_COUNT, type SlotRange, slotsInBoth } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import {
  nodeAt,
  observedRole,
  rootMaster,
  sentinelNodes,
  sentinelsMaster,
  viewsOf,
  votingMasters,
} from '../../core/model/topology';
import { CLUSTER_MASTERS, MIN_SLOTS, replicasOf, SENTINEL_SETTINGS } from '../exercises/goals/nodes';
import { nodeWithId } from './addresses';
import { splitLine, subcommands, type Typed } from './command-line';
import { findCommand, type ListedCommand } from './command-list';
import type { Note } from './entry';

const ABOUT_A_MASTER =
  'SET REMOVE MASTER REPLICAS SLAVES SENTINELS CKQUORUM FAILOVER GET-MASTER-ADDR-BY-NAME';

/** Whether the nodes' present state shows that a command would be rejected, or be followed by a warning. */
export function isMistake(typed: Typed, list: readonly ListedCommand[] = []): boolean {
  const { words, node, topology } = typed;
  const is = (...names: string[]): boolean => isCommand(words, ...names);
  const role = observedRole(node);
  if (currentStep(topology) && spoilsExercise(typed)) return true;
  if (is('CLUSTER') && topology.shape !== 'cluster') return true;
  if (is('SENTINEL') && node.intended !== 'sentinel') return true;
  if (is('REPLICAOF', 'SLAVEOF')) return !mayFollow(typed);
  if (is('SENTINEL MONITOR')) return !mayMonitor(typed);
  if (is(...subcommands('SENTINEL', ABOUT_A_MASTER)))
    return !viewsOf(node).some(({ masterName }) => masterName === words[2]);
  if (is('CLUSTER MEET'))
    return [undefined, node].includes(nodeAt(topology, words[2] ?? '', Number(words[3])));
  if (is('CLUSTER REPLICATE')) {
    const master = nodeWithId(topology, words[2]);
    if (!master || master === node || observedRole(master) !== 'master') return true;
    return !knows(node, master) || ownSlots(node).length > 0;
  }
  if (is('CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE')) return role === 'replica' || !areFree(typed);
  const listed = findCommand(list, words);
  const facts = node.answer.kind === 'data' && !node.answer.cluster ? node.answer.replication : undefined;
  return facts?.role === 'replica' && facts.readOnly && listed?.hasKeys === true && !listed.isReadOnly;
}

/** Whether a command that servers accept leads to a state that a step calls a mistake. */
function spoilsExercise({ words, node, topology }: Typed): boolean {
  const isFollowed = (one: NodeSnapshot | undefined): boolean =>
    one !== undefined && replicasOf(one, topology).some((replica) => replica !== node);
  if (isCommand(words, 'REPLICAOF', 'SLAVEOF')) return !hasOption(words, 'ONE') && isFollowed(node);
  if (isCommand(words, 'CLUSTER REPLICATE')) return [node, nodeWithId(topology, words[2])].some(isFollowed);
  if (!isCommand(words, 'CLUSTER ADDSLOTS', 'CLUSTER ADDSLOTSRANGE')) return false;
  const others = votingMasters(topology).filter((one) => one !== node);
  const own = countSlots(ownSlots(node)) + countSlots(rangesIn(words));
  const taken = others.reduce((sum, one) => sum + Math.max(MIN_SLOTS, countSlots(ownSlots(one))), own);
  const waiting = CLUSTER_MASTERS - 1 - others.length;
  return waiting < 0 || taken + waiting * MIN_SLOTS > SLOT_COUNT;
}

function mayFollow({ words, node, topology }: Typed): boolean {
  if (topology.shape === 'cluster' || node.intended === 'sentinel' || words.length !== 3) return false;
  const chosen = sentinelsMaster(topology);
  if (hasOption(words, 'ONE')) return !chosen || chosen === node;
  const source = nodeAt(topology, words[1] ?? '', Number(words[2]));
  const root = source && rootMaster(source, topology);
  if (!root || root === node || source === node || (chosen && chosen !== root)) return false;
  return source === root || (topology.shape === 'replication' && !currentStep(topology));
}

function mayMonitor({ words, node, topology }: Typed): boolean {
  const [, , name, host = '', port, quorum] = words;
  const master = nodeAt(topology, host, Number(port));
  if (!master || observedRole(master) !== 'master') return false;
  if (viewsOf(node).some(({ masterName }) => masterName === name)) return false;
  return currentStep(topology)
    ? name === MASTER_NAME && Number(quorum) === SENTINEL_SETTINGS.quorum
    : Number(quorum) <= sentinelNodes(topology).length;
}

function rangesIn(words: Typed['words']): SlotRange[] {
  const numbers = words.slice(2).map(Number);
  return numbers.flatMap((first, i): SlotRange[] => {
    if (isCommand(words, 'CLUSTER ADDSLOTS')) return [[first, first]];
    return i % 2 === 0 ? [[first, numbers[i + 1] ?? Number.NaN]] : [];
  });
}

function areFree({ words, topology }: Typed): boolean {
  return rangesIn(words).every(
    (range) =>
      range[0] <= range[1] &&
      range[1] < SLOT_COUNT &&
      topology.nodes.every((node) => slotsInBoth(ownSlots(node), [range]).length === 0),
  );
}

/** The note, without what it suggests if that would be a mistake too: correcting one thing can leave another wrong. */
export function withSoundAdvice(
  note: Note,
  topology: TopologySnapshot,
  list: readonly ListedCommand[] = [],
): Note {
  let node = topology.nodes.find(({ name }) => name === note.instead?.node);
  for (const line of note.instead?.line.split('\n') ?? []) {
    const words = (splitLine(line) ?? []).map(decode);
    if (node && isMistake({ words, node, topology }, list)) return { ...note, instead: undefined };
    // The next line may monitor the same name again.
    if (node?.answer.kind === 'sentinel' && isCommand(words, 'SENTINEL REMOVE')) {
      const views = node.answer.views.filter(({ masterName }) => masterName !== words[2]);
      node = { ...node, answer: { ...node.answer, views } };
    }
  }
  return note;
}
