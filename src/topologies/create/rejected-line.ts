/** Explains the user's own configuration lines that a server does not take. None of them holds a password (validate-spec.ts). */
import { isModuleSetting, KNOWN_SETTINGS } from '../../core/model/config/known-settings';
import { Failure } from '../../core/model/failure';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { closestWord } from '../../core/model/util/closest-word';
import { BUS_PROTECTION_DIRECTIVE } from '../server-config/cluster-bus';

/** Suggests the setting that a line probably means. Only the server can refuse the line: a newer one may know it. */
export function suggestDirectiveSpelling(line: string): Text | undefined {
  const [name = ''] = line.trim().toLowerCase().split(/\s+/);
  const isKnown = KNOWN_SETTINGS.has(name) || isModuleSetting(name) || name === BUS_PROTECTION_DIRECTIVE;
  if (isKnown || !/^[a-z]/.test(name)) return undefined;
  const suggestion = closestWord(name, [...KNOWN_SETTINGS.keys()]);
  return suggestion === undefined ? undefined : text('Did you mean “{0}”?', suggestion);
}

export class RejectedConfigLineFailure extends Failure {}

/** @param exit has the last output of a server, which quotes the line that it stopped at */
export function findRejectedConfigLine(
  exit: Failure,
  { name, extraConfig }: Pick<Spec, 'name' | 'extraConfig'>,
): RejectedConfigLineFailure | undefined {
  const line = findQuotedLine(exit, extraConfig);
  if (line === undefined) return undefined;
  return new RejectedConfigLineFailure(
    withSuggestion(text('A server of {0} rejects the configuration line “{1}”', name, line), line),
    {
      why: exit.why,
      next: text('Correct or remove that line.'),
      remedies: ['retry', 'showLog'],
      cause: exit,
    },
  );
}

/** The same failure with the setting that is probably meant; undefined unless the server stopped at a misspelled line. */
export function explainMisspelledLine(exit: Failure, extraConfig: readonly string[]): Failure | undefined {
  const line = findQuotedLine(exit, extraConfig);
  if (line === undefined || !suggestDirectiveSpelling(line)) return undefined;
  const { what, why, next, remedies } = exit;
  return new Failure(withSuggestion(what, line), { why, next, remedies, cause: exit });
}

/** The suggestion is part of what failed, so that it comes before the server's own words. */
function withSuggestion(what: Text, line: string): Text {
  const suggestion = suggestDirectiveSpelling(line);
  return suggestion ? text('{0}. {1}', what, suggestion) : what;
}

function findQuotedLine(exit: Failure, lines: readonly string[]): string | undefined {
  const output = collapseWhitespace(exit.why ?? '');
  // The line follows ">>>" in a server's raw output, and "/" once `parseServerLog` has joined the parts of the error.
  return lines.find((line) =>
    ['>>>', '/'].some((mark) => output.includes(`${mark} '${collapseWhitespace(line)}'`)),
  );
}

const collapseWhitespace = (value: string): string => value.trim().replace(/\s+/g, ' ');
