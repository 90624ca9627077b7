import { KNOWN_SETTINGS } from '../../core/model/config/known-settings';
import { text } from '../../core/model/text';
import { keysOf } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { containerPath } from '../../core/startup/container';
import { imageNamed } from '../../core/startup/images';
import { type Span, spanOf, textOf, type Word } from '../../core/startup/traced';
import type { StartFault } from '../../core/startup/unknown';
import { type Change, rewrite } from '../change';
import { lineBreakOf, lineStart } from '../edit/text-edit';
import { mountAt, sourceOf } from '../read/container-files';
import type { Machine } from '../read/model';
import { plainOf, valueAt } from '../read/yaml-tree';
import { isServer, type Member, type ServerMember } from '../setup';
import { type CheckContext, checkEach, EXITS, type Flaw, type Problem } from './check-context';
import { missingFile, notInContainer, unusedConfig } from './mounted-files';
import { invalid } from './setting-forms';

export const startFaults = (context: CheckContext): Problem[] =>
  checkEach([...context.group.members, ...context.group.helpers], (member) =>
    protectKeys(member, faultOf(context, member)),
  );

/**
 * Leaves the changes to the user if the server has keys: the settings that it has lacked so far may make it a replica,
 * or have it load other files.
 */
function protectKeys({ node }: Member, flaw: Flaw | undefined): Flaw | undefined {
  if (!flaw?.changes || !node || keysOf(node) === 0) return flaw;
  const isForUser = text(
    'It has keys, which it may lose with other settings. Use {0} first.',
    userAction('backUp'),
  );
  return { ...flaw, changes: flaw.changes.map((change) => ({ ...change, isForUser })) };
}

function faultOf(context: CheckContext, member: Member): Flaw | undefined {
  const early = missingShell(member) ?? notExecutable(context, member);
  if (early) return early;
  if (isServer(member)) return unusedConfig(context, member) ?? noPassword(member);
  const { start } = member;
  if (start.kind === 'unreadable')
    return start.isAbsent
      ? notInContainer(member, start.path, start.span)
      : missingFile(context, member, start.path);
  if (start.kind !== 'script') return undefined;
  const { fault, span } = start;
  switch (fault?.kind) {
    case 'unreadFile':
      return missingFile(context, member, fault.path);
    case 'lineBreak':
      return span && lineBreak(context, member, span);
    case 'byteOrderMark':
      return span && byteOrderMark(context, member, span);
    case 'noValue':
      if (!KNOWN_SETTINGS.has(fault.option.replace(/^--/, '').toLowerCase()))
        return joinedValue(span, fault.option);
      return context.isLive ? undefined : noValue(member, span, fault);
    case 'replacedMount':
      return context.isLive ? undefined : replacedMount(span, fault.path);
    case 'foldedDocument':
      return foldedDocument(context, member, span);
    case 'carriageReturn':
      return {
        rule: 'line-break',
        // Git may have written the Windows line breaks on this machine only.
        isUncertain: true,
        what: (names) => text('{0} would not start, because its script has Windows line ends', names),
        span,
        advice: text('Save the script with LF line ends, and add “*.sh eol=lf” to .gitattributes.'),
        causes: EXITS,
      };
    default:
      return undefined;
  }
}

/** Notepad and Windows PowerShell write a byte order mark, and the server takes it for a part of the first word. */
function byteOrderMark({ setup: { machine } }: CheckContext, member: Member, span: Span): Flaw {
  const why = text('its configuration file begins with a byte order mark');
  const advice = text('Save the file as UTF-8, without a byte order mark.');
  const removal = rewrite(member, span, '', text('remove the byte order mark'));
  const changes = machine.troubleWith?.(span.file) === 'utf16' ? [] : [removal];
  return { ...invalid(undefined, why, advice, changes), span };
}

const replacedMount = (span: Span | undefined, path: string): Flaw => ({
  rule: 'file-permissions',
  setting: path,
  // The script may go on without that command.
  isUncertain: true,
  what: (names) =>
    text('{0} would fail to replace {1}, as “sed -i” does, because that file is a mount', names, path),
  span,
  advice: text('Write the result to another file, such as one in /tmp, and start the server with that.'),
});

