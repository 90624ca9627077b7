import { isUtf8 } from 'node:buffer';
import { markedEncoding } from '../../core/model/util/decode-text';

/** A file's encoding. `latin1` stands for any other one, such as GBK: it keeps the bytes of comments as they are. */
export type Encoding = 'utf8' | 'utf16le' | 'utf16be' | 'latin1';

export const encodingOf = (bytes: Buffer): Encoding =>
  (bytes.length % 2 === 0 && markedEncoding(bytes)) || (isUtf8(bytes) ? 'utf8' : 'latin1');

/** A byte order mark stays in the text. */
export function decode(bytes: Buffer): string {
  const encoding = encodingOf(bytes);
  return encoding === 'utf16be' ? Buffer.from(bytes).swap16().toString('utf16le') : bytes.toString(encoding);
}

export const encode = (content: string, encoding: Encoding): Buffer =>
  encoding === 'utf16be' ? Buffer.from(content, 'utf16le').swap16() : Buffer.from(content, encoding);
