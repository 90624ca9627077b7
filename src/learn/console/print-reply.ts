import { stripControlChars } from '../../core/model/quoting';
import { fullSubcommandNames } from './command-line';
import { decodeUtf8, matchesCommandName, type RespReply } from './typed-command';

/** Commands whose reply redis-cli prints without quotes or escapes. */
const PLAIN_TEXT_COMMANDS = [
  'INFO',
  'LOLWUT',
  ...fullSubcommandNames('CLUSTER', 'NODES INFO'),
  ...fullSubcommandNames('CLIENT', 'LIST INFO'),
  ...fullSubcommandNames('MEMORY', 'DOCTOR MALLOC-STATS'),
  ...fullSubcommandNames('LATENCY', 'DOCTOR GRAPH'),
  ...fullSubcommandNames('DEBUG', 'HTSTATS HTSTATS-KEY CLIENT-EVICTION'),
];

/** The lines that redis-cli prints for the reply to a command. */
export function formatReplyLikeRedisCli(reply: RespReply, args: readonly string[]): string[] {
  return reply.kind === 'string' && matchesCommandName(args, ...PLAIN_TEXT_COMMANDS)
    ? stripControlChars(decodeUtf8(reply.bytes)).trimEnd().split('\n')
    : formatReplyLines(reply);
}

function formatReplyLines(reply: RespReply): string[] {
  switch (reply.kind) {
    case 'status':
      return [stripControlChars(reply.value)];
    case 'error':
    case 'integer':
      return [`(${reply.kind}) ${stripControlChars(reply.value)}`];
    case 'nil':
      return ['(nil)'];
    case 'string':
      return [`"${escapeString(reply.bytes)}"`];
    case 'array': {
      if (reply.length === 0) return ['(empty array)'];
      const width = `${reply.length}) `.length;
      return reply.items.flatMap((item, i) =>
        formatReplyLines(item).map((line, n) => (n === 0 ? `${i + 1}) ` : '').padStart(width) + line),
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

/** Characters that would be invisible, or would change how the text around them is displayed. */
const NEEDS_ESCAPE = /["\\\p{C}\p{Zl}\p{Zp}]/gu;

const escapeBytes = (bytes: Uint8Array): string => Array.from(bytes, escapeByte).join('');

/** Valid UTF-8 stays text, where redis-cli would escape it. Either form can be typed to get the same bytes. */
function escapeString(bytes: Uint8Array): string {
  const encoder = new TextEncoder();
  const decoded = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  const encoded = encoder.encode(decoded);
  const isText = encoded.length === bytes.length && encoded.every((byte, i) => byte === bytes[i]);
  return isText
    ? decoded.replace(NEEDS_ESCAPE, (char) => escapeBytes(encoder.encode(char)))
    : escapeBytes(bytes);
}

function escapeByte(byte: number): string {
  if (ESCAPES[byte]) return `\\${ESCAPES[byte]}`;
  return byte >= 32 && byte < 127 ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, '0')}`;
}
