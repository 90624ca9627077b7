import { decode, isCommand, type TypedReply } from '../../core/model/parse/typed-command';
import { terminalText } from '../../core/model/quoting';
import { subcommands } from './command-line';

/** Commands whose reply redis-cli prints without quotes or escapes. */
const PLAIN_TEXT = [
  'INFO',
  'LOLWUT',
  ...subcommands('CLUSTER', 'NODES INFO'),
  ...subcommands('CLIENT', 'LIST INFO'),
  ...subcommands('MEMORY', 'DOCTOR MALLOC-STATS'),
  ...subcommands('LATENCY', 'DOCTOR GRAPH'),
  ...subcommands('DEBUG', 'HTSTATS HTSTATS-KEY CLIENT-EVICTION'),
];

/** The lines that redis-cli prints for the reply to a command. */
export function printReply(reply: TypedReply, words: readonly string[]): string[] {
  return reply.kind === 'string' && isCommand(words, ...PLAIN_TEXT)
    ? terminalText(decode(reply.bytes)).trimEnd().split('\n')
    : linesOf(reply);
}

function linesOf(reply: TypedReply): string[] {
  switch (reply.kind) {
    case 'status':
      return [terminalText(reply.value)];
    case 'error':
    case 'integer':
      return [`(${reply.kind}) ${terminalText(reply.value)}`];
    case 'nil':
      return ['(nil)'];
    case 'string':
      return [`"${quotable(reply.bytes)}"`];
    case 'array': {
      if (reply.length === 0) return ['(empty array)'];
      const width = `${reply.length}) `.length;
      return reply.items.flatMap((item, i) =>
        linesOf(item).map((line, n) => (n === 0 ? `${i + 1}) ` : '').padStart(width) + line),
      );
    }
  }
}

const ESCAPES: Readonly<Record<number, string>> = {
  7: 'a',
  8: 'b',
  9: 't',
  10: 'n',
  13: 'r',
  34: '"',
  92: '\\',
};

/** What would be invisible, or would change how the text around it is displayed. */
const NEEDS_ESCAPE = /["\\\p{C}\p{Zl}\p{Zp}]/gu;

const escapedBytes = (bytes: Uint8Array): string => Array.from(bytes, escaped).join('');

/** Valid UTF-8 stays text, where redis-cli would escape it. Either form can be typed to get the same bytes. */
function quotable(bytes: Uint8Array): string {
  const encoder = new TextEncoder();
  const decoded = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  const encoded = encoder.encode(decoded);
  const isText = encoded.length === bytes.length && encoded.every((byte, i) => byte === bytes[i]);
  return isText
    ? decoded.replace(NEEDS_ESCAPE, (char) => escapedBytes(encoder.encode(char)))
    : escapedBytes(bytes);
}

function escaped(byte: number): string {
  if (ESCAPES[byte]) return `\\${ESCAPES[byte]}`;
  return byte >= 32 && byte < 127 ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, '0')}`;
}
