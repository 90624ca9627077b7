// The faults that end a server’s process.
import { text } from '../../core/model/text';
import type { FaultKind } from './fault-kind';
import { checkDataHasSecondCopy } from './requirements';

export const killFault: FaultKind = {
  words: {
    name: text('Kill it'),
    analogy: text('Like a crash or power failure: nothing is saved, and connections break.'),
    question: (node, time) => text('Kill {0}, and start it again after about {1}?', node, time),
    begin: (node) => text('Killing {0}', node),
    end: (node) => text('Starting {0} again', node),
    done: (node) => text('{0} was killed', node),
  },
  description: 'its process ends at once, as in a crash.',
  stopsServer: true,
  triggersSentinelFailover: true,
  whyHarmfulOrPointless: checkDataHasSecondCopy,
  begin: (victim) => victim.kill(),
  checkEffect: (probe) => probe.checkExited(),
  end: (victim) => victim.start(),
};

export const restartFault: FaultKind = {
  words: {
    name: text('Restart it'),
    analogy: text('Like maintenance: the server may save its data, stops, and starts again at once.'),
    question: (node) => text('Restart {0}?', node),
    begin: (node) => text('Restarting {0}', node),
    done: (node) => text('{0} was restarted', node),
  },
  description: 'as for maintenance.',
  stopsServer: true,
  endsByItself: 'atOnce',
  whyHarmfulOrPointless: ({ isMaster, persistence }) =>
    isMaster && persistence === 'none'
      ? text(
          'the node keeps no data on disk, so it would restart empty, and its replicas would then lose their data too',
        )
      : undefined,
  expectedRecovery: ({ name }) => ({
    kind: 'none',
    expect: text('Clients should only have to wait until {0} has restarted.', name),
  }),
  begin: (victim) => victim.restart(),
  checkEffect: (probe) => probe.checkExited(),
  // The restart may have been cut short.
  end: (victim) => victim.start(),
};
