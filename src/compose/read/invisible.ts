/** Characters that come with text from a web page or a Chinese input method, and that look like a space or like nothing. */
import type { OffsetRange } from '../../core/startup/traced';

const INVISIBLE_SPACES: Readonly<Record<string, string>> = {
  '\u00a0': 'NO-BREAK SPACE',
  '\u1680': 'OGHAM SPACE MARK',
  '\u2000': 'EN QUAD',
  '\u2001': 'EM QUAD',
  '\u2002': 'EN SPACE',
  '\u2003': 'EM SPACE',
  '\u2004': 'THREE-PER-EM SPACE',
  '\u2005': 'FOUR-PER-EM SPACE',
  '\u2006': 'SIX-PER-EM SPACE',
  '\u2007': 'FIGURE SPACE',
  '\u2008': 'PUNCTUATION SPACE',
  '\u2009': 'THIN SPACE',
  '\u200a': 'HAIR SPACE',
  '\u202f': 'NARROW NO-BREAK SPACE',
  '\u205f': 'MEDIUM MATHEMATICAL SPACE',
  '\u3000': 'IDEOGRAPHIC SPACE',
};

const UNICODE_NAMES: Readonly<Record<string, string>> = {
  ...INVISIBLE_SPACES,
  '\u00ad': 'SOFT HYPHEN',
  '\u200b': 'ZERO WIDTH SPACE',
  '\u200c': 'ZERO WIDTH NON-JOINER',
  '\u200e': 'LEFT-TO-RIGHT MARK',
  '\u200f': 'RIGHT-TO-LEFT MARK',
  '\u202a': 'LEFT-TO-RIGHT EMBEDDING',
  '\u202c': 'POP DIRECTIONAL FORMATTING',
  '\u2060': 'WORD JOINER',
  '\ufeff': 'BYTE ORDER MARK',
  '\u200d': 'ZERO WIDTH JOINER',
};

/** The characters, for use in the brackets of a regular expression. */
export const INVISIBLE_CHARS = Object.keys(UNICODE_NAMES).join('');

const INVISIBLE_PATTERN = new RegExp(`[${INVISIBLE_CHARS}]`, 'g');

export const hasInvisibleChar = (source: string): boolean => source.search(INVISIBLE_PATTERN) >= 0;

export const isInvisibleSpace = (char: string): boolean => char in INVISIBLE_SPACES;

/** Such as `U+00A0 NO-BREAK SPACE`. */
export const invisibleCharName = (char: string): string =>
  `U+${char.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')} ${UNICODE_NAMES[char]}`;

/** Text as it looks. */
export const visibleTextOf = (source: string): string =>
  source.replace(INVISIBLE_PATTERN, (char) => (isInvisibleSpace(char) ? ' ' : ''));

/** An invisible character, and what is meant in its place: a space or nothing. */
export interface StrayInvisibleChar extends OffsetRange {
  readonly newText: string;
}

/** Each invisible character in a part of a file, as it looks. @param from the offset of that part */
export const strayCharsIn = (part: string, from: number): StrayInvisibleChar[] =>
  [...part.matchAll(INVISIBLE_PATTERN)].map(({ 0: char, index }) => ({
    start: from + index,
    end: from + index + 1,
    newText: visibleTextOf(char),
  }));
