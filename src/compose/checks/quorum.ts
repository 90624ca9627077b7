/** Whether there would be enough sentinels to agree that the master is down. */

import { majorityOf } from '../../core/model/sizes';
import { text } from '../../core/model/text';
import { getOrCreate, memoizeByObject } from '../../core/model/util/collections';
import { imageNamed } from '../../core/startup/images';
import { isKnownWord } from '../../core/startup/unknown-text';
import { changeSetting } from '../change';
import { seemsToRunRedis } from '../is-redis';
import type { ComposeProblem } from '../problem';
import { effectiveSetting } from '../read/service-start';
import { type ComposeMember, type ComposeSetup, isServer, joinServiceNames, serviceNameOf } from '../setup';
import type { CheckContext } from './check-context';
import { isNamedLikeReplica } from './groups';
import { type ConfiguredLink, configuredLinksIn } from './links';
import { isOnHost } from './reach';

/** Whether `--scale` can start several containers of the service. */
const canBeScaled = ({ service }: ComposeMember): boolean =>
  !service.resolvedValues.has('container_name') &&
  service.networkMode === '' &&
  service.ports.every(({ published }) => published === undefined) &&
  service.networks.every(({ address }) => address === undefined);

/**
 * Whether there may be a replica to promote. Libraries test discovery with sentinels that have none, and an obstacle to
 * a failover is no problem there.
 */
export const mayFailOver = ({ data, setup }: CheckContext): boolean =>
  data.some(({ start }) => effectiveSetting(start, 'replicaof')) ||
  data.length > 1 ||
  setup.members.some((one) => !isServer(one) && seemsToRunRedis(one) && isNamedLikeReplica(one));

const sentinelsIn = memoizeByObject(({ members }: ComposeSetup) =>
  members.filter(isServer).filter(({ start }) => start.isSentinel),
);

export function quorumProblems(context: CheckContext): ComposeProblem[] {
  const { members } = context.setup;
  // If the sentinels are running, the live diagnosis reports a quorum that is too high, and its repair goes into the files.
  if (context.isLive || !mayFailOver(context)) return [];
  const sentinels = sentinelsIn(context.setup);
  const countFor = (name: string): number =>
    sentinels.reduce(
      (sum, { start, service }) => sum + (effectiveSetting(start, name) ? service.scale : 0),
      0,
    );
  const counts = new Map<string, number>();
  const problems = configuredLinksIn(context)
    .filter(({ member, destination }) => member.start.isSentinel && destination?.kind !== 'outside')
    .flatMap((link) => quorumTooHighProblem(context, link, getOrCreate(counts, link.name, countFor)) ?? []);
  if (problems.length === 0) return [];
  // Any service whose start is unknown may be another sentinel, and so may one of another profile.
  const possibleSentinels = [
    ...members.filter(
      (one) =>
        !isServer(one) &&
        ((imageNamed(one.baseImage) && one.service.unsetVariables.length > 0) ||
          /sentinel/i.test(
            `${serviceNameOf(one)} ${one.baseImage} ${one.service.resolvedValues.get('command')}`,
          )),
    ),
    ...(context.setup.inactiveMembers ?? []).filter(
      (one) =>
        isServer(one) &&
        one.start.isSentinel &&
        [...counts.keys()].some((name) => effectiveSetting(one.start, name)),
    ),
  ];
  if (possibleSentinels.length === 0) return problems;
  context.unchecked.push(
    text(
      'the quorum of {0} (it is too high, unless {1} adds sentinels)',
      joinServiceNames(problems.map(({ member }) => member)),
      joinServiceNames(possibleSentinels),
    ),
  );
  return [];
}

function quorumTooHighProblem(
  context: CheckContext,
  { member, name, written, destination }: ConfiguredLink,
  sentinelCount: number,
): ComposeProblem | undefined {
  const [host, port, quorum] = written?.values ?? [];
  if (!host || !port || !quorum || !isKnownWord(quorum) || !(Number(quorum.value) > sentinelCount))
    return undefined;
  const isScalable = context.sentinels.length === 1 && canBeScaled(member);
  // Sentinels on other machines can find a master by the address of its machine.
  const mayHaveOthers =
    isOnHost(context, member) ||
    (destination?.kind !== 'name' &&
      !destination?.member?.service.networks.some(({ address }) => address === host.value));
  const majority = String(majorityOf(sentinelCount));
  const scale = Math.max(3, Number(quorum.value));
  const scaleChange = {
    kind: 'key',
    service: member.service,
    path: member.service.resolvedValues.has('scale') ? ['scale'] : ['deploy', 'replicas'],
    value: scale,
  } as const;
  const lowerQuorumChanges =
    mayHaveOthers || !isKnownWord(host) || !isKnownWord(port)
      ? []
      : [changeSetting(member, name, [host.value, port.value, majority])];
  return {
    rule: 'sentinel-quorum',
    setting: name,
    isUncertain: isScalable || mayHaveOthers,
    what: (names) =>
      text(
        '{0} would never fail over, because the quorum is {1} and “up” starts only {2} sentinels',
        names,
        quorum.value,
        sentinelCount,
      ),
    member,
    span: quorum.outerSpan ?? written?.span,
    changes: isScalable && !member.start.file?.isSaved ? [scaleChange] : lowerQuorumChanges,
    advice: text('Start more sentinels, or lower the quorum to {0}.', majority),
  };
}
