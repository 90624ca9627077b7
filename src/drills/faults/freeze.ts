import { text } from '../../core/model/text';
import type { FaultKind } from './fault-kind';

/** The processes are suspended while their connections stay open. */
export const freeze: FaultKind = {
  words: {
    name: text('Freeze it'),
    like: text('Like a hung machine: connections stay open, but nothing responds.'),
    ask: (node, time) => text('Freeze {0} for about {1}?', node, time),
    begin: (node) => text('Freezing {0}', node),
    end: (node) => text('Unpausing {0}', node),
    done: (node) => text('{0} was frozen', node),
  },
  meaning: 'it hangs, with its connections open.',
  silences: true,
  isTakenForDown: true,
  begin: (victim) => victim.pause(),
  shows: (probe) => probe.isSilent(),
  end: (victim) => victim.unpause(),
};
