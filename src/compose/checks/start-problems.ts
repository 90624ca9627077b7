import { KNOWN_SETTINGS } from '../../core/model/config/known-settings';
import { text } from '../../core/model/text';
import { keyCountOf } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { resolveContainerPath } from '../../core/startup/container';
import { findKnownImageByName } from '../../core/startup/images';
import {
  type SourceSpan,
  sourceSpanOf,
  type TracedWord,
  tracedTextToString,
} from '../../core/startup/traced';
import type { StartMistake } from '../../core/startup/unknown';
import { createRewriteChange, type ServiceChange } from '../change';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import { bindSourceOf, serviceMountAt } from '../read/container-files';
import type { ComposeFileSystem } from '../read/model';
import { lineBreakOf, lineStartOffset } from '../read/text-edit';
import { toPlainYaml, yamlNodeAt } from '../read/yaml-tree';
import { type ComposeMember, isServerMember, type ServerMember } from '../setup';
import { checkEachMember, SERVER_EXIT_RULES, type StartCheckContext } from './check-context';
import { fileNotInContainerProblem, missingMountSourceProblem, unusedConfigProblem } from './mounted-files';
import { invalidSettingProblem } from './setting-forms';

export const startCommandProblems = (context: StartCheckContext): ComposeProblem[] =>
  checkEachMember([...context.group.members, ...context.group.setupHelpers], (member) =>
    leaveToUserIfHasKeys(member, startProblemOf(context, member)),
  );

/**
 * Leaves the changes to the user if the server has keys: the settings that it has lacked so far may make it a replica,
 * or have it load other files.
 */
function leaveToUserIfHasKeys(
  { node }: ComposeMember,
  problem: ComposeProblemDetails | undefined,
): ComposeProblemDetails | undefined {
  if (!problem?.changes || !node || keyCountOf(node) === 0) return problem;
  const manualReason = text(
    'It has keys, which it may lose with other settings. Use {0} first.',
    userActionTitle('backUp'),
  );
  return {
    ...problem,
    changes: problem.changes.map((change) => ({ ...change, manualInstruction: manualReason })),
  };
}

function startProblemOf(
  context: StartCheckContext,
  member: ComposeMember,
): ComposeProblemDetails | undefined {
  const commandProblem = missingShellProblem(member) ?? notExecutableProblem(context, member);
  if (commandProblem) return commandProblem;
  if (isServerMember(member)) return unusedConfigProblem(context, member) ?? missingPasswordProblem(member);
  const { start } = member;
  if (start.kind === 'unreadable')
    return start.isAbsent
      ? fileNotInContainerProblem(member, start.path, start.span)
      : missingMountSourceProblem(context, member, start.path);
  if (start.kind !== 'script') return undefined;
  const { mistake: fault, span } = start;
  switch (fault?.kind) {
    case 'unreadFile':
      return missingMountSourceProblem(context, member, fault.path);
    case 'lineBreak':
      return span && lineBreakProblem(context, member, span);
    case 'byteOrderMark':
      return span && byteOrderMarkProblem(context, member, span);
    case 'noValue':
      if (!KNOWN_SETTINGS.has(fault.option.replace(/^--/, '').toLowerCase()))
        return valueJoinedToOptionProblem(span, fault.option);
      return context.hasLiveTopology ? undefined : missingValueProblem(member, span, fault);
    case 'replacedMount':
      return context.hasLiveTopology ? undefined : replacedMountProblem(span, fault.path);
    case 'foldedDocument':
      return foldedHeredocProblem(context, member, span);
    case 'carriageReturn':
      return {
        rule: 'line-break',
        // Git may have written the Windows line breaks on this machine only.
        isUncertain: true,
        describeForServices: (names) =>
          text('{0} would not start, because its script has Windows line ends', names),
        span,
        advice: text('Save the script with LF line ends, and add “*.sh eol=lf” to .gitattributes.'),
        causedFindingKinds: SERVER_EXIT_RULES,
      };
    default:
      return undefined;
  }
}

/** Notepad and Windows PowerShell write a byte order mark, and the server takes it for a part of the first word. */
function byteOrderMarkProblem(
  { setup: { fileSystem: machine } }: StartCheckContext,
  member: ComposeMember,
  span: SourceSpan,
): ComposeProblemDetails {
  const why = text('its configuration file begins with a byte order mark');
  const advice = text('Save the file as UTF-8, without a byte order mark.');
  const removal = createRewriteChange(member, span, '', text('remove the byte order mark'));
  const changes = machine.fileProblemOf?.(span.file) === 'utf16' ? [] : [removal];
  return { ...invalidSettingProblem(undefined, why, advice, changes), span };
}

