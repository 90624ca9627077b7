import { text } from '../../core/model/text';
import type { FaultKind } from './fault-kind';

export const restart: FaultKind = {
  words: {
    name: text('Restart it'),
    like: text('Like maintenance: the server may save its data, stops, and starts again at once.'),
    ask: (node) => text('Restart {0}?', node),
    begin: (node) => text('Restarting {0}', node),
    done: (node) => text('{0} was restarted', node),
  },
  meaning: 'as for maintenance.',
  stopsServer: true,
  endsByItself: 'atOnce',
  objection: ({ isMaster, persistence }) =>
    isMaster && persistence === 'none'
      ? text(
          'the node keeps no data on disk, so it would restart empty, and its replicas would then lose their data too',
        )
      : undefined,
  recovery: ({ name }) => ({
    kind: 'none',
    expect: text('Clients should only have to wait until {0} has restarted.', name),
  }),
  begin: (victim) => victim.restart(),
  shows: (probe) => probe.hasExited(),
  // The restart may have been cut short.
  end: (victim) => victim.start(),
};
