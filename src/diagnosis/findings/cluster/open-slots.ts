// Rules for the leftovers of a slot migration: open slots, and keys on a master that does not own them.

import { peerReportOn } from '../../../core/model/poll-results/peer-reports';
import { type EvidenceLine, inferredEvidenceLine, quotedEvidenceLine } from '../../../core/model/rules/rule';
import { formatSlots, toSlotRanges } from '../../../core/model/slot-ranges';
import { strandedKeysOn } from '../../../core/model/slots/stranded-keys';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { getOrCreate, groupBy } from '../../../core/model/util/collections';
import {
  type ClusterMember,
  claimOfSlot,
  clusterMembersIn,
  slotClaims,
  unownedSlots,
} from '../../cluster-views';
import { defineRule, matchEachNodeOf, type RuleMatchDraft } from '../define-rule';

/**
 * Slots whose migration started but never finished. Slots that are open in the same way between the same nodes share a
 * finding.
 */
export const openSlotsRule = defineRule({
  id: 'open-slots',
  requiredInputs: ['cluster'],
  summary: 'A slot migration was started but not completed',
  severities: ['error', 'warning'],
  repairKinds: ['closeSlots'],
  reportAfterMs: 15_000,
  find: (snapshot) => {
    const similarSlots = groupBy(findOpenSlots(snapshot), (openSlot) =>
      [
        classifyOpenSlot(openSlot),
        ...[...openSlot.migrating, ...openSlot.importing].map((m) => m.node.id),
      ].join(' '),
    );
    return similarSlots.map((slotGroup) => matchOpenSlots(slotGroup, snapshot));
  },
});

function matchOpenSlots(
  similarSlots: readonly [OpenSlotParticipants, ...OpenSlotParticipants[]],
  snapshot: TopologySnapshot,
): RuleMatchDraft {
  const [first] = similarSlots;
  const slots = similarSlots.map((o) => o.slot);
  const ranges = formatSlots(toSlotRanges(slots));
  const involvedMembers = [...new Set([...first.migrating, ...first.importing])];
  const state = classifyOpenSlot(first);
  const what = describeOpenSlots(first, ranges);
  const peerId = involvedMembers[0]?.view.open.find(({ slot }) => slot === first.slot)?.peerId;
  const unqueriedPeer = snapshot.nodes.find((node) => peerId && peerReportOn(node, snapshot)?.id === peerId);
  return {
    subjectKey: `${state} ${ranges}`,
    severity: state === 'severalWithKeys' || state === 'notOwner' ? 'error' : 'warning',
    what: unqueriedPeer
      ? text(
          'Slots {0} are open between {1} and {2}',
          ranges,
          memberNames(involvedMembers),
          unqueriedPeer.name,
        )
      : what,
    why: text(
      'While a slot’s migration is unfinished, multi-key commands on that slot are rejected, and the slot cannot be moved again.',
    ),
    nodes: involvedMembers.map((m) => m.node.id),
    evidence: similarSlots
      .slice(0, 2)
      .flatMap((openSlot) => involvedMembers.flatMap((m) => openSlotLines(m, openSlot))),
    remedy: { kind: 'closeSlots', slots },
  };
}

function openSlotLines({ node, view }: ClusterMember, { slot }: OpenSlotParticipants): EvidenceLine[] {
  const keyCount = keyCountInSlot(node, slot);
  const openEntries = view.open.filter((o) => o.slot === slot);
  return openEntries.flatMap(({ kind, peerId }) => [
    quotedEvidenceLine(node, `[${slot}-${kind === 'migrating' ? '>' : '<'}-${peerId.slice(0, 8)}…]`),
    ...(keyCount === undefined ? [] : [inferredEvidenceLine(node, `keys in slot ${slot}: ${keyCount}`)]),
  ]);
}

interface OpenSlotParticipants {
  readonly slot: number;
  readonly migrating: readonly ClusterMember[];
  readonly importing: readonly ClusterMember[];
  /** Masters that claim the slot. */
  readonly owners: readonly ClusterMember[];
}

/** How a slot is open. Each state needs a different repair; redis-cli gives up on `severalWithKeys` and `notOwner`. */
type OpenSlotState =
  'moving' | 'elsewhere' | 'onlyMigrating' | 'onlyImporting' | 'several' | 'severalWithKeys' | 'notOwner';

