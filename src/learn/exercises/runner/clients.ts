import {
  Cancelled,
  errorMessage,
  Failure,
  requireExisting,
  throwIfCancelled,
} from '../../../core/model/failure';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ServerAccess } from '../../../core/monitor/roles';
import type { RecordedReply } from '../../../core/stored/exercise-progress';
import { joinCommandLine } from '../../console/command-line';
import { ConsoleConnection } from '../../console/console-connection';
import { maskLine, maskReply } from '../../console/hide-passwords';
import { formatReply } from '../../console/print-reply';
import { decodeUtf8, type TypedReply } from '../../console/typed-command';

export interface CommandResponse {
  readonly seen: RecordedReply;
  /** Without passwords. */
  readonly reply: TypedReply;
}

/** A value is cut after this many characters. */
const MAX_LINE_LENGTH = 300;

/** Scattered slots would fill hundreds of pages. */
const MAX_LINES = 60;

/** The part of a reply that is kept as evidence. */
export const excerptOfReply = ({ reply, isCut, ...rest }: RecordedReply): RecordedReply => ({
  ...rest,
  reply: reply.slice(0, MAX_LINES).map((line) => line.slice(0, MAX_LINE_LENGTH)),
  isCut: isCut || reply.length > MAX_LINES || reply.some((line) => line.length > MAX_LINE_LENGTH),
});

/** An exercise's own connections, one to each node, so that MULTI, ASKING and WAIT work as in redis-cli. */
export class ExerciseConnections {
  readonly #connections = new Map<string, ConsoleConnection>();

  /** @param timeoutMs for each reply */
  constructor(
    private readonly monitor: ServerAccess,
    private readonly timeoutMs: number,
    private readonly signal: AbortSignal,
  ) {}

  /** @throws Failure */
  async passwordOf({ id }: NodeSnapshot): Promise<string | undefined> {
    return (await this.monitor.targetTo(id)?.login?.())?.password;
  }

  /** An error of the server is a reply like any other. @throws Failure, Cancelled */
  async send(node: NodeSnapshot, command: readonly Uint8Array[]): Promise<CommandResponse> {
    const { id, name, container } = node;
    if (container?.state === 'paused') throw new Failure(text('{0} is paused', name));
    if (container?.state !== 'running') throw new Failure(text('{0} is not running', name));
    const passwords = new Set([(await this.passwordOf(node)) ?? []].flat());
    const masked = maskLine(joinCommandLine(command.map(decodeUtf8)), passwords);
    const connection = getOrCreate(this.#connections, id, () => new ConsoleConnection());
    const noReplyMessage = text('{0} did not reply to {1}', name, masked.line);
    try {
      const open = (): Promise<void> => connection.open(requireExisting(this.monitor.targetTo(id)));
      // Sentinels close all connections of a node that they reconfigure. Nothing has been sent yet.
      await open().catch((error: unknown) => (error instanceof Failure ? Promise.reject(error) : open()));
      const response = await connection.send(
        command,
        AbortSignal.any([this.signal, AbortSignal.timeout(this.timeoutMs)]),
      );
      const reply = maskReply(response.reply, masked, passwords);
      return {
        reply,
        seen: {
          node: name,
          line: masked.line,
          reply: formatReply(reply, masked.args),
          isCut: response.isTruncated,
        },
      };
    } catch (error) {
      throwIfCancelled(this.signal);
      throw new Failure(noReplyMessage, {
        ...(!(error instanceof Cancelled) && { why: errorMessage(error) }),
        cause: error,
      });
    }
  }

  [Symbol.dispose](): void {
    for (const connection of this.#connections.values()) connection.close();
  }
}
