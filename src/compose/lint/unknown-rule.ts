import { closest, distance } from 'fastest-levenshtein';
import { LINT_RULES } from '../rules';

/** What to say about an id that no rule has. It does not repeat the id. */
export function unknownRule(id: string): string {
  const wanted = id.toLowerCase();
  const nearest = closest(wanted, LINT_RULES);
  const alike =
    distance(wanted, nearest) <= 2
      ? [nearest]
      : LINT_RULES.filter((rule) => wanted.length > 3 && rule.includes(wanted));
  return alike.length > 0
    ? `There is no such rule. Did you mean ${alike.join(' or ')}?`
    : `There is no such rule. The rules are: ${LINT_RULES.join(', ')}.`;
}
