/** Settings at which a server exits while it reads them. */

import { isBoundLocally, isIpAddress } from '../../core/model/addresses/addresses';
import { canonicalDirectiveName } from '../../core/model/config/directives';
import { KNOWN_SETTINGS, type SettingSyntax } from '../../core/model/config/known-settings';
import { supports } from '../../core/model/images/server-capabilities';
import { isVersionAtLeast, versionInTag } from '../../core/model/images/server-version';
import { text } from '../../core/model/text';
import { isKnownWord } from '../../core/startup/unknown-text';
import { changeSetting, rewriteChange } from '../change';
import type { ComposeProblem, ProblemDetails } from '../problem';
import { mayMount } from '../read/container-files';
import { hasUnknownPart } from '../read/interpolate';
import { directivesNamed, effectiveSetting, settingName, type TracedDirective } from '../read/service-start';
import { indentAt, lineBreakOf, type ReadFile, spanOfWords, standsAlone } from '../read/text-edit';
import { splitDirective } from '../setting-spelling';
import type { ComposeSetup, ServerMember } from '../setup';
import { type CheckContext, checkEachMember, isAnswering } from './check-context';
import { isClusterNode } from './groups';
import { isOnHost, networkOwner } from './reach';
import {
  invalidSettingProblem,
  newerSettingProblem,
  unknownSettingProblem,
  wrongValuesProblem,
} from './setting-forms';

/** The first version that knows a setting, as it is spelled. */
const FIRST_VERSIONS: Readonly<Record<string, readonly [number, number]>> = {
  replicaof: [5, 0],
  'sentinel resolve-hostnames': [6, 2],
  'sentinel announce-hostnames': [6, 2],
  'cluster-announce-hostname': [7, 0],
  'cluster-preferred-endpoint-type': [7, 0],
};

export function invalidSettingProblems(context: CheckContext): ComposeProblem[] {
  // A server that runs has accepted its settings.
  const silentMembers = context.nodes.filter((one) => !isAnswering(one));
  return checkEachMember(silentMembers, (member) => [
    ...member.start.directives
      .filter(({ words }) => words.every(isKnownWord))
      .map((line) => invalidLineProblem(member, line, context.setup)),
    wrongModeProblem(member),
    foreignBindProblem(context, member),
  ]);
}

/**
 * Finds a `#` comment after a setting's values, which a server takes for more values.
 * @param firstIndex the index of the first word at which a `#` cannot begin a value
 */
