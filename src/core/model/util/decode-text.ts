import { Failure } from '../failure';
import { text } from '../text';

/**
 * The encoding that a file's byte order mark names, if that is UTF-16. Windows PowerShell and Notepad write such files.
 */
export function bomEncodingOf([first, second]: Uint8Array): 'utf16le' | 'utf16be' | undefined {
  if (first === 0xff && second === 0xfe) return 'utf16le';
  return first === 0xfe && second === 0xff ? 'utf16be' : undefined;
}

/** The text of a file in UTF-8, or in UTF-16 with a byte order mark. */
export const decodeText = (bytes: Uint8Array): string =>
  new TextDecoder(bomEncodingOf(bytes)?.replace('utf', 'utf-')).decode(bytes);

/** @throws Failure if {@link decodeText} made this text of another encoding, which leaves zeros or replacement characters */
export function assertSupportedEncoding(content: string, file: string): void {
  if (/[\0\uFFFD]/.test(content))
    throw new Failure(text('{0} is neither UTF-8 nor UTF-16 with a byte order mark', file), {
      next: text('Save the file as UTF-8, without a byte order mark.'),
    });
}
