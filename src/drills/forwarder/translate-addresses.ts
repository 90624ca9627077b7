import { isIPv4 } from 'node:net';
import type { ForwardedCommand } from '../programs/exchange';
import type { Conversation } from './conversation';

/** The only address on which the forwarders of nodes listen. */
export const FORWARDER_HOST = '127.0.0.1';

/** How to lead a client to the forwarders of other nodes. */
export interface Translation {
  /** The port of the forwarder for the node with this port, if there is one. Ports are unique in a topology. */
  portFor(port: number): number | undefined;
  /** How other nodes reach the node whose forwarder has this port, if there is one. */
  nodeBehind(port: number): { readonly host: string; readonly port: number } | undefined;
  /** A sentinel has no user data, so addresses are translated in all that it sends. */
  readonly isSentinel: boolean;
}

/** A RESP value. Aggregates have `items`, and maps count their keys and values separately. */
interface Value {
  readonly type: string;
  text: string;
  readonly items?: Value[];
}

const SIZED = '$=!';

const AGGREGATES = '*>~%|';

const REDIRECTION = /^-(?:(?:MOVED|ASK) \d+|REDIRECT) \S*:\d+\r\n$/;

/** As in redirections, CLUSTER NODES, the messages of sentinels, and INFO. A node may leave its own host out. */
const ADDRESS = /(\b\d+\.\d+\.\d+\.\d+|(?<= )(?=:))(:| |,port=|\r\nmaster_port:)(\d+)(?![\d.])/g;

const PORT_FIELD = /^(?:tls-|master-)?port$/;

/** Whether the reply of a data node to this command may list nodes. */
const listsNodes = (command: Pick<ForwardedCommand, 'name'> | undefined): boolean =>
  command?.name === 'cluster' || command?.name === 'role' || command?.name === 'info';

/**
 * Replaces the addresses of nodes in one complete frame with those of their forwarders. User data is left alone.
 * @param command the one that the frame answers; undefined for a message
 */
function translateFrame(
  frame: Buffer,
  command: Pick<ForwardedCommand, 'name' | 'subcommand'> | undefined,
  { isSentinel, portFor }: Translation,
): Buffer {
  const source = frame.toString('latin1');
  const hasUserData = !listsNodes(command) || command?.subcommand === 'getkeysinslot';
  if (!isSentinel && hasUserData && !REDIRECTION.test(source)) return frame;
  const values = parse(source);
  for (const value of values) translate(value, portFor, false);
  return Buffer.from(values.map(serialize).join(''), 'latin1');
}

const TAKE_ADDRESSES: ReadonlySet<string> = new Set(
  'replicaof slaveof migrate failover cluster sentinel'.split(' '),
);

/** Whether this command may tell a server to connect to another one. */
const takesAddress = (name: string): boolean => TAKE_ADDRESSES.has(name);

/**
 * Replaces the address of a forwarder, which servers cannot reach, with that of its node.
 * @param bytes the complete arguments of a command that {@link takesAddress}
 */
function translateArguments(bytes: Buffer, { nodeBehind }: Translation): Buffer {
  const words = parse(bytes.toString('latin1'));
  const at = words.findIndex(({ text }) => text === FORWARDER_HOST || text === 'localhost');
  const host = words[at];
  const port = words[at + 1];
  const node = host && port && nodeBehind(Number(port.text));
  if (!node) return bytes;
  host.text = node.host;
  port.text = String(node.port);
  return Buffer.from(words.map(serialize).join(''), 'latin1');
}

/** @param isOfNode whether it is part of the description of a node that has a forwarder */
function translate(value: Value, portFor: Translation['portFor'], isOfNode: boolean): void {
  const { items, text } = value;
  if (!items) {
    value.text =
      isOfNode && isIPv4(text)
        ? FORWARDER_HOST
        : text.replace(ADDRESS, (address, _, separator: string, port: string) => {
            const forwarded = portFor(Number(port));
            return forwarded === undefined ? address : `${FORWARDER_HOST}${separator}${forwarded}`;
          });
    return;
  }
  let hasPort = false;
  for (const [i, item] of items.entries()) {
    const before = items[i - 1];
    const forwarded = before && precedesPort(before) ? portFor(Number(item.text)) : undefined;
    if (forwarded === undefined) continue;
    item.text = String(forwarded);
    hasPort = true;
  }
  for (const item of items) translate(item, portFor, isOfNode || hasPort);
}