function findOpenSlots(snapshot: TopologySnapshot): OpenSlotParticipants[] {
  const members = clusterMembersIn(snapshot);
  const ownersOf = (slot: number) => claimOfSlot(slotClaims(snapshot), slot)?.claimants ?? [];
  const participantsBySlot = new Map<number, { migrating: ClusterMember[]; importing: ClusterMember[] }>();
  for (const member of members) {
    for (const { slot, kind } of member.view.open) {
      if (isReplicatedFromMaster(member, slot, members)) continue;
      getOrCreate(participantsBySlot, slot, () => ({ migrating: [], importing: [] }))[kind].push(member);
    }
  }
  return [...participantsBySlot]
    .sort(([a], [b]) => a - b)
    .map(([slot, participants]) => ({ slot, ...participants, owners: ownersOf(slot) }));
}

/** From version 8.0 on, Valkey replicates open slots. A replica merely repeats those of its master. */
function isReplicatedFromMaster(
  { ownEntry: self }: ClusterMember,
  slot: number,
  members: readonly ClusterMember[],
): boolean {
  const master = members.find((m) => m.view.myId === self.masterId);
  return master?.view.open.some((o) => o.slot === slot) ?? false;
}

function classifyOpenSlot({ slot, migrating, importing, owners }: OpenSlotParticipants): OpenSlotState {
  const [source] = migrating;
  const [target] = importing;
  if (source && !owners.includes(source)) return 'notOwner';
  if (importing.length > 1)
    return importing.some((m) => keyCountInSlot(m.node, slot)) ? 'severalWithKeys' : 'several';
  if (source && target) {
    const targetId = source.view.open.find((o) => o.slot === slot)?.peerId;
    return targetId === target.view.myId ? 'moving' : 'elsewhere';
  }
  return source ? 'onlyMigrating' : 'onlyImporting';
}

const keyCountInSlot = ({ evidence }: NodeSnapshot, slot: number): number | undefined =>
  evidence?.keysInUnassignedOrOpenSlots?.find((k) => k.slot === slot)?.keys;

const memberNames = (members: readonly ClusterMember[]) => members.map((m) => m.node.name).join(', ');

/** Describes slots that are open in the same way. @param ranges the slots, as text */
function describeOpenSlots(openSlot: OpenSlotParticipants, ranges: string): Text {
  const sourceNames = memberNames(openSlot.migrating);
  const targetNames = memberNames(openSlot.importing);
  return {
    moving: text('The migration of slots {0} from {1} to {2} has stalled', ranges, sourceNames, targetNames),
    elsewhere: text(
      '{2} is importing slots {0}, but {1} is migrating them to a different node',
      ranges,
      sourceNames,
      targetNames,
    ),
    onlyMigrating: text('{1} is migrating slots {0}, but no node is importing them', ranges, sourceNames),
    onlyImporting: text('{1} is importing slots {0}, but no node is migrating them', ranges, targetNames),
    several: text('Several nodes are importing slots {0}: {1}', ranges, targetNames),
    severalWithKeys: text(
      'Several nodes are importing slots {0} and already hold keys: {1}',
      ranges,
      targetNames,
    ),
    notOwner: text('{1} is migrating slots {0}, which it does not own', ranges, sourceNames),
  }[classifyOpenSlot(openSlot)];
}

export const strandedKeysRule = defineRule({
  id: 'stranded-keys',
  requiredInputs: ['cluster', 'keys'],
  summary: 'A master has keys in slots that it does not own',
  severities: ['error'],
  repairKinds: ['returnKeys'],
  reportAfterMs: 5000,
  find: matchEachNodeOf(clusterMembersIn, ({ node }, snapshot) => {
    const strandedKeys = strandedKeysOn(node);
    // Hidden keys may be those of the unassigned slots, which have a finding of their own.
    if (!strandedKeys || (!strandedKeys.slots && unownedSlots(snapshot).length > 0)) return undefined;
    const { keys, slots } = strandedKeys;
    const ranges = slots && formatSlots(toSlotRanges(slots.map(({ slot }) => slot)));
    return {
      what: ranges
        ? text('{0} has {1} keys in slots that it does not own: {2}', node.name, keys, ranges)
        : text('{0} has {1} keys in slots that it does not own', node.name, keys),
      why: text(
        'Clients are sent to the owner of a slot, so they do not find these keys. Valkey and newer versions of Redis delete them when the master restarts, and Valkey 9 also at a failover.',
      ),
      evidence: slots
        ? slots.slice(0, 6).map((one) => inferredEvidenceLine(node, `keys in slot ${one.slot}: ${one.keys}`))
        : [inferredEvidenceLine(node, `INFO keyspace counts ${keys} keys more than CLUSTER SLOT-STATS`)],
      remedy: { kind: 'returnKeys', node: node.id },
    };
  }),
});
