/** Settings at which a server exits while it reads them. */

import { isBoundToLoopbackOnly, isIpAddress } from '../../core/model/addresses/addresses';
import { canonicalDirectiveName } from '../../core/model/config/directives';
import { KNOWN_SETTINGS, type SettingSyntax } from '../../core/model/config/known-settings';
import { serverSupports } from '../../core/model/images/server-capabilities';
import { isVersionAtLeast, versionInImageTag } from '../../core/model/images/server-version';
import { text } from '../../core/model/text';
import { isFullyKnownWord } from '../../core/startup/unknown-text';
import { createRewriteChange, createSettingChange } from '../change';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import { mayMountFile } from '../read/container-files';
import { hasUnknownPart } from '../read/interpolate';
import {
  directivesNamed,
  effectiveSetting,
  settingNameOfDirective,
  type TracedDirective,
} from '../read/service-start';
import { indentAt, isSpanAloneOnLines, lineBreakOf, type ReadFile, spanOfWords } from '../read/text-edit';
import { splitDirective } from '../setting-spelling';
import type { ComposeSetup, ServerMember } from '../setup';
import { checkEachMember, isMemberResponding, type StartCheckContext } from './check-context';
import { isClusterEnabledMember } from './groups';
import { isOnHostNetwork, networkOwnerServiceOf } from './resolve-address';
import {
  invalidSettingProblem,
  settingNewerThanImageProblem,
  unknownSettingProblem,
  wrongSettingValuesProblem,
} from './setting-forms';

/** The first version that knows a setting, as it is spelled. */
const FIRST_VERSION_BY_SETTING: Readonly<Record<string, readonly [number, number]>> = {
  replicaof: [5, 0],
  'sentinel resolve-hostnames': [6, 2],
  'sentinel announce-hostnames': [6, 2],
  'cluster-announce-hostname': [7, 0],
  'cluster-preferred-endpoint-type': [7, 0],
};

export function invalidSettingProblems(context: StartCheckContext): ComposeProblem[] {
  // A server that runs has accepted its settings.
  const unresponsiveMembers = context.serverMembers.filter((one) => !isMemberResponding(one));
  return checkEachMember(unresponsiveMembers, (member) => [
    ...member.start.directives
      .filter(({ words }) => words.every(isFullyKnownWord))
      .map((line) => invalidLineProblem(member, line, context.setup)),
    wrongServerModeProblem(member),
    foreignBindProblem(context, member),
  ]);
}

/**
 * Finds a `#` comment after a setting's values, which a server takes for more values.
 * @param firstCommentIndex the index of the first word at which a `#` cannot begin a value
 */
function trailingCommentProblem(
  member: ServerMember,
  line: TracedDirective,
  writtenName: string,
  firstCommentIndex: number,
  readFile: ReadFile,
): ComposeProblemDetails | undefined {
  const { words, origin } = line;
  const commentIndex = words.findIndex(
    ({ value, spanWithQuotes, chars }, i) =>
      i >= firstCommentIndex && value.startsWith('#') && spanWithQuotes?.start === chars[0]?.spans[0]?.start,
  );
  // Before Redis 7, a server skips a `save` line that has more words.
  const isSkipped =
    writtenName === 'save' && !serverSupports(versionInImageTag(member.baseImage), 'strictSaveDirective');
  if (
    origin.kind !== 'line' ||
    commentIndex < 0 ||
    isSkipped ||
    /^(?:user|loadmodule|rename-command)$/.test(writtenName)
  )
    return undefined;
  const why = text('a comment follows “{0}” on the same line', writtenName);
  const advice = text('Put the comment on a line of its own.');
  const lastValueSpan = words[commentIndex - 1]?.spanWithQuotes;
  const lineSpan = spanOfWords(words);
  if (!lineSpan || !lastValueSpan || !isSpanAloneOnLines(lineSpan, readFile))
    return invalidSettingProblem(line, why, advice);
  const content = readFile(lineSpan.file);
  const lines = [
    content.slice(lastValueSpan.end, lineSpan.end).trim(),
    content.slice(lineSpan.start, lastValueSpan.end),
  ];
  const rewritten = lines.join(lineBreakOf(content) + indentAt(content, lineSpan.start));
  const description = text('move the comment above “{0}”', writtenName);
  return invalidSettingProblem(line, why, undefined, [
    createRewriteChange(member, lineSpan, rewritten, description),
  ]);
}

/** The settings that take addresses or numbers although the table does not say so. */
const ADDRESS_OR_NUMBER_SETTING =
  /^(?:replicaof|bind|save|client-output-buffer-limit)$|announce-(?:ip|hostname|port)$/;

/** The sentinel settings that take addresses or numbers after the name of a master. */
const PER_MASTER_SETTING =
  /^sentinel (?:monitor|down-after-milliseconds|failover-timeout|parallel-syncs|known-\w+)$/;

