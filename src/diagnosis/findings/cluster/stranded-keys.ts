import { observation } from '../../../core/model/rules/rule';
import { formatSlots, rangesOf } from '../../../core/model/slot-ranges';
import { strandedOn } from '../../../core/model/slots/stranded-keys';
import { text } from '../../../core/model/text';
import { defineRule, onEach } from '../define-rule';
import { membersIn, unownedSlots } from './cluster-views';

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
