/** Invisible characters that make Compose, a shell or a server read something else than the user sees. */

import { type Text, text } from '../../core/model/text';
import { firstOfEach, groupBy, memoizeByObject } from '../../core/model/util/collections';
import {
  sourceSpanOf,
  type TracedText,
  type TracedWord,
  toUntracedText,
  tracedTextToString,
  traceFileContent,
  withoutEmptyValuePlaceholders,
} from '../../core/startup/traced';
import { createRewriteChange } from '../change';
import { seemsToRunRedis } from '../is-redis';
import { passwordsInSetup } from '../passwords';
import type { ComposeProblem } from '../problem';
import { strayCharsInEnvFile } from '../read/env-file';
import { hasInvisibleChar, invisibleCharName, type StrayInvisibleChar } from '../read/invisible';
import { applyTextEdits, type TextEdit } from '../read/text-edit';
import { strayCharsInYamlLayout } from '../read/yaml-stray-chars';
import { type YamlNode, yamlEntriesOf, yamlItemsOf, yamlNodeAt } from '../read/yaml-tree';
import type { ComposeMember, ComposeSetup } from '../setup';
import { isMemberResponding, SERVER_EXIT_RULES, type StartCheckContext } from './check-context';
import { strayCharsInCommand } from './command-stray-chars';

/** The keys of a service in which only names, addresses and numbers stand. */
const KEYS_WITHOUT_FREE_TEXT = [
  'image',
  'container_name',
  'hostname',
  'restart',
  'ports',
  'expose',
  'networks',
  'network_mode',
  'depends_on',
  'links',
  'extra_hosts',
];

/** The variables of images that hold no free text. */
const SETTING_VARIABLE_PATTERN =
  /^(?:REDIS|VALKEY)_\w*(?:HOST|PORT|NUMBER|MODE|NODES|FLAGS|ARGS|SET|QUORUM|CREATOR|REPLICAS)$|^ALLOW_EMPTY_PASSWORD$/;

/** The stray characters for which Compose rejects the whole project, whichever service they are in. */
export const strayCharsRejectedByCompose = memoizeByObject(
  ({ projects, contentOf }: ComposeSetup): TextEdit[] => {
    const findInFiles = (
      files: readonly string[],
      find: (content: string, file: string) => readonly StrayInvisibleChar[],
    ): TextEdit[] =>
      files.flatMap((file) => find(contentOf(file), file).map((strayChar) => ({ ...strayChar, file })));
    return projects.flatMap(({ composeFiles, variableFiles }) => [
      ...findInFiles(composeFiles, strayCharsInYamlLayout),
      ...findInFiles(variableFiles, strayCharsInEnvFile),
    ]);
  },
);

export const strayCharName = ({ file, start }: TextEdit, { fileSystem: machine }: ComposeSetup): string =>
  invisibleCharName(machine.read(file)?.[start] ?? '');

export const describeRejectedChar = (name: string): Text =>
  text('Compose would not read this file as it looks, because of the invisible character {0}', name);

const LAYOUT_SETTING_PREFIX = 'layout of ';

/** Whether a problem says that its service is not read as it looks. A problem in the layout of a file does not. */
export const isInvisibleCharInService = ({ rule, setting }: ComposeProblem): boolean =>
  rule === 'invisible-character' && !setting?.startsWith(LAYOUT_SETTING_PREFIX);

export function invisibleCharacterProblems({ setup, group }: StartCheckContext): ComposeProblem[] {
  const members = [...group.members, ...group.setupHelpers];
  const [first] = members;
  const projectProblems = first
    ? strayCharsToProblems(first, strayCharsRejectedByCompose(setup), setup, true)
    : [];
  // A server that runs has accepted its command and its settings.
  const unresponsiveMembers = members.filter((one) => !isMemberResponding(one));
  return [
    ...projectProblems,
    ...unresponsiveMembers
      .filter(seemsToRunRedis)
      .flatMap((one) => strayCharsToProblems(one, strayCharsOf(one, setup), setup, false)),
  ];
}

