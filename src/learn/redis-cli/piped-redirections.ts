import { addAbortSignal, Readable } from 'node:stream';
import { throwIfCancelled } from '../../core/model/failure';
import { NEVER_REDIRECTED_COMMAND_PATTERN } from './container';

const LOCAL_ONLY_COMMAND_PATTERN = /^(debug|module)$/i;

/** The commands that follow these depend on the state of their connection. */
const STATEFUL_COMMAND_PATTERN =
  /^(asking|auth|client|connect|exit|hello|multi|quit|readonly|select|watch)$/i;

/** A line may begin with a number of repetitions. */
const commandNameIn = (line: string): string => /^\s*(?:\d+\s+)?["']?(\w*)/.exec(line)?.[1] ?? '';

interface RoutedLine {
  readonly line: string;
  readonly runsInNodeContainer: boolean;
}

/** The complete lines that have arrived, in Latin-1, which keeps every byte. */
export async function* readLineBatches(input: Readable): AsyncGenerator<string[]> {
  let partialLine = '';
  for await (const chunk of input) {
    const lines = Buffer.from(chunk).toString('latin1').split('\n');
    lines[0] = partialLine + lines[0];
    partialLine = lines.pop() ?? '';
    yield lines;
  }
  if (partialLine !== '') yield [partialLine];
}

async function* routeLines(input: Readable): AsyncGenerator<RoutedLine, undefined> {
  let runsInNodeContainer = true;
  let isPinnedToConnection = false;
  for await (const lines of readLineBatches(input)) {
    const commands = lines.map(commandNameIn);
    for (const [i, command] of commands.entries()) {
      if (!isPinnedToConnection) {
        isPinnedToConnection = STATEFUL_COMMAND_PATTERN.test(command);
        if (isPinnedToConnection)
          runsInNodeContainer = commands.slice(i).some((later) => LOCAL_ONLY_COMMAND_PATTERN.test(later));
        else if (LOCAL_ONLY_COMMAND_PATTERN.test(command)) runsInNodeContainer = true;
        else if (command !== '' && !NEVER_REDIRECTED_COMMAND_PATTERN.test(command))
          runsInNodeContainer = false;
      }
      yield { line: `${lines[i]}\n`, runsInNodeContainer };
    }
  }
}

/**
 * Runs piped commands in order where no single redis-cli can run them all: DEBUG and MODULE need the node's own
 * container, and redirections need another. Once a connection has state, such as a transaction, it gets all the rest.
 * @param run runs redis-cli until its input ends
 * @returns the last exit code
 * @throws Failure, Cancelled
 */
export async function runPipedCommandsAcrossContainers(
  input: Readable,
  signal: AbortSignal,
  run: (runsInNodeContainer: boolean, input: Readable) => Promise<number>,
): Promise<number> {
  const lines = routeLines(addAbortSignal(signal, input));
  let nextLine: RoutedLine | undefined;
  let readError: unknown;
  // An error ends the input of redis-cli, and is thrown when that has exited.
  const advance = async (): Promise<void> => {
    nextLine = undefined;
    try {
      nextLine = (await lines.next()).value;
    } catch (error) {
      readError = error;
    }
  };
  async function* linesForContainer(runsInNodeContainer: boolean): AsyncGenerator<Buffer> {
    for (; nextLine?.runsInNodeContainer === runsInNodeContainer; await advance())
      yield Buffer.from(nextLine.line, 'latin1');
  }
  try {
    await advance();
    for (;;) {
      throwIfCancelled(signal);
      const runsInNodeContainer = nextLine?.runsInNodeContainer ?? true;
      const exitCode = await run(runsInNodeContainer, Readable.from(linesForContainer(runsInNodeContainer)));
      if (readError) throw readError;
      const needsOtherContainer =
        nextLine !== undefined && nextLine.runsInNodeContainer !== runsInNodeContainer;
      if (exitCode !== 0 || !needsOtherContainer) return exitCode;
    }
  } finally {
    input.destroy();
  }
}
