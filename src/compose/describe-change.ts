import { isSecretName } from '../core/model/mask';
import { type Text, text } from '../core/model/text';
import { groupBy } from '../core/model/util/collections';
import {
  editableSpansOf,
  filePositionOf,
  type SourceSpan,
  sourceSpanOf,
  type TracedWord,
  tracedTextToString,
} from '../core/startup/traced';
import {
  type ComposeSettingValue,
  revealSettingValue,
  type ServiceChange,
  type ServiceSettingChange,
} from './change';
import { expandChangeForImage } from './edit/apply-changes';
import { sentinelConfigCopyPath } from './edit/edit-candidates';
import { imageVariableOverridesFor } from './edit/image-variables';
import { nestAtPath, toFlowYaml } from './edit/yaml-edit';
import type { ComposeService } from './read/model';
import { type ComposeServerStartup, effectiveSetting } from './read/service-start';
import type { PlainYaml } from './read/yaml-tree';
import {
  type ComposeMember,
  type ComposeSetup,
  findMemberOfService,
  indexMembersBy,
  isSameService,
} from './setup';

const PASSWORD_MASK = '<password>';

const formatValue = (value: ComposeSettingValue): string =>
  typeof value === 'string' ? value : value.variable ? `\${${value.variable}}` : PASSWORD_MASK;

const formatSetting = (name: string, values: readonly ComposeSettingValue[]): string =>
  [name, ...values.map((value) => formatValue(value) || '""')].join(' ');

/** A value for a Compose file, in which passwords appear only by their variables. */
const maskLiteralPasswords = (value: PlainYaml): PlainYaml =>
  JSON.parse(
    JSON.stringify(value, (key, one) =>
      isSecretName(key) && !/^\$\{?\w+\}?$/.test(one) ? PASSWORD_MASK : one,
    ),
  );

const lastFileLineSpan = ({ directives }: ComposeServerStartup): SourceSpan | undefined =>
  directives.findLast(({ origin }) => origin.kind === 'line')?.words[0]?.spanWithQuotes;

/** Where a setting is written, or would be added. */
const spanForSetting = (start: ComposeServerStartup, name: string): SourceSpan | undefined =>
  effectiveSetting(start, name)?.span ?? lastFileLineSpan(start) ?? start.command?.at(-1)?.spanWithQuotes;

const startWordsOf = ({ start }: ComposeMember): TracedWord[] =>
  start.kind === 'server'
    ? [...start.directives.flatMap(({ words }) => words), ...(start.command ?? [])]
    : [];

/** The pieces of 256 characters that a span touches. Spans that overlap have one in common. */
const spanBlockKeysOf = ({ file, start, end }: SourceSpan): string[] =>
  Array.from({ length: (end >> 8) - (start >> 8) + 1 }, (_, i) => `${file} ${(start >> 8) + i}`);

const membersInSpanBlock = indexMembersBy((member) =>
  startWordsOf(member).flatMap(({ spanWithQuotes }) =>
    spanWithQuotes ? spanBlockKeysOf(spanWithQuotes) : [],
  ),
);

/** Whether an edit of that span would also reach a server that is not to get the same change. */
function isSpanShared(
  change: ServiceSettingChange,
  span: SourceSpan,
  allChanges: readonly ServiceChange[],
  setup: ComposeSetup,
): boolean {
  const valuesOf = (one: ServiceSettingChange) => JSON.stringify(one.values?.map(revealSettingValue));
  const getsSameChange = (service: ComposeService): boolean =>
    allChanges.some(
      (otherChange) =>
        otherChange.kind === 'setting' &&
        isSameService(otherChange.service, service) &&
        otherChange.name === change.name &&
        valuesOf(otherChange) === valuesOf(change),
    );
  const overlapsSpan = ({ spanWithQuotes }: TracedWord): boolean =>
    spanWithQuotes?.file === span.file &&
    spanWithQuotes.start <= span.end &&
    span.start <= spanWithQuotes.end;
  return spanBlockKeysOf(span)
    .flatMap((block) => membersInSpanBlock(setup, block))
    .some((member) => startWordsOf(member).some(overlapsSpan) && !getsSameChange(member.service));
}

