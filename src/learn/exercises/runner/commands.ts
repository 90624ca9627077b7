import { type Expected, type Nodes, PLACEHOLDER } from '../../../core/model/exercise-plan';
import type { Seen } from '../../../core/model/exercise-progress';
import { Cancelled, errorMessage, existing, Failure, throwIfCancelled } from '../../../core/model/failure';
import { decode, type TypedReply } from '../../../core/model/parse/typed-command';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ServerAccess } from '../../../core/monitor/roles';
import { ConsoleConnection } from '../../../core/redis/console-connection';
import { redirectionIn } from '../../console/addresses';
import { joinWords, splitLine } from '../../console/command-line';
import { maskLine, maskReply } from '../../console/hide-passwords';
import { printReply } from '../../console/print-reply';
import { whyNotAllowed } from './allowed-commands';
import { filledIn } from './plan-nodes';

interface Answered {
  readonly seen: Seen;
  /** Without passwords. */
  readonly reply: TypedReply;
}

/** A value is cut after this many characters. */
const MAX_LINE = 300;

/** Scattered slots would fill hundreds of pages. */
const MAX_LINES = 60;

/** The part of a reply that is kept as evidence. */
export const excerpt = ({ reply, isCut, ...rest }: Seen): Seen => ({
  ...rest,
  reply: reply.slice(0, MAX_LINES).map((line) => line.slice(0, MAX_LINE)),
  isCut: isCut || reply.length > MAX_LINES || reply.some((line) => line.length > MAX_LINE),
});

/** An exercise's own connections, one to each node, so that MULTI, ASKING and WAIT work as in redis-cli. */
export class Clients {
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
  async send(node: NodeSnapshot, command: readonly Uint8Array[]): Promise<Answered> {
    const { id, name, container } = node;
    if (container?.state === 'paused') throw new Failure(text('{0} is paused', name));
    if (container?.state !== 'running') throw new Failure(text('{0} is not running', name));
    const passwords = new Set([(await this.passwordOf(node)) ?? []].flat());
    const masked = maskLine(joinWords(command.map(decode)), passwords);
    const connection = getOrCreate(this.#connections, id, () => new ConsoleConnection());
    const what = text('{0} did not reply to {1}', name, masked.line);
    try {
      const open = (): Promise<void> => connection.open(existing(this.monitor.targetTo(id)));
      // Sentinels close all connections of a node that they reconfigure. Nothing has been sent yet.
      await open().catch((error: unknown) => (error instanceof Failure ? Promise.reject(error) : open()));
      const read = await connection.send(
        command,
        AbortSignal.any([this.signal, AbortSignal.timeout(this.timeoutMs)]),
      );
      const reply = maskReply(read.reply, masked, passwords);
      return {
        reply,
        seen: { node: name, line: masked.line, reply: printReply(reply, masked.words), isCut: read.isCut },
      };
    } catch (error) {
      throwIfCancelled(this.signal);
      throw new Failure(what, {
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

export interface Sending {
  readonly clients: Clients;
  readonly topology: TopologySnapshot;
  readonly on: Nodes;
  readonly isCheck: boolean;
}

/** Sends a line of a plan. Only `current-master` follows redirections. @throws Failure, Cancelled */
export async function sendLine(
  { clients, topology, on, isCheck }: Sending,
  first: NodeSnapshot,
  line: string,
): Promise<Answered> {
  const given = splitLine(line) ?? [];
  // The file has been checked, but the plan comes from a label.
  const refusal = whyNotAllowed(given.map(decode), isCheck);
  if (refusal) throw new Failure(text('A command of the exercise was not sent'), { next: refusal });
  const password = await clients.passwordOf(first);
  const command = given.map((bytes) => {
    const word = decode(bytes);
    if (word.search(PLACEHOLDER) < 0) return bytes;
    const unknown = word.match(PLACEHOLDER)?.find((one) => filledIn(one, topology) === one);
    if (unknown) throw new Failure(text('{0} is unknown, because that node is not responding', unknown));
    return Buffer.from(filledIn(word, topology, password ?? ''));
  });
  const follows = [on].flat().includes('current-master');
  for (let node = first, left = MAX_REDIRECTIONS; ; left--) {
    const answered = await clients.send(node, command);
    const { reply } = answered;
    const next = follows && reply.kind === 'error' ? redirectionIn(reply.value, node, topology) : undefined;
    if (!next?.to || left === 0) return answered;
    node = next.to;
    if (next.kind === 'ASK') await clients.send(node, [Buffer.from('ASKING')]);
  }
}

function plain(reply: TypedReply): string {
  if (reply.kind === 'nil') return '(nil)';
  if (reply.kind === 'array') return reply.items.map(plain).join(' ');
  return reply.kind === 'string' ? decode(reply.bytes) : reply.value;
}

function fieldOf(reply: TypedReply, name: string): string | undefined {
  if (reply.kind !== 'array')
    return plain(reply)
      .split(/\r?\n/)
      .find((line) => line.startsWith(`${name}:`))
      ?.slice(name.length + 1);
  const at = reply.items.findIndex((item, i) => i % 2 === 0 && plain(item) === name);
  const value = at < 0 ? undefined : reply.items[at + 1];
  return value && plain(value);
}

export const expectsSomething = ({ is, contains, atLeast }: Expected): boolean =>
  [is, contains, atLeast].some((one) => one !== undefined);

/** @returns the reply, or only the field that is compared, and how it differs from what is expected */
export function compare(
  { seen, reply }: Answered,
  { field, is, contains, atLeast }: Expected,
  topology: TopologySnapshot,
): { readonly seen: Answered['seen']; readonly differs?: Text | undefined } {
  const value = field === undefined ? plain(reply) : fieldOf(reply, field);
  const { node, line } = seen;
  if (value === undefined)
    return {
      seen,
      differs: text(
        'The reply of {0} to {1} has no field {2}: {3}',
        node,
        line,
        field ?? '',
        plain(reply).slice(0, 80),
      ),
    };
  const [exact, part] = [is, contains].map((one) =>
    one === undefined ? one : filledIn(String(one), topology),
  );
  const about = [node, field ?? line, value.slice(0, 200)] as const;
  let differs: Text | undefined;
  if (exact !== undefined && value !== exact)
    differs = text('On {0}, {1} gives “{2}”, not “{3}”.', ...about, exact);
  else if (part !== undefined && !value.includes(part))
    differs = text('On {0}, {1} gives “{2}”, without “{3}”.', ...about, part);
  else if (atLeast !== undefined && !(value !== '' && Number(value) >= atLeast))
    differs = text('On {0}, {1} gives “{2}”, not {3} or more.', ...about, atLeast);
  return { seen: field === undefined ? seen : { node, line, reply: [`${field}:${value}`] }, differs };
}