/** Whether a variable stands where a dollar sign cannot be meant, as it can in a password or a name. */
function hasUnexpandedVariable(
  name: string,
  values: readonly string[],
  { allowedWords: words, isNumber, range }: SettingSyntax,
): boolean {
  const isStrict = words || isNumber || range || ADDRESS_OR_NUMBER_SETTING.test(name);
  const strictValues = PER_MASTER_SETTING.test(name) ? values.slice(1) : isStrict ? values : [];
  return strictValues.some((value) => /\$[\w{(]/.test(value));
}

function unexpandedVariableProblem(line: TracedDirective, writtenName: string): ComposeProblemDetails {
  const why = text('nothing replaces the variable in “{0}”', writtenName);
  const advice = text('The server expands no variables. Write the value, or pass it as an argument.');
  // A server starts with any text as an address to announce, for instance, and fails only later.
  return {
    ...invalidSettingProblem(line, why, advice),
    describeForServices: (names) => text('{0} would not work, because {1}', names, why),
  };
}

/**
 * Whether a script that we cannot interpret can write the file of a line, as a service that fills in templates does.
 */
function mayBeRewrittenByScript({ words }: TracedDirective, { members }: ComposeSetup): boolean {
  const span = words[0]?.spanWithQuotes;
  if (!span || span.scalar) return false;
  return members.some(
    ({ start, service }) =>
      start.kind === 'script' &&
      mayMountFile({ mounts: service.mounts.filter(({ isReadOnly }) => !isReadOnly) }, span.file),
  );
}

function invalidLineProblem(
  member: ServerMember,
  line: TracedDirective,
  setup: ComposeSetup,
): ComposeProblemDetails | undefined {
  if (line.origin.kind === 'image' || line.origin.kind === 'variable') return undefined;
  const { name: writtenName, values } = splitDirective(line);
  const name = canonicalDirectiveName(writtenName);
  const syntax = KNOWN_SETTINGS.get(writtenName);
  if (!syntax) return unknownSettingProblem(member, line);
  const { valueCounts: counts } = syntax;
  const firstCommentIndex = counts.length === 1 ? line.words.length - values.length + Math.max(...counts) : 2;
  const commentProblem = trailingCommentProblem(
    member,
    line,
    writtenName,
    firstCommentIndex,
    setup.contentOf,
  );
  if (commentProblem) return commentProblem;
  if (hasUnexpandedVariable(name, values, syntax))
    return mayBeRewrittenByScript(line, setup) ? undefined : unexpandedVariableProblem(line, writtenName);
  const valueProblem = wrongSettingValuesProblem(member, line);
  if (valueProblem) return valueProblem;
  const [major, minor] = FIRST_VERSION_BY_SETTING[writtenName] ?? [0, 0];
  const version = versionInImageTag(member.baseImage);
  if (version && !isVersionAtLeast(version, major, minor))
    return invalidSettingProblem(
      line,
      text('“{0}” needs version {1} or later', writtenName, `${major}.${minor}`),
      text('Use a newer image.'),
    );
  const monitorDirectives =
    name === 'sentinel monitor' ? directivesNamed(member.start, `${name} ${values[0]}`) : [];
  if (
    monitorDirectives
      .filter(({ origin }) => origin.kind === 'line' || origin.kind === 'argument')
      .indexOf(line) > 0
  )
    return invalidSettingProblem(
      line,
      text('it monitors two masters of one name'),
      text('Remove one of the lines.'),
    );
  if (!member.start.directivesWithMissingFolder.includes(line))
    return settingNewerThanImageProblem(member, line);
  const why = text('its container lacks the folder that “{0}” names', writtenName);
  const value = name === 'dir' ? folderForData(member) : '';
  const changes =
    value === undefined ? [] : [createSettingChange(member, settingNameOfDirective(line), [value])];
  return {
    ...invalidSettingProblem(line, why, text('Mount a volume there.'), changes),
    fixRisk: name === 'dir' ? text('It also changes where the server keeps its data.') : undefined,
  };
}

/** The volume that a service has, or else the image's folder. Undefined if several could be meant. */
function folderForData({ service }: ServerMember): string | undefined {
  const volumes = service.mounts.filter(({ kind, isReadOnly }) => kind === 'volume' && !isReadOnly);
  if (volumes.length === 0 || service.mounts.some(({ target }) => target === '/data')) return '/data';
  return volumes.length === 1 ? volumes[0]?.target : undefined;
}

function wrongServerModeProblem(member: ServerMember): ComposeProblemDetails | undefined {
  const { start } = member;
  const sentinelLine = start.directives.find(({ words }) => words[0]?.value.toLowerCase() === 'sentinel');
  if (!start.isSentinel && sentinelLine)
    return invalidSettingProblem(
      sentinelLine,
      text('only a sentinel takes “sentinel” settings'),
      text('Start it with “--sentinel”.'),
    );
  if (start.isSentinel && start.command && !start.configFile)
    return invalidSettingProblem(
      sentinelLine,
      text('a sentinel needs a configuration file'),
      text('Make the file the first argument of {0}.', start.command[0]?.value ?? ''),
    );
  const replicaOf = effectiveSetting(start, 'replicaof');
  if (replicaOf && isClusterEnabledMember(member))
    return invalidSettingProblem(
      replicaOf,
      text('a cluster node takes no “replicaof”'),
      text('Remove one of “replicaof” and “cluster-enabled”.'),
    );
  return undefined;
}

/** A server can listen only on the addresses of its own container. */
function foreignBindProblem(
  context: StartCheckContext,
  member: ServerMember,
): ComposeProblemDetails | undefined {
  const bind = effectiveSetting(member.start, 'bind');
  const { networks } = networkOwnerServiceOf(context, member.service);
  const foreignValue = bind?.values.find(
    ({ value }) =>
      isIpAddress(value) &&
      /^[1-9]/.test(value) &&
      !isBoundToLoopbackOnly([value]) &&
      !networks.some(({ address }) => address === value || hasUnknownPart(address)),
  );
  if (!bind || !foreignValue || isOnHostNetwork(context, member) || networks.length === 0) return undefined;
  return {
    ...invalidSettingProblem(
      bind,
      text('its container does not have the address {0}', foreignValue.value),
      text('Use “bind 0.0.0.0” with a password, and limit access by the address in “ports”.'),
    ),
    rule: 'bind',
    isUncertain: networks.some(({ address }) => address === undefined),
  };
}
