/** Follows the lines that are written for a shell: where they take the author, and which servers they start. */

import { isCommand } from '../../core/model/parse/typed-command';
import { toolWords } from '../console/cluster-tool-command';
import { joinWords, withAsciiSyntax } from '../console/command-line';
import { type Alias, addressAlias, DEFAULT_PORT } from './aliases';
import { interruptionsInProse, interruptionsInShell } from './interruptions';
import { LOOP_START } from './line-patterns';
import type { ComposeService } from './lines';
import type { PastedCommand } from './pasted-command';
import { isTrib, readTool } from './read-tool';
import { addressValue, type Reading, type Why, withVariables } from './reading';
import {
  flatService,
  readServerStart,
  readService,
  type ServerStart,
  startsServer,
  wiringIn,
} from './server-start';
import {
  expandBraces,
  isAmbiguous,
  isCli,
  readCliCall,
  readExec,
  type Shell,
  type ShellCommand,
  type ShellWord,
  shellOf,
  splitShellLine,
} from './shell-line';

interface ShellPrompt {
  readonly machine?: string | undefined;
  readonly shell?: Shell | undefined;
  readonly hasPrompt?: boolean;
  /** Set if the line may be no call at all. */
  readonly doubt?: 'comment' | 'prose' | undefined;
}

