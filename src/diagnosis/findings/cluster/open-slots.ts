// What a move of slots can leave behind: open slots, and keys on a master that does not own them.

import { peerReportOn } from '../../../core/model/answers/peer-reports';
import { type EvidenceLine, evidenceLine, observation } from '../../../core/model/rules/rule';
import { formatSlots, rangesOf } from '../../../core/model/slot-ranges';
import { strandedOn } from '../../../core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { getOrCreate, groupBy } from '../../../core/model/util/collections';
import { defineRule, type Found, onEach } from '../define-rule';
import { type ClusterMember, claimedAt, membersIn, slotClaims, unownedSlots } from './cluster-views';

/**
 * Slots whose migration started but never finished. Slots that are open in the same way between the same nodes share a
 * finding.
 */
export const openSlotsRule = defineRule({
  id: 'open-slots',
  needs: ['cluster'],
  summary: 'A slot migration was started but not completed',
  severities: ['error', 'warning'],
  repairs: ['closeSlots'],
  afterMs: 15_000,
  find: (snapshot) => {
    const alike = groupBy(opened(snapshot), (open) =>
      [wayOpen(open), ...[...open.migrating, ...open.importing].map((m) => m.node.id)].join(' '),
    );
    return alike.map((open) => finding(open, snapshot));
  },
});

function finding(alike: readonly [OpenedSlot, ...OpenedSlot[]], snapshot: TopologySnapshot): Found {
  const [first] = alike;
  const slots = alike.map((o) => o.slot);
  const ranges = formatSlots(rangesOf(slots));
  const who = [...new Set([...first.migrating, ...first.importing])];
  const way = wayOpen(first);
  const what = wordsFor(first, ranges);
  const peerId = who[0]?.view.open.find(({ slot }) => slot === first.slot)?.peerId;
  const unasked = snapshot.nodes.find((node) => peerId && peerReportOn(node, snapshot)?.id === peerId);
  return {
    about: `${way} ${ranges}`,
    severity: way === 'severalWithKeys' || way === 'notOwner' ? 'error' : 'warning',
    what: unasked ? text('Slots {0} are open between {1} and {2}', ranges, names(who), unasked.name) : what,
    why: text(
      'While a slot’s migration is unfinished, multi-key commands on that slot are rejected, and the slot cannot be moved again.',
    ),
    nodes: who.map((m) => m.node.id),
    evidence: alike.slice(0, 2).flatMap((open) => who.flatMap((m) => lines(m, open))),
    remedy: { kind: 'closeSlots', slots },
  };
}

function lines({ node, view }: ClusterMember, { slot }: OpenedSlot): EvidenceLine[] {
  const keys = keysIn(node, slot);
  const marks = view.open.filter((o) => o.slot === slot);
  return marks.flatMap(({ kind, peerId }) => [
    evidenceLine(node, `[${slot}-${kind === 'migrating' ? '>' : '<'}-${peerId.slice(0, 8)}…]`),
    ...(keys === undefined ? [] : [observation(node, `keys in slot ${slot}: ${keys}`)]),
  ]);
}

interface OpenedSlot {
  readonly slot: number;
  readonly migrating: readonly ClusterMember[];
  readonly importing: readonly ClusterMember[];
  /** Masters that claim the slot. */
  readonly owners: readonly ClusterMember[];
}

/** How a slot is open. Each way needs a different repair; redis-cli gives up on `severalWithKeys` and `notOwner`. */
type WayOpen =
  'moving' | 'elsewhere' | 'onlyMigrating' | 'onlyImporting' | 'several' | 'severalWithKeys' | 'notOwner';

