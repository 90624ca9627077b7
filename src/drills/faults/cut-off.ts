import { text } from '../../core/model/text';
import type { FaultKind } from './fault-kind';
import { freeze } from './freeze';
import { needsFixedAddress } from './requirements';

export const cutOff: FaultKind = {
  words: {
    name: text('Disconnect it from the network'),
    like: text('Like a broken cable: the server keeps running, but nobody can reach it.'),
    ask: (node, time) => text('Disconnect {0} for about {1}?', node, time),
    begin: (node) => text('Disconnecting {0} from its network', node),
    end: (node) => text('Reconnecting {0} to its network', node),
    done: (node) => text('{0} was disconnected', node),
  },
  alias: 'disconnect',
  meaning: 'it is disconnected from the network; only for topologies that this extension created.',
  wordsIfPaused: freeze.words,
  disconnects: true,
  silences: true,
  isTakenForDown: true,
  whyNot: needsFixedAddress,
  begin: (victim) => victim.disconnect(),
  shows: (probe) => probe.isSilent(),
  end: (victim) => victim.reconnect(),
};
