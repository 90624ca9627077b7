/** The passwords in a project's files, so that none is shown or copied into another file. */
import { isSecretName } from '../core/model/mask';
import {
  createPasswordMasker,
  isPasswordAnOrdinaryWord,
  passwordPattern,
  wordsInNames,
} from '../core/model/mask-values';
import type { Text } from '../core/model/text';
import { memoizeByObject } from '../core/model/util/collections';
import {
  editableSpansOf,
  type TracedText,
  type TracedWord,
  toUntracedText,
  tracedTextToString,
} from '../core/startup/traced';
import { directivesNamed, type TracedDirective } from './read/service-start';
import { closestKnownSetting, splitDirective } from './setting-spelling';
import type { ComposeMember, ComposeSetup } from './setup';

const PASSWORD_OPTION = /^(-a|--pass(word)?|--requirepass|--masterauth)$/;

const passwordsInOptions = (words: readonly TracedWord[]): TracedText[] =>
  words.flatMap(({ value, chars }, index) => {
    if (PASSWORD_OPTION.test(words[index - 1]?.value ?? '')) return [chars];
    // An equals sign, or nothing at all, may stand in place of the space.
    const option = /^--(?:(?:pass(?:word)?)=|(?:requirepass|masterauth)=?)/.exec(value)?.[0];
    return option ? [chars.slice(option.length)] : [];
  });

/** @param monitoredNames the master names that the sentinel monitors */
function passwordsInDirective({ words }: TracedDirective, monitoredNames: readonly string[]): TracedText[] {
  if (words[0]?.value.toLowerCase() === 'user')
    return words.filter(({ value }) => /^[>#]/.test(value)).map(({ chars }) => chars.slice(1));
  const { name, values } = splitDirective({ words });
  const names = [name, closestKnownSetting(name) ?? ''].map((one) => one.replace(/^sentinel /, ''));
  // The password and the master's name are easily swapped.
  const arePasswordAndMasterNameSwapped =
    values.length === 2 &&
    monitoredNames.includes(values[1] ?? '') &&
    !monitoredNames.includes(values[0] ?? '');
  const secret = words.at(arePasswordAndMasterNameSwapped ? -2 : -1);
  return secret && values.length > 0 && names.some(isSecretName) ? [secret.chars] : [];
}

function passwordsOfMember(
  { service, start }: ComposeMember,
  { fileSystem: machine }: ComposeSetup,
): TracedText[] {
  const monitorDirectives = start.kind === 'server' ? directivesNamed(start, 'sentinel monitor') : [];
  const monitoredNames = monitorDirectives.map(({ words }) => words[2]?.value ?? '');
  const secrets = service.mounts
    .filter(({ isSecret }) => isSecret)
    .map(
      ({ inlineContent: content, source }) => content ?? toUntracedText(machine.read(source)?.trim() ?? ''),
    )
    // A secret of several lines is a key or a configuration, whose own passwords are among the directives.
    .filter((chars) => !chars.some(({ char }) => char === '\n'));
  return [
    ...[...service.environment].flatMap(([name, value]) => (isSecretName(name) ? [value] : [])),
    ...passwordsInOptions(service.command ?? []),
    ...passwordsInOptions(service.entrypoint ?? []),
    ...(start.kind === 'creator' ? passwordsInOptions(start.launch.words) : []),
    ...(start.kind === 'server'
      ? start.directives.flatMap((one) => passwordsInDirective(one, monitoredNames))
      : []),
    ...secrets,
  ];
}

export const passwordsInSetup = (setup: ComposeSetup): TracedText[] =>
  setup.members
    .flatMap((member) => passwordsOfMember(member, setup))
    .filter((chars) => tracedTextToString(chars) !== '' && !chars.some(({ isUnknown }) => isUnknown));

const wordsInHostAndFileNames = memoizeByObject(({ members, projects }: ComposeSetup): Set<string> => {
  const names = [
    ...members.flatMap(({ service }) => [...service.hostnames, ...service.image.split(/[/:]/)]),
    ...projects.flatMap(({ composeFiles }) => composeFiles.map((file) => file.replace(/.*[\\/]/, ''))),
    ...members.flatMap(({ service }) => service.mounts.map(({ source }) => source.replace(/.*[\\/]/, ''))),
  ];
  return new Set(wordsInNames(names));
});

/** A function that hides the passwords of these setups by their values, wherever they stand. */
export const createPasswordMask = (setups: readonly ComposeSetup[]): ((text: string) => string) =>
  createPasswordMasker(
    setups.flatMap((setup) =>
      passwordsInSetup(setup)
        .map(tracedTextToString)
        .filter((value) => !isPasswordAnOrdinaryWord(value, wordsInHostAndFileNames(setup))),
    ),
  );

export const maskTextArgs = (message: Text, mask: (text: string) => string): Text => ({
  ...message,
  args: message.args.map((arg) =>
    typeof arg === 'object' ? maskTextArgs(arg, mask) : typeof arg === 'string' ? mask(arg) : arg,
  ),
});

/** Each password with the file that spells it out. */
const passwordsWithSourceFiles = (setup: ComposeSetup): { readonly value: string; readonly file: string }[] =>
  passwordsInSetup(setup).flatMap((chars) => {
    const span = editableSpansOf(chars).at(-1) ?? chars[0]?.spans.at(-1);
    return span ? { value: tracedTextToString(chars), file: span.file } : [];
  });

/** Whether an edit has written a password into a file that did not have it. People commit some files and not others. */
export function editCopiesPassword(before: ComposeSetup, after: ComposeSetup): boolean {
  const existingPasswords = passwordsWithSourceFiles(before);
  return passwordsWithSourceFiles(after).some(({ value, file }) => {
    const content = before.contentOf(file);
    if (content === after.fileSystem.read(file)) return false;
    if (existingPasswords.some((one) => one.value === value && one.file === file)) return false;
    return (
      isPasswordAnOrdinaryWord(value, wordsInHostAndFileNames(before)) ||
      !new RegExp(passwordPattern(value)).test(content)
    );
  });
}
