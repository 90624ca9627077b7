import { spanOf, type Traced, textOf, type Word } from './traced';

export const isKnown = ({ chars }: Word): boolean => !hasUnknown(chars);

/** One value that only a running script knows, such as an address that it looks up. */
export const unknownValue = (source: Traced = []): Traced => [
  { char: '?', spans: [spanOf(source) ?? []].flat(), isUnknown: true },
];

/** Text of which nothing is known, not even how many words or lines it has. */
export const unknownText = (source: Traced = []): Traced => [
  { char: '?', spans: [spanOf(source) ?? []].flat(), isUnknown: true, isOpenEnded: true },
];

export const hasUnknown = (chars: Traced): boolean => chars.some(({ isUnknown }) => isUnknown);

export const isOpenEnded = (chars: Traced): boolean => chars.some((one) => one.isOpenEnded);

/** Whether text is one word for a shell and for a server alike, and no option. */
export const isOneValue = (chars: Traced): boolean =>
  !isOpenEnded(chars) && !/^--|[\s"'\\*]/.test(textOf(chars));
