/** Settings at which a server exits while it reads them. */

import { isAddress, isBoundLocally } from '../../core/model/addresses/addresses';
import { usualName } from '../../core/model/config/directives';
import { KNOWN_SETTINGS, type SettingForm } from '../../core/model/config/known-settings';
import { atLeast, versionInTag } from '../../core/model/images/server-version';
import { text } from '../../core/model/text';
import { isKnown } from '../../core/startup/unknown-text';
import { changeSetting, rewrite } from '../change';
import { indentAt, lineBreakOf, type ReadFile, spanOfWords, standsAlone } from '../edit/text-edit';
import { mayMount } from '../read/container-files';
import { hasGap } from '../read/interpolate';
import { type Directive, directivesNamed, settingName, settingOf } from '../read/service-start';
import type { ServerMember, Setup } from '../setup';
import { type CheckContext, checkEach, type Flaw, isAnswering, type Problem } from './check-context';
import { isClusterNode } from './groups';
import { isOnHost, networkOwner } from './reach';
import { invalid, newerSetting, partsOf, unknownSetting, wrongValues } from './setting-forms';

/** The first version that knows a setting, as it is spelled. */
const SINCE: Readonly<Record<string, readonly [number, number]>> = {
  replicaof: [5, 0],
  'sentinel resolve-hostnames': [6, 2],
  'sentinel announce-hostnames': [6, 2],
  'cluster-announce-hostname': [7, 0],
  'cluster-preferred-endpoint-type': [7, 0],
};

export function invalidSettings(context: CheckContext): Problem[] {
  // A server that runs has accepted its settings.
  const doubtful = context.nodes.filter((one) => !isAnswering(one));
  return checkEach(doubtful, (member) => [
    ...member.start.directives
      .filter(({ words }) => words.every(isKnown))
      .map((line) => invalidLine(member, line, context.setup)),
    wrongMode(member),
    foreignAddress(context, member),
  ]);
}

/**
 * A `#` comment after a setting's values, which a server takes for more values.
 * @param from the index of the first word at which a `#` cannot begin a value
 */
function trailingComment(
  member: ServerMember,
  line: Directive,
  spelled: string,
  from: number,
  read: ReadFile,
): Flaw | undefined {
  const { words, origin } = line;
  const at = words.findIndex(
    ({ value, outer, chars }, i) =>
      i >= from && value.startsWith('#') && outer?.start === chars[0]?.spans[0]?.start,
  );
  // Before Redis 7, a server skips a `save` line that has more words.
  const isSkipped = spelled === 'save' && (versionInTag(member.baseImage)?.major ?? 0) < 7;
  if (origin.kind !== 'line' || at < 0 || isSkipped || /^(?:user|loadmodule|rename-command)$/.test(spelled))
    return undefined;
  const why = text('a comment follows “{0}” on the same line', spelled);
  const advice = text('Put the comment on a line of its own.');
  const kept = words[at - 1]?.outer;
  const whole = spanOfWords(words);
  if (!whole || !kept || !standsAlone(whole, read)) return invalid(line, why, advice);
  const content = read(whole.file);
  const lines = [content.slice(kept.end, whole.end).trim(), content.slice(whole.start, kept.end)];
  const moved = lines.join(lineBreakOf(content) + indentAt(content, whole.start));
  const said = text('move the comment above “{0}”', spelled);
  return invalid(line, why, undefined, [rewrite(member, whole, moved, said)]);
}

/** The settings that take addresses or numbers although the table does not say so. */
const ADDRESS_OR_NUMBER =
  /^(?:replicaof|bind|save|client-output-buffer-limit)$|announce-(?:ip|hostname|port)$/;

/** The same, after the name of a master. */
const OF_MASTER = /^sentinel (?:monitor|down-after-milliseconds|failover-timeout|parallel-syncs|known-\w+)$/;

