import type { MasterFacts, ReplicaFacts } from '../../src/core/model/snapshot';
import { formatLocalNumber, t } from '../l10n';

/** The first 8 of a replication id's 40 hex digits, which are enough to tell ids apart. */
export const shortReplicationId = (id: string): string => id.slice(0, 8);

/** The earlier history that a node's current one continues. */
export function describePreviousReplicationId({
  formerHistory: former,
}: MasterFacts | ReplicaFacts): string | undefined {
  return (
    former &&
    t('its id was {0} until offset {1}', shortReplicationId(former.id), formatLocalNumber(former.endOffset))
  );
}
