import { distance } from 'fastest-levenshtein';

const normalize = (word: string): string => word.toLowerCase().replace(/[-_ ]/g, '');

/** The known word that a mistyped or shortened one probably stands for, if any is close enough. */
export function closestWord(input: string, knownWords: readonly string[]): string | undefined {
  const typed = normalize(input);
  const ranked = knownWords
    .map((word) => ({ word, edits: distance(typed, normalize(word)) }))
    .sort((a, b) => a.edits - b.edits);
  const mistyped = ranked.find(({ edits }) => edits <= (typed.length > 4 ? 2 : 1));
  const shortened = ranked.find(({ word }) => typed.length >= 4 && normalize(word).includes(typed));
  return (mistyped ?? shortened)?.word;
}
