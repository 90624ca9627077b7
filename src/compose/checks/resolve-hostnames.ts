import { isIpAddress } from '../../core/model/addresses/addresses';
import { versionInImageTag } from '../../core/model/images/server-version';
import { text } from '../../core/model/text';
import { createSettingChange } from '../change';
import type { ComposeProblem } from '../problem';
import { effectiveSettingText } from '../setup';
import { SERVER_EXIT_RULES, type StartCheckContext, toMemberProblems } from './check-context';
import { configuredMasterLinksIn } from './links';

/** Since Redis 6.2, a sentinel exits at once if it is given a host name without `sentinel resolve-hostnames yes`. */
export function sentinelResolveHostnamesProblems(context: StartCheckContext): ComposeProblem[] {
  const announcedHosts = context.serverMembers.flatMap(
    (one) =>
      effectiveSettingText(one, one.start.isSentinel ? 'sentinel announce-ip' : 'replica-announce-ip') ?? [],
  );
  return configuredMasterLinksIn(context).flatMap(({ member, setting: written, destination }) => {
    // A name that leads nowhere has to change anyway.
    const monitoredHost =
      destination && destination.kind !== 'nowhere' ? written?.values[0]?.value : undefined;
    const host = [monitoredHost, ...announcedHosts].find(
      (one) => one && !one.includes('?') && !isIpAddress(one),
    );
    const mayResolve =
      effectiveSettingText(member, 'sentinel resolve-hostnames')?.toLowerCase() === 'yes' ||
      !context.supports(member, 'sentinelHostnames');
    if (!member.start.isSentinel || !host || mayResolve) return [];
    return toMemberProblems(member, {
      rule: 'sentinel-resolve-hostnames',
      isUncertain: versionInImageTag(member.baseImage) === undefined,
      describeForServices: (names) =>
        text('{0} would not be allowed to resolve the host name “{1}”', names, host),
      span: written?.span,
      changes: [createSettingChange(member, 'sentinel resolve-hostnames', ['yes'])],
      causedFindingKinds: [...SERVER_EXIT_RULES, 'unreachable-replica'],
    });
  });
}
