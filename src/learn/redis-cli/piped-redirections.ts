import { addAbortSignal, Readable } from 'node:stream';
import { throwIfCancelled } from '../../core/model/failure';
import { ABOUT_THE_NODE } from './container';

const LOCAL_ONLY = /^(debug|module)$/i;

/** What follows these depends on their connection. */
const STATEFUL = /^(asking|auth|client|connect|exit|hello|multi|quit|readonly|select|watch)$/i;

/** A line may begin with a number of repetitions. */
const commandIn = (line: string): string => /^\s*(?:\d+\s+)?["']?(\w*)/.exec(line)?.[1] ?? '';

interface PlacedLine {
  readonly line: string;
  readonly isLocal: boolean;
}

/** The complete lines that have arrived, in Latin-1, which keeps every byte. */
export async function* batchesOf(input: Readable): AsyncGenerator<string[]> {
  let rest = '';
  for await (const chunk of input) {
    const lines = Buffer.from(chunk).toString('latin1').split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    yield lines;
  }
  if (rest !== '') yield [rest];
}

async function* placedLines(input: Readable): AsyncGenerator<PlacedLine, undefined> {
  let isLocal = true;
  let isPinned = false;
  for await (const lines of batchesOf(input)) {
    const commands = lines.map(commandIn);
    for (const [i, command] of commands.entries()) {
      if (!isPinned) {
        isPinned = STATEFUL.test(command);
        if (isPinned) isLocal = commands.slice(i).some((later) => LOCAL_ONLY.test(later));
        else if (LOCAL_ONLY.test(command)) isLocal = true;
        else if (command !== '' && !ABOUT_THE_NODE.test(command)) isLocal = false;
      }
      yield { line: `${lines[i]}\n`, isLocal };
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
export async function runInTurns(
  input: Readable,
  signal: AbortSignal,
  run: (isLocal: boolean, input: Readable) => Promise<number>,
): Promise<number> {
  const lines = placedLines(addAbortSignal(signal, input));
  let next: PlacedLine | undefined;
  let unreadable: unknown;
  // An error ends the input of redis-cli, and is thrown when that has exited.
  const advance = async (): Promise<void> => {
    next = undefined;
    try {
      next = (await lines.next()).value;
    } catch (error) {
      unreadable = error;
    }
  };
  async function* turn(isLocal: boolean): AsyncGenerator<Buffer> {
    for (; next?.isLocal === isLocal; await advance()) yield Buffer.from(next.line, 'latin1');
  }
  try {
    await advance();
    for (;;) {
      throwIfCancelled(signal);
      const isLocal = next?.isLocal ?? true;
      const code = await run(isLocal, Readable.from(turn(isLocal)));
      if (unreadable) throw unreadable;
      const otherSideHasTurn = next !== undefined && next.isLocal !== isLocal;
      if (code !== 0 || !otherSideHasTurn) return code;
    }
  } finally {
    input.destroy();
  }
}
