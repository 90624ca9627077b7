// The faults with which a master refuses writes, but still serves reads.

import { formatDuration } from '../../core/model/format';
import type { ExpectedRecovery } from '../../core/model/observed/drill-report';
import { NEVER_DUE_SAVE_POINTS } from '../../core/model/observed/interrupted-drill';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { FaultDefinition } from './fault-kind';
import { isOnBuiltInEngine, refuseIfOnlyCopy, refuseUnlessMaster } from './requirements';

const failingWritesRecovery = ({ name }: NodeSnapshot): ExpectedRecovery => ({
  kind: 'none',
  expect: text(
    'Writes should fail, and reads should not. No replica takes over, because {0} still responds.',
    name,
  ),
});

export const fullMemoryFault: FaultDefinition = {
  texts: {
    name: text('Fill its memory'),
    analogy: text(
      'Like a memory limit that is too low: the server answers reads but refuses writes. No data is evicted.',
    ),
    confirmationQuestion: (node, time) => text('Fill the memory of {0} for about {1}?', node, time),
    describeBeginStep: (node) => text('Lowering the memory limit of {0}', node),
    describeEndStep: (node) => text('Restoring the memory limit of {0}', node),
    describeInPastTense: (node) => text('{0} was out of memory', node),
  },
  alias: 'maxmemory',
  assistantDescription: 'its memory is used up, so that it refuses writes; only for masters.',
  lesson: text(
    'Programs must be prepared for writes to fail (OOM). A cache should evict keys instead (maxmemory-policy); for other data, watch used_memory and raise maxmemory in time.',
  ),
  // A replica takes what its master sends, whatever its own limit.
  whyImpossible: refuseUnlessMaster,
  expectedRecovery: failingWritesRecovery,
  // In this order: with a policy that evicts, a limit of one byte would delete the user's data.
  temporarySettings: { 'maxmemory-policy': 'noeviction', maxmemory: '1' },
  async checkEffect(probe) {
    const info = await probe.info('memory');
    const limit = Number(info.get('maxmemory'));
    const used = Number(info.get('used_memory'));
    return (limit > 0 && used > limit) || `maxmemory is ${limit}`;
  },
};

/** A snapshot fails, as on a full disk but without touching any file. A master then refuses writes until one succeeds. */
export const cannotSaveFault: FaultDefinition = {
  texts: {
    name: text('Make a snapshot fail'),
    analogy: text(
      'Like a full disk: the server cannot save its data and refuses writes, but still serves reads.',
    ),
    confirmationQuestion: (node, time) => text('Prevent {0} from saving its data for about {1}?', node, time),
    describeBeginStep: (node) => text('Making a snapshot of {0} fail', node),
    describeEndStep: (node) => text('Saving a snapshot of {0}', node),
    describeInPastTense: (node) => text('{0} could not save its data', node),
  },
  alias: 'save-error',
  assistantDescription:
    'a snapshot fails, as if its disk were full, so that it refuses writes; only for masters, and not on the built-in engine.',
  lesson: text(
    'Programs must be prepared for writes to fail (MISCONF). Watch rdb_last_bgsave_status, and the free space on the disk.',
  ),
  triggersSentinelFailover: true,
  whyImpossible: (node) =>
    refuseUnlessMaster(node) ??
    (isOnBuiltInEngine(node) ? text('the built-in engine cannot make a snapshot fail') : undefined),
  whyHarmfulOrPointless: (facts) =>
    facts.persistence === 'none'
      ? text('the node keeps no data on disk, so a failure to save would have no effect')
      : refuseIfOnlyCopy(facts),
  expectedRecovery(node, defaultRecovery, shape) {
    if (shape !== 'sentinel' || defaultRecovery.kind !== 'failover') return failingWritesRecovery(node);
    const expectation = text(
      '{0} should refuse writes and even PING, so the sentinels should consider it down after {1} and promote a replica.',
      node.name,
      formatDuration(defaultRecovery.silenceMs),
    );
    return { ...defaultRecovery, expect: expectation };
  },
  temporarySettings: { save: NEVER_DUE_SAVE_POINTS },
  limitsProcesses: true,
  begin: (victim, { processLimit = -1 }) => victim.failSnapshot(processLimit),
  async checkEffect(probe) {
    const status = (await probe.info('persistence')).get('rdb_last_bgsave_status');
    return status === 'err' || `rdb_last_bgsave_status is ${status}`;
  },
  async end(victim, { processLimit = -1 }) {
    await victim.limitProcesses(processLimit);
    if (!victim.hasStopped) await victim.saveSnapshot();
  },
};
