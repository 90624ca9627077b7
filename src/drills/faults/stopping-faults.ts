// The faults that end a server’s process.
import { text } from '../../core/model/text';
import type { FaultDefinition } from './fault-kind';
import { refuseIfOnlyCopy } from './requirements';

export const killFault: FaultDefinition = {
  texts: {
    name: text('Kill it'),
    analogy: text('Like a crash or power failure: nothing is saved, and connections break.'),
    confirmationQuestion: (node, time) => text('Kill {0}, and start it again after about {1}?', node, time),
    describeBeginStep: (node) => text('Killing {0}', node),
    describeEndStep: (node) => text('Starting {0} again', node),
    describeInPastTense: (node) => text('{0} was killed', node),
  },
  assistantDescription: 'its process ends at once, as in a crash.',
  stopsServer: true,
  triggersSentinelFailover: true,
  whyHarmfulOrPointless: refuseIfOnlyCopy,
  begin: (victim) => victim.kill(),
  checkEffect: (probe) => probe.checkExited(),
  end: (victim) => victim.start(),
};

export const restartFault: FaultDefinition = {
  texts: {
    name: text('Restart it'),
    analogy: text('Like maintenance: the server may save its data, stops, and starts again at once.'),
    confirmationQuestion: (node) => text('Restart {0}?', node),
    describeBeginStep: (node) => text('Restarting {0}', node),
    describeInPastTense: (node) => text('{0} was restarted', node),
  },
  assistantDescription: 'as for maintenance.',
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
