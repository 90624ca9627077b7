import { Failure } from '../../../core/model/failure';
import { joinTexts, type Text, text } from '../../../core/model/text';

/** Most programs have connected by then, and the user has not yet waited long. ms */
const HINT_AFTER_MS = 7000;

/** How to help a program that does not connect. */
export interface ConnectionHelp {
  /** What to call it. */
  readonly command: string;
  /** Where it has to connect. Never rejects. */
  hint(): Promise<Text>;
  /** Tells the user something while the drill goes on. */
  warn(what: Text): void;
}

/**
 * Waits for a program to begin its work. If it has not even connected, this says where it should: after a few seconds,
 * and again when the wait fails.
 * @param isConnected never rejects
 * @throws what `waiting` throws; Failure if the command's time runs out
 */
export async function withConnectionHint<T>(
  waiting: Promise<T>,
  { command, hint, warn }: ConnectionHelp,
  isConnected: () => Promise<boolean>,
  signal: AbortSignal,
): Promise<T> {
  let isOver = false;
  const timer = setTimeout(async () => {
    if (await isConnected()) return;
    const where = await hint();
    if (!isOver) warn(text('Still waiting: no connection from {0} has been seen yet. {1}', command, where));
  }, HINT_AFTER_MS);
  try {
    return await waiting.finally(() => {
      isOver = true;
      clearTimeout(timer);
    });
  } catch (error) {
    const isOutOfTime = signal.reason?.name === 'TimeoutError';
    if (!(error instanceof Failure || isOutOfTime) || (await isConnected())) throw error;
    const { what, why, next, remedies } =
      error instanceof Failure ? error : new Failure(text('Time ran out before the drill began'));
    const unseen = text('No connection from {0} was seen. {1}', command, await hint());
    throw new Failure(what, {
      why,
      next: joinTexts([...(next ? [next] : []), unseen], ' '),
      remedies,
      cause: error,
    });
  }
}
