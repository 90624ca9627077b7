import { NodeConnection } from '../../core/redis/connection';
import type { Target } from '../../core/redis/dial';
import { headOf, isQuestion } from '../../core/redis/queries/questions';
import { type BytesReply, ConnectionLost, type Reply, type ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';

type Commands = readonly (readonly (string | Buffer)[])[];

/** Commands that leave the same state if they are executed twice in a row. So does every script of a migration. */
const REPEATABLE =
  /^(EVAL|CLUSTER (SETSLOT|MIGRATION CANCEL)|CLIENT (KILL ID|PAUSE|UNPAUSE)|CONFIG SET)( |$)/;

/** A node that has ended refuses the next connection, so this only limits how often a live one may hang up. */
export const MAX_REPEATS = 5;

/**
 * The connection over which a migration asks a node and sets its slots. It waits out a stall, and if it is dropped,
 * sends again what is safe to repeat.
 */
export class ControlConnection extends NodeConnection {
  readonly #proveLock: () => Promise<void>;

  constructor(target: Target, proveLock: () => Promise<void>) {
    super(target);
    this.#proveLock = proveLock;
  }

  override run(args: readonly string[], timeoutMs = timeLimits.stalledReply): Promise<Reply> {
    return super.run(args, timeoutMs);
  }

  override batch(
    commands: readonly (readonly string[])[],
    timeoutMs = timeLimits.stalledReply,
  ): Promise<(Reply | ServerError)[]> {
    return this.#repeating(commands, timeoutMs, () => super.batch(commands, timeoutMs));
  }

  override batchBytes(
    commands: Commands,
    timeoutMs = timeLimits.stalledReply,
  ): Promise<(BytesReply | ServerError)[]> {
    return this.#repeating(commands, timeoutMs, () => super.batchBytes(commands, timeoutMs));
  }

  async #repeating<T>(commands: Commands, timeoutMs: number, send: () => Promise<T>): Promise<T> {
    for (let repeats = 0; ; repeats++) {
      try {
        return await send();
      } catch (error) {
        if (!(error instanceof ConnectionLost) || repeats === MAX_REPEATS) throw error;
        const changes = commands.filter((command) => !isQuestion(command));
        if (!changes.every((command) => REPEATABLE.test(headOf(command)))) throw error;
        // Connect first, so that nothing is waited for between the proof and the commands.
        await this.connect(timeoutMs);
        if (changes.length > 0) await this.#proveLock();
      }
    }
  }
}
