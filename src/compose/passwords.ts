/** The passwords in a project's files, so that none is shown or copied into another file. */
import { isSecretName } from '../core/model/mask';
import { isOrdinaryWord, patternFor, valueMask, wordsIn } from '../core/model/mask-values';
import type { Text } from '../core/model/text';
import { oncePer } from '../core/model/util/collections';
import { spansOf, type Traced, textOf, untraced, type Word } from '../core/startup/traced';
import { meantSetting, partsOf } from './checks/setting-forms';
import { type Directive, directivesNamed } from './read/service-start';
import type { Member, Setup } from './setup';

const PASSWORD_OPTION = /^(-a|--pass(word)?|--requirepass|--masterauth)$/;

const afterOptions = (words: readonly Word[]): Traced[] =>
  words.flatMap(({ value, chars }, i) => {
    if (PASSWORD_OPTION.test(words[i - 1]?.value ?? '')) return [chars];
    // An equals sign, or nothing at all, may stand in place of the space.
    const option = /^--(?:(?:pass(?:word)?)=|(?:requirepass|masterauth)=?)/.exec(value)?.[0];
    return option ? [chars.slice(option.length)] : [];
  });

/** @param masters the names that the sentinel monitors */
function inDirective({ words }: Directive, masters: readonly string[]): Traced[] {
  if (words[0]?.value.toLowerCase() === 'user')
    return words.filter(({ value }) => /^[>#]/.test(value)).map(({ chars }) => chars.slice(1));
  const { name, values } = partsOf({ words });
  const names = [name, meantSetting(name) ?? ''].map((one) => one.replace(/^sentinel /, ''));
  // The password and the master's name are easily swapped.
  const isSwapped =
    values.length === 2 && masters.includes(values[1] ?? '') && !masters.includes(values[0] ?? '');
  const secret = words.at(isSwapped ? -2 : -1);
  return secret && values.length > 0 && names.some(isSecretName) ? [secret.chars] : [];
}

function passwordsOf({ service, start }: Member, { machine }: Setup): Traced[] {
  const monitors = start.kind === 'server' ? directivesNamed(start, 'sentinel monitor') : [];
  const masters = monitors.map(({ words }) => words[2]?.value ?? '');
  const secrets = service.mounts
    .filter(({ isSecret }) => isSecret)
    .map(({ content, source }) => content ?? untraced(machine.read(source)?.trim() ?? ''))
    // A secret of several lines is a key or a configuration, whose own passwords are among the directives.
    .filter((chars) => !chars.some(({ char }) => char === '\n'));
  return [
    ...[...service.environment].flatMap(([name, value]) => (isSecretName(name) ? [value] : [])),
    ...afterOptions(service.command ?? []),
    ...afterOptions(service.entrypoint ?? []),
    ...(start.kind === 'creator' ? afterOptions(start.launch.words) : []),
    ...(start.kind === 'server' ? start.directives.flatMap((one) => inDirective(one, masters)) : []),
    ...secrets,
  ];
}

export const passwordsIn = (setup: Setup): Traced[] =>
  setup.members
    .flatMap((member) => passwordsOf(member, setup))
    .filter((chars) => textOf(chars) !== '' && !chars.some(({ isUnknown }) => isUnknown));

const wordsOf = oncePer(({ members, projects }: Setup): Set<string> => {
  const names = [
    ...members.flatMap(({ service }) => [...service.hostnames, ...service.image.split(/[/:]/)]),
    ...projects.flatMap(({ composeFiles }) => composeFiles.map((file) => file.replace(/.*[\\/]/, ''))),
    ...members.flatMap(({ service }) => service.mounts.map(({ source }) => source.replace(/.*[\\/]/, ''))),
  ];
  return new Set(wordsIn(names));
});

/** A function that hides the passwords of these setups by their values, wherever they stand. */
export const passwordMask = (setups: readonly Setup[]): ((text: string) => string) =>
  valueMask(
    setups.flatMap((setup) =>
      passwordsIn(setup)
        .map(textOf)
        .filter((value) => !isOrdinaryWord(value, wordsOf(setup))),
    ),
  );

export const maskedText = (one: Text, mask: (text: string) => string): Text => ({
  ...one,
  args: one.args.map((arg) =>
    typeof arg === 'object' ? maskedText(arg, mask) : typeof arg === 'string' ? mask(arg) : arg,
  ),
});

/** Each password with the file that spells it out. */
const writtenPasswords = (setup: Setup): { readonly value: string; readonly file: string }[] =>
  passwordsIn(setup).flatMap((chars) => {
    const span = spansOf(chars).at(-1) ?? chars[0]?.spans.at(-1);
    return span ? { value: textOf(chars), file: span.file } : [];
  });

/** Whether an edit has written a password into a file that did not have it. People commit some files and not others. */
export function copiesPassword(before: Setup, after: Setup): boolean {
  const known = writtenPasswords(before);
  return writtenPasswords(after).some(({ value, file }) => {
    const content = before.contentOf(file);
    if (content === after.machine.read(file)) return false;
    if (known.some((one) => one.value === value && one.file === file)) return false;
    return isOrdinaryWord(value, wordsOf(before)) || !new RegExp(patternFor(value)).test(content);
  });
}
