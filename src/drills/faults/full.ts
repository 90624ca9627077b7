import type { ExpectedRecovery } from '../../core/model/observed/drill-report';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { FaultKind } from './fault-kind';
import { needsMaster } from './requirements';

export const writesFail = ({ name }: NodeSnapshot): ExpectedRecovery => ({
  kind: 'none',
  expect: text(
    'Writes should fail, and reads should not. No replica takes over, because {0} still responds.',
    name,
  ),
});

export const full: FaultKind = {
  words: {
    name: text('Fill its memory'),
    like: text(
      'Like a memory limit that is too low: the server answers reads but refuses writes. No data is evicted.',
    ),
    ask: (node, time) => text('Fill the memory of {0} for about {1}?', node, time),
    begin: (node) => text('Lowering the memory limit of {0}', node),
    end: (node) => text('Restoring the memory limit of {0}', node),
    done: (node) => text('{0} was out of memory', node),
  },
  alias: 'maxmemory',
  meaning: 'its memory is used up, so that it refuses writes; only for masters.',
  lesson: text(
    'Programs must be prepared for writes to fail (OOM). A cache should evict keys instead (maxmemory-policy); for other data, watch used_memory and raise maxmemory in time.',
  ),
  // A replica takes what its master sends, whatever its own limit.
  whyNot: needsMaster,
  recovery: writesFail,
  remembers: {
    field: 'memory',
    read: async (victim) => ({
      limit: await victim.setting('maxmemory'),
      policy: await victim.setting('maxmemory-policy'),
    }),
  },
  // In this order: with a policy that evicts, a limit of one byte would delete the user's data.
  begin: (victim) => victim.configure(['maxmemory-policy', 'noeviction'], ['maxmemory', '1']),
  async shows(probe) {
    const info = await probe.info('memory');
    const limit = Number(info.get('maxmemory'));
    const used = Number(info.get('used_memory'));
    return (limit > 0 && used > limit) || `maxmemory is ${limit}`;
  },
  async end(victim, { memory }) {
    // In this order, for the same reason.
    if (memory && !victim.hasStopped)
      await victim.configure(['maxmemory', memory.limit], ['maxmemory-policy', memory.policy]);
  },
};
