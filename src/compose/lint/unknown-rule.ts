import { closest, distance } from 'fastest-levenshtein';
import { LINT_RULES } from '../rules';

/** Returns the message for an id that no rule has. The message does not repeat the id. */
export function describeUnknownRule(id: string): string {
  const lowerCaseId = id.toLowerCase();
  const nearest = closest(lowerCaseId, LINT_RULES);
  const suggestions =
    distance(lowerCaseId, nearest) <= 2
      ? [nearest]
      : LINT_RULES.filter((rule) => lowerCaseId.length > 3 && rule.includes(lowerCaseId));
  return suggestions.length > 0
    ? `There is no such rule. Did you mean ${suggestions.join(' or ')}?`
    : `There is no such rule. The rules are: ${LINT_RULES.join(', ')}.`;
}
