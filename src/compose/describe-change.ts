import { isSecretName } from '../core/model/mask';
import { type Text, text } from '../core/model/text';
import { groupBy } from '../core/model/util/collections';
import { placeOf, type Span, spanOf, spansOf, textOf, type Word } from '../core/startup/traced';
import { type Change, plainValue, type SettingChange, type Value } from './change';
import { stepsFor } from './edit/apply-changes';
import { writableFilePath } from './edit/edit-candidates';
import { imageVariablesFor } from './edit/image-variables';
import { inFlow, nested } from './edit/yaml-edit';
import type { Service } from './read/model';
import { type ServerStart, settingOf } from './read/service-start';
import type { Plain } from './read/yaml-tree';
import { isSame, type Member, memberOf, membersBy, type Setup } from './setup';

const HIDDEN = '<password>';

const shown = (value: Value): string =>
  typeof value === 'string' ? value : value.variable ? `\${${value.variable}}` : HIDDEN;

const shownSetting = (name: string, values: readonly Value[]): string =>
  [name, ...values.map((value) => shown(value) || '""')].join(' ');

/** A value for a Compose file, in which passwords appear only by their variables. */
const withoutLiterals = (value: Plain): Plain =>
  JSON.parse(
    JSON.stringify(value, (key, one) => (isSecretName(key) && !/^\$\{?\w+\}?$/.test(one) ? HIDDEN : one)),
  );

const lastLineOf = ({ directives }: ServerStart): Span | undefined =>
  directives.findLast(({ origin }) => origin.kind === 'line')?.words[0]?.outer;

/** Where a setting is written, or would be added. */
const placeFor = (start: ServerStart, name: string): Span | undefined =>
  settingOf(start, name)?.span ?? lastLineOf(start) ?? start.command?.at(-1)?.outer;

const wordsOf = ({ start }: Member): Word[] =>
  start.kind === 'server'
    ? [...start.directives.flatMap(({ words }) => words), ...(start.command ?? [])]
    : [];

/** The pieces of 256 characters that a span touches. Spans that overlap have one in common. */
const blocksOf = ({ file, start, end }: Span): string[] =>
  Array.from({ length: (end >> 8) - (start >> 8) + 1 }, (_, i) => `${file} ${(start >> 8) + i}`);

const membersIn = membersBy((member) =>
  wordsOf(member).flatMap(({ outer }) => (outer ? blocksOf(outer) : [])),
);

/** Whether an edit of that place would also reach a server that is not to get the same change. */
function isShared(change: SettingChange, span: Span, all: readonly Change[], setup: Setup): boolean {
  const valuesOf = (one: SettingChange) => JSON.stringify(one.values?.map(plainValue));
  const getsTheSame = (service: Service): boolean =>
    all.some(
      (one) =>
        one.kind === 'setting' &&
        isSame(one.service, service) &&
        one.name === change.name &&
        valuesOf(one) === valuesOf(change),
    );
  const isHere = ({ outer }: Word): boolean =>
    outer?.file === span.file && outer.start <= span.end && span.start <= outer.end;
  return blocksOf(span)
    .flatMap((block) => membersIn(setup, block))
    .some((member) => wordsOf(member).some(isHere) && !getsTheSame(member.service));
}

/** A setting before and after a change, as a line of a file (`port 6380`) or as an argument (`--port 6380`). */
function settingTexts(change: SettingChange, server: ServerStart | undefined) {
  const old = server && settingOf(server, change.name);
  const prefix = (old ? old.origin.kind === 'line' : server && lastLineOf(server)) ? '' : '--';
  const isSecret = change.name.split(' ').some(isSecretName);
  const name = old?.words
    .slice(0, old.words.length - old.values.length)
    .map(({ value }) => value)
    .join(' ');
  const before = old && `${prefix}${name} ${isSecret ? '…' : old.text}`.trim();
  const after = change.values && `${prefix}${shownSetting(change.name, change.values)}`;
  return { before, after };
}

/** The one value that changes, if a variable in another file than the setting's defines it. */
function definedElsewhere(
  { name, values = [] }: SettingChange,
  server: ServerStart,
  place: Span | undefined,
): { span: Span; before: string; after: string } | undefined {
  const old = settingOf(server, name)?.values ?? [];
  const [word, other] = old.filter(({ value }, i) => value !== values[i]);
  const after = word && values[old.indexOf(word)];
  const span = word && spansOf(word.chars).at(-1);
  return word && span && !other && typeof after === 'string' && span.file !== place?.file
    ? { span, before: word.value, after }
    : undefined;
}

/**
 * A change in words, for the user to make.
 * @param all the changes that are described together
 * @param nameOf shortens the path of a file
 */