function trailingCommentProblem(
  member: ServerMember,
  line: TracedDirective,
  writtenName: string,
  firstIndex: number,
  read: ReadFile,
): ProblemDetails | undefined {
  const { words, origin } = line;
  const commentIndex = words.findIndex(
    ({ value, outerSpan, chars }, i) =>
      i >= firstIndex && value.startsWith('#') && outerSpan?.start === chars[0]?.spans[0]?.start,
  );
  // Before Redis 7, a server skips a `save` line that has more words.
  const isSkipped =
    writtenName === 'save' && !supports(versionInTag(member.baseImage), 'strictSaveDirective');
  if (
    origin.kind !== 'line' ||
    commentIndex < 0 ||
    isSkipped ||
    /^(?:user|loadmodule|rename-command)$/.test(writtenName)
  )
    return undefined;
  const why = text('a comment follows “{0}” on the same line', writtenName);
  const advice = text('Put the comment on a line of its own.');
  const lastValueSpan = words[commentIndex - 1]?.outerSpan;
  const lineSpan = spanOfWords(words);
  if (!lineSpan || !lastValueSpan || !standsAlone(lineSpan, read))
    return invalidSettingProblem(line, why, advice);
  const content = read(lineSpan.file);
  const lines = [
    content.slice(lastValueSpan.end, lineSpan.end).trim(),
    content.slice(lineSpan.start, lastValueSpan.end),
  ];
  const rewritten = lines.join(lineBreakOf(content) + indentAt(content, lineSpan.start));
  const description = text('move the comment above “{0}”', writtenName);
  return invalidSettingProblem(line, why, undefined, [
    rewriteChange(member, lineSpan, rewritten, description),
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
  { words, isNumber, range }: SettingSyntax,
): boolean {
  const isStrict = words || isNumber || range || ADDRESS_OR_NUMBER_SETTING.test(name);
  const strictValues = PER_MASTER_SETTING.test(name) ? values.slice(1) : isStrict ? values : [];
  return strictValues.some((value) => /\$[\w{(]/.test(value));
}

function unexpandedVariableProblem(line: TracedDirective, writtenName: string): ProblemDetails {
  const why = text('nothing replaces the variable in “{0}”', writtenName);
  const advice = text('The server expands no variables. Write the value, or pass it as an argument.');
  // A server starts with any text as an address to announce, for instance, and fails only later.
  return {
    ...invalidSettingProblem(line, why, advice),
    what: (names) => text('{0} would not work, because {1}', names, why),
  };
}

/**
 * Whether a script that we cannot interpret can write the file of a line, as a service that fills in templates does.
 */
function mayBeRewritten({ words }: TracedDirective, { members }: ComposeSetup): boolean {
  const span = words[0]?.outerSpan;
  if (!span || span.scalar) return false;
  return members.some(
    ({ start, service }) =>
      start.kind === 'script' &&
      mayMount({ mounts: service.mounts.filter(({ isReadOnly }) => !isReadOnly) }, span.file),
  );
}

function invalidLineProblem(
  member: ServerMember,
  line: TracedDirective,
  setup: ComposeSetup,
): ProblemDetails | undefined {
  if (line.origin.kind === 'image' || line.origin.kind === 'variable') return undefined;
  const { name: writtenName, values } = splitDirective(line);
  const name = canonicalDirectiveName(writtenName);
  const form = KNOWN_SETTINGS.get(writtenName);
  if (!form) return unknownSettingProblem(member, line);
  const { counts } = form;
  const firstIndex = counts.length === 1 ? line.words.length - values.length + Math.max(...counts) : 2;
  const commentProblem = trailingCommentProblem(member, line, writtenName, firstIndex, setup.contentOf);
  if (commentProblem) return commentProblem;
  if (hasUnexpandedVariable(name, values, form))
    return mayBeRewritten(line, setup) ? undefined : unexpandedVariableProblem(line, writtenName);
  const valueProblem = wrongValuesProblem(member, line);
  if (valueProblem) return valueProblem;
  const [major, minor] = FIRST_VERSIONS[writtenName] ?? [0, 0];
  const version = versionInTag(member.baseImage);
  if (version && !isVersionAtLeast(version, major, minor))
    return invalidSettingProblem(
      line,
      text('“{0}” needs version {1} or later', writtenName, `${major}.${minor}`),
      text('Use a newer image.'),
    );
  const monitors = name === 'sentinel monitor' ? directivesNamed(member.start, `${name} ${values[0]}`) : [];
  if (monitors.filter(({ origin }) => origin.kind === 'line' || origin.kind === 'argument').indexOf(line) > 0)
    return invalidSettingProblem(
      line,
      text('it monitors two masters of one name'),
      text('Remove one of the lines.'),
    );
  if (!member.start.directivesWithMissingFolder.includes(line)) return newerSettingProblem(member, line);
  const why = text('its container lacks the folder that “{0}” names', writtenName);
  const value = name === 'dir' ? folderForData(member) : '';
  const changes = value === undefined ? [] : [changeSetting(member, settingName(line), [value])];
  return {
    ...invalidSettingProblem(line, why, text('Mount a volume there.'), changes),
    risk: name === 'dir' ? text('It also changes where the server keeps its data.') : undefined,
  };
}

/** The volume that a service has, or else the image's folder. Undefined if several could be meant. */
function folderForData({ service }: ServerMember): string | undefined {
  const volumes = service.mounts.filter(({ kind, isReadOnly }) => kind === 'volume' && !isReadOnly);
  if (volumes.length === 0 || service.mounts.some(({ target }) => target === '/data')) return '/data';
  return volumes.length === 1 ? volumes[0]?.target : undefined;
}

function wrongModeProblem(member: ServerMember): ProblemDetails | undefined {
  const { start } = member;
  const sentinelLine = start.directives.find(({ words }) => words[0]?.value.toLowerCase() === 'sentinel');
  if (!start.isSentinel && sentinelLine)
    return invalidSettingProblem(
      sentinelLine,
      text('only a sentinel takes “sentinel” settings'),
      text('Start it with “--sentinel”.'),
    );
  if (start.isSentinel && start.command && !start.file)
    return invalidSettingProblem(
      sentinelLine,
      text('a sentinel needs a configuration file'),
      text('Make the file the first argument of {0}.', start.command[0]?.value ?? ''),
    );
  const replicaOf = effectiveSetting(start, 'replicaof');
  if (replicaOf && isClusterNode(member))
    return invalidSettingProblem(
      replicaOf,
      text('a cluster node takes no “replicaof”'),
      text('Remove one of “replicaof” and “cluster-enabled”.'),
    );
  return undefined;
}

/** A server can listen only on the addresses of its own container. */
function foreignBindProblem(context: CheckContext, member: ServerMember): ProblemDetails | undefined {
  const bind = effectiveSetting(member.start, 'bind');
  const { networks } = networkOwner(context, member.service);
  const foreignValue = bind?.values.find(
    ({ value }) =>
      isIpAddress(value) &&
      /^[1-9]/.test(value) &&
      !isBoundLocally([value]) &&
      !networks.some(({ address }) => address === value || hasUnknownPart(address)),
  );
  if (!bind || !foreignValue || isOnHost(context, member) || networks.length === 0) return undefined;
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