export function readShellLine(reading: Reading, line: string, prompt: ShellPrompt): Why {
  const { machine, shell = shellOf(line), hasPrompt = false } = prompt;
  const mayBeComment = prompt.doubt === 'comment';
  const { author, file, transcript } = reading;
  transcript.noteProgram(inspectedBy(line, shell));
  if (machine) author.readShellPrompt(machine);
  const interruptions = mayBeComment
    ? interruptionsInProse(line)
    : interruptionsInShell(line, machine && author.host);
  transcript.noteInterruptions(interruptions);
  if (interruptions.some(({ action }) => action === 'stop')) author.doubt(line);
  if (/^exit$|^(?:sudo )?docker /.test(line)) author.leaveContainer();
  const remote = /^ssh (?:\S+@)?([\w.-]+)$/.exec(line)?.[1];
  if (remote) author.enter(/^[\d.]+$/.test(remote) ? addressAlias(remote, DEFAULT_PORT) : remote);
  const own = author.host;
  const plain = withAsciiSyntax(line);
  const callsCli = /(?:redis|valkey)-(?:cli|trib)/i.test(plain);
  file.close();
  if (!callsCli && !/ exec /.test(plain)) author.readOtherProgram();
  if (!callsCli) file.noteName(plain, own);
  if (file.state !== 'closed') file.state = startsServer(plain) ? 'mentioned' : 'shown';
  const delimiter = /(?<!<)<<-? *["']?(\w+)/.exec(plain);
  if (delimiter)
    reading.block = {
      kind: 'hereDocument',
      end: delimiter[1],
      isExpanded: !/["']/.test(delimiter[0]),
      callsCli,
    };
  if (!callsCli) {
    const isWiring = wire(reading, plain, own, mayBeComment ? 'comment' : undefined);
    const [, host, port] = /^(?:telnet|nc) (\S+) (\d+)$/.exec(plain) ?? [];
    if (port) author.open(addressAlias(host, port), addressAlias(host, port), 0);
    if (isWiring || port) return isWiring ? undefined : 'session';
  }
  const split = splitShellLine(plain, shell);
  if (!split || /^(?:for|foreach|while|until|if) /.test(line)) {
    if (!callsCli) return 'shell';
    author.openUnread(line);
    return split ? 'variable' : 'quote';
  }
  const doubt = isAmbiguous(plain, shell) ? 'quotes' : prompt.doubt;
  const count = transcript.commands.length;
  const isCliCall = ({ words }: ShellCommand): boolean => words.some(({ value }) => isCli(value));
  const reasons = split.commands
    .filter((one, i) => one.words.length > 0 && (!split.commands[i - 1]?.hasOutput || isCliCall(one)))
    .map((command) => readProgram(reading, command, { comment: split.comment, doubt, hasPrompt }));
  if (transcript.commands.length > count && !reasons.includes('variable')) return undefined;
  const lastReason = reasons.length === 0 ? 'shell' : reasons.findLast(Boolean);
  const why = reasons.includes('variable') ? 'variable' : lastReason;
  // It may have opened a prompt, and the lines below are then not meant for the server of the prompt before.
  if (callsCli && !/--cluster|-trib/.test(plain) && why !== 'mode' && !reasons.includes('session'))
    author.openUnread(line);
  return why;
}

/** The container of a `docker inspect`. With several, its output does not say whose address comes first. */
function inspectedBy(line: string, shell: Shell): Alias | undefined {
  const rest = /^(?:sudo )?docker inspect (.*)/.exec(line)?.[1];
  const words = rest ? splitShellLine(rest, shell)?.commands[0]?.words : undefined;
  const [name, another] = words?.filter(({ value }) => /^\w[\w.-]*$/.test(value)) ?? [];
  return another ? undefined : name?.value;
}

/** A loop's lines are for a shell, although some, such as `echo`, are also commands of Redis. */
export function followLoop(reading: Reading, line: string): boolean {
  const depth = (reading.block?.kind === 'loop' ? reading.block.depth : 0) + Number(LOOP_START.test(line));
  if (depth === 0) return false;
  const left = depth - Number(/(?:^|[;>] *)done\b/.test(line));
  reading.block = left === 0 ? undefined : { kind: 'loop', depth: left };
  reading.transcript.noteProgram();
  return true;
}

export function readComposeService(reading: Reading, service: ComposeService): Why {
  const { commands } = reading.transcript;
  const count = commands.length;
  reading.file.close();
  start(reading, readService(service), undefined);
  const tool = /(?:redis|valkey)-cli (?:(?!-cli ).)*--cluster .*?(?= [a-z_]+: |$)/.exec(
    flatService(service),
  )?.[0];
  if (tool) readShellLine(reading, tool, {});
  return commands.length === count ? 'config' : undefined;
}

/** Takes what a line for a shell tells about a server, and how it connects that. @returns whether it connects one */
function wire(
  reading: Reading,
  line: string,
  machine: Alias | undefined,
  doubt: PastedCommand['doubt'],
): boolean {
  if (startsServer(line)) return start(reading, readServerStart(line), machine, doubt);
  if (!/^(?:sudo )?(?:echo|printf|sed) /.test(line)) return false;
  // In `sed 's/OLD/NEW/'`, only NEW ends up in the file.
  const written = line.includes('sed ') ? (/^.*[/#|@]([^/#|@]+)[/#|@]g?["']/.exec(line)?.[1] ?? '') : line;
  return start(reading, { fact: undefined, wiring: wiringIn(written) }, reading.file.server, doubt);
}

/** @returns whether it connects the server */
export function start(
  { transcript, file, variables }: Reading,
  { fact, wiring }: ServerStart,
  fallback: Alias | undefined,
  doubt?: PastedCommand['doubt'],
): boolean {
  if (fact) transcript.facts.push(fact);
  for (const given of wiring) {
    const words = given.map((word) => withVariables(word, variables));
    transcript.add({
      line: joinWords(words),
      words,
      form: 'config',
      comment: '',
      server: fact?.subject ?? fallback,
      doubt,
      file: fact ? { service: fact.subject } : file.origin,
    });
  }
  return wiring.length > 0;
}

type Remarks = Pick<PastedCommand, 'comment' | 'doubt' | 'hasPrompt'>;

/** Finds the call of redis-cli in one command of a shell. */
function readProgram(
  reading: Reading,
  { words: written, hasInput, hasOutput }: ShellCommand,
  remarks: Remarks,
): Why {
  const { author, transcript, block, variables } = reading;
  const all = written.map((word): ShellWord => {
    const value = word.kind === 'variable' && addressValue(word.value, variables);
    return value ? { value, kind: 'plain' } : word;
  });
  const words = all.slice(all.findIndex(({ value }) => !/^(?:sudo|winpty|start|ruby|\w+=.*)$/.test(value)));
  const exec = readExec(words);
  const [program, ...args] = exec?.program ?? words;
  if (exec && args.length === 0 && /(?:^|\/)(?:ba)?sh$/.test(program?.value ?? '')) {
    author.enter(exec.container.value);
    return 'session';
  }
  // It does not matter where this one runs: in `docker run`, `sh -c` or anywhere else.
  const spread = words.flatMap((word) =>
    word.value.includes('-cli ') && word.value.includes('--cluster ', word.value.indexOf('-cli '))
      ? (splitShellLine(word.value, 'posix')?.commands.at(-1)?.words ?? [])
      : word,
  );
  const at = spread.findLastIndex(({ value }) => isCli(value) || isTrib(value));
  const isTool = isTrib(spread[at]?.value ?? '') || spread.some(({ value }) => value === '--cluster');
  if (at >= 0 && isTool) return addTool(reading, spread.slice(at), remarks);
  const started = /^(?:docker|podman)$/.test(words[0]?.value ?? '') && words[1]?.value === 'run' && at > 0;
  if (!isCli(program?.value ?? '') && !started) return 'shell';
  const { host, port: given, database, command, mode } = readCliCall(started ? words.slice(at + 1) : args);
  if (mode) return 'mode';
  const port = Number(given ?? DEFAULT_PORT);
  const expanded = expand(command);
  const isUnknown =
    exec?.container.kind === 'variable' || /[$`%]/.test(host ?? '') || !/^\d+$/.test(`${port}${database}`);
  if ((hasInput && block?.kind !== 'hereDocument') || isUnknown || !expanded) return 'variable';
  const server = author.serverAt(host, given === undefined ? undefined : port, exec?.container.value);
  const isNamed = exec !== undefined || addressAlias(host, port) !== `:${DEFAULT_PORT}`;
  if (command.length === 0) {
    author.open(server, addressAlias(host, port), Number(database), isNamed);
    return 'session';
  }
  transcript.add({
    line: joinWords(expanded),
    words: expanded,
    form: 'shell',
    ...author.atCall(server, Number(database), isNamed),
    wasPiped: hasOutput,
    ...remarks,
  });
  return undefined;
}

function addTool({ transcript }: Reading, [program, ...args]: readonly ShellWord[], remarks: Remarks): Why {
  const call = readTool(program?.value ?? '', args);
  if (typeof call === 'string') return call;
  const words = toolWords(call);
  transcript.add({ line: joinWords(words), words, form: 'shell', server: undefined, ...remarks }, call);
  return undefined;
}

/** What a shell would pass on; undefined if only a shell knows. Slots keep their braces, and later become a range. */
function expand(command: readonly ShellWord[]): string[] | undefined {
  const values = command.map(({ value }) => value);
  if (command.some(({ kind }) => kind === 'variable')) return undefined;
  if (isCommand(values, 'CLUSTER ADDSLOTS', 'CLUSTER DELSLOTS')) return values;
  const words = command.map(({ value, kind }) => (kind === 'range' ? expandBraces(value) : [value]));
  return words.every((one) => one !== undefined) ? words.flat() : undefined;
}
