/** How a text as a whole tells its code from the rest. */

import { PROGRAMS } from './line-patterns';

export const FENCE = /^(?:```|~~~)[^`~]*$/;

/** Whether the text has code blocks, and begins and ends outside them. */
export function hasCodeBlocks(lines: readonly string[]): boolean {
  const fences = lines.filter((line) => FENCE.test(line));
  return (
    fences.length > 0 && fences.length % 2 === 0 && fences.every((one, i) => i % 2 === 0 || one.length === 3)
  );
}

/** Whether `#` is root's prompt, because nearly all programs stand behind it. */
export function hasRootPrompts(lines: readonly string[]): boolean {
  const programs = lines.filter((line) => PROGRAMS.test(line.replace(/^[#$] ?/, '')));
  const count = programs.filter((line) => line.startsWith('#')).length;
  return count > 1 && count >= programs.length * 0.75;
}