/** A setting before and after a change, as a line of a file (`port 6380`) or as an argument (`--port 6380`). */
function formatSettingBeforeAndAfter(change: ServiceSettingChange, server: ComposeServerStartup | undefined) {
  const oldSetting = server && effectiveSetting(server, change.name);
  const prefix = (oldSetting ? oldSetting.origin.kind === 'line' : server && lastFileLineSpan(server))
    ? ''
    : '--';
  const isSecret = change.name.split(' ').some(isSecretName);
  const name = oldSetting?.words
    .slice(0, oldSetting.words.length - oldSetting.values.length)
    .map(({ value }) => value)
    .join(' ');
  const before = oldSetting && `${prefix}${name} ${isSecret ? '…' : oldSetting.text}`.trim();
  const after = change.values && `${prefix}${formatSetting(change.name, change.values)}`;
  return { before, after };
}

/** The one value that changes, if a variable in another file than the setting's defines it. */
function findValueInOtherFile(
  { name, values = [] }: ServiceSettingChange,
  server: ComposeServerStartup,
  settingSpan: SourceSpan | undefined,
): { span: SourceSpan; before: string; after: string } | undefined {
  const oldValues = effectiveSetting(server, name)?.values ?? [];
  const [changedWord, secondChangedWord] = oldValues.filter(({ value }, i) => value !== values[i]);
  const after = changedWord && values[oldValues.indexOf(changedWord)];
  const span = changedWord && editableSpansOf(changedWord.chars).at(-1);
  return changedWord &&
    span &&
    !secondChangedWord &&
    typeof after === 'string' &&
    span.file !== settingSpan?.file
    ? { span, before: changedWord.value, after }
    : undefined;
}

/**
 * Describes a change for the user to make.
 * @param allChanges the changes that are described together
 * @param shortenPath shortens the path of a file
 */
export function describeServiceChange(
  change: ServiceChange,
  allChanges: readonly ServiceChange[],
  setup: ComposeSetup,
  shortenPath: (file: string) => string,
): Text {
  const member = findMemberOfService(setup, change.service);
  const { service, start } = member ?? { service: change.service };
  const locationOf = (span: SourceSpan = service.span): string => {
    const { file, line } = filePositionOf(span, setup.contentOf(span.file));
    return `${shortenPath(file)}:${line}`;
  };
  const describeEdit = (
    span: SourceSpan | undefined,
    before: string | undefined,
    after: string | undefined,
  ): Text => {
    if (before && after) return text('in {0}, change “{1}” to “{2}”', locationOf(span), before, after);
    return after
      ? text('in {0}, add “{1}”', locationOf(span), after)
      : text('in {0}, remove “{1}”', locationOf(span), before ?? '');
  };
  const describeAddition = (addition: string): Text => describeEdit(undefined, undefined, addition);
  switch (change.kind) {
    case 'setting': {
      const server = start?.kind === 'server' ? start : undefined;
      const variables = member ? imageVariableOverridesFor(member, change, setup.fileSystem) : [];
      if (variables.length > 0)
        return describeAddition(
          `environment: [${variables.map(([name, value]) => `${name}=${formatValue(value)}`).join(', ')}]`,
        );
      const span = server && spanForSetting(server, change.name);
      if (span && isSpanShared(change, span, allChanges, setup))
        return change.values
          ? text(
              'start with “{0}”, but not by changing {1} for all who share it',
              formatSetting(change.name, change.values),
              locationOf(span),
            )
          : text(
              'start without “{0}”, but not by changing {1} for all who share it',
              change.name,
              locationOf(span),
            );
      const valueInOtherFile = server && findValueInOtherFile(change, server, span);
      if (valueInOtherFile)
        return describeEdit(valueInOtherFile.span, valueInOtherFile.before, valueInOtherFile.after);
      const { before, after } = formatSettingBeforeAndAfter(change, server);
      return describeEdit(span, before, after);
    }
    case 'variable': {
      const oldValue = service.environment.get(change.name);
      const before =
        oldValue && `${change.name}=${isSecretName(change.name) ? '…' : tracedTextToString(oldValue)}`;
      return describeEdit(
        oldValue && sourceSpanOf(oldValue),
        before,
        change.value && `${change.name}=${formatValue(change.value)}`,
      );
    }
    case 'key': {
      const { path, isTopLevel: isTop } = change;
      if (isTop && path[0] === 'services')
        return text(
          'in {0}, add a service {1} that runs “redis-cli --cluster create”',
          shortenPath(service.span.file),
          path[1] ?? '',
        );
      const value = maskLiteralPasswords(change.value);
      // A position in a list cannot be written as a key.
      const addedYaml = path.some((key) => /^\d+$/.test(key))
        ? `${path.join('.')}: ${toFlowYaml(value)}`
        : toFlowYaml(nestAtPath(path, value)).slice(1, -1);
      return isTop
        ? text('at the top level of {0}, add “{1}”', shortenPath(service.span.file), addedYaml)
        : describeAddition(addedYaml);
    }
    case 'item':
      return describeAddition(`${change.key}: [${change.value}]`);
    case 'localPort':
      return text(
        'in {0}, publish port {1} on 127.0.0.1 only',
        locationOf(change.port.node.span),
        change.port.target,
      );
    case 'argument':
      return describeEdit(
        start?.kind === 'creator' ? start.launch.words[0]?.spanWithQuotes : undefined,
        change.replacedArgument,
        change.value,
      );
    case 'image':
      return describeEdit(editableSpansOf(change.chars).at(-1), change.service.image, change.value);
    case 'rewrite':
      return text('in {0}, {1}', locationOf(change.span), change.description);
    case 'copyFile':
      return text(
        'in {0}, copy the file to {1} at the start, and run the sentinel with that copy',
        locationOf(undefined),
        sentinelConfigCopyPath(change.service),
      );
  }
}

