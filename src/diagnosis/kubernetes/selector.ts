import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';

export type LabelMatcher = (labels: Readonly<Record<string, string>>) => boolean;

/**
 * Reads a label selector as `kubectl` takes it. We apply it ourselves, because only the whole list of pods shows that
 * an address belongs to none of them.
 * @throws Failure
 */
export function parseLabelSelector(selector = ''): LabelMatcher {
  const tests =
    selector.trim() === '' ? [] : selector.split(/,(?![^(]*\))/).map((part) => parseRequirement(part.trim()));
  return (labels) => tests.every((test) => test(labels));
}

function parseRequirement(requirement: string): LabelMatcher {
  const [, negation, key, equalityOperator, value = '', setOperator, list = ''] =
    /^(!)?\s*([\w./-]+)(?:\s*(==?|!=)\s*([\w.-]*)|\s+(in|notin)\s*\(([\w.,\s-]*)\))?$/.exec(requirement) ??
    [];
  if (key === undefined || (negation && (equalityOperator ?? setOperator)))
    throw new Failure(text('“{0}” is not a label selector', requirement), {
      next: text('Use {0}.', 'key=value, key!=value, key in (a,b), key, !key'),
    });
  if (!equalityOperator && !setOperator) return (labels) => Object.hasOwn(labels, key) !== Boolean(negation);
  const values = setOperator ? list.split(',').map((one) => one.trim()) : [value];
  const mustMatch = equalityOperator !== '!=' && setOperator !== 'notin';
  return (labels) => values.some((one) => one === labels[key]) === mustMatch;
}
