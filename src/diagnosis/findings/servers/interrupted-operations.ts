/** Rules for the leftovers of our own operations that were interrupted, or could not safely finish. */

import { joinFirstThreeNames, joinNames } from '../../../core/model/node-names';
import type { InterruptedRecreationContainer } from '../../../core/model/observed/evidence/engine';
import { PROMOTION_BLOCK_VALUES } from '../../../core/model/observed/promotion-block';
import { quoteShellArg } from '../../../core/model/quoting';
import {
  inferredEvidenceLine,
  nodeIdsOf,
  quotedEvidenceLine,
  remedyForDownNodes,
} from '../../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { masterOf, requireContainer } from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';
import { shardOfNode } from '../../../topologies/nodes/shard-roles';
import { canRestoreOldContainer, nodesWithPromotionBlock } from '../../repair-plans/interrupted-operations';
import { defineRule, matchEachNode, type NodeMatchDraft } from '../define-rule';

export const unfinishedCreationRule = defineRule({
  id: 'unfinished-creation',
  requiredInputs: ['container'],
  summary: 'Creating the topology was interrupted',
  severities: ['warning'],
  repairKinds: ['finishCreation'],
  find: ({ name, state, spec }) => {
    if (state !== 'incomplete') return [];
    return {
      subjectKey: 'topology',
      what: text('{0} exists, but its creation was not finished', name),
      why: text('Its nodes may not be connected to each other, and have not been checked.'),
      nodes: [],
      evidence: [],
      // Loading the seed again could overwrite what programs have written since.
      remedy: spec?.seeded
        ? text('Remove it, which deletes its data, and create it again.')
        : { kind: 'finishCreation' },
    };
  },
});

export const unfinishedAdditionRule = defineRule({
  id: 'unfinished-addition',
  requiredInputs: ['container'],
  summary: 'Adding nodes was interrupted',
  severities: ['warning'],
  repairKinds: ['settleAddition'],
  find: ({ joiningNodes: joining = [] }) =>
    groupBy(
      joining.filter(({ state }) => state === 'abandoned'),
      ({ additionId: addition }) => addition,
    ).map((nodes) => ({
      subjectKey: nodes[0].id,
      what: text('Adding {0} was interrupted', joinNames(nodes)),
      why: text('Until that is finished or undone, no node can be added or removed, and no change applied.'),
      nodes: [],
      evidence: nodes.map(({ name, container }) => ({
        node: name,
        content: `(container ${container.state})`,
      })),
      remedy: { kind: 'settleAddition', addition: nodes[0].additionId },
      // The members may know the new nodes already. Forgetting them would leave their containers behind.
      symptoms: ['leftovers', 'not-in-cluster', 'stale-replicas', 'stale-sentinels'],
    })),
});

export const unfinishedChangeRule = defineRule({
  id: 'unfinished-change',
  requiredInputs: ['container'],
  summary: 'A change of settings, version or size has not finished',
  severities: ['warning'],
  repairKinds: ['finishChange'],
  reportAfterMs: 5000,
  find: ({ name, unfinishedChange: change, isBeingChanged }) => {
    if (!change || isBeingChanged) return [];
    return {
      subjectKey: 'topology',
      what: text('A change of {0} has not finished', name),
      why: text('Some nodes may have the change, and others not.'),
      nodes: [],
      evidence: change.fields.length > 0 ? [{ node: name, content: `(${change.fields.join(', ')})` }] : [],
      remedy: change.request
        ? { kind: 'finishChange', request: change.request }
        : text('If it was interrupted, apply it again.'),
    };
  },
});

export const containerSetAsideRule = defineRule({
  id: 'set-aside',
  requiredInputs: ['container'],
  summary: 'Recreating a container was interrupted, and the previous container may hold the data',
  severities: ['error', 'warning'],
  repairKinds: ['settleContainers'],
  // Both containers exist for as long as a repair is working on them.
  reportAfterMs: 15_000,
  find: matchEachNode(
    (node) =>
      node.evidence?.interruptedRecreationContainer &&
      matchInterruptedRecreationContainer(node, node.evidence.interruptedRecreationContainer),
  ),
});

