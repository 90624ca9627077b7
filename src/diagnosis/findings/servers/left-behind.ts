/** What one of our own operations leaves if it is interrupted, or cannot safely finish. */

import { namesOf, someNames } from '../../../core/model/node-names';
import type { LeftContainer } from '../../../core/model/observed/evidence';
import { HELD } from '../../../core/model/observed/hold';
import { shellWord } from '../../../core/model/quoting';
import { evidenceLine, idsOf, observation, wakeNodes } from '../../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { containerOf, masterOf } from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';
import { shardFor } from '../../../topologies/failover/plan-failover';
import { canPutBack, heldNodes } from '../../repair/plans/left-behind';
import { defineRule, type FoundOnNode, onEachNode } from '../define-rule';

export const unfinishedCreation = defineRule({
  id: 'unfinished-creation',
  needs: ['container'],
  summary: 'Creating the topology was interrupted',
  severities: ['warning'],
  repairs: ['finishCreation'],
  find: ({ name, state, spec }) => {
    if (state !== 'incomplete') return [];
    return {
      about: 'topology',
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

export const unfinishedAddition = defineRule({
  id: 'unfinished-addition',
  needs: ['container'],
  summary: 'Adding nodes was interrupted',
  severities: ['warning'],
  repairs: ['settleAddition'],
  find: ({ joining = [] }) =>
    groupBy(
      joining.filter(({ state }) => state === 'abandoned'),
      ({ addition }) => addition,
    ).map((nodes) => ({
      about: nodes[0].id,
      what: text('Adding {0} was interrupted', namesOf(nodes)),
      why: text('Until that is finished or undone, no node can be added or removed, and no change applied.'),
      nodes: [],
      evidence: nodes.map(({ name, container }) => ({ node: name, words: `(container ${container.state})` })),
      remedy: { kind: 'settleAddition', addition: nodes[0].addition },
      // The members may know the new nodes already. Forgetting them would leave their containers behind.
      explains: ['leftovers', 'not-in-cluster', 'stale-replicas', 'stale-sentinels'],
    })),
});

export const unfinishedChange = defineRule({
  id: 'unfinished-change',
  needs: ['container'],
  summary: 'A change of settings, version or size has not finished',
  severities: ['warning'],
  repairs: ['finishChange'],
  afterMs: 5000,
  find: ({ name, unfinishedChange: change, isBeingChanged }) => {
    if (!change || isBeingChanged) return [];
    return {
      about: 'topology',
      what: text('A change of {0} has not finished', name),
      why: text('Some nodes may have the change, and others not.'),
      nodes: [],
      evidence: change.fields.length > 0 ? [{ node: name, words: `(${change.fields.join(', ')})` }] : [],
      remedy: change.request
        ? { kind: 'finishChange', request: change.request }
        : text('If it was interrupted, apply it again.'),
    };
  },
});

export const setAside = defineRule({
  id: 'set-aside',
  needs: ['container'],
  summary: 'Recreating a container was interrupted, and the previous container may hold the data',
  severities: ['error', 'warning'],
  repairs: ['settleContainers'],
  // Both containers exist for as long as a repair is at work on them.
  afterMs: 15_000,
  find: onEachNode((node) => node.evidence?.left && matchFor(node, node.evidence.left)),
});

function matchFor(node: NodeSnapshot, left: LeftContainer): FoundOnNode {
  const common = {
    evidence: [observation(node, `container ${left.name}: ${left.status}`)],
    remedy: { kind: 'settleContainers', nodes: [node.id] },
  } as const;
  if (left.kind === 'unreplaced')
    return {
      ...common,
      severity: node.container?.state === 'running' ? 'warning' : 'error',
      what: text('Recreating {0} was interrupted. Its data is in the container {1}', node.name, left.name),
      why: text(
        'The new container was never started, and may be empty. Do not start the new one, and do not remove the old one.',
      ),
      explains: ['no-master', 'owner-away', 'upstream-away', 'exited', 'link-refused', 'held-back'],
    };
  if (!left.hasOwnData)
    return {
      ...common,
      severity: 'warning',
      what: text('Recreating {0} was interrupted, and left the container {1}', node.name, left.name),
      why: text('That container has no data of its own. If it is started, two servers use the same files.'),
    };
  const what = text('The container {1} may have data that {0} lacks', node.name, left.name);
  const why = text('Recreating the node was interrupted before its data was found in the new container.');
  if (canPutBack(node))
    return { ...common, what, why, evidence: [...common.evidence, observation(node, 'no keys')] };
  const docker = (node.evidence?.client?.docker ?? ['docker']).map(shellWord).join(' ');
  const { dir = '/data', dbfilename = 'dump.rdb' } = node.evidence?.settings ?? {};
  const file = shellWord(`./${left.name}.rdb`);
  const name = shellWord(left.name);
  return {
    ...common,
    severity: 'warning',
    what,
    why,
    remedy: text(
      'These commands save the snapshot of that container in the current folder, and remove the container. If keys are missing, import that file:',
    ),
    commands: [
      `${docker} cp ${shellWord(`${left.name}:${dir}/${dbfilename}`)} ${file} &&\n${docker} rm ${name}`,
    ],
  };
}

export const heldBack = defineRule({
  id: 'held-back',
  needs: ['container'],
  summary: 'Topology Lab has held off a failover that would have lost data, and has not allowed it again',
  severities: ['warning'],
  repairs: ['releaseHolds', 'startNodes', 'unpauseNodes', 'joinNetwork'],
  // A restart holds them for as long as it takes.
  afterMs: 15_000,
  find: (snapshot) => {
    const held = heldNodes(snapshot);
    if (held.length === 0) return [];
    const nodes = held.map(({ node }) => node);
    const away = nodes.flatMap((node) => absentMasterOf(node, snapshot) ?? []);
    const wake = wakeNodes([...new Set(away)]);
    return {
      about: 'nodes',
      what: text('Topology Lab is holding off a failover on {0}', someNames(nodes)),
      why: wake
        ? text(
            'A replica lacks data that its master {0} has. If it were promoted, that data would be lost.',
            someNames(away),
          )
        : text(
            'The operation that did so has not set this back, so a master that fails may not be replaced.',
          ),
      nodes: idsOf(nodes),
      evidence: held.map(({ node, hold }) => evidenceLine(node, `${hold.setting} ${HELD[hold.setting]}`)),
      remedy: wake ?? { kind: 'releaseHolds', nodes: idsOf(nodes) },
      explains: [
        'no-candidate',
        'failover-disabled',
        'sentinel-timeouts',
        // Their repairs would promote the replica.
        wake && ['no-master', 'owner-away'],
      ],
    };
  },
});

function absentMasterOf(node: NodeSnapshot, snapshot: TopologySnapshot): NodeSnapshot | undefined {
  if (shardFor(snapshot, node.id)?.master) return undefined;
  const master = masterOf(node, snapshot);
  return master?.container && containerOf(master).state !== 'running' ? master : undefined;
}
