import { describeMissingParts } from '../../../core/model/health/describe-missing';
import { shellCommandLine } from '../../../core/model/quoting';
import { type FindingRule, inferredEvidenceLine } from '../../../core/model/rules/rule';
import type { RuleId } from '../../../core/model/rules/rule-id';
import { text } from '../../../core/model/text';
import { userActionTitle } from '../../../core/model/user-actions';
import { cliAccessEvidenceOf, topologyLabCommandLine } from '../../repair-plans/manual-steps';
import { defineRule, evidenceOfFirstFew } from '../define-rule';

/**
 * The rules that fire when the other nodes look for a removed node. Their own repairs would give that node up, with its
 * data.
 */
const MISSING_NODE_SYMPTOMS: readonly RuleId[] = [
  'no-master',
  'owner-away',
  'lost-majority',
  'leftovers',
  'refuses-all',
  'bare-master',
  'no-replica',
  'no-candidate',
  'no-quorum',
  'quorum-too-large',
  'too-few-sentinels',
  'too-few-good-replicas',
  'too-few-masters',
  'uneven-replicas',
  'stale-replicas',
  'stale-sentinels',
  'unreachable-replica',
  'sentinel-cannot-reach',
  'ghost-failover',
  'link-unexplained',
  'link-refused',
  'link-wrong-port',
];

const resourcesRemovedRule = defineRule({
  id: 'parts-removed',
  requiredInputs: ['container'],
  summary: 'Containers or the network were removed, but the volumes are still there',
  severities: ['error', 'warning'],
  repairKinds: ['rebuild'],
  // While a node is added or removed, its volume is without a container for a moment.
  reportAfterMs: 3000,
  find: ({ name, nodes, missingParts: missing }) => {
    if (!missing) return [];
    const isDown = missing.isNetworkMissing || missing.isNetworkHolderMissing || nodes.length === 0;
    return {
      subjectKey: 'parts',
      severity: isDown ? 'error' : 'warning',
      what: describeMissingParts(name, missing),
      why: text(
        '“docker system prune” removes stopped containers and unused networks. The nodes’ saved data is still in their volumes, so the repair can recreate the nodes. If you no longer need a node or its data, remove its volume.',
      ),
      nodes: [],
      evidence: evidenceOfFirstFew(missing.nodes, (node) =>
        inferredEvidenceLine(node, `volume ${node.leftoverVolume.volumeName}`),
      ),
      remedy: { kind: 'rebuild' },
      symptoms: [MISSING_NODE_SYMPTOMS, isDown && ['cut-off', 'exited']],
    };
  },
});

const unfinishedRestoreRule = defineRule({
  id: 'unfinished-restore',
  requiredInputs: ['container'],
  summary: 'A restore or an import was interrupted, so the data may be incomplete',
  severities: ['error'],
  find: (snapshot) => {
    const { unfinishedRestore } = snapshot;
    if (!unfinishedRestore) return [];
    const { source, backup, volume, isDataWhole } = unfinishedRestore;
    const commonFields = {
      subjectKey: 'data',
      what: text('The restore or import of "{0}" has not finished', source),
      nodes: [],
      evidence: [],
    };
    if (isDataWhole)
      return {
        ...commonFields,
        why: text('No data is missing, but clients may still be unable to read or write it.'),
        remedy: text('The next operation on the topology lets them in again.'),
      };
    const keepDataCommand = shellCommandLine(
      ...(cliAccessEvidenceOf(snapshot).docker ?? ['docker']),
      'volume',
      'rm',
      volume,
    );
    return {
      ...commonFields,
      why: text('The previous data may already have been deleted, and the new data may be incomplete.'),
      remedy:
        backup === undefined
          ? text('Run the restore or import again. To keep the data as it is now instead, run this:')
          : text(
              'Run the restore or import again. To keep the data as it is now instead, run “{0}”. To get the previous data back, use {1} with the backup "{2}":',
              keepDataCommand,
              userActionTitle('restore'),
              backup,
            ),
      shellCommands: [
        backup === undefined ? keepDataCommand : topologyLabCommandLine(snapshot, 'restore', backup, '--yes'),
      ],
    };
  },
});

/** These rules need no running node, and no container at all. */
export const MISSING_RESOURCE_RULES: readonly FindingRule[] = [resourcesRemovedRule, unfinishedRestoreRule];
