import { isUtf8 } from 'node:buffer';
import { bomEncodingOf } from '../../core/model/util/decode-text';

/** A file's encoding. `latin1` stands for any other one, such as GBK: it keeps the bytes of comments as they are. */
export type FileEncoding = 'utf8' | 'utf16le' | 'utf16be' | 'latin1';

export const detectFileEncoding = (bytes: Buffer): FileEncoding =>
  (bytes.length % 2 === 0 && bomEncodingOf(bytes)) || (isUtf8(bytes) ? 'utf8' : 'latin1');

/** A byte order mark stays in the text. */
export function decodeFile(bytes: Buffer): string {
  const encoding = detectFileEncoding(bytes);
  return encoding === 'utf16be' ? Buffer.from(bytes).swap16().toString('utf16le') : bytes.toString(encoding);
}

export const encodeFile = (content: string, encoding: FileEncoding): Buffer =>
  encoding === 'utf16be' ? Buffer.from(content, 'utf16le').swap16() : Buffer.from(content, encoding);