function matchInterruptedRecreationContainer(
  node: NodeSnapshot,
  leftover: InterruptedRecreationContainer,
): NodeMatchDraft {
  const commonFields = {
    evidence: [inferredEvidenceLine(node, `container ${leftover.name}: ${leftover.status}`)],
    remedy: { kind: 'settleContainers', nodes: [node.id] },
  } as const;
  if (leftover.kind === 'unreplaced')
    return {
      ...commonFields,
      severity: node.container?.state === 'running' ? 'warning' : 'error',
      what: text(
        'Recreating {0} was interrupted. Its data is in the container {1}',
        node.name,
        leftover.name,
      ),
      why: text(
        'The new container was never started, and may be empty. Do not start the new one, and do not remove the old one.',
      ),
      symptoms: ['no-master', 'owner-away', 'upstream-away', 'exited', 'link-refused', 'held-back'],
    };
  if (!leftover.hasOwnData)
    return {
      ...commonFields,
      severity: 'warning',
      what: text('Recreating {0} was interrupted, and left the container {1}', node.name, leftover.name),
      why: text('That container has no data of its own. If it is started, two servers use the same files.'),
    };
  const what = text('The container {1} may have data that {0} lacks', node.name, leftover.name);
  const why = text('Recreating the node was interrupted before its data was found in the new container.');
  if (canRestoreOldContainer(node))
    return {
      ...commonFields,
      what,
      why,
      evidence: [...commonFields.evidence, inferredEvidenceLine(node, 'no keys')],
    };
  const docker = (node.evidence?.cliAccess?.docker ?? ['docker']).map(quoteShellArg).join(' ');
  const { dir = '/data', dbfilename = 'dump.rdb' } = node.evidence?.settings ?? {};
  const file = quoteShellArg(`./${leftover.name}.rdb`);
  const name = quoteShellArg(leftover.name);
  return {
    ...commonFields,
    severity: 'warning',
    what,
    why,
    remedy: text(
      'These commands save the snapshot of that container in the current folder, and remove the container. If keys are missing, import that file:',
    ),
    shellCommands: [
      `${docker} cp ${quoteShellArg(`${leftover.name}:${dir}/${dbfilename}`)} ${file} &&\n${docker} rm ${name}`,
    ],
  };
}

export const promotionStillBlockedRule = defineRule({
  id: 'held-back',
  requiredInputs: ['container'],
  summary: 'Topology Lab has held off a failover that would have lost data, and has not allowed it again',
  severities: ['warning'],
  repairKinds: ['releaseHolds', 'startNodes', 'unpauseNodes', 'joinNetwork'],
  // A restart keeps its promotion blocks for as long as it takes.
  reportAfterMs: 15_000,
  find: (snapshot) => {
    const promotionBlocks = nodesWithPromotionBlock(snapshot);
    if (promotionBlocks.length === 0) return [];
    const nodes = promotionBlocks.map(({ node }) => node);
    const stoppedMasters = nodes.flatMap((node) => absentMasterOf(node, snapshot) ?? []);
    const startRemedy = remedyForDownNodes([...new Set(stoppedMasters)]);
    return {
      subjectKey: 'nodes',
      what: text('Topology Lab is holding off a failover on {0}', joinFirstThreeNames(nodes)),
      why: startRemedy
        ? text(
            'A replica lacks data that its master {0} has. If it were promoted, that data would be lost.',
            joinFirstThreeNames(stoppedMasters),
          )
        : text(
            'The operation that did so has not set this back, so a master that fails may not be replaced.',
          ),
      nodes: nodeIdsOf(nodes),
      evidence: promotionBlocks.map(({ node, hold: promotionBlock }) =>
        quotedEvidenceLine(
          node,
          `${promotionBlock.setting} ${PROMOTION_BLOCK_VALUES[promotionBlock.setting]}`,
        ),
      ),
      remedy: startRemedy ?? { kind: 'releaseHolds', nodes: nodeIdsOf(nodes) },
      symptoms: [
        'no-candidate',
        'failover-disabled',
        'sentinel-timeouts',
        // Their repairs would promote the replica.
        startRemedy && ['no-master', 'owner-away'],
      ],
    };
  },
});

function absentMasterOf(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  if (shardOfNode(snapshot, node.id)?.master) return undefined;
  const master = masterOf(node, snapshot);
  return master?.container && requireContainer(master).state !== 'running' ? master : undefined;
}