/** Names the change of a fix that matters most. An address and its subnet only serve the setting that uses them. */
export function describeFixTitle(changes: readonly ServiceChange[], setup: ComposeSetup): Text {
  const isStaticAddress = (one: ServiceChange) => one.kind === 'key' && one.path.at(-1) === 'ipv4_address';
  const mainChange = changes.find((one) => one.kind !== 'key') ?? changes.find(isStaticAddress) ?? changes[0];
  const steps = mainChange ? expandChangeForImage(mainChange, setup) : [];
  const step =
    steps.find((one) => one.kind === 'variable' && /_HOST$/.test(one.name)) ?? steps[0] ?? mainChange;
  if (!step) return text('Fix this problem');
  const servicesWithStaticAddress = groupBy(
    changes.filter(isStaticAddress),
    ({ service }) => service.name,
  ).map(([one]) => one.service.name);
  return servicesWithStaticAddress.length > 0 && !isStaticAddress(step)
    ? text('{0}, and give {1} a fixed address', changeTitleOf(step), servicesWithStaticAddress.join(', '))
    : changeTitleOf(step);
}

function changeTitleOf(change: ServiceChange): Text {
  switch (change.kind) {
    case 'setting':
      return change.values
        ? text('Set “{0}”', formatSetting(change.name, change.values))
        : text('Remove “{0}”', change.name);
    case 'variable':
      return change.value === undefined
        ? text('Remove “{0}”', change.name)
        : text('Set “{0}”', `${change.name}=${formatValue(change.value)}`);
    case 'key':
      if (change.path[0] === 'services') return text('Add the service {0}', change.path[1] ?? '');
      if (change.replacesStartCommand) return text('Replace the command of {0}', change.service.name);
      return text('Set “{0}”', `${change.path.join('.')}: ${toFlowYaml(change.value)}`);
    case 'item':
      return text('Add “{0}” to {1}', change.value, change.key);
    case 'localPort':
      return text('Publish port {0} on 127.0.0.1 only', change.port.target);
    case 'argument':
      return change.replacedArgument
        ? text('Change “{0}” to “{1}”', change.replacedArgument, change.value)
        : text('Add “{0}”', change.value);
    case 'image':
      return text('Change “{0}” to “{1}”', change.service.image, change.value);
    case 'copyFile':
      return text('Run the sentinel on a copy of its file');
    case 'rewrite':
      return text('Fix {0}: {1}', change.service.name, change.description);
  }
}
