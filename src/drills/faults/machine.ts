import { text } from '../../core/model/text';
import type { FaultKind } from './fault-kind';
import { freeze } from './freeze';
import { neighborsOf } from './requirements';

/** The containers on a machine of a Swarm are paused instead of disconnected, because unpausing needs no manager. */
export const machine: FaultKind = {
  ...freeze,
  words: {
    name: text('Freeze all nodes on its machine'),
    like: text('Like a machine that loses its connection: all nodes on it stop responding at the same time.'),
    ask: (node, time) => text('Freeze {0} and the other nodes on its machine for about {1}?', node, time),
    begin: (node) => text('Freezing {0} and the other nodes on its machine', node),
    end: (node) => text('Unpausing {0} and the other nodes on its machine', node),
    done: (node) => text('{0} and the other nodes on its machine were frozen', node),
  },
  meaning: 'like freeze, for all nodes on the same machine of a Docker Swarm.',
  hitsMachine: true,
  whyNot: (node, { nodes }) =>
    neighborsOf(node, nodes).length > 0 ? undefined : text('no other node runs on its machine'),
};
