/** Invisible characters that make Compose, a shell or a server read something else than the user sees. */

import { type Text, text } from '../../core/model/text';
import { firstOfEach, groupBy, oncePer } from '../../core/model/util/collections';
import {
  spanOf,
  type Traced,
  textOf,
  traceFile,
  untraced,
  type Word,
  withoutEmptyMarks,
} from '../../core/startup/traced';
import { rewrite } from '../change';
import { type TextEdit, withEdits } from '../edit/text-edit';
import { passwordsIn } from '../passwords';
import { envSlips } from '../read/env-file';
import { hasInvisible, nameOfInvisible, type Slip } from '../read/invisible';
import { layoutSlips } from '../read/yaml-slips';
import { entriesOf, listOf, valueAt, type YamlNode } from '../read/yaml-tree';
import type { Member, Setup } from '../setup';
import { type CheckContext, EXITS, isAnswering, type Problem } from './check-context';
import { commandSlips } from './command-slips';
import { isRedis } from './groups';

/** The keys of a service in which only names, addresses and numbers stand. */
const NAME_KEYS = [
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
const SETTING_VARIABLE =
  /^(?:REDIS|VALKEY)_\w*(?:HOST|PORT|NUMBER|MODE|NODES|FLAGS|ARGS|SET|QUORUM|CREATOR|REPLICAS)$|^ALLOW_EMPTY_PASSWORD$/;

/** Those for which Compose rejects the whole project, whichever service they are in. */
export const rejectedSlips = oncePer(({ projects, contentOf }: Setup): TextEdit[] => {
  const inFiles = (
    files: readonly string[],
    find: (content: string, file: string) => readonly Slip[],
  ): TextEdit[] => files.flatMap((file) => find(contentOf(file), file).map((slip) => ({ ...slip, file })));
  return projects.flatMap(({ composeFiles, variableFiles }) => [
    ...inFiles(composeFiles, layoutSlips),
    ...inFiles(variableFiles, envSlips),
  ]);
});

export const slipName = ({ file, start }: TextEdit, { machine }: Setup): string =>
  nameOfInvisible(machine.read(file)?.[start] ?? '');

export const rejectedFor = (name: string): Text =>
  text('Compose would not read this file as it looks, because of the invisible character {0}', name);

const LAYOUT = 'layout of ';

/** Whether a problem says that its service is not read as it looks. The layout of a file is. */
export const isGarbled = ({ rule, setting }: Problem): boolean =>
  rule === 'invisible-character' && !setting?.startsWith(LAYOUT);

export function invisibleCharacters({ setup, group }: CheckContext): Problem[] {
  const members = [...group.members, ...group.helpers];
  const [first] = members;
  const ofProject = first ? problemsOf(first, rejectedSlips(setup), setup, true) : [];
  // A server that runs has accepted its command and its settings.
  const doubtful = members.filter((one) => !isAnswering(one));
  return [
    ...ofProject,
    ...doubtful.filter(isRedis).flatMap((one) => problemsOf(one, slipsOf(one, setup), setup, false)),
  ];
}

/** One problem for each file, at its first such character. */
function problemsOf(
  member: Member,
  slips: readonly TextEdit[],
  setup: Setup,
  isOfProject: boolean,
): Problem[] {
  const distinct = firstOfEach(slips, ({ file, start }) => `${start} ${file}`);
  return groupBy(
    distinct.sort((a, b) => a.start - b.start),
    ({ file }) => file,
  ).map((same): Problem => {
    const [first] = same;
    const { file, start } = first;
    const end = same.at(-1)?.end ?? start;
    const name = slipName(first, setup);
    const corrected = withEdits(setup.contentOf(file).slice(0, end), same).slice(start);
    const said =
      same.length > 1
        ? text('replace {0} invisible characters with plain spaces, or remove them', same.length)
        : first.text
          ? text('replace {0} with a plain space', name)
          : text('remove {0}', name);
    return {
      rule: 'invisible-character',
      setting: `${isOfProject ? LAYOUT : ''}${file.replace(/.*[\\/]/, '')}`,
      what: (names) =>
        isOfProject
          ? rejectedFor(name)
          : text('{0} would not start as written, because of the invisible character {1}', names, name),
      member,
      span: { file, start, end: start + 1 },
      changes: [rewrite(member, { file, start, end }, corrected, said)],
      causes: EXITS,
    };
  });
}

function slipsOf(member: Member, setup: Setup): TextEdit[] {
  const { service, start } = member;
  const read = setup.contentOf;
  const written = (key: string): YamlNode[] => service.definitions.flatMap((map) => valueAt(map, key) ?? []);
  const directives = start.kind === 'server' ? start.directives : [];
  const texts: Traced[] = [
    ...commandsOf([...(service.entrypoint ?? []), ...(service.command ?? [])]),
    // Such a character may keep Compose from finding the words of a command, so it is also read as it is written.
    ...['entrypoint', 'command']
      .flatMap(written)
      .flatMap((node) => (node.kind === 'scalar' ? [node.chars] : [])),
    ...NAME_KEYS.flatMap(written).flatMap(scalarsIn),
    ...written('healthcheck').flatMap(healthcheckTexts),
    ...written('environment').flatMap((node) => variableNames(node, setup)),
    ...[...service.environment].flatMap(([name, value]) => (SETTING_VARIABLE.test(name) ? [value] : [])),
    // A variable may bring one along from where it is defined.
    ...directives.flatMap(({ words }) =>
      words.some(({ chars }) => chars.some(({ variable }) => variable)) ? commandsOf(words) : [],
    ),
    ...service.mounts.flatMap(({ content, target }) =>
      content && /\.(?:conf|sh)$/.test(target) ? [content] : [],
    ),
  ];
  const slips = [
    ...texts.flatMap((chars) => placed(chars, commandSlips)),
    // Inside a path, one may be meant.
    ...written('volumes')
      .flatMap(listOf)
      .flatMap((node) => (node.kind === 'scalar' ? placed(node.chars, atEdges) : [])),
    ...filesOf(member, setup).flatMap((file) => commandSlips(read(file)).map((slip) => ({ ...slip, file }))),
  ];
  if (slips.length === 0) return [];
  const inPassword = new Set(
    passwordsIn(setup).flatMap((chars) =>
      chars.flatMap(({ spans }) => spans.map(({ file, start }) => `${start} ${file}`)),
    ),
  );
  return slips.filter(({ file, start: at }) => {
    const content = read(file);
    const char = content.charAt(at);
    // An escape is meant, and a byte order mark at the beginning has a check of its own.
    if (!hasInvisible(char) || (at === 0 && char === '\ufeff')) return false;
    // What is glued to a password's option is taken for a part of the password, so that it is never shown.
    const isAtOption =
      content.startsWith('--', at + 1) ||
      /--(?:requirepass|masterauth)$/.test(content.slice(Math.max(0, at - 13), at));
    const isAfterQuote = /^["'].(?:\s|$)/.test(content.slice(Math.max(0, at - 1), at + 2));
    return isAtOption || isAfterQuote || !inPassword.has(`${at} ${file}`);
  });
}

const atEdges = (path: string): Slip[] =>
  commandSlips(path).filter(({ start, end }) => start === 0 || end === path.length);

/** The slips of some text, each in the place where it is written. */
function placed(traced: Traced, find: (code: string) => Slip[]): TextEdit[] {
  const chars = withoutEmptyMarks(traced);
  return find(textOf(chars)).flatMap(({ start, text: meant }) => {
    const span = chars[start]?.spans.at(-1);
    return span ? { file: span.file, start: span.start, end: span.end, text: meant } : [];
  });
}

/** Words as a line, in which those that were quoted are so again. The script after `-c` is a text of its own. */
function commandsOf(words: readonly Word[]): Traced[] {
  if (!words.some(({ value }) => hasInvisible(value))) return [];
  const isScript = (i: number): boolean => /^-[a-z]*c$/.test(words[i - 1]?.value ?? '');
  const line = words.flatMap(({ value, chars, outer, isItem }, i) => {
    const isQuoted = value.includes(' ') || (!isItem && outer?.start !== spanOf(chars)?.start);
    const quote = untraced(isQuoted ? '"' : '');
    return isScript(i) ? [] : [...quote, ...chars, ...quote, ...untraced(' ')];
  });
  return [line, ...words.filter((_, i) => isScript(i)).map(({ chars }) => chars)];
}

const scalarsIn = (node: YamlNode): Traced[] =>
  node.kind === 'scalar' ? [node.chars] : node.items.flatMap(({ value }) => scalarsIn(value));

/** An item of its command may be a password, unless the character has made its quotes a part of it. */
const healthcheckTexts = (node: YamlNode): Traced[] =>
  entriesOf(node).flatMap(({ value }) =>
    scalarsIn(value).filter((chars) => value.kind === 'scalar' || /^.["']/.test(textOf(chars))),
  );

const variableNames = (node: YamlNode, { contentOf }: Setup): Traced[] => [
  ...entriesOf(node).map(({ key, whole: { file, start } }) =>
    traceFile(file, contentOf(file).slice(start, start + key.length), start),
  ),
  ...listOf(node).flatMap((item) =>
    item.kind === 'scalar' ? [item.chars.slice(0, item.text.search(/=|$/))] : [],
  ),
];

/** The scripts and configuration files that a service is seen to read. */
function filesOf({ start }: Member, { projects }: Setup): string[] {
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
