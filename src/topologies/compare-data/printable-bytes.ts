import { isUtf8 } from 'node:buffer';
import type { ByteString } from '../../core/model/slots/key-names';

/** A backslash, what may be one character of UTF-8, or any other byte that is no visible ASCII. */
const SPECIAL_BYTES_PATTERN =
  /\\|[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ -~]/g;

const ESCAPES: Readonly<Record<string, string>> = { '\\': '\\\\', '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Text stays as it is. Invisible characters and other bytes are escaped as in redis-cli, so no two keys look the same. */
export const toPrintableText = (bytes: ByteString): string =>
  bytes.replace(SPECIAL_BYTES_PATTERN, (special) => {
    const buffer = Buffer.from(special, 'latin1');
    const isVisible = isUtf8(buffer) && !/[\p{C}\p{Z}]/u.test(String(buffer));
    return ESCAPES[special] ?? (isVisible ? String(buffer) : buffer.toString('hex').replace(/../g, '\\x$&'));
  });

/** Like {@link toPrintableText}, with `…` in place of what follows the first `maxBytes` bytes. */
export function toPrintablePrefix(bytes: ByteString, maxBytes: number): string {
  if (bytes.length <= maxBytes) return toPrintableText(bytes);
  // The cut must not fall inside a character, which has at most three continuation bytes.
  const splitCharacter = /[\xc2-\xf4][\x80-\xbf]{1,3}$/.exec(bytes.slice(0, maxBytes + 1));
  return `${toPrintableText(bytes.slice(0, splitCharacter?.index ?? maxBytes))}…`;
}

const MAX_KEY_BYTES = 100;

/** A key for a list. The quotes show spaces at its ends, and an empty name. */
export function formatKeyName(key: ByteString): string {
  const printable = toPrintablePrefix(key, MAX_KEY_BYTES);
  return /^$|^[ "]| $/.test(printable) ? `"${printable}"` : printable;
}