/** One problem for each file, at its first such character. */
function strayCharsToProblems(
  member: ComposeMember,
  strayChars: readonly TextEdit[],
  setup: ComposeSetup,
  affectsProject: boolean,
): ComposeProblem[] {
  const distinctChars = firstOfEach(strayChars, ({ file, start }) => `${start} ${file}`);
  return groupBy(
    distinctChars.sort((a, b) => a.start - b.start),
    ({ file }) => file,
  ).map((charsInFile): ComposeProblem => {
    const [first] = charsInFile;
    const { file, start } = first;
    const end = charsInFile.at(-1)?.end ?? start;
    const name = strayCharName(first, setup);
    const correctedText = applyTextEdits(setup.contentOf(file).slice(0, end), charsInFile).slice(start);
    const description =
      charsInFile.length > 1
        ? text('replace {0} invisible characters with plain spaces, or remove them', charsInFile.length)
        : first.newText
          ? text('replace {0} with a plain space', name)
          : text('remove {0}', name);
    return {
      rule: 'invisible-character',
      setting: `${affectsProject ? LAYOUT_SETTING_PREFIX : ''}${file.replace(/.*[\\/]/, '')}`,
      describeForServices: (names) =>
        affectsProject
          ? describeRejectedChar(name)
          : text('{0} would not start as written, because of the invisible character {1}', names, name),
      member,
      span: { file, start, end: start + 1 },
      changes: [createRewriteChange(member, { file, start, end }, correctedText, description)],
      causedFindingKinds: SERVER_EXIT_RULES,
    };
  });
}

