import { nodeNameFromId } from '../../core/activity/activity-event';
import type { ActivityEntry } from '../../core/model/activity-entry';
import { backupNameOf, isCertainLoss } from '../../core/model/losses/data-loss';
import { render, type Translate } from '../../core/model/text';

export interface PublicDataLoss {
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

export function toPublicDataLoss(
  { nodes, at, what, severity, loss, lostData }: ActivityEntry,
  translate?: Translate,
): PublicDataLoss {
  const writes = lostData && 'writes' in lostData ? lostData.writes : undefined;
  return {
    node: nodeNameFromId(nodes[0] ?? ''),
    at: new Date(at).toISOString(),
    what: render(what, translate),
    certain: lostData ? isCertainLoss(lostData) : severity === 'error',
    count: writes?.least === writes?.most ? writes?.least : undefined,
    backup: lostData && backupNameOf(lostData),
    dismissed: loss === 'seen',
  };
}
