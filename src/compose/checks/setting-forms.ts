/**
 * Compares a line with the settings that real servers take. No message here quotes a value, because any value may be a
 * password.
 */

import {
  isModuleSetting,
  KNOWN_SETTINGS,
  NEWEST_KNOWN_VERSIONS,
  OPEN_ENDED_VALUE_COUNT,
  settingValuesOfLaterReleases,
} from '../../core/model/config/known-settings';
import { serverSupports } from '../../core/model/images/server-capabilities';
import {
  isVersionAtLeast,
  parseMajorMinorVersion,
  versionInImageTag,
} from '../../core/model/images/server-version';
import { isSecretName } from '../../core/model/mask';
import { type Text, text } from '../../core/model/text';
import { sourceSpanOf } from '../../core/startup/traced';
import { BUS_PROTECTION_DIRECTIVE } from '../../topologies/server-config/cluster-bus';
import type { ServiceChange } from '../change';
import type { ComposeProblemDetails } from '../problem';
import { directivesNamed, settingNameOfDirective, type TracedDirective } from '../read/service-start';
import { closestKnownSetting, splitDirective } from '../setting-spelling';
import type { ServerMember } from '../setup';
import { SERVER_EXIT_RULES } from './check-context';

/** The table begins with Redis 6.2. Older servers have other names, and take any text for some numbers. */
const isOlderThanKnownSettings = ({ baseImage }: ServerMember): boolean =>
  (versionInImageTag(baseImage)?.major ?? 6) < 6;

/** The last version that the table covers, such as `Redis 8.8`, if the image may be newer than that. */
function lastKnownVersionIfImageNewer({ baseImage }: ServerMember): string | undefined {
  const version = versionInImageTag(baseImage);
  const product = version?.product ?? (/valkey[^/]*$/.test(baseImage) ? 'valkey' : 'redis');
  const [major, minor] = NEWEST_KNOWN_VERSIONS[product];
  if (version && !isVersionAtLeast(version, major, minor + 1)) return undefined;
  return `${product === 'redis' ? 'Redis' : 'Valkey'} ${major}.${minor}`;
}

export const invalidSettingProblem = (
  line: TracedDirective | undefined,
  why: Text,
  advice: Text | undefined,
  changes: readonly ServiceChange[] = [],
): ComposeProblemDetails => ({
  rule: 'invalid-setting',
  // A line with too few or too many values may have a password where a name belongs.
  setting:
    line &&
    (/pass/.test(splitDirective(line).name) ? splitDirective(line).name : settingNameOfDirective(line)),
  describeForServices: (names) => text('{0} would exit, because {1}', names, why),
  span:
    line && sourceSpanOf(line.words.flatMap(({ chars }) => chars).filter(({ spans }) => spans.length > 0)),
  changes,
  advice,
  causedFindingKinds: SERVER_EXIT_RULES,
});

const describePossibleExit = (names: string, why: Text, lastKnownVersion: string): Text =>
  text(
    '{0} may exit, because {1}. Settings are known only up to {2}, and the image may be newer',
    names,
    why,
    lastKnownVersion,
  );

/** Undefined if some version takes these values, or if the name is unknown. */
export function wrongSettingValuesProblem(
  member: ServerMember,
  line: TracedDirective,
): ComposeProblemDetails | undefined {
  const { name, values } = splitDirective(line);
  const { valueCounts: counts, allowedWords: listedWords, isNumber, range } = KNOWN_SETTINGS.get(name) ?? {};
  const allowedWords = listedWords && [
    ...listedWords,
    ...settingValuesOfLaterReleases(name, versionInImageTag(member.baseImage)),
  ];
  const lastKnownVersion = lastKnownVersionIfImageNewer(member);
  const [first = ''] = values;
  // Since Redis 7, several values may be quoted as one.
  const isQuoted =
    values.length === 1 && first.includes(' ') && counts?.join() !== '1' && !name.includes(' ');
  if (!counts || isQuoted) return undefined;
  /** A server after the end of the table, which the image may have, could take the values. */
  const invalidUnlessNewer = (why: Text, advice: Text): ComposeProblemDetails => ({
    ...invalidSettingProblem(line, why, advice),
    ...(lastKnownVersion && {
      isUncertain: true,
      describeForServices: (names) => describePossibleExit(names, why, lastKnownVersion),
    }),
  });
  if (values.length > Math.max(...counts) && !counts.includes(OPEN_ENDED_VALUE_COUNT))
    return invalidUnlessNewer(
      text('“{0}” has too many values', name),
      text('Put each setting on a line of its own, and quote a value that has spaces.'),
    );
  // The checks of links report a master's missing address, with the one that is meant.
  const isMasterLinkSetting = /^(?:replicaof|slaveof|sentinel monitor)$/.test(name);
  if (values.length < Math.min(...counts) && !isMasterLinkSetting) {
    const why = text('“{0}” has too few values', name);
    const advice =
      name.includes(' ') && Math.min(...counts) > 1
        ? text('It takes {0}, and the first is the name of the master.', Math.min(...counts))
        : text('Give the option a value. A variable may be empty.');
    return values.length > 0 ? invalidUnlessNewer(why, advice) : invalidSettingProblem(line, why, advice);
  }
  if (isOlderThanKnownSettings(member)) return undefined;
  const why = text('“{0}” does not take this value', name);
  if (allowedWords && !allowedWords.some((word) => word.toLowerCase() === first.toLowerCase()))
    return invalidUnlessNewer(why, text('Use one of these: {0}.', allowedWords.join(', ')));
  // An empty value counts as 0 where a unit is allowed, and so does a unit alone.
  if (isNumber && !/^[-+]?\d*(?:[kmg]?b?|%)$/i.test(first))
    return invalidUnlessNewer(
      why,
      text('Use a whole number. An amount of memory may have a unit, as in 100mb.'),
    );
  const [lowest = 0, highest = 0] = range ?? [];
  if (
    range &&
    /^-?\d+$/.test(first) &&
    (Number(first) < lowest || Math.min(Number(first), Number.MAX_SAFE_INTEGER) > highest)
  )
    return invalidUnlessNewer(why, text('Use a number from {0} to {1}.', String(lowest), String(highest)));
  const advice = SPECIAL_VALUE_CHECKS[name]?.(values, member);
  return advice && invalidSettingProblem(line, why, advice);
}

