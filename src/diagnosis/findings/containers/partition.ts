import {
  describePartition,
  describePartitionImpact,
  partitionHurtsClients,
} from '../../../core/model/health/describe-split';
import { observedPartitionOf } from '../../../core/model/health/sides';
import { joinNames } from '../../../core/model/node-names';
import { inferredEvidenceLine, nodeIdsOf } from '../../../core/model/rules/rule';
import { text } from '../../../core/model/text';
import { userActionTitle } from '../../../core/model/user-actions';
import { defineRule } from '../define-rule';

/** Healing can discard writes, and the partition was made on purpose, so a repair leaves it alone. */
export const networkPartitionedRule = defineRule({
  id: 'partitioned',
  summary: 'Some nodes were partitioned from the others, and the partition has not been healed',
  severities: ['error', 'warning'],
  find: (snapshot) => {
    const partition = observedPartitionOf(snapshot);
    if (!partition) return [];
    return {
      subjectKey: 'network',
      severity: partitionHurtsClients(partition, snapshot) ? 'error' : 'warning',
      what: describePartition(partition),
      why: text(
        'Clients still reach both sides. {0}. Replication and failover are not checked until the partition is healed.',
        describePartitionImpact(partition, snapshot),
      ),
      nodes: nodeIdsOf(partition.sides[0].nodes),
      evidence: partition.sides.map(({ nodes: [node], masters, nodesSeenAsDown: down }) => {
        const message = `on its side, master: ${joinNames(masters) || 'none'}; considered down: ${joinNames(down) || 'none'}`;
        return node && inferredEvidenceLine(node, message);
      }),
      remedy: text('Use {0}.', userActionTitle('heal')),
      // An interrupted heal leaves writes paused, and ending that by hand would let a replaced master accept more of them.
      symptoms: ['too-few-good-replicas', partition.isUnfinished && 'writes-paused'],
    };
  },
});
