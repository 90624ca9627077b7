/** Finds the call of redis-cli in one command of a shell. */

import { isCommand } from '../../core/model/parse/typed-command';
import { toolWords } from '../console/cluster-tool-command';
import { joinWords } from '../console/command-line';
import { addressAlias, DEFAULT_PORT } from './aliases';
import type { PastedCommand } from './pasted-command';
import { isTrib, readTool } from './read-tool';
import type { Reading, Why } from './reading';
import {
  expandBraces,
  isCli,
  readCliCall,
  readExec,
  type ShellCommand,
  type ShellWord,
  splitShellLine,
} from './shell-line';
import { addressValue } from './variables';

type Remarks = Pick<PastedCommand, 'comment' | 'doubt' | 'hasPrompt'>;

export function readProgram(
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