/** A here-document needs its line breaks, which YAML keeps only in a `|` block. */
function foldedDocument({ setup }: CheckContext, member: Member, span: Span | undefined): Flaw {
  const start = span?.scalar?.start ?? -1;
  const isFolded = span && setup.machine.read(span.file)?.[start] === '>';
  const said = text('begin the block with “|” instead of “>”');
  return {
    rule: 'line-break',
    what: (names) =>
      text('{0} would not get its here-document, because YAML folds those lines into one', names),
    span,
    changes: isFolded ? [rewrite(member, { file: span.file, start, end: start + 1 }, '|', said)] : [],
    advice: text('Write the script in a block that begins with “|”.'),
    causes: EXITS,
  };
}

/** An option that has no value, and that no server knows. It is not quoted: it may end in a password. */
function joinedValue(span: Span | undefined, written: string): Flaw {
  const [before = ''] = written.replace(/^--/, '').toLowerCase().split('=');
  const isKnown = KNOWN_SETTINGS.has(before);
  const why = isKnown ? text('an equals sign follows “{0}”', before) : text('an unknown option has no value');
  return {
    ...invalid(undefined, why, text('Put a space between the option and its value.')),
    setting: isKnown ? before : undefined,
    // A module's option may take the next one for its value.
    isUncertain: !isKnown,
    span,
  };
}

const noValue = (
  member: Member,
  span: Span | undefined,
  { option, isLast }: StartFault & { kind: 'noValue' },
): Flaw => ({
  rule: 'missing-value',
  setting: option,
  // A variable with an empty default is meant to be set. And a few options, such as `--bind`, need no value.
  isUncertain:
    !isLast ||
    !/^--(?:requirepass|masterauth|port|replicaof|slaveof|cluster-)/.test(option) ||
    mayUseShell(member),
  what: (names) =>
    isLast
      ? text('{0} would exit, because a value is missing after “{1}”', names, option)
      : text('{0} would exit, or take the next option for the missing value of “{1}”', names, option),
  span,
  advice: text('Give the option a value. A variable may be empty.'),
});

const mayUseShell = ({ service }: Member): boolean =>
  service.definitions.some((map) => JSON.stringify(plainOf(map)).includes('$'));

/** Compose starts no shell for a command, and drops what follows `&&`, `;` or `|`. */
function missingShell(member: Member): Flaw | undefined {
  const { service, start } = member;
  const { key, chars = [] } = service.dropped ?? {};
  if (!key || !/(?:redis|valkey)-(?:server|sentinel)|--cluster\s+create/.test(textOf(chars)))
    return undefined;
  const node = service.definitions.map((map) => valueAt(map, key)).findLast(Boolean);
  // A shell would end a command at a line break, and the entry point would get it as an argument.
  const script = node?.kind === 'scalar' ? node.text.trim().replace(/\s*\n\s*/g, ' ') : undefined;
  const canWrap =
    script !== undefined &&
    start.kind !== 'server' &&
    !(service.entrypoint && service.command) &&
    !/^\S*sh\s/.test(script);
  return {
    rule: 'missing-shell',
    what: (names) =>
      text(
        '{0} would run only the beginning of the command, because no shell reads “{1}”',
        names,
        /^[;&|<>]+/.exec(textOf(chars))?.[0] ?? '',
      ),
    span: spanOf(chars.slice(0, 2)),
    changes: canWrap
      ? [{ kind: 'key', service, path: [key], value: ['sh', '-c', script], replacesStart: true }]
      : [],
    advice: text('Give the whole command to “sh -c”, as one argument.'),
    causes: ['cluster-never-created', ...EXITS],
  };
}

