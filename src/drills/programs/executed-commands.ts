import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { SentCommand } from '../../core/model/parse/monitor';
import { CommandFeed } from '../../core/redis/command-feed';
import type { Target } from '../../core/redis/dial';
import { ServerError } from '../../core/redis/reply';
import { CommandSummary } from '../forwarder/command-summary';
import type { ExecutedCommand } from './sampled/node-sample';

/** MONITOR costs a server about as much as its output is long. This allows some 4,000 small commands a second. */
const BUDGET = { bytesAtOnce: 1024 * 1024, bytesPerMs: 512 };

/** A node may fail just as it is asked. */
const MAX_ATTEMPTS = 3;

interface Followed {
  readonly commands: ExecutedCommand[];
  /** Undefined while it opens. */
  feed?: CommandFeed;
}

/** Follows the commands of the nodes that programs use, until one of them refuses or is too busy for it. */
export class ExecutedCommands {
  readonly #nodes = new Map<string, Followed>();
  readonly #failures = new Map<string, number>();
  #isClosed = false;

  constructor(private readonly log: Log) {}

  /**
   * @param isUsed whether a program is connected to the node
   * @returns what it has executed since the last call; undefined once that is no longer followed
   */
  take(node: string, target: Target, isUsed: boolean): ExecutedCommand[] | undefined {
    if (this.#isClosed) return undefined;
    const followed = this.#nodes.get(node);
    // Sentinels close all connections of a node whose role they change.
    if (isUsed && (!followed || followed.feed?.isOpen === false)) void this.#follow(node, target);
    return followed?.commands.splice(0) ?? [];
  }

  /** A connection to a node that has not responded may have died unnoticed. */
  away(node: string): void {
    this.#nodes.get(node)?.feed?.close();
    this.#nodes.delete(node);
  }

  close(): void {
    this.#isClosed = true;
    for (const node of [...this.#nodes.keys()]) this.away(node);
  }

  /** Never rejects. */
  async #follow(node: string, target: Target): Promise<void> {
    const followed: Followed = { commands: [] };
    const since = Date.now();
    this.#nodes.set(node, followed);
    try {
      followed.feed = await CommandFeed.open(target, {
        onClients() {},
        onCommand: ({ at }, sent) => {
          if (sent.source !== 'lua') followed.commands.push(summaryOf(sent, at));
          const allowed = BUDGET.bytesAtOnce + BUDGET.bytesPerMs * (Date.now() - since);
          if ((followed.feed?.bytes ?? 0) > allowed) this.#giveUp(`${node} is too busy`);
        },
      });
      this.#failures.delete(node);
      if (this.#nodes.get(node) !== followed) followed.feed.close();
    } catch (error) {
      if (this.#nodes.get(node) !== followed) return;
      this.#nodes.delete(node);
      const failures = (this.#failures.get(node) ?? 0) + 1;
      this.#failures.set(node, failures);
      const isRefused = error instanceof ServerError && !['BUSY', 'LOADING'].includes(error.code);
      if (isRefused || failures >= MAX_ATTEMPTS) this.#giveUp(`${node}: ${errorMessage(error)}`);
    }
  }

  #giveUp(why: string): void {
    if (!this.#isClosed)
      this.log.info(`programs are judged without their keys, because MONITOR cannot be used: ${why}`);
    this.close();
  }
}

function summaryOf({ name, length, word, source, database }: SentCommand, at: number): ExecutedCommand {
  const command = new CommandSummary(name, length - 1);
  command.sentAt = at;
  // Lines are clipped, so the key behind the text of a script would only show by chance.
  for (let i = 1; i < length && name !== 'EVAL'; i++) if (command.wants(i)) command.take(word(i));
  return { command, source, database };
}