const replacedMountProblem = (span: SourceSpan | undefined, path: string): ComposeProblemDetails => ({
  rule: 'file-permissions',
  setting: path,
  // The script may go on without that command.
  isUncertain: true,
  describeForServices: (names) =>
    text('{0} would fail to replace {1}, as “sed -i” does, because that file is a mount', names, path),
  span,
  advice: text('Write the result to another file, such as one in /tmp, and start the server with that.'),
});

/** A here-document needs its line breaks, which YAML keeps only in a `|` block. */
function foldedHeredocProblem(
  { setup }: StartCheckContext,
  member: ComposeMember,
  span: SourceSpan | undefined,
): ComposeProblemDetails {
  const start = span?.scalar?.start ?? -1;
  const isFolded = span && setup.fileSystem.read(span.file)?.[start] === '>';
  const description = text('begin the block with “|” instead of “>”');
  return {
    rule: 'line-break',
    describeForServices: (names) =>
      text('{0} would not get its here-document, because YAML folds those lines into one', names),
    span,
    changes: isFolded
      ? [createRewriteChange(member, { file: span.file, start, end: start + 1 }, '|', description)]
      : [],
    advice: text('Write the script in a block that begins with “|”.'),
    causedFindingKinds: SERVER_EXIT_RULES,
  };
}

/** An option that has no value, and that no server knows. It is not quoted: it may end in a password. */
function valueJoinedToOptionProblem(span: SourceSpan | undefined, option: string): ComposeProblemDetails {
  const [optionName = ''] = option.replace(/^--/, '').toLowerCase().split('=');
  const isKnown = KNOWN_SETTINGS.has(optionName);
  const why = isKnown
    ? text('an equals sign follows “{0}”', optionName)
    : text('an unknown option has no value');
  return {
    ...invalidSettingProblem(undefined, why, text('Put a space between the option and its value.')),
    setting: isKnown ? optionName : undefined,
    // A module's option may take the next one for its value.
    isUncertain: !isKnown,
    span,
  };
}

const missingValueProblem = (
  member: ComposeMember,
  span: SourceSpan | undefined,
  { option, isLast }: StartMistake & { kind: 'noValue' },
): ComposeProblemDetails => ({
  rule: 'missing-value',
  setting: option,
  // A variable with an empty default is meant to be set. And a few options, such as `--bind`, need no value.
  isUncertain:
    !isLast ||
    !/^--(?:requirepass|masterauth|port|replicaof|slaveof|cluster-)/.test(option) ||
    hasDollarInDefinition(member),
  describeForServices: (names) =>
    isLast
      ? text('{0} would exit, because a value is missing after “{1}”', names, option)
      : text('{0} would exit, or take the next option for the missing value of “{1}”', names, option),
  span,
  advice: text('Give the option a value. A variable may be empty.'),
});

const hasDollarInDefinition = ({ service }: ComposeMember): boolean =>
  service.definitions.some((map) => JSON.stringify(toPlainYaml(map)).includes('$'));

/** Compose starts no shell for a command, and drops what follows `&&`, `;` or `|`. */
function missingShellProblem(member: ComposeMember): ComposeProblemDetails | undefined {
  const { service, start } = member;
  const { key, chars = [] } = service.droppedCommandPart ?? {};
  if (!key || !/(?:redis|valkey)-(?:server|sentinel)|--cluster\s+create/.test(tracedTextToString(chars)))
    return undefined;
  const node = service.definitions.map((map) => yamlNodeAt(map, key)).findLast(Boolean);
  // A shell would end a command at a line break, and the entry point would get it as an argument.
  const script = node?.kind === 'scalar' ? node.text.trim().replace(/\s*\n\s*/g, ' ') : undefined;
  const canWrap =
    script !== undefined &&
    start.kind !== 'server' &&
    !(service.entrypoint && service.command) &&
    !/^\S*sh\s/.test(script);
  return {
    rule: 'missing-shell',
    describeForServices: (names) =>
      text(
        '{0} would run only the beginning of the command, because no shell reads “{1}”',
        names,
        /^[;&|<>]+/.exec(tracedTextToString(chars))?.[0] ?? '',
      ),
    span: sourceSpanOf(chars.slice(0, 2)),
    changes: canWrap
      ? [{ kind: 'key', service, path: [key], value: ['sh', '-c', script], replacesStartCommand: true }]
      : [],
    advice: text('Give the whole command to “sh -c”, as one argument.'),
    causedFindingKinds: ['cluster-never-created', ...SERVER_EXIT_RULES],
  };
}

