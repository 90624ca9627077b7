import { distance } from 'fastest-levenshtein';

const letters = (word: string): string => word.toLowerCase().replace(/[-_ ]/g, '');

/** The known word that a mistyped or shortened one probably stands for, if any is close enough. */
export function closestWord(given: string, known: readonly string[]): string | undefined {
  const typed = letters(given);
  const ranked = known
    .map((word) => ({ word, edits: distance(typed, letters(word)) }))
    .sort((a, b) => a.edits - b.edits);
  const mistyped = ranked.find(({ edits }) => edits <= (typed.length > 4 ? 2 : 1));
  const shortened = ranked.find(({ word }) => typed.length >= 4 && letters(word).includes(typed));
  return (mistyped ?? shortened)?.word;
}
