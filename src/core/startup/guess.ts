/**
 * Hints about a server whose start is unknown, for connecting to it. A connection proves them; nothing may be changed on
 * their account.
 */

import { initialShellContext, initialShellState } from './analyze-container-start';
import { type ContainerDefinition, containerBaseName } from './container';
import { isServerExecutable } from './images';
import type { ServerCommand } from './server-command';
import { evaluateShellCommand } from './shell/evaluate';
import { WordExpander } from './shell/expand';
import { parseLeadingWords } from './shell/parse';
import { ShellSimulation } from './shell/shell-simulation';
import { type TracedWord, toTracedWord, toUntracedText, toUntracedWord } from './traced';
import { SCRIPT_LIMITS, StepBudget, UnknownStartError } from './unknown';
import { unknownWordPlaceholder } from './unknown-text';

export interface ServerCommandGuess {
  readonly command: ServerCommand;
  /** Whether the container may start several servers. */
  readonly mayStartSeveral: boolean;
}

/** Shell syntax for loops and background processes. */
const LOOP_OR_BACKGROUND_PATTERN = /(?<![&>])&(?![&>])|\bdo\b|--daemonize\s+yes/;

/** The server that a container's command names, also inside the argument of a shell. */
export function guessServerFromCommand(container: ContainerDefinition): ServerCommandGuess | undefined {
  const { command, image } = container;
  const isServer = ({ value }: TracedWord) =>
    !/\s/.test(value) && isServerExecutable(containerBaseName(value));
  const argsStart = command.findIndex(({ value }) => value.endsWith('docker-entrypoint.sh')) + 1;
  if (image?.family === 'official' && argsStart > 0 && /^--|\.conf$/.test(command[argsStart]?.value ?? ''))
    return {
      command: [toUntracedWord(`${image.product}-server`), ...command.slice(argsStart)],
      mayStartSeveral: false,
    };
  const scripts = command.map(({ value }) =>
    /\s/.test(value) && /(?:redis|valkey|keydb)-/.test(value) ? value : '',
  );
  const commands = command.flatMap((word, i) =>
    isServer(word) ? [command.slice(i)] : findServerCommands(scripts[i] ?? '', container, () => true),
  );
  const [first] = commands;
  return (
    first && {
      command: first,
      mayStartSeveral: commands.length > 1 || scripts.some((one) => LOOP_OR_BACKGROUND_PATTERN.test(one)),
    }
  );
}

/** The text that may precede a program at the beginning of a command. */
const COMMAND_PREFIX_PATTERN =
  /(?:^|[;&)]|\b(?:then|else)\s)\s*(?:exec\s+)?(?:\S+\.sh\s+|(?:gosu|su-exec)\s+\S+\s+)?[^\s#]*$/;

/** The commands with which a script may start a server. */
export const guessServerCommandsInScript = (
  script: string,
  container: ContainerDefinition,
): ServerCommand[] =>
  findServerCommands(
    script,
    container,
    (before) => !/^\s*#/.test(before) && COMMAND_PREFIX_PATTERN.test(before),
  );

const SERVER_PROGRAM_PATTERN =
  /(?<=^|[\s/"';&|(])((?:redis|valkey|keydb)-(?:server|sentinel))["']?(?=[\s;&|]|$)/g;

/** Bounds the work for a script that names a server over and over. */
const MAX_MENTIONS = 32;

const MAX_PREFIX_LENGTH = 200;

const MAX_COMMAND_LENGTH = 8192;

/** @param isCommandPrefix is given what precedes a program's name in its line */
function findServerCommands(
  fullScript: string,
  container: ContainerDefinition,
  isCommandPrefix: (before: string) => boolean,
): ServerCommand[] {
  const script = fullScript.slice(0, SCRIPT_LIMITS.script).replaceAll('\r', '');
  const mentions = [...script.matchAll(SERVER_PROGRAM_PATTERN)].slice(0, MAX_MENTIONS);
  const simulation = new ShellSimulation(
    { ...container, fileStateAt: () => ({ kind: 'unseen' }) },
    new StepBudget(),
    evaluateShellCommand,
  );
  // The script may have set any variable that the container lacks.
  const state = { ...initialShellState(container), mayHaveNounset: true };
  return mentions.flatMap(({ 0: match, 1: program = '', index }) => {
    const lineStart = script.lastIndexOf('\n', index) + 1;
    if (!isCommandPrefix(script.slice(Math.max(lineStart, index - MAX_PREFIX_LENGTH), index))) return [];
    const from = index + match.length;
    const args = parseLeadingWords(toUntracedText(script.slice(from, from + MAX_COMMAND_LENGTH))).flatMap(
      (word) => {
        try {
          return new WordExpander(state, initialShellContext(), simulation).expandFields(word);
        } catch (error) {
          if (!(error instanceof UnknownStartError)) throw error;
          return toTracedWord(unknownWordPlaceholder());
        }
      },
    );
    return [[toUntracedWord(program), ...args]];
  });
}
