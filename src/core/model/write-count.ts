import { formatCount } from './format';
import { type Text, text } from './text';

/**
 * A number of writes, as exactly as polling tells it. Without `most`, there is no upper bound; if `least` is 0 too, the
 * number is unknown.
 */
export interface WriteCount {
  readonly least: number;
  readonly most?: number | undefined;
}

/** "500 writes", "about 500 writes", "480 to 620 writes", "at least 480 writes", or "an unknown number of writes". */
export function describeWriteCount({ least, most }: WriteCount): Text {
  if (most === undefined)
    return least > 0 ? text('at least {0} writes', formatCount(least)) : text('an unknown number of writes');
  if (least === most) return text('{0} writes', formatCount(least));
  if (least === 0) return text('up to {0} writes', formatCount(most));
  // The round number has to be within a tenth of every number in the range.
  const rounded = Number(((least + most) / 2).toPrecision(2));
  return rounded <= least * 1.1 && rounded >= most * 0.9
    ? text('about {0} writes', formatCount(Math.round(rounded)))
    : text('{0} to {1} writes', formatCount(least), formatCount(most));
}
