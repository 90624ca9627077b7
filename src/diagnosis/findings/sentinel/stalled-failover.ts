import { formatDuration } from '../../../core/model/format';
import { detectionTimeMs } from '../../../core/model/health/outage';
import { type EvidenceLine, evidenceLine } from '../../../core/model/rules/rule';
import { recordLines } from '../../../core/model/rules/server-records';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { isListed } from '../../../core/model/sources';
import { type Text, text } from '../../../core/model/text';
import { commandOn, logCommand, nextStep, tryCommand } from '../next-step';
import { type MonitoringSentinel, opinionsIn, viewLine } from './sentinel-views';

// How far the sentinels have got with replacing a master that is gone.

const withFlag = (sentinels: readonly MonitoringSentinel[], flag: string): MonitoringSentinel[] =>
  sentinels.filter(({ view }) => view.flags.includes(flag));

export function failoverEvidence(snapshot: TopologySnapshot): EvidenceLine[] {
  return opinionsIn(snapshot)
    .slice(0, 3)
    .flatMap((sentinel) => {
      const { node } = sentinel;
      const abort = node.evidence?.log?.findLast(({ message }) =>
        /^-failover-abort|^\+switch-master/.test(message),
      );
      return [
        viewLine(sentinel),
        ...(abort?.message.startsWith('-') ? [evidenceLine(node, abort.message)] : []),
        ...recordLines(node),
      ];
    });
}

function stageOf(snapshot: TopologySnapshot, sentinels: readonly MonitoringSentinel[]): Text {
  if (withFlag(sentinels, 'o_down').length > 0)
    return text('The sentinels agree that the master is down, but have not promoted a replica.');
  const down = withFlag(sentinels, 's_down').length;
  return down === sentinels.length
    ? text(
        'Each sentinel considers the master down on its own (s_down), but they have not reached agreement (o_down).',
      )
    : text(
        '{0} of {1} sentinels consider the master down. The quorum is reached once the master has not responded for {2}.',
        down,
        sentinels.length,
        formatDuration(detectionTimeMs(snapshot)),
      );
}

export function stalledFailover(snapshot: TopologySnapshot): Text {
  const sentinels = opinionsIn(snapshot);
  const [first] = sentinels;
  if (!first)
    return text(
      'None of the sentinels that monitor the master could be queried. Start them if they are stopped.',
    );
  const { node, view } = first;
  // A sentinel that runs but has not answered may be the one in TILT mode, which also leaves its flags outdated.
  const areAllAwake = snapshot.nodes.every(
    ({ intended, answer }) =>
      intended !== 'sentinel' || answer.kind === 'notRunning' || (answer.kind === 'sentinel' && !answer.tilt),
  );
  const reachReplicas = sentinels.every(
    ({ view: { replicas } }) =>
      replicas.length > 0 && replicas.every(({ flags }) => flags.join() === 'slave'),
  );
  const next = isListed(node)
    ? logCommand(node)
    : withFlag(sentinels, 'o_down').length > 0
      ? commandOn(node, 'PSUBSCRIBE', '*')
      : commandOn(node, 'SENTINEL', 'SENTINELS', view.masterName);
  return nextStep(
    [
      sentinels.every(({ view }) => view.quorumVerdict.startsWith('OK')) && text('too few sentinels'),
      areAllAwake && text('TILT mode'),
      areAllAwake && reachReplicas && text('unreachable replicas'),
    ],
    text('{0} {1}', stageOf(snapshot, sentinels), tryCommand(next)),
  );
}