/** A mounted script that is started by its name. */
function notExecutable({ setup: { machine } }: CheckContext, member: Member): Flaw | undefined {
  const { service } = member;
  const key = service.entrypoint ? 'entrypoint' : 'command';
  const [program] = service[key] ?? [];
  const path = containerPath('/usr/local/bin', program?.value ?? '');
  const mount = program && !program.value.startsWith('.') ? mountAt(service, path) : undefined;
  const isRunByName = key === 'entrypoint' || (!service.build && imageNamed(member.baseImage) !== undefined);
  if (!program || mount?.kind !== 'bind' || !isRunByName || path.endsWith('.conf')) return undefined;
  const source = sourceOf(mount, path, machine);
  const content = machine.read(source);
  if (content === undefined || machine.isExecutable?.(source) !== false) return undefined;
  const shell = /^#!\S*?(?:env +|\/)(sh|bash)\n/.exec(content)?.[1];
  return {
    rule: 'file-permissions',
    // Windows shows every file as executable.
    isUncertain: true,
    what: (names) => text('{0} would not start, because {1} is not executable', names, program.value),
    span: program.outer,
    changes: shell ? startWithShell(shell, member, program, path, machine) : [],
    advice: text('Run “chmod +x” on it, and commit that.'),
    causes: EXITS,
  };
}

function startWithShell(
  shell: string,
  member: Member,
  { outer, isItem }: Word,
  path: string,
  machine: Machine,
): Change[] {
  if (!outer || !/^[\w./-]+$/.test(path)) return [];
  const between = isItem ? itemBefore(machine.read(outer.file) ?? '', outer) : ' ';
  const said = text('start the script with {0}', shell);
  const span = { ...outer, scalar: undefined };
  return [rewrite(member, span, shell + between + path, said)];
}

/** What separates an item of a list from a new one before it. */
function itemBefore(content: string, { start }: Span): string {
  const lead = content.slice(lineStart(content, start), start);
  return /^\s*-\s+$/.test(lead) ? lineBreakOf(content) + lead : ', ';
}

/** Lines that begin with an option or an address, each of which a shell would run as a command. */
const CONTINUED = /^(?:[ \t]*\r?\n\s*(?:--?\w|[\w.${}-]+:[\d$])[^\r\n#]*?(?=[ \t]*(?:\r?\n|$)))+/;

/** YAML folds the lines of a `>` block only if they are indented alike. */
function lineBreak({ setup, group }: CheckContext, member: Member, span: Span): Flaw | undefined {
  const content = setup.contentOf(span.file);
  const start = content.slice(0, span.start).trimEnd().length;
  if (!content.slice(start, span.start).includes('\n')) return undefined;
  const lines = CONTINUED.exec(content.slice(start, span.scalar?.end))?.[0] ?? '';
  const isPlain =
    lines !== '' &&
    !/\\\s/.test(content[start - 1] + lines) &&
    !/#/.test(content.slice(content.lastIndexOf('\n', start - 1), start));
  const whole = { ...span, scalar: undefined, start, end: start + lines.length };
  const joined = lines.replace(/\s*\n\s*/g, ' ');
  return {
    rule: 'line-break',
    // A server that loses `--maxmemory` to the line break still does its job. One that loses `--replicaof` does not.
    isUncertain:
      !group.helpers.includes(member) && !/--(?:replicaof|slaveof|sentinel|cluster-enabled)\b/.test(lines),
    what: (names) =>
      text('{0} would run a command without its last arguments, because a line break ends it', names),
    span,
    changes: isPlain ? [rewrite(member, whole, joined, text('join the lines of the command'))] : [],
    advice: text('Write the command on one line.'),
    causes: ['cluster-never-created', 'not-in-cluster', ...EXITS],
  };
}

/** Bitnami's scripts refuse to start a server without a password, unless they are allowed to. */
function noPassword(member: ServerMember): Flaw | undefined {
  const { variables, isSentinel } = member.start;
  if (!variables?.isUsualBuild || variables.allowsEmptyPassword || isSentinel || member.node)
    return undefined;
  if (variables.chars('PASSWORD').some(({ char }) => char !== '')) return undefined;
  const name = `${variables.image.product.toUpperCase()}_PASSWORD`;
  return {
    rule: 'missing-value',
    what: (names) =>
      text('{0} would exit, because the image needs {1} or ALLOW_EMPTY_PASSWORD=yes', names, name),
    advice: text('Set one of the two.'),
  };
}
