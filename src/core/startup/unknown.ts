/**
 * The errors with which `analyzeContainerStart` gives up. Anything that it does not follow exactly makes the whole
 * start unknown.
 */
import { type Text, text } from '../model/text';
import type { SourceSpan } from './traced';

/** Why a start is not only unknown, but wrong. `lineBreak`: what was meant as further arguments is run as a command. */
export type StartMistake =
  | { readonly kind: 'lineBreak' | 'foldedDocument' | 'carriageReturn' | 'byteOrderMark' }
  | { readonly kind: 'noValue'; readonly option: string; readonly isLast: boolean }
  | { readonly kind: 'unreadFile' | 'replacedMount'; readonly path: string };

export class UnknownStartError extends Error {
  override readonly name = 'UnknownStart';

  /** @param why contains no values, since any of them may be a password */
  constructor(
    readonly why: Text,
    readonly span?: SourceSpan | undefined,
    readonly mistake?: StartMistake | undefined,
  ) {
    super(why.key);
  }
}

export const unsupportedSyntaxError = (form: string, span: SourceSpan | undefined): UnknownStartError =>
  new UnknownStartError(text('the script uses “{0}” in a way that is not followed', form), span);

export const invalidSyntaxError = (span: SourceSpan | undefined): UnknownStartError =>
  new UnknownStartError(text('the script has a syntax error, or syntax that is not followed'), span);

export const unsupportedCommandError = (span: SourceSpan | undefined): UnknownStartError =>
  new UnknownStartError(text('it runs a program whose effects are not known'), span);

export const commandWouldFailError = (
  span: SourceSpan | undefined,
  mistake?: StartMistake,
): UnknownStartError => new UnknownStartError(text('a command of the script would fail'), span, mistake);

export const scriptTooComplexError = (span?: SourceSpan): UnknownStartError =>
  new UnknownStartError(text('its scripts or files are too large, or nested too deeply'), span);

export const SCRIPT_LIMITS = {
  /** Characters in one script. */
  script: 65_536,
  /** Blocks, quotes and substitutions inside each other. */
  maxNestingDepth: 32,
  /** Scripts, functions and wrappers that call each other, and files that include each other. */
  maxCallDepth: 12,
  /** Commands, characters and lines that are handled for one start. A comment line is one step. */
  steps: 500_000,
} as const;

/** Counts the work, since a short script can loop, call itself, or double a variable again and again. */
export class StepBudget {
  steps = 0;

  /** @throws UnknownStart */
  spend(steps: number): void {
    this.steps += steps;
    if (this.steps > SCRIPT_LIMITS.steps) throw scriptTooComplexError();
  }
}
