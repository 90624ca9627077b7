import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import { planPartition } from '../../topologies/partition/plan-partition';
import type { FaultKind } from './fault-kind';
import { onBuiltInEngine } from './requirements';

/** A replica reports to its master every second. s */
const SILENT_LAG = 2;

/** Unlike `disconnect`, which is stored as `cutOff`, it leaves the node to its clients. */
export const partition: FaultKind = {
  words: {
    name: text('Partition it from the other nodes'),
    like: text('Like a split network: clients still reach the server, but the other nodes do not.'),
    ask: (node, time) => text('Partition {0} from the other nodes for about {1}?', node, time),
    begin: (node) => text('Partitioning {0} from the other nodes', node),
    end: (node) => text('Healing the partition of {0}', node),
    done: (node) => text('{0} was partitioned from the other nodes', node),
  },
  meaning:
    'clients still reach it, but the other nodes do not; a master that is replaced then loses writes (split brain).',
  howToEnd: text('Use {0}.', userAction('heal')),
  keepsServing: true,
  whyNot(node, topology) {
    if (onBuiltInEngine(node)) return text('the built-in engine cannot partition nodes');
    try {
      planPartition(topology, [node.id]);
      return undefined;
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return error.what;
    }
  },
  recovery: (node, usual) =>
    usual.kind === 'failover'
      ? {
          ...usual,
          expect: text(
            'A replica should take over while {0} still accepts writes. Those writes are lost, also the ones of your programs.',
            node.name,
          ),
        }
      : undefined,
  begin: (victim) => victim.partition(),
  async shows(probe) {
    const info = await probe.info('replication');
    if (info.get('master_link_status') === 'up') return 'it is still connected to its master';
    const lags = [...info.values()].flatMap((line) => /,lag=(\d+)/.exec(line)?.[1] ?? []);
    return lags.every((lag) => Number(lag) >= SILENT_LAG) || 'a replica still reaches it';
  },
  end: (victim) => victim.heal(),
};