const checkFileName = ([value = '']: readonly string[]): Text | undefined =>
  value.includes('/') ? text('Give only the name of the file. Its folder belongs in “dir”.') : undefined;

const checkSentinelTime = ([, value = '']: readonly string[]): Text | undefined =>
  Number.parseInt(value, 10) > 0 ? undefined : text('Use a number of milliseconds above 0.');

/** Common settings whose form a server's errors do not spell out. Each returns its advice if the values are wrong. */
const SPECIAL_VALUE_CHECKS: Readonly<
  Record<string, (values: readonly string[], member: ServerMember) => Text | undefined>
> = {
  dbfilename: checkFileName,
  appendfilename: checkFileName,
  'sentinel down-after-milliseconds': checkSentinelTime,
  'sentinel failover-timeout': checkSentinelTime,
  // Before Redis 7, a server skips such a line.
  save: (values, { baseImage }) =>
    values.join('') !== '' &&
    serverSupports(versionInImageTag(baseImage), 'strictSaveDirective') &&
    (values.length % 2 === 1 || values.some((one) => !/^\d+$/.test(one)))
      ? text('Give pairs of seconds and changes, as in “save 900 1”.')
      : undefined,
};

/** A warning, because an image of that tag may have been built with more. */
export function settingNewerThanImageProblem(
  member: ServerMember,
  line: TracedDirective,
): ComposeProblemDetails | undefined {
  const { name } = splitDirective(line);
  const { major = 0, minor = 0 } =
    parseMajorMinorVersion(KNOWN_SETTINGS.get(name)?.addedAfterVersion ?? '') ?? {};
  const version = versionInImageTag(member.baseImage);
  if (version?.product !== 'redis' || isVersionAtLeast(version, major, minor + 1) || major === 0)
    return undefined;
  return {
    rule: 'unknown-setting',
    setting: name,
    describeForServices: (names) =>
      text(
        '{0} would probably exit, because {1} does not have the setting “{2}”',
        names,
        member.baseImage,
        name,
      ),
    span: sourceSpanOf(line.words[0]?.chars ?? []),
    advice: text('Remove it, or use the image for which the file was written.'),
  };
}

/** Only a warning, because a newer server or a module may have the setting. */
export function unknownSettingProblem(
  member: ServerMember,
  line: TracedDirective,
): ComposeProblemDetails | undefined {
  const { name, values } = splitDirective(line);
  const isKnown = KNOWN_SETTINGS.has(name) || name === 'sentinel' || name === BUS_PROTECTION_DIRECTIVE;
  if (isKnown || (isModuleSetting(name) && values.length > 0) || isOlderThanKnownSettings(member))
    return undefined;
  const closestName = closestKnownSetting(name);
  if (!closestName && directivesNamed(member.start, 'loadmodule').length > 0) return undefined;
  // A name that resembles none, or that of a password, may be or contain a password.
  const mayQuoteName = closestName !== undefined && !isSecretName(closestName.replace(/^sentinel /, ''));
  const lastKnownVersion = lastKnownVersionIfImageNewer(member);
  const why = mayQuoteName ? text('the setting “{0}” is unknown', name) : text('this setting is unknown');
  return {
    rule: 'unknown-setting',
    setting: closestName,
    describeForServices: (names) =>
      lastKnownVersion
        ? describePossibleExit(names, why, lastKnownVersion)
        : mayQuoteName
          ? text('{0} would probably exit, because no known version has the setting “{1}”', names, name)
          : text('{0} would probably exit, because no known version has this setting', names),
    span: sourceSpanOf(line.words[name.includes(' ') ? 1 : 0]?.chars ?? []),
    advice: closestName
      ? text('Did you mean “{0}”?', closestName)
      : text('Remove it, unless a newer server or a module has it.'),
  };
}
