import type { TimelineEntry } from '../../core/activity/entry';
import { nameOf } from '../../core/activity/timeline-event';
import { backupOf, isCertain } from '../../core/model/losses/data-loss';
import { render, type Translate } from '../../core/model/text';

export interface PlainLoss {
  /** The master that had acknowledged the data. */
  readonly node: string;
  /** In ISO 8601. */
  readonly at: string;
  readonly what: string;
  /** False if there may have been no write in what was discarded. */
  readonly certain: boolean;
  /** Set if the number of writes is known exactly. */
  readonly count: number | undefined;
  readonly backup: string | undefined;
  readonly dismissed: boolean;
}

export function plainLoss(
  { nodes, at, what, severity, loss, lostData }: TimelineEntry,
  translate?: Translate,
): PlainLoss {
  const writes = lostData && 'writes' in lostData ? lostData.writes : undefined;
  return {
    node: nameOf(nodes[0] ?? ''),
    at: new Date(at).toISOString(),
    what: render(what, translate),
    certain: lostData ? isCertain(lostData) : severity === 'error',
    count: writes?.least === writes?.most ? writes?.least : undefined,
    backup: lostData && backupOf(lostData),
    dismissed: loss === 'seen',
  };
}