/** A port follows the name of its field, or its host. That is empty or null if a node does not know it. */
const precedesPort = ({ type, text, items }: Value): boolean =>
  !items && (isIPv4(text) || PORT_FIELD.test(text) || text === '' || (type === '$-' && text === '1'));

/** The scanner has checked the frame. An attribute makes it more than one value. */
function parse(source: string): Value[] {
  let at = 0;
  const next = (): Value => {
    const end = source.indexOf('\r\n', at);
    const type = source.charAt(at);
    const text = source.slice(at + 1, end);
    const length = Number(text);
    at = end + 2;
    if (!SIZED.includes(type) && !AGGREGATES.includes(type)) return { type, text };
    // The RESP2 null `$-1` has no body. As type `$-` with text `1`, it is written back like any one-line value.
    if (length < 0) return { type: `${type}-`, text: text.slice(1) };
    if (AGGREGATES.includes(type))
      return { type, text, items: Array.from({ length: '%|'.includes(type) ? 2 * length : length }, next) };
    at += length + 2;
    return { type, text: source.slice(end + 2, at - 2) };
  };
  const values: Value[] = [];
  while (at < source.length) values.push(next());
  return values;
}

function serialize({ type, text, items = [] }: Value): string {
  if (SIZED.includes(type)) return `${type}${text.length}\r\n${text}\r\n`;
  return `${type}${text}\r\n${items.map(serialize).join('')}`;
}

const ERROR = '-'.charCodeAt(0);

/** Marks the parts of a chunk that are translated, by their positions in it. A part may span several chunks. */
interface Parts {
  begin(start: number): void;
  /** Does nothing unless a part has begun. */
  end(end: number, translate: (part: Buffer) => Buffer): void;
}

/** Holds back what may have addresses until it is complete, and translates it. All else passes as it comes. */
abstract class Translator {
  /** The beginning of the part that is being held back. */
  #held: Buffer[] | undefined;

  constructor(
    protected readonly conversation: Conversation,
    protected readonly translation: Translation,
  ) {}

  /** Passes a chunk to the conversation. @param at ms since 1970 @returns what the other side gets */
  translate(chunk: Buffer, at: number): Buffer {
    const ready: Buffer[] = [];
    let taken = 0;
    const take = (end: number): Buffer => {
      const part = chunk.subarray(taken, end);
      taken = end;
      return part;
    };
    this.scan(chunk, at, {
      begin: (start) => {
        ready.push(take(start));
        this.#held = [];
      },
      end: (end, translate) => {
        const held = this.#held;
        this.#held = undefined;
        if (held) ready.push(translate(Buffer.concat([...held, take(end)])));
      },
    });
    if (this.conversation.isStopped && this.#held) {
      ready.push(...this.#held);
      this.#held = undefined;
    }
    if (ready.length === 0 && !this.#held) return chunk;
    (this.#held ?? ready).push(take(chunk.length));
    return Buffer.concat(ready);
  }

  protected abstract scan(chunk: Buffer, at: number, parts: Parts): void;
}

/** Translates the arguments of each command that may name a node. */
export class CommandTranslator extends Translator {
  protected scan(chunk: Buffer, at: number, parts: Parts): void {
    this.conversation.fromClient(chunk, at, {
      onNameEnd: (end, name) => {
        if (takesAddress(name)) parts.begin(end);
      },
      onCommandEnd: (end) => parts.end(end, (bytes) => translateArguments(bytes, this.translation)),
    });
  }
}

/** Translates each frame of a server that may have addresses. */
export class ReplyTranslator extends Translator {
  #isBetweenFrames = true;

  protected scan(chunk: Buffer, at: number, parts: Parts): void {
    const { conversation, translation } = this;
    const beginFrame = (start: number): void => {
      this.#isBetweenFrames = start === chunk.length;
      if (this.#isBetweenFrames) return;
      if (translation.isSentinel || chunk[start] === ERROR || listsNodes(conversation.oldest))
        parts.begin(start);
    };
    if (this.#isBetweenFrames) beginFrame(0);
    conversation.fromServer(chunk, at, (end, answered) => {
      parts.end(end, (frame) => translateFrame(frame, answered, translation));
      beginFrame(end);
    });
  }
}