function strayCharsOf(member: ComposeMember, setup: ComposeSetup): TextEdit[] {
  const { service, start } = member;
  const readFile = setup.contentOf;
  const nodesOfKey = (key: string): YamlNode[] =>
    service.definitions.flatMap((map) => yamlNodeAt(map, key) ?? []);
  const directives = start.kind === 'server' ? start.directives : [];
  const texts: TracedText[] = [
    ...commandTextsOf([...(service.entrypoint ?? []), ...(service.command ?? [])]),
    // Such a character may keep Compose from finding the words of a command, so it is also read as it is written.
    ...['entrypoint', 'command']
      .flatMap(nodesOfKey)
      .flatMap((node) => (node.kind === 'scalar' ? [node.chars] : [])),
    ...KEYS_WITHOUT_FREE_TEXT.flatMap(nodesOfKey).flatMap(scalarsIn),
    ...nodesOfKey('healthcheck').flatMap(healthcheckTexts),
    ...nodesOfKey('environment').flatMap((node) => variableNames(node, setup)),
    ...[...service.environment].flatMap(([name, value]) =>
      SETTING_VARIABLE_PATTERN.test(name) ? [value] : [],
    ),
    // A variable may bring an invisible character along from where it is defined.
    ...directives.flatMap(({ words }) =>
      words.some(({ chars }) => chars.some(({ variable }) => variable)) ? commandTextsOf(words) : [],
    ),
    ...service.mounts.flatMap(({ inlineContent: content, target }) =>
      content && /\.(?:conf|sh)$/.test(target) ? [content] : [],
    ),
  ];
  const strayChars = [
    ...texts.flatMap((chars) => locateStrayChars(chars, strayCharsInCommand)),
    // Inside a path, such a character may be intended.
    ...nodesOfKey('volumes')
      .flatMap(yamlItemsOf)
      .flatMap((node) => (node.kind === 'scalar' ? locateStrayChars(node.chars, strayCharsAtEdges) : [])),
    ...filesReadBy(member, setup).flatMap((file) =>
      strayCharsInCommand(readFile(file)).map((strayChar) => ({ ...strayChar, file })),
    ),
  ];
  if (strayChars.length === 0) return [];
  const passwordPositions = new Set(
    passwordsInSetup(setup).flatMap((chars) =>
      chars.flatMap(({ spans }) => spans.map(({ file, start }) => `${start} ${file}`)),
    ),
  );
  return strayChars.filter(({ file, start: offset }) => {
    const content = readFile(file);
    const char = content.charAt(offset);
    // An escape is intended, and a byte order mark at the beginning has a check of its own.
    if (!hasInvisibleChar(char) || (offset === 0 && char === '\ufeff')) return false;
    // A character that touches a password's option is taken for a part of the password, so that it is never shown.
    const isAtOption =
      content.startsWith('--', offset + 1) ||
      /--(?:requirepass|masterauth)$/.test(content.slice(Math.max(0, offset - 13), offset));
    const isAfterQuote = /^["'].(?:\s|$)/.test(content.slice(Math.max(0, offset - 1), offset + 2));
    return isAtOption || isAfterQuote || !passwordPositions.has(`${offset} ${file}`);
  });
}

const strayCharsAtEdges = (path: string): StrayInvisibleChar[] =>
  strayCharsInCommand(path).filter(({ start, end }) => start === 0 || end === path.length);

/** The stray characters of some text, each at the position where it is written in a file. */
function locateStrayChars(traced: TracedText, find: (code: string) => StrayInvisibleChar[]): TextEdit[] {
  const chars = withoutEmptyValuePlaceholders(traced);
  return find(tracedTextToString(chars)).flatMap(({ start, newText: replacement }) => {
    const span = chars[start]?.spans.at(-1);
    return span ? { file: span.file, start: span.start, end: span.end, newText: replacement } : [];
  });
}

/** Joins words into a line, and quotes again those that were quoted. The script after `-c` is a text of its own. */
function commandTextsOf(words: readonly TracedWord[]): TracedText[] {
  if (!words.some(({ value }) => hasInvisibleChar(value))) return [];
  const isScript = (i: number): boolean => /^-[a-z]*c$/.test(words[i - 1]?.value ?? '');
  const line = words.flatMap(({ value, chars, spanWithQuotes, isYamlListItem }, index) => {
    const isQuoted =
      value.includes(' ') || (!isYamlListItem && spanWithQuotes?.start !== sourceSpanOf(chars)?.start);
    const quote = toUntracedText(isQuoted ? '"' : '');
    return isScript(index) ? [] : [...quote, ...chars, ...quote, ...toUntracedText(' ')];
  });
  return [line, ...words.filter((_, i) => isScript(i)).map(({ chars }) => chars)];
}

const scalarsIn = (node: YamlNode): TracedText[] =>
  node.kind === 'scalar' ? [node.chars] : node.items.flatMap(({ value }) => scalarsIn(value));

/**
 * An item of a health check's command may be a password, unless an invisible character has made its quotes a part of
 * it.
 */
const healthcheckTexts = (node: YamlNode): TracedText[] =>
  yamlEntriesOf(node).flatMap(({ value }) =>
    scalarsIn(value).filter((chars) => value.kind === 'scalar' || /^.["']/.test(tracedTextToString(chars))),
  );

const variableNames = (node: YamlNode, { contentOf }: ComposeSetup): TracedText[] => [
  ...yamlEntriesOf(node).map(({ key, fullSpan: { file, start } }) =>
    traceFileContent(file, contentOf(file).slice(start, start + key.length), start),
  ),
  ...yamlItemsOf(node).flatMap((item) =>
    item.kind === 'scalar' ? [item.chars.slice(0, item.text.search(/=|$/))] : [],
  ),
];

/** The scripts and configuration files that a service is seen to read. */
function filesReadBy({ start }: ComposeMember, { projects }: ComposeSetup): string[] {
  const words =
    start.kind === 'server'
      ? [start.command?.[0], ...start.directives.map(({ words: [name] }) => name)]
      : start.kind === 'creator'
        ? [start.launch.words[0]]
        : [];
  const spans = [...words.map((word) => word?.chars[0]?.spans[0]), 'span' in start ? start.span : undefined];
  return [...new Set(spans.flatMap((span) => span?.file ?? []))].filter(
    (file) => !file.startsWith('container:') && !projects.some(({ inputFiles }) => inputFiles.includes(file)),
  );
}