export function describeChange(
  change: Change,
  all: readonly Change[],
  setup: Setup,
  nameOf: (file: string) => string,
): Text {
  const member = memberOf(setup, change.service);
  const { service, start } = member ?? { service: change.service };
  const at = (span: Span = service.span): string => {
    const { file, line } = placeOf(span, setup.contentOf(span.file));
    return `${nameOf(file)}:${line}`;
  };
  const edit = (span: Span | undefined, before: string | undefined, after: string | undefined): Text => {
    if (before && after) return text('in {0}, change “{1}” to “{2}”', at(span), before, after);
    return after
      ? text('in {0}, add “{1}”', at(span), after)
      : text('in {0}, remove “{1}”', at(span), before ?? '');
  };
  const addToService = (written: string): Text => edit(undefined, undefined, written);
  switch (change.kind) {
    case 'setting': {
      const server = start?.kind === 'server' ? start : undefined;
      const variables = member ? imageVariablesFor(member, change, setup.machine) : [];
      if (variables.length > 0)
        return addToService(
          `environment: [${variables.map(([name, value]) => `${name}=${shown(value)}`).join(', ')}]`,
        );
      const span = server && placeFor(server, change.name);
      if (span && isShared(change, span, all, setup))
        return change.values
          ? text(
              'start with “{0}”, but not by changing {1} for all who share it',
              shownSetting(change.name, change.values),
              at(span),
            )
          : text('start without “{0}”, but not by changing {1} for all who share it', change.name, at(span));
      const defined = server && definedElsewhere(change, server, span);
      if (defined) return edit(defined.span, defined.before, defined.after);
      const { before, after } = settingTexts(change, server);
      return edit(span, before, after);
    }
    case 'variable': {
      const old = service.environment.get(change.name);
      const before = old && `${change.name}=${isSecretName(change.name) ? '…' : textOf(old)}`;
      return edit(old && spanOf(old), before, change.value && `${change.name}=${shown(change.value)}`);
    }
    case 'key': {
      const { path, isTop } = change;
      if (isTop && path[0] === 'services')
        return text(
          'in {0}, add a service {1} that runs “redis-cli --cluster create”',
          nameOf(service.span.file),
          path[1] ?? '',
        );
      const value = withoutLiterals(change.value);
      // A position in a list cannot be written as a key.
      const added = path.some((key) => /^\d+$/.test(key))
        ? `${path.join('.')}: ${inFlow(value)}`
        : inFlow(nested(path, value)).slice(1, -1);
      return isTop
        ? text('at the top level of {0}, add “{1}”', nameOf(service.span.file), added)
        : addToService(added);
    }
    case 'item':
      return addToService(`${change.key}: [${change.value}]`);
    case 'localPort':
      return text(
        'in {0}, publish port {1} on 127.0.0.1 only',
        at(change.port.node.span),
        change.port.target,
      );
    case 'argument':
      return edit(
        start?.kind === 'creator' ? start.launch.words[0]?.outer : undefined,
        change.replaces,
        change.value,
      );
    case 'image':
      return edit(spansOf(change.chars).at(-1), change.service.image, change.value);
    case 'rewrite':
      return text('in {0}, {1}', at(change.span), change.said);
    case 'copyFile':
      return text(
        'in {0}, copy the file to {1} at the start, and run the sentinel with that copy',
        at(undefined),
        writableFilePath(change.service),
      );
  }
}

/** Names the change of a fix that matters most. An address and its subnet only serve the setting that uses them. */
export function fixTitle(changes: readonly Change[], setup: Setup): Text {
  const isFixedAddress = (one: Change) => one.kind === 'key' && one.path.at(-1) === 'ipv4_address';
  const main = changes.find((one) => one.kind !== 'key') ?? changes.find(isFixedAddress) ?? changes[0];
  const steps = main ? stepsFor(main, setup) : [];
  const step = steps.find((one) => one.kind === 'variable' && /_HOST$/.test(one.name)) ?? steps[0] ?? main;
  if (!step) return text('Fix this problem');
  const addressed = groupBy(changes.filter(isFixedAddress), ({ service }) => service.name).map(
    ([one]) => one.service.name,
  );
  return addressed.length > 0 && !isFixedAddress(step)
    ? text('{0}, and give {1} a fixed address', titleOf(step), addressed.join(', '))
    : titleOf(step);
}

function titleOf(change: Change): Text {
  switch (change.kind) {
    case 'setting':
      return change.values
        ? text('Set “{0}”', shownSetting(change.name, change.values))
        : text('Remove “{0}”', change.name);
    case 'variable':
      return change.value === undefined
        ? text('Remove “{0}”', change.name)
        : text('Set “{0}”', `${change.name}=${shown(change.value)}`);
    case 'key':
      if (change.path[0] === 'services') return text('Add the service {0}', change.path[1] ?? '');
      if (change.replacesStart) return text('Replace the command of {0}', change.service.name);
      return text('Set “{0}”', `${change.path.join('.')}: ${inFlow(change.value)}`);
    case 'item':
      return text('Add “{0}” to {1}', change.value, change.key);
    case 'localPort':
      return text('Publish port {0} on 127.0.0.1 only', change.port.target);
    case 'argument':
      return change.replaces
        ? text('Change “{0}” to “{1}”', change.replaces, change.value)
        : text('Add “{0}”', change.value);
    case 'image':
      return text('Change “{0}” to “{1}”', change.service.image, change.value);
    case 'copyFile':
      return text('Run the sentinel on a copy of its file');
    case 'rewrite':
      return text('Fix {0}: {1}', change.service.name, change.said);
  }
}
