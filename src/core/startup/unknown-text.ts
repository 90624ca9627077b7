import { spanOf, type TracedText, textOf, type Word } from './traced';

export const isKnownWord = ({ chars }: Word): boolean => !hasUnknownChars(chars);

/** One value that only a running script knows, such as an address that it looks up. */
export const unknownValue = (source: TracedText = []): TracedText => [
  { char: '?', spans: [spanOf(source) ?? []].flat(), isUnknown: true },
];

/** Text of which nothing is known, not even how many words or lines it has. */
export const unknownText = (source: TracedText = []): TracedText => [
  { char: '?', spans: [spanOf(source) ?? []].flat(), isUnknown: true, isOpenEnded: true },
];

export const hasUnknownChars = (chars: TracedText): boolean => chars.some(({ isUnknown }) => isUnknown);

export const isOpenEnded = (chars: TracedText): boolean => chars.some((one) => one.isOpenEnded);

/** Whether text is one word for a shell and for a server alike, and no option. */
export const isSingleValue = (chars: TracedText): boolean =>
  !isOpenEnded(chars) && !/^--|[\s"'\\*]/.test(textOf(chars));
