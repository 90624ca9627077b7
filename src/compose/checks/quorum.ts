/** Whether there would be enough sentinels to agree that the master is down. */

import { majorityOf } from '../../core/model/sizes';
import { text } from '../../core/model/text';
import { getOrCreate, memoizeByObject } from '../../core/model/util/collections';
import { findKnownImageByName } from '../../core/startup/images';
import { isFullyKnownWord } from '../../core/startup/unknown-text';
import { createSettingChange } from '../change';
import { seemsToRunRedis } from '../is-redis';
import type { ComposeProblem } from '../problem';
import { effectiveSetting } from '../read/service-start';
import {
  type ComposeMember,
  type ComposeSetup,
  isServerMember,
  joinServiceNames,
  serviceNameOf,
} from '../setup';
import type { StartCheckContext } from './check-context';
import { isNamedLikeReplica } from './groups';
import { type ConfiguredMasterLink, configuredMasterLinksIn } from './links';
import { isOnHostNetwork } from './resolve-address';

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
export const mayHaveReplicaToPromote = ({ data, setup }: StartCheckContext): boolean =>
  data.some(({ start }) => effectiveSetting(start, 'replicaof')) ||
  data.length > 1 ||
  setup.members.some((one) => !isServerMember(one) && seemsToRunRedis(one) && isNamedLikeReplica(one));

const sentinelsIn = memoizeByObject(({ members }: ComposeSetup) =>
  members.filter(isServerMember).filter(({ start }) => start.isSentinel),
);

export function quorumProblems(context: StartCheckContext): ComposeProblem[] {
  const { members } = context.setup;
  // If the sentinels are running, the live diagnosis reports a quorum that is too high, and its repair goes into the files.
  if (context.hasLiveTopology || !mayHaveReplicaToPromote(context)) return [];
  const sentinels = sentinelsIn(context.setup);
  const sentinelCountFor = (name: string): number =>
    sentinels.reduce(
      (sum, { start, service }) => sum + (effectiveSetting(start, name) ? service.scale : 0),
      0,
    );
  const sentinelCounts = new Map<string, number>();
  const problems = configuredMasterLinksIn(context)
    .filter(({ member, destination }) => member.start.isSentinel && destination?.kind !== 'outside')
    .flatMap(
      (link) =>
        quorumTooHighProblem(context, link, getOrCreate(sentinelCounts, link.name, sentinelCountFor)) ?? [],
    );
  if (problems.length === 0) return [];
  // Any service whose start is unknown may be another sentinel, and so may one of another profile.
  const possibleSentinels = [
    ...members.filter(
      (one) =>
        !isServerMember(one) &&
        ((findKnownImageByName(one.baseImage) && one.service.unsetVariables.length > 0) ||
          /sentinel/i.test(
            `${serviceNameOf(one)} ${one.baseImage} ${one.service.resolvedValues.get('command')}`,
          )),
    ),
    ...(context.setup.inactiveMembers ?? []).filter(
      (one) =>
        isServerMember(one) &&
        one.start.isSentinel &&
        [...sentinelCounts.keys()].some((name) => effectiveSetting(one.start, name)),
    ),
  ];
  if (possibleSentinels.length === 0) return problems;
  context.notChecked.push(
    text(
      'the quorum of {0} (it is too high, unless {1} adds sentinels)',
      joinServiceNames(problems.map(({ member }) => member)),
      joinServiceNames(possibleSentinels),
    ),
  );
  return [];
}

function quorumTooHighProblem(
  context: StartCheckContext,
  { member, name, setting: written, destination }: ConfiguredMasterLink,
  sentinelCount: number,
): ComposeProblem | undefined {
  const [host, port, quorum] = written?.values ?? [];
  if (!host || !port || !quorum || !isFullyKnownWord(quorum) || !(Number(quorum.value) > sentinelCount))
    return undefined;
  const isScalable = context.sentinels.length === 1 && canBeScaled(member);
  // Sentinels on other machines can find a master by the address of its machine.
  const mayHaveSentinelsElsewhere =
    isOnHostNetwork(context, member) ||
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
    mayHaveSentinelsElsewhere || !isFullyKnownWord(host) || !isFullyKnownWord(port)
      ? []
      : [createSettingChange(member, name, [host.value, port.value, majority])];
  return {
    rule: 'sentinel-quorum',
    setting: name,
    isUncertain: isScalable || mayHaveSentinelsElsewhere,
    describeForServices: (names) =>
      text(
        '{0} would never fail over, because the quorum is {1} and “up” starts only {2} sentinels',
        names,
        quorum.value,
        sentinelCount,
      ),
    member,
    span: quorum.spanWithQuotes ?? written?.span,
    changes: isScalable && !member.start.configFile?.keepsSavedState ? [scaleChange] : lowerQuorumChanges,
    advice: text('Start more sentinels, or lower the quorum to {0}.', majority),
  };
}
