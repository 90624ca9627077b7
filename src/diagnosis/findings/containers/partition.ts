import {
  describePartition,
  describePartitionImpact,
  hurtsClients,
} from '../../../core/model/health/describe-split';
import { observedPartitionOf } from '../../../core/model/health/sides';
import { joinNames } from '../../../core/model/node-names';
import { idsOf, observationLine } from '../../../core/model/rules/rule';
import { text } from '../../../core/model/text';
import { userAction } from '../../../core/model/user-actions';
import { defineRule } from '../define-rule';

/** Healing can discard writes, and the partition was made on purpose, so a repair leaves it alone. */
export const partitioned = defineRule({
  id: 'partitioned',
  summary: 'Some nodes were partitioned from the others, and the partition has not been healed',
  severities: ['error', 'warning'],
  find: (snapshot) => {
    const split = observedPartitionOf(snapshot);
    if (!split) return [];
    return {
      about: 'network',
      severity: hurtsClients(split, snapshot) ? 'error' : 'warning',
      what: describePartition(split),
      why: text(
        'Clients still reach both sides. {0}. Replication and failover are not checked until the partition is healed.',
        describePartitionImpact(split, snapshot),
      ),
      nodes: idsOf(split.sides[0].nodes),
      evidence: split.sides.map(({ nodes: [node], masters, down }) => {
        const message = `on its side, master: ${joinNames(masters) || 'none'}; considered down: ${joinNames(down) || 'none'}`;
        return node && observationLine(node, message);
      }),
      remedy: text('Use {0}.', userAction('heal')),
      // An interrupted heal leaves writes paused, and ending that by hand would let a replaced master accept more of them.
      explains: ['too-few-good-replicas', split.isUnfinished && 'writes-paused'],
    };
  },
});
