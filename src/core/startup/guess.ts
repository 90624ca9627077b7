/**
 * Hints about a server whose start is unknown, for connecting to it. A connection proves them; nothing may be changed on
 * their account.
 */

import { baseName, type Container } from './container';
import { isServerProgram } from './images';
import { initialContext, initialState } from './read-start';
import type { ServerCommand } from './server-command';
import { evaluate } from './shell/evaluate';
import { Expander } from './shell/expand';
import { leadingWords } from './shell/parse';
import { Run } from './shell/run';
import { plainWord, untraced, type Word, wordOf } from './traced';
import { Budget, LIMITS, Unknown } from './unknown';
import { unknownValue } from './unknown-text';

export interface Guess {
  readonly command: ServerCommand;
  /** Whether the container may start several servers. */
  readonly several: boolean;
}

/** Shell syntax for loops and background processes. */
const REPEATS = /(?<![&>])&(?![&>])|\bdo\b|--daemonize\s+yes/;

/** The server that a container's command names, also inside the argument of a shell. */
export function guessFromCommand(container: Container): Guess | undefined {
  const { command, image } = container;
  const isServer = ({ value }: Word) => !/\s/.test(value) && isServerProgram(baseName(value));
  const after = command.findIndex(({ value }) => value.endsWith('docker-entrypoint.sh')) + 1;
  if (image?.family === 'official' && after > 0 && /^--|\.conf$/.test(command[after]?.value ?? ''))
    return { command: [plainWord(`${image.product}-server`), ...command.slice(after)], several: false };
  const scripts = command.map(({ value }) =>
    /\s/.test(value) && /(?:redis|valkey|keydb)-/.test(value) ? value : '',
  );
  const found = command.flatMap((word, i) =>
    isServer(word) ? [command.slice(i)] : commandsIn(scripts[i] ?? '', container, () => true),
  );
  const [first] = found;
  return first && { command: first, several: found.length > 1 || scripts.some((one) => REPEATS.test(one)) };
}

/** What may stand before a program at the beginning of a command. */
const BEGINNING =
  /(?:^|[;&)]|\b(?:then|else)\s)\s*(?:exec\s+)?(?:\S+\.sh\s+|(?:gosu|su-exec)\s+\S+\s+)?[^\s#]*$/;

/** The commands with which a script may start a server. */
export const guessFromScript = (script: string, container: Container): ServerCommand[] =>
  commandsIn(script, container, (before) => !/^\s*#/.test(before) && BEGINNING.test(before));

const PROGRAM = /(?<=^|[\s/"';&|(])((?:redis|valkey|keydb)-(?:server|sentinel))["']?(?=[\s;&|]|$)/g;

/** Bounds the work for a script that names a server over and over. */
const MAX_MENTIONS = 32;

const MAX_BEFORE = 200;

const MAX_COMMAND = 8192;

/** @param isStart is given what precedes a program's name in its line */
function commandsIn(
  whole: string,
  container: Container,
  isStart: (before: string) => boolean,
): ServerCommand[] {
  const script = whole.slice(0, LIMITS.script).replaceAll('\r', '');
  const mentions = [...script.matchAll(PROGRAM)].slice(0, MAX_MENTIONS);
  const run = new Run({ ...container, file: () => ({ kind: 'unseen' }) }, new Budget(), evaluate);
  // The script may have set any variable that the container lacks.
  const state = { ...initialState(container), needsVariables: true };
  return mentions.flatMap(({ 0: written, 1: program = '', index }) => {
    const lineStart = script.lastIndexOf('\n', index) + 1;
    if (!isStart(script.slice(Math.max(lineStart, index - MAX_BEFORE), index))) return [];
    const from = index + written.length;
    const args = leadingWords(untraced(script.slice(from, from + MAX_COMMAND))).flatMap((word) => {
      try {
        return new Expander(state, initialContext(), run).fields(word);
      } catch (error) {
        if (!(error instanceof Unknown)) throw error;
        return wordOf(unknownValue());
      }
    });
    return [[plainWord(program), ...args]];
  });
}
