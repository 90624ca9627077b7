import { sourceSpanOf, type TracedText, type TracedWord, tracedTextToString } from './traced';

export const isFullyKnownWord = ({ chars }: TracedWord): boolean => !hasUnknownChars(chars);

/** One value that only a running script knows, such as an address that it looks up. */
export const unknownWordPlaceholder = (source: TracedText = []): TracedText => [
  { char: '?', spans: [sourceSpanOf(source) ?? []].flat(), isUnknown: true },
];

/** Text of which nothing is known, not even how many words or lines it has. */
export const unknownTextPlaceholder = (source: TracedText = []): TracedText => [
  { char: '?', spans: [sourceSpanOf(source) ?? []].flat(), isUnknown: true, mayBeSeveralValues: true },
];

export const hasUnknownChars = (chars: TracedText): boolean => chars.some(({ isUnknown }) => isUnknown);

export const mayBeSeveralValues = (chars: TracedText): boolean => chars.some((one) => one.mayBeSeveralValues);

/** Whether text is one word for a shell and for a server alike, and no option. */
export const isSingleValue = (chars: TracedText): boolean =>
  !mayBeSeveralValues(chars) && !/^--|[\s"'\\*]/.test(tracedTextToString(chars));