/** Checks a mounted script that is started by its name. */
function notExecutableProblem(
  { setup: { fileSystem: machine } }: StartCheckContext,
  member: ComposeMember,
): ComposeProblemDetails | undefined {
  const { service } = member;
  const key = service.entrypoint ? 'entrypoint' : 'command';
  const [program] = service[key] ?? [];
  const path = resolveContainerPath('/usr/local/bin', program?.value ?? '');
  const mount = program && !program.value.startsWith('.') ? serviceMountAt(service, path) : undefined;
  const isRunByName =
    key === 'entrypoint' || (!service.build && findKnownImageByName(member.baseImage) !== undefined);
  if (!program || mount?.kind !== 'bind' || !isRunByName || path.endsWith('.conf')) return undefined;
  const source = bindSourceOf(mount, path, machine);
  const content = machine.read(source);
  if (content === undefined || machine.isExecutable?.(source) !== false) return undefined;
  const shell = /^#!\S*?(?:env +|\/)(sh|bash)\n/.exec(content)?.[1];
  return {
    rule: 'file-permissions',
    // Windows shows every file as executable.
    isUncertain: true,
    describeForServices: (names) =>
      text('{0} would not start, because {1} is not executable', names, program.value),
    span: program.spanWithQuotes,
    changes: shell ? startWithShellChanges(shell, member, program, path, machine) : [],
    advice: text('Run “chmod +x” on it, and commit that.'),
    causedFindingKinds: SERVER_EXIT_RULES,
  };
}

function startWithShellChanges(
  shell: string,
  member: ComposeMember,
  { spanWithQuotes, isYamlListItem }: TracedWord,
  path: string,
  machine: ComposeFileSystem,
): ServiceChange[] {
  if (!spanWithQuotes || !/^[\w./-]+$/.test(path)) return [];
  const separator = isYamlListItem
    ? itemSeparator(machine.read(spanWithQuotes.file) ?? '', spanWithQuotes)
    : ' ';
  const description = text('start the script with {0}', shell);
  const span = { ...spanWithQuotes, scalar: undefined };
  return [createRewriteChange(member, span, shell + separator + path, description)];
}

/** The text that separates an item of a list from a new item before it. */
function itemSeparator(content: string, { start }: SourceSpan): string {
  const linePrefix = content.slice(lineStartOffset(content, start), start);
  return /^\s*-\s+$/.test(linePrefix) ? lineBreakOf(content) + linePrefix : ', ';
}

/** Lines that begin with an option or an address, each of which a shell would run as a command. */
const CONTINUATION_LINES = /^(?:[ \t]*\r?\n\s*(?:--?\w|[\w.${}-]+:[\d$])[^\r\n#]*?(?=[ \t]*(?:\r?\n|$)))+/;

/** YAML folds the lines of a `>` block only if they are indented alike. */
function lineBreakProblem(
  { setup, group }: StartCheckContext,
  member: ComposeMember,
  span: SourceSpan,
): ComposeProblemDetails | undefined {
  const content = setup.contentOf(span.file);
  const start = content.slice(0, span.start).trimEnd().length;
  if (!content.slice(start, span.start).includes('\n')) return undefined;
  const lines = CONTINUATION_LINES.exec(content.slice(start, span.scalar?.end))?.[0] ?? '';
  const canJoin =
    lines !== '' &&
    !/\\\s/.test(content[start - 1] + lines) &&
    !/#/.test(content.slice(content.lastIndexOf('\n', start - 1), start));
  const linesSpan = { ...span, scalar: undefined, start, end: start + lines.length };
  const joined = lines.replace(/\s*\n\s*/g, ' ');
  return {
    rule: 'line-break',
    // A server that loses `--maxmemory` to the line break still does its job. One that loses `--replicaof` does not.
    isUncertain:
      !group.setupHelpers.includes(member) &&
      !/--(?:replicaof|slaveof|sentinel|cluster-enabled)\b/.test(lines),
    describeForServices: (names) =>
      text('{0} would run a command without its last arguments, because a line break ends it', names),
    span,
    changes: canJoin
      ? [createRewriteChange(member, linesSpan, joined, text('join the lines of the command'))]
      : [],
    advice: text('Write the command on one line.'),
    causedFindingKinds: ['cluster-never-created', 'not-in-cluster', ...SERVER_EXIT_RULES],
  };
}

/** Bitnami's scripts refuse to start a server without a password, unless they are allowed to. */
function missingPasswordProblem(member: ServerMember): ComposeProblemDetails | undefined {
  const { bitnamiVariables: variables, isSentinel } = member.start;
  if (!variables?.hasStandardScriptPaths || variables.allowsEmptyPassword || isSentinel || member.node)
    return undefined;
  if (variables.tracedValue('PASSWORD').some(({ char }) => char !== '')) return undefined;
  const name = `${variables.image.product.toUpperCase()}_PASSWORD`;
  return {
    rule: 'missing-value',
    describeForServices: (names) =>
      text('{0} would exit, because the image needs {1} or ALLOW_EMPTY_PASSWORD=yes', names, name),
    advice: text('Set one of the two.'),
  };
}