/** Whether a variable stands where a dollar sign cannot be meant, as it can in a password or a name. */
function hasVariable(
  name: string,
  values: readonly string[],
  { words, isNumber, range }: SettingForm,
): boolean {
  const isStrict = words || isNumber || range || ADDRESS_OR_NUMBER.test(name);
  const strict = OF_MASTER.test(name) ? values.slice(1) : isStrict ? values : [];
  return strict.some((value) => /\$[\w{(]/.test(value));
}

function unexpanded(line: Directive, spelled: string): Flaw {
  const why = text('nothing replaces the variable in “{0}”', spelled);
  const advice = text('The server expands no variables. Write the value, or pass it as an argument.');
  // A server starts with any text as an address to announce, for instance, and fails only later.
  return {
    ...invalid(line, why, advice),
    what: (names) => text('{0} would not work, because {1}', names, why),
  };
}

/** Whether a script that is not followed can write the file of a line, as a service that fills in templates does. */
function mayBeRewritten({ words }: Directive, { members }: Setup): boolean {
  const span = words[0]?.outer;
  if (!span || span.scalar) return false;
  return members.some(
    ({ start, service }) =>
      start.kind === 'script' &&
      mayMount({ mounts: service.mounts.filter(({ isReadOnly }) => !isReadOnly) }, span.file),
  );
}

function invalidLine(member: ServerMember, line: Directive, setup: Setup): Flaw | undefined {
  if (line.origin.kind === 'image' || line.origin.kind === 'variable') return undefined;
  const { name: spelled, values } = partsOf(line);
  const name = usualName(spelled);
  const form = KNOWN_SETTINGS.get(spelled);
  if (!form) return unknownSetting(member, line);
  const { counts } = form;
  const from = counts.length === 1 ? line.words.length - values.length + Math.max(...counts) : 2;
  const commented = trailingComment(member, line, spelled, from, setup.contentOf);
  if (commented) return commented;
  if (hasVariable(name, values, form))
    return mayBeRewritten(line, setup) ? undefined : unexpanded(line, spelled);
  const wrong = wrongValues(member, line);
  if (wrong) return wrong;
  const [major, minor] = SINCE[spelled] ?? [0, 0];
  const version = versionInTag(member.baseImage);
  if (version && !atLeast(version, major, minor))
    return invalid(
      line,
      text('“{0}” needs version {1} or later', spelled, `${major}.${minor}`),
      text('Use a newer image.'),
    );
  const monitors = name === 'sentinel monitor' ? directivesNamed(member.start, `${name} ${values[0]}`) : [];
  if (monitors.filter(({ origin }) => origin.kind === 'line' || origin.kind === 'argument').indexOf(line) > 0)
    return invalid(line, text('it monitors two masters of one name'), text('Remove one of the lines.'));
  if (!member.start.withoutFolder.includes(line)) return newerSetting(member, line);
  const why = text('its container lacks the folder that “{0}” names', spelled);
  const value = name === 'dir' ? folderForData(member) : '';
  const changes = value === undefined ? [] : [changeSetting(member, settingName(line), [value])];
  return {
    ...invalid(line, why, text('Mount a volume there.'), changes),
    risk: name === 'dir' ? text('It also changes where the server keeps its data.') : undefined,
  };
}

/** The volume that a service has, or else the image's folder. Undefined if several could be meant. */
function folderForData({ service }: ServerMember): string | undefined {
  const volumes = service.mounts.filter(({ kind, isReadOnly }) => kind === 'volume' && !isReadOnly);
  if (volumes.length === 0 || service.mounts.some(({ target }) => target === '/data')) return '/data';
  return volumes.length === 1 ? volumes[0]?.target : undefined;
}

function wrongMode(member: ServerMember): Flaw | undefined {
  const { start } = member;
  const forSentinel = start.directives.find(({ words }) => words[0]?.value.toLowerCase() === 'sentinel');
  if (!start.isSentinel && forSentinel)
    return invalid(
      forSentinel,
      text('only a sentinel takes “sentinel” settings'),
      text('Start it with “--sentinel”.'),
    );
  if (start.isSentinel && start.command && !start.file)
    return invalid(
      forSentinel,
      text('a sentinel needs a configuration file'),
      text('Make the file the first argument of {0}.', start.command[0]?.value ?? ''),
    );
  const link = settingOf(start, 'replicaof');
  if (link && isClusterNode(member))
    return invalid(
      link,
      text('a cluster node takes no “replicaof”'),
      text('Remove one of “replicaof” and “cluster-enabled”.'),
    );
  return undefined;
}

/** A server can listen only on the addresses of its own container. */
function foreignAddress(context: CheckContext, member: ServerMember): Flaw | undefined {
  const bind = settingOf(member.start, 'bind');
  const { networks } = networkOwner(context, member.service);
  const foreign = bind?.values.find(
    ({ value }) =>
      isAddress(value) &&
      /^[1-9]/.test(value) &&
      !isBoundLocally([value]) &&
      !networks.some(({ address }) => address === value || hasGap(address)),
  );
  if (!bind || !foreign || isOnHost(context, member) || networks.length === 0) return undefined;
  return {
    ...invalid(
      bind,
      text('its container does not have the address {0}', foreign.value),
      text('Use “bind 0.0.0.0” with a password, and limit access by the address in “ports”.'),
    ),
    rule: 'bind',
    isUncertain: networks.some(({ address }) => address === undefined),
  };
}
