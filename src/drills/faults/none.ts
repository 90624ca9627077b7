import { text } from '../../core/model/text';
import type { FaultKind } from './fault-kind';

/** For a drill that only runs the user's script. */
export const none: FaultKind = {
  words: {
    name: text('No fault, only the script'),
    like: text('Like planned maintenance: nothing happens but what the script does.'),
    ask: () => text('Run the script while test clients write?'),
    begin: () => text('Starting the script'),
    done: () => text('A script was run'),
  },
  meaning: 'nothing is broken.',
  briefMs: 0,
  recovery: () => ({
    kind: 'unneeded',
    expect: text('The drill does not undo what the script does.'),
  }),
  shows: async () => true,
};
