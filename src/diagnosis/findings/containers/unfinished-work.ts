/** A creation, an addition or a change whose process has ended before it was done. */

import { namesOf } from '../../../core/model/node-names';
import { text } from '../../../core/model/text';
import { groupBy } from '../../../core/model/util/group-by';
import { defineRule } from '../define-rule';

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
