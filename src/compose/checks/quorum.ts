/** Whether there would be enough sentinels to agree that the master is down. */

import { majorityOf } from '../../core/model/sizes';
import { text } from '../../core/model/text';
import { getOrCreate, oncePer } from '../../core/model/util/collections';
import { imageNamed } from '../../core/startup/images';
import { isKnown } from '../../core/startup/unknown-text';
import { changeSetting } from '../change';
import { settingOf } from '../read/service-start';
import { isServer, type Member, nameOf, namesOf, type Setup } from '../setup';
import type { CheckContext, Problem } from './check-context';
import { isRedis, namesReplica } from './groups';
import { linksIn, type WrittenLink } from './links';
import { isOnHost } from './reach';

/** Whether `--scale` can start several containers of it. */
const canBeScaled = ({ service }: Member): boolean =>
  !service.meaning.has('container_name') &&
  service.networkMode === '' &&
  service.ports.every(({ published }) => published === undefined) &&
  service.networks.every(({ address }) => address === undefined);

/** Libraries test discovery with sentinels that have no replica to promote. What would hinder a failover is no fault there. */
export const mayFailOver = ({ data, setup }: CheckContext): boolean =>
  data.some(({ start }) => settingOf(start, 'replicaof')) ||
  data.length > 1 ||
  setup.members.some((one) => !isServer(one) && isRedis(one) && namesReplica(one));

const sentinelsIn = oncePer(({ members }: Setup) =>
  members.filter(isServer).filter(({ start }) => start.isSentinel),
);

export function quorumProblems(context: CheckContext): Problem[] {
  const { members } = context.setup;
  // If the sentinels are running, the live diagnosis reports a quorum that is too high, and its repair goes into the files.
  if (context.isLive || !mayFailOver(context)) return [];
  const sentinels = sentinelsIn(context.setup);
  const countFor = (name: string): number =>
    sentinels.reduce((sum, { start, service }) => sum + (settingOf(start, name) ? service.scale : 0), 0);
  const counts = new Map<string, number>();
  const problems = linksIn(context)
    .filter(({ member, destination }) => member.start.isSentinel && destination?.kind !== 'outside')
    .flatMap((link) => tooHigh(context, link, getOrCreate(counts, link.name, countFor)) ?? []);
  if (problems.length === 0) return [];
  // Any service whose start is unknown may be another sentinel, and so may one of another profile.
  const others = [
    ...members.filter(
      (one) =>
        !isServer(one) &&
        ((imageNamed(one.baseImage) && one.service.unsetVariables.length > 0) ||
          /sentinel/i.test(`${nameOf(one)} ${one.baseImage} ${one.service.meaning.get('command')}`)),
    ),
    ...(context.setup.idle ?? []).filter(
      (one) =>
        isServer(one) &&
        one.start.isSentinel &&
        [...counts.keys()].some((name) => settingOf(one.start, name)),
    ),
  ];
  if (others.length === 0) return problems;
  context.unchecked.push(
    text(
      'the quorum of {0} (it is too high, unless {1} adds sentinels)',
      namesOf(problems.map(({ member }) => member)),
      namesOf(others),
    ),
  );
  return [];
}

function tooHigh(
  context: CheckContext,
  { member, name, written, destination }: WrittenLink,
  count: number,
): Problem | undefined {
  const [host, port, quorum] = written?.values ?? [];
  if (!host || !port || !quorum || !isKnown(quorum) || !(Number(quorum.value) > count)) return undefined;
  const isScalable = context.sentinels.length === 1 && canBeScaled(member);
  // Sentinels on other machines can find a master by the address of its machine.
  const mayHaveOthers =
    isOnHost(context, member) ||
    (destination?.kind !== 'name' &&
      !destination?.member?.service.networks.some(({ address }) => address === host.value));
  const majority = String(majorityOf(count));
  const scale = Math.max(3, Number(quorum.value));
  const scaling = {
    kind: 'key',
    service: member.service,
    path: member.service.meaning.has('scale') ? ['scale'] : ['deploy', 'replicas'],
    value: scale,
  } as const;
  const lowering =
    mayHaveOthers || !isKnown(host) || !isKnown(port)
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
        count,
      ),
    member,
    span: quorum.outer ?? written?.span,
    changes: isScalable && !member.start.file?.isSaved ? [scaling] : lowering,
    advice: text('Start more sentinels, or lower the quorum to {0}.', majority),
  };
}
