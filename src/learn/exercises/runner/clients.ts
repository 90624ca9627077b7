import {
  Cancelled,
  errorMessage,
  Failure,
  requireTopologyExists,
  throwIfCancelled,
} from '../../../core/model/failure';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { getOrCreate } from '../../../core/model/util/collections';
import type { RedisServerAccess } from '../../../core/monitor/monitor-interfaces';
import type { RecordedReply } from '../../../core/stored/exercise-progress';
import { joinCommandLine } from '../../console/command-line';
import { ConsoleConnection } from '../../console/console-connection';
import { maskPasswordsInLine, maskPasswordsInReply } from '../../console/hide-passwords';
import { formatReplyLikeRedisCli } from '../../console/print-reply';
import { decodeUtf8, type RespReply } from '../../console/typed-command';

export interface ExerciseCommandResponse {
  readonly recordedReply: RecordedReply;
  /** Without passwords. */
  readonly reply: RespReply;
}

/** A value is cut after this many characters. */
const MAX_LINE_LENGTH = 300;

/** Scattered slots would fill hundreds of pages. */
const MAX_LINES = 60;

/** The part of a reply that is kept as evidence. */
export const truncateRecordedReply = ({
  reply,
  isCut: isTruncated,
  ...rest
}: RecordedReply): RecordedReply => ({
  ...rest,
  reply: reply.slice(0, MAX_LINES).map((line) => line.slice(0, MAX_LINE_LENGTH)),
  isCut: isTruncated || reply.length > MAX_LINES || reply.some((line) => line.length > MAX_LINE_LENGTH),
});

/** An exercise's own connections, one to each node, so that MULTI, ASKING and WAIT work as in redis-cli. */
export class ExerciseConnections {
  readonly #connections = new Map<string, ConsoleConnection>();

  /** @param timeoutMs for each reply */
  constructor(
    private readonly monitor: RedisServerAccess,
    private readonly timeoutMs: number,
    private readonly signal: AbortSignal,
  ) {}

  /** @throws Failure */
  async passwordOf({ id }: NodeSnapshot): Promise<string | undefined> {
    return (await this.monitor.targetTo(id)?.readLogin?.())?.password;
  }

  /** An error of the server is a reply like any other. @throws Failure, Cancelled */
  async send(node: NodeSnapshot, command: readonly Uint8Array[]): Promise<ExerciseCommandResponse> {
    const { id, name, container } = node;
    if (container?.state === 'paused') throw new Failure(text('{0} is paused', name));
    if (container?.state !== 'running') throw new Failure(text('{0} is not running', name));
    const passwords = new Set([(await this.passwordOf(node)) ?? []].flat());
    const maskedLine = maskPasswordsInLine(joinCommandLine(command.map(decodeUtf8)), passwords);
    const connection = getOrCreate(this.#connections, id, () => new ConsoleConnection());
    const noReplyMessage = text('{0} did not reply to {1}', name, maskedLine.line);
    try {
      const open = (): Promise<void> => connection.open(requireTopologyExists(this.monitor.targetTo(id)));
      // Sentinels close all connections of a node that they reconfigure. Nothing has been sent yet.
      await open().catch((error: unknown) => (error instanceof Failure ? Promise.reject(error) : open()));
      const response = await connection.send(
        command,
        AbortSignal.any([this.signal, AbortSignal.timeout(this.timeoutMs)]),
      );
      const reply = maskPasswordsInReply(response.reply, maskedLine, passwords);
      return {
        reply,
        recordedReply: {
          node: name,
          line: maskedLine.line,
          reply: formatReplyLikeRedisCli(reply, maskedLine.args),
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
