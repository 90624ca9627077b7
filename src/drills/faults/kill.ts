import { text } from '../../core/model/text';
import type { FaultKind } from './fault-kind';
import { needsSecondCopy } from './requirements';

export const kill: FaultKind = {
  words: {
    name: text('Kill it'),
    like: text('Like a crash or power failure: nothing is saved, and connections break.'),
    ask: (node, time) => text('Kill {0}, and start it again after about {1}?', node, time),
    begin: (node) => text('Killing {0}', node),
    end: (node) => text('Starting {0} again', node),
    done: (node) => text('{0} was killed', node),
  },
  meaning: 'its process ends at once, as in a crash.',
  stopsServer: true,
  isTakenForDown: true,
  objection: needsSecondCopy,
  begin: (victim) => victim.kill(),
  shows: (probe) => probe.hasExited(),
  end: (victim) => victim.start(),
};
