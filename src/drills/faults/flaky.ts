import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import type { FaultKind } from './fault-kind';
import { freeze } from './freeze';
import { needsFixedAddress } from './requirements';

/** @param ms since the fault began */
const isAway = (ms: number): boolean => ms % 4000 < 1000;

export const flaky: FaultKind = {
  words: {
    name: text('Give it a bad connection'),
    like: text('Like a loose cable: nobody can reach the server for one second in every four.'),
    ask: (node, time) => text('Give {0} a bad connection for about {1}?', node, time),
    begin: (node) => text('Disconnecting {0} from its network again and again', node),
    end: (node) => text('Reconnecting {0} to its network', node),
    done: (node) => text('{0} had a bad connection', node),
  },
  meaning: 'it is disconnected for one second in every four; where disconnect is possible.',
  wordsIfPaused: {
    ...freeze.words,
    ask: (node, time) => text('Freeze {0} again and again for about {1}?', node, time),
    begin: (node) => text('Freezing {0} again and again', node),
    done: (node) => text('{0} was frozen again and again', node),
  },
  disconnects: true,
  endsByItself: 'repeatedly',
  // Long enough to be away three times.
  briefMs: 9000,
  whyNot: needsFixedAddress,
  recovery: (node) =>
    observedRole(node) === 'master'
      ? {
          kind: 'none',
          expect: text(
            'Writes should stall several times, for a second or more. That is too short to trigger a failover, unless the timeout for detecting a failure is almost as short.',
          ),
        }
      : undefined,
  begin: (victim) => victim.disconnect(),
  shows: (probe) => probe.isSilent(),
  async keepUp(victim, beforeMs, lastedMs) {
    if (isAway(lastedMs) && !isAway(beforeMs)) {
      await victim.proveLock();
      await victim.disconnect();
    } else if (isAway(beforeMs) && !isAway(lastedMs)) {
      await victim.reconnect();
    }
    await victim.wait();
  },
  end: (victim) => victim.reconnect(),
};
