/** A step that refuses knows only that it has changed nothing itself. Whoever runs several steps corrects that here. */

import { Failure } from './failure';
import { joinTexts, type Text, type TextArg, text } from './text';

/** Steps make this claim in a sentence of its own, so that it can be taken back. */
export const NOTHING_CHANGED: Text = text('Nothing was changed.');

/** The claim, followed by what to do next. */
export const nothingChanged = (advice: Text): Text => text('{0} {1}', NOTHING_CHANGED, advice);

/** Sentences without the claim; undefined if there are no others. */
export function withoutClaim(said: Text | undefined): Text | undefined {
  if (!said || said.key === NOTHING_CHANGED.key) return undefined;
  if (said.key !== joinTexts(said.args, ' ')?.key) return said;
  const kept = (arg: TextArg): TextArg | [] => (typeof arg === 'object' ? (withoutClaim(arg) ?? []) : arg);
  return joinTexts(said.args.flatMap(kept), ' ');
}

/**
 * Makes the failure of a later step say what the earlier ones have done. It stays the same object, because callers tell
 * the kinds of Failure apart.
 * @param done whole sentences; none if nothing was done
 */
export function afterChanges(error: unknown, done: readonly Text[]): unknown {
  if (!(error instanceof Failure) || done.length === 0) return error;
  const what = withoutClaim(error.what) ?? error.what;
  return Object.assign(error, { what, next: joinTexts([withoutClaim(error.next) ?? [], done].flat(), '\n') });
}
