import { keySlotOfBytes } from './key-slot';

/** A key or another argument, with one character for each byte: it need not be text. */
export type ByteString = string;

const bytesOf = (key: ByteString): Uint8Array => Uint8Array.from(key, (char) => char.charCodeAt(0));

export const slotOfByteString = (key: ByteString): number => keySlotOfBytes(key);

/** The first key that is not in the slot of the first one. */
export function findCrossSlotKey(keys: readonly ByteString[]): ByteString | undefined {
  const [first = ''] = keys;
  if (keys.length < 2) return undefined;
  const slot = slotOfByteString(first);
  return keys.find((key) => key !== first && slotOfByteString(key) !== slot);
}

const MAX_NAME_LENGTH = 200;

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

const MULTIBYTE_OR_INVISIBLE =
  /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^!-~]/g;

/** A key as one visible word. Spaces and bytes that are not text become `\xNN`, and the end of a long key becomes `*`. */
export function printableKey(key: ByteString): string {
  if (key === '') return '""';
  const truncated = key.length > MAX_NAME_LENGTH ? `${[...key.slice(0, MAX_NAME_LENGTH)].join('')}*` : key;
  return truncated.replace(MULTIBYTE_OR_INVISIBLE, (bytes) => {
    const char = decoder.decode(bytesOf(bytes));
    if (!/[\p{C}\p{Z}\uFFFD]/u.test(char)) return char;
    return [...bytesOf(bytes)].map((byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('');
  });
}

/** The parts of a name at even indexes, and what separates them at odd ones. */
const splitKeyName = (name: string): string[] => name.split(name.includes(':') ? /([:{}])/ : /([{}/|._#=-])/);

/** Numbers, addresses and tokens, but not versions such as `v2`. */
const isId = (part: string): boolean => part.length > 20 || (/[\d@\\]/.test(part) && !/^v\d$/.test(part));

const withoutId = (part: string): string =>
  isId(part) ? `${/^[a-z]{3,}(?=\d+$|\\x)/.exec(part)?.[0] ?? ''}*` : part;

/** Keeps the words with which a part begins: `queue-test-*` for `queue-test-1`. */
function withLeadingWords(part: string): string {
  const words = /^(?:[a-z]{3,20}(?:[-_.]|$))+/.exec(part)?.[0];
  if (words === undefined) return withoutId(part);
  return words === part ? part : `${words}*`;
}

/** `user:*:cart` for `user:42:cart`. */
export function keyPatternOf(name: string): string {
  const parts = splitKeyName(name);
  const pattern = parts.map(withoutId).join('');
  // A pattern such as `*:*` says nothing, and would accept nearly every key.
  return /^[*:{}]+$/.test(pattern) ? parts.map(withLeadingWords).join('') : pattern;
}

/** `user:*` for `user:42:cart`. */
export function keyPrefixPatternOf(name: string): string {
  const prefix = /^[^:]+:|^[^/|._#=-]+[/|._#=-]/.exec(name)?.[0];
  return prefix === undefined ? keyPatternOf(name) : `${keyPatternOf(prefix)}*`;
}

/** Whether a name fits a pattern in which `*` stands for anything. */
export function fitsKeyPattern(name: string, pattern: string): boolean {
  const [first = '', ...middle] = pattern.split('*');
  const last = middle.pop();
  if (last === undefined) return name === first;
  if (!name.startsWith(first)) return false;
  let from = first.length;
  for (const piece of middle) {
    const index = name.indexOf(piece, from);
    if (index < 0) return false;
    from = index + piece.length;
  }
  return name.slice(from).endsWith(last);
}

export interface SuggestedHashTag {
  readonly tag: string;
  /** Whether it is an id, so that the keys of other ids go to other slots. */
  readonly spreads: boolean;
}

const withoutTag = (name: string): string => name.replace(/[{}]/g, '');

/** The part that all these names have, preferably an id. */
export function suggestHashTag(names: readonly string[]): SuggestedHashTag {
  const [first = [], ...others] = names.map((name) =>
    splitKeyName(withoutTag(name)).filter((part, i) => i % 2 === 0 && /^[^*]+$/.test(part)),
  );
  const shared = first.filter((part) => others.every((parts) => parts.includes(part)));
  // If the keys also have ids that differ, a shared one may be a constant, such as `s3` or the id of a test run.
  const hasDifferingIds = [first, ...others].every((parts) =>
    parts.some((part) => isId(part) && !shared.includes(part)),
  );
  const id = shared.findLast((part) => isId(part) && (/^\d+$/.test(part) || part !== first[0]));
  const leading = first.filter((part, i) => shared[i] === part);
  return { tag: id ?? leading.at(-1) ?? shared[0] ?? 'app', spreads: id !== undefined && !hasDifferingIds };
}

/** The name with this hash tag in place of any other: around the part that equals it, or else in front. */
export function withHashTag(name: string, tag: string): string {
  const parts = splitKeyName(withoutTag(name));
  const index = parts.indexOf(tag);
  return index < 0
    ? `{${tag}}:${parts.join('')}`
    : parts.map((part, i) => (i === index ? `{${tag}}` : part)).join('');
}
