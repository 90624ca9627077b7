import { errorMessage } from '../../core/model/failure';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { EvidenceGatheringContext } from './evidence-round';

type FailSafeReader = <T>(label: string, read: () => Promise<T>) => Promise<T | undefined>;

/** Returns a wrapper under which a failed query leaves out its own piece of evidence, and no other. */
export function createFailSafeReader(node: NodeSnapshot, round: EvidenceGatheringContext): FailSafeReader {
  return async (label, read) => {
    try {
      return await read();
    } catch (error) {
      round.log.debug(`evidence of ${node.name}, ${label}: ${errorMessage(error)}`);
      return undefined;
    }
  };
}
