import type { Exchange } from '../../core/model/checks';
import { type Reply, ServerError } from '../../core/redis/reply';
import type { NodeHandle } from '../nodes/node-handle';

/** Sends the commands of a check and keeps the replies, so that a report can quote what the verdict rests on. */
export class Transcript {
  readonly #batches: Exchange[][] = [];

  /** In the order in which the commands were sent. */
  get exchanges(): Exchange[] {
    return this.#batches.flat();
  }

  /** @throws NoRoute, NoReply, ServerError */
  async run(node: NodeHandle, command: readonly string[]): Promise<Reply> {
    const [reply] = await this.batch(node, [command]);
    if (reply instanceof ServerError) throw reply;
    return reply ?? null;
  }

  /** @param quoted those of the commands whose replies matter to the check @throws NoRoute, NoReply */
  async batch(
    { name, connection }: NodeHandle,
    commands: readonly (readonly string[])[],
    quoted = commands,
  ): Promise<(Reply | ServerError)[]> {
    const exchanges: Exchange[] = [];
    this.#batches.push(exchanges);
    const replies = await connection.batch(commands);
    for (const command of quoted) {
      const reply = replies[commands.indexOf(command)] ?? null;
      exchanges.push({
        node: name,
        command,
        reply: reply instanceof ServerError ? { error: reply.message } : reply,
      });
    }
    return replies;
  }
}
