import { isIPv4 } from 'node:net';
import type { ForwardedCommand } from './exchange';

/** The only address on which the forwarders of nodes listen. */
export const FORWARDER_HOST = '127.0.0.1';

/** How to lead a client to the forwarders of other nodes. */
export interface AddressTranslation {
  /** The port of the forwarder for the node with this port, if there is one. Ports are unique in a topology. */
  forwarderPortFor(port: number): number | undefined;
  /** How other nodes reach the node whose forwarder has this port, if there is one. */
  nodeAddressBehind(port: number): { readonly host: string; readonly port: number } | undefined;
  /** A sentinel has no user data, so addresses are translated in all that it sends. */
  readonly isSentinel: boolean;
}

/** A RESP value. Aggregates have `items`, and maps count their keys and values separately. */
interface RespValue {
  readonly type: string;
  text: string;
  readonly items?: RespValue[];
}

const BULK_TYPES = '$=!';

const AGGREGATE_TYPES = '*>~%|';

const REDIRECTION_PATTERN = /^-(?:(?:MOVED|ASK) \d+|REDIRECT) \S*:\d+\r\n$/;

/**
 * Matches an address as in redirections, CLUSTER NODES, the messages of sentinels, and INFO. A node may leave its own
 * host out.
 */
const ADDRESS_PATTERN = /(\b\d+\.\d+\.\d+\.\d+|(?<= )(?=:))(:| |,port=|\r\nmaster_port:)(\d+)(?![\d.])/g;

const PORT_FIELD_PATTERN = /^(?:tls-|master-)?port$/;

/** Whether the reply of a data node to this command may list nodes. */
export const replyMayListNodes = (command: Pick<ForwardedCommand, 'name'> | undefined): boolean =>
  command?.name === 'cluster' || command?.name === 'role' || command?.name === 'info';

/**
 * Replaces the addresses of nodes in one complete frame with those of their forwarders. User data is left alone.
 * @param command the one that the frame answers; undefined for a message
 */
export function translateFrameAddresses(
  frame: Buffer,
  command: Pick<ForwardedCommand, 'name' | 'subcommand'> | undefined,
  { isSentinel, forwarderPortFor }: AddressTranslation,
): Buffer {
  const source = frame.toString('latin1');
  const hasUserData = !replyMayListNodes(command) || command?.subcommand === 'getkeysinslot';
  if (!isSentinel && hasUserData && !REDIRECTION_PATTERN.test(source)) return frame;
  const values = parseResp(source);
  for (const value of values) translateValue(value, forwarderPortFor, false);
  return Buffer.from(values.map(serializeResp).join(''), 'latin1');
}

const COMMANDS_WITH_ADDRESS: ReadonlySet<string> = new Set(
  'replicaof slaveof migrate failover cluster sentinel'.split(' '),
);

/** Whether this command may tell a server to connect to another one. */
export const commandTakesAddress = (name: string): boolean => COMMANDS_WITH_ADDRESS.has(name);

/**
 * Replaces the address of a forwarder, which servers cannot reach, with that of its node.
 * @param bytes the complete arguments of a command for which {@link commandTakesAddress} is true
 */
export function translateArgumentAddresses(bytes: Buffer, { nodeAddressBehind }: AddressTranslation): Buffer {
  const args = parseResp(bytes.toString('latin1'));
  const hostIndex = args.findIndex(({ text }) => text === FORWARDER_HOST || text === 'localhost');
  const host = args[hostIndex];
  const port = args[hostIndex + 1];
  const node = host && port && nodeAddressBehind(Number(port.text));
  if (!node) return bytes;
  host.text = node.host;
  port.text = String(node.port);
  return Buffer.from(args.map(serializeResp).join(''), 'latin1');
}

/** @param describesNode whether the value is part of the description of a node that has a forwarder */
function translateValue(
  value: RespValue,
  portFor: AddressTranslation['forwarderPortFor'],
  describesNode: boolean,
): void {
  const { items, text } = value;
  if (!items) {
    value.text =
      describesNode && isIPv4(text)
        ? FORWARDER_HOST
        : text.replace(ADDRESS_PATTERN, (address, _, separator: string, port: string) => {
            const forwarderPort = portFor(Number(port));
            return forwarderPort === undefined ? address : `${FORWARDER_HOST}${separator}${forwarderPort}`;
          });
    return;
  }
  let hasPort = false;
  for (const [index, item] of items.entries()) {
    const previousItem = items[index - 1];
    const forwarderPort = previousItem && precedesPort(previousItem) ? portFor(Number(item.text)) : undefined;
    if (forwarderPort === undefined) continue;
    item.text = String(forwarderPort);
    hasPort = true;
  }
  for (const item of items) translateValue(item, portFor, describesNode || hasPort);
}

/** A port follows the name of its field, or its host. That is empty or null if a node does not know it. */
const precedesPort = ({ type, text, items }: RespValue): boolean =>
  !items && (isIPv4(text) || PORT_FIELD_PATTERN.test(text) || text === '' || (type === '$-' && text === '1'));

/** The scanner has checked the frame. An attribute makes it more than one value. */
function parseResp(source: string): RespValue[] {
  let offset = 0;
  const readValue = (): RespValue => {
    const end = source.indexOf('\r\n', offset);
    const type = source.charAt(offset);
    const text = source.slice(offset + 1, end);
    const length = Number(text);
    offset = end + 2;
    if (!BULK_TYPES.includes(type) && !AGGREGATE_TYPES.includes(type)) return { type, text };
    // The RESP2 null `$-1` has no body. As type `$-` with text `1`, it is written back like any one-line value.
    if (length < 0) return { type: `${type}-`, text: text.slice(1) };
    if (AGGREGATE_TYPES.includes(type))
      return {
        type,
        text,
        items: Array.from({ length: '%|'.includes(type) ? 2 * length : length }, readValue),
      };
    offset += length + 2;
    return { type, text: source.slice(end + 2, offset - 2) };
  };
  const values: RespValue[] = [];
  while (offset < source.length) values.push(readValue());
  return values;
}

function serializeResp({ type, text, items = [] }: RespValue): string {
  if (BULK_TYPES.includes(type)) return `${type}${text.length}\r\n${text}\r\n`;
  return `${type}${text}\r\n${items.map(serializeResp).join('')}`;
}
