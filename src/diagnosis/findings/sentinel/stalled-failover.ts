import { formatDuration } from '../../../core/model/format';
import { sentinelDetectionTimeMs } from '../../../core/model/health/outage';
import { type EvidenceLine, quotedEvidenceLine } from '../../../core/model/rules/rule';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { hasContainerOrPod } from '../../../core/model/sources';
import { type Text, text } from '../../../core/model/text';
import { recentRefusalEvidenceLines } from '../../recent-refusals';
import { adviseNextStep, adviseRunningCommand, redisCliLineFor, showLogCommandLine } from '../next-step';
import { type MonitoringSentinel, masterFlagsEvidenceLine, monitoringSentinelsIn } from './sentinel-views';

// Describes how far the sentinels have got with replacing a master that is gone.

const withFlag = (sentinels: readonly MonitoringSentinel[], flag: string): MonitoringSentinel[] =>
  sentinels.filter(({ view }) => view.flags.includes(flag));

export function stalledFailoverEvidence(snapshot: TopologySnapshot): EvidenceLine[] {
  return monitoringSentinelsIn(snapshot)
    .slice(0, 3)
    .flatMap((sentinel) => {
      const { node } = sentinel;
      const lastFailoverEntry = node.evidence?.log?.findLast(({ message }) =>
        /^-failover-abort|^\+switch-master/.test(message),
      );
      return [
        masterFlagsEvidenceLine(sentinel),
        ...(lastFailoverEntry?.message.startsWith('-')
          ? [quotedEvidenceLine(node, lastFailoverEntry.message)]
          : []),
        ...recentRefusalEvidenceLines(node),
      ];
    });
}

function describeFailoverStage(snapshot: TopologySnapshot, sentinels: readonly MonitoringSentinel[]): Text {
  if (withFlag(sentinels, 'o_down').length > 0)
    return text('The sentinels agree that the master is down, but have not promoted a replica.');
  const downCount = withFlag(sentinels, 's_down').length;
  return downCount === sentinels.length
    ? text(
        'Each sentinel considers the master down on its own (s_down), but they have not reached agreement (o_down).',
      )
    : text(
        '{0} of {1} sentinels consider the master down. The quorum is reached once the master has not responded for {2}.',
        downCount,
        sentinels.length,
        formatDuration(sentinelDetectionTimeMs(snapshot)),
      );
}

export function adviseOnStalledFailover(snapshot: TopologySnapshot): Text {
  const sentinels = monitoringSentinelsIn(snapshot);
  const [first] = sentinels;
  if (!first)
    return text(
      'None of the sentinels that monitor the master could be queried. Start them if they are stopped.',
    );
  const { node, view } = first;
  // A sentinel that runs but has not answered may be the one in TILT mode, which also leaves its flags outdated.
  const isNoneInTilt = snapshot.nodes.every(
    ({ intendedRole: intended, pollResult }) =>
      intended !== 'sentinel' ||
      pollResult.kind === 'notRunning' ||
      (pollResult.kind === 'sentinel' && !pollResult.isInTilt),
  );
  const areReplicasReached = sentinels.every(
    ({ view: { replicas } }) =>
      replicas.length > 0 && replicas.every(({ flags }) => flags.join() === 'slave'),
  );
  const nextCommand = hasContainerOrPod(node)
    ? showLogCommandLine(node)
    : withFlag(sentinels, 'o_down').length > 0
      ? redisCliLineFor(node, 'PSUBSCRIBE', '*')
      : redisCliLineFor(node, 'SENTINEL', 'SENTINELS', view.masterName);
  return adviseNextStep(
    [
      sentinels.every(({ view }) => view.ckquorumReply.startsWith('OK')) && text('too few sentinels'),
      isNoneInTilt && text('TILT mode'),
      isNoneInTilt && areReplicasReached && text('unreachable replicas'),
    ],
    text('{0} {1}', describeFailoverStage(snapshot, sentinels), adviseRunningCommand(nextCommand)),
  );
}