function opened(snapshot: TopologySnapshot): OpenedSlot[] {
  const members = membersIn(snapshot);
  const ownersOf = (slot: number) => claimedAt(slotClaims(snapshot), slot)?.claimants ?? [];
  const found = new Map<number, { migrating: ClusterMember[]; importing: ClusterMember[] }>();
  for (const member of members) {
    for (const { slot, kind } of member.view.open) {
      if (isCopied(member, slot, members)) continue;
      getOrCreate(found, slot, () => ({ migrating: [], importing: [] }))[kind].push(member);
    }
  }
  return [...found].sort(([a], [b]) => a - b).map(([slot, at]) => ({ slot, ...at, owners: ownersOf(slot) }));
}

/** From version 8.0 on, Valkey replicates open slots. A replica merely repeats those of its master. */
function isCopied({ self }: ClusterMember, slot: number, members: readonly ClusterMember[]): boolean {
  const master = members.find((m) => m.view.myId === self.masterId);
  return master?.view.open.some((o) => o.slot === slot) ?? false;
}

function wayOpen({ slot, migrating, importing, owners }: OpenedSlot): WayOpen {
  const [source] = migrating;
  const [target] = importing;
  if (source && !owners.includes(source)) return 'notOwner';
  if (importing.length > 1)
    return importing.some((m) => keysIn(m.node, slot)) ? 'severalWithKeys' : 'several';
  if (source && target) {
    const to = source.view.open.find((o) => o.slot === slot)?.peerId;
    return to === target.view.myId ? 'moving' : 'elsewhere';
  }
  return source ? 'onlyMigrating' : 'onlyImporting';
}

const keysIn = ({ evidence }: NodeSnapshot, slot: number): number | undefined =>
  evidence?.strayKeys?.find((k) => k.slot === slot)?.keys;

const names = (members: readonly ClusterMember[]) => members.map((m) => m.node.name).join(', ');

/** Describes slots that are open in the same way. @param ranges the slots, as text */
function wordsFor(open: OpenedSlot, ranges: string): Text {
  const from = names(open.migrating);
  const to = names(open.importing);
  return {
    moving: text('The migration of slots {0} from {1} to {2} has stalled', ranges, from, to),
    elsewhere: text(
      '{2} is importing slots {0}, but {1} is migrating them to a different node',
      ranges,
      from,
      to,
    ),
    onlyMigrating: text('{1} is migrating slots {0}, but no node is importing them', ranges, from),
    onlyImporting: text('{1} is importing slots {0}, but no node is migrating them', ranges, to),
    several: text('Several nodes are importing slots {0}: {1}', ranges, to),
    severalWithKeys: text('Several nodes are importing slots {0} and already hold keys: {1}', ranges, to),
    notOwner: text('{1} is migrating slots {0}, which it does not own', ranges, from),
  }[wayOpen(open)];
}

export const strandedKeysRule = defineRule({
  id: 'stranded-keys',
  needs: ['cluster', 'keys'],
  summary: 'A master has keys in slots that it does not own',
  severities: ['error'],
  repairs: ['returnKeys'],
  afterMs: 5000,
  find: onEach(membersIn, ({ node }, snapshot) => {
    const stranded = strandedOn(node);
    // Hidden keys may be those of the unassigned slots, which have a finding of their own.
    if (!stranded || (!stranded.slots && unownedSlots(snapshot).length > 0)) return undefined;
    const { keys, slots } = stranded;
    const ranges = slots && formatSlots(rangesOf(slots.map(({ slot }) => slot)));
    return {
      what: ranges
        ? text('{0} has {1} keys in slots that it does not own: {2}', node.name, keys, ranges)
        : text('{0} has {1} keys in slots that it does not own', node.name, keys),
      why: text(
        'Clients are sent to the owner of a slot, so they do not find these keys. Valkey and newer versions of Redis delete them when the master restarts, and Valkey 9 also at a failover.',
      ),
      evidence: slots
        ? slots.slice(0, 6).map((one) => observation(node, `keys in slot ${one.slot}: ${one.keys}`))
        : [observation(node, `INFO keyspace counts ${keys} keys more than CLUSTER SLOT-STATS`)],
      remedy: { kind: 'returnKeys', node: node.id },
    };
  }),
});
