import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';

export type Selector = (labels: Readonly<Record<string, string>>) => boolean;

/**
 * Reads a label selector as `kubectl` takes it. We apply it ourselves, because only the whole list of pods shows that
 * an address belongs to none of them.
 * @throws Failure
 */
export function parseSelector(selector = ''): Selector {
  const tests =
    selector.trim() === '' ? [] : selector.split(/,(?![^(]*\))/).map((part) => requirement(part.trim()));
  return (labels) => tests.every((test) => test(labels));
}

function requirement(written: string): Selector {
  const [, not, key, sign, value = '', word, list = ''] =
    /^(!)?\s*([\w./-]+)(?:\s*(==?|!=)\s*([\w.-]*)|\s+(in|notin)\s*\(([\w.,\s-]*)\))?$/.exec(written) ?? [];
  if (key === undefined || (not && (sign ?? word)))
    throw new Failure(text('“{0}” is not a label selector', written), {
      next: text('Use {0}.', 'key=value, key!=value, key in (a,b), key, !key'),
    });
  if (!sign && !word) return (labels) => Object.hasOwn(labels, key) !== Boolean(not);
  const values = word ? list.split(',').map((one) => one.trim()) : [value];
  const mustMatch = sign !== '!=' && word !== 'notin';
  return (labels) => values.some((one) => one === labels[key]) === mustMatch;
}
