import {
  EXERCISE_PLACEHOLDER,
  type NodeSelector,
  type ReplyExpectation,
} from '../../../core/model/exercise-plan';
import type { RecordedReply } from '../../../core/model/exercise-progress';
import {
  Cancelled,
  errorMessage,
  Failure,
  requireExisting,
  throwIfCancelled,
} from '../../../core/model/failure';
import { decodeUtf8, type TypedReply } from '../../../core/model/parse/typed-command';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ServerAccess } from '../../../core/monitor/roles';
import { ConsoleConnection } from '../../../core/redis/console-connection';
import { parseConsoleRedirection } from '../../console/addresses';
import { joinCommandLine, splitCommandLine } from '../../console/command-line';
import { maskLine, maskReply } from '../../console/hide-passwords';
import { formatReply } from '../../console/print-reply';
import { whyCommandNotAllowed } from './allowed-commands';
import { fillPlaceholders } from './plan-nodes';

interface CommandResponse {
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

/** Nodes that disagree about a slot would otherwise send a command back and forth. */
const MAX_REDIRECTIONS = 5;

export interface SendContext {
  readonly clients: ExerciseConnections;
  readonly topology: TopologySnapshot;
  readonly on: NodeSelector;
  readonly isCheck: boolean;
}

/** Sends a line of a plan. Only `current-master` follows redirections. @throws Failure, Cancelled */
export async function sendPlanLine(
  { clients, topology, on, isCheck }: SendContext,
  firstNode: NodeSnapshot,
  line: string,
): Promise<CommandResponse> {
  const rawArgs = splitCommandLine(line) ?? [];
  // The file has been checked, but the plan comes from a label.
  const refusal = whyCommandNotAllowed(rawArgs.map(decodeUtf8), isCheck);
  if (refusal) throw new Failure(text('A command of the exercise was not sent'), { next: refusal });
  const password = await clients.passwordOf(firstNode);
  const command = rawArgs.map((bytes) => {
    const arg = decodeUtf8(bytes);
    if (arg.search(EXERCISE_PLACEHOLDER) < 0) return bytes;
    const unknownPlaceholder = arg
      .match(EXERCISE_PLACEHOLDER)
      ?.find((one) => fillPlaceholders(one, topology) === one);
    if (unknownPlaceholder)
      throw new Failure(text('{0} is unknown, because that node is not responding', unknownPlaceholder));
    return Buffer.from(fillPlaceholders(arg, topology, password ?? ''));
  });
  const followsRedirections = [on].flat().includes('current-master');
  for (let node = firstNode, redirectionsLeft = MAX_REDIRECTIONS; ; redirectionsLeft--) {
    const response = await clients.send(node, command);
    const { reply } = response;
    const redirection =
      followsRedirections && reply.kind === 'error'
        ? parseConsoleRedirection(reply.value, node, topology)
        : undefined;
    if (!redirection?.to || redirectionsLeft === 0) return response;
    node = redirection.to;
    if (redirection.kind === 'ASK') await clients.send(node, [Buffer.from('ASKING')]);
  }
}

function replyToString(reply: TypedReply): string {
  if (reply.kind === 'nil') return '(nil)';
  if (reply.kind === 'array') return reply.items.map(replyToString).join(' ');
  return reply.kind === 'string' ? decodeUtf8(reply.bytes) : reply.value;
}

function fieldOf(reply: TypedReply, name: string): string | undefined {
  if (reply.kind !== 'array')
    return replyToString(reply)
      .split(/\r?\n/)
      .find((line) => line.startsWith(`${name}:`))
      ?.slice(name.length + 1);
  const nameIndex = reply.items.findIndex((item, i) => i % 2 === 0 && replyToString(item) === name);
  const value = nameIndex < 0 ? undefined : reply.items[nameIndex + 1];
  return value && replyToString(value);
}

export const expectsSomething = ({ is, contains, atLeast }: ReplyExpectation): boolean =>
  [is, contains, atLeast].some((one) => one !== undefined);

/** @returns the reply, or only the field that is compared, and how it differs from what is expected */
export function compareReply(
  { seen, reply }: CommandResponse,
  { field, is, contains, atLeast }: ReplyExpectation,
  topology: TopologySnapshot,
): { readonly seen: CommandResponse['seen']; readonly differs?: Text | undefined } {
  const value = field === undefined ? replyToString(reply) : fieldOf(reply, field);
  const { node, line } = seen;
  if (value === undefined)
    return {
      seen,
      differs: text(
        'The reply of {0} to {1} has no field {2}: {3}',
        node,
        line,
        field ?? '',
        replyToString(reply).slice(0, 80),
      ),
    };
  const [expectedValue, expectedPart] = [is, contains].map((one) =>
    one === undefined ? one : fillPlaceholders(String(one), topology),
  );
  const messageArgs = [node, field ?? line, value.slice(0, 200)] as const;
  let differs: Text | undefined;
  if (expectedValue !== undefined && value !== expectedValue)
    differs = text('On {0}, {1} gives “{2}”, not “{3}”.', ...messageArgs, expectedValue);
  else if (expectedPart !== undefined && !value.includes(expectedPart))
    differs = text('On {0}, {1} gives “{2}”, without “{3}”.', ...messageArgs, expectedPart);
  else if (atLeast !== undefined && !(value !== '' && Number(value) >= atLeast))
    differs = text('On {0}, {1} gives “{2}”, not {3} or more.', ...messageArgs, atLeast);
  return { seen: field === undefined ? seen : { node, line, reply: [`${field}:${value}`] }, differs };
}
