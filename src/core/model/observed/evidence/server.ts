import type { ClientEvidence, ErrorCounts, ObservedSettings } from '../evidence';
import type { AccessEvidence } from './access';

/** The facts about any server, whatever its role and wherever it runs. */
export interface ServerEvidence extends AccessEvidence {
  /** As the server reports them or, if it cannot be asked, as far as its command and file set them. */
  readonly settings?: ObservedSettings | undefined;
  /** By how much `errors` have grown since the previous evidence. */
  readonly newErrors?: ErrorCounts | undefined;
  readonly client?: ClientEvidence | undefined;
}
