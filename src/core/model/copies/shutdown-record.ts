/**
 * The facts that have to outlast the process that takes a server down. core/docker/records/shutdown-records.ts stores
 * them.
 */

import type { PromotionBlock } from '../observed/promotion-block';
import type { StreamPosition } from './copy';
import type { StopFingerprint } from './stop-record';

/** A master that we have stopped while some copy of its data was incomplete, or that would start as a replica. */
export interface StoppedMasterRecord extends StopFingerprint {
  readonly kind: 'stop';
  readonly topology: string;
  readonly node: string;
  readonly position: StreamPosition;
  /** The replicas that had all its writes, and those that may lack some. */
  readonly complete: readonly string[];
  readonly lagging: readonly string[];
  /** Its replicas do not know that it was migrating slots, so even all its writes are not enough to replace it. */
  readonly hasOpenSlots: boolean;
  /** Its own files lack writes. */
  readonly isUnsaved: boolean;
}

/** The user has agreed to lose the writes that only a stopped node has. It holds until that node runs or its files change. */
export interface DataLossConsentRecord
  extends StopFingerprint,
    Pick<StoppedMasterRecord, 'topology' | 'node'> {
  readonly kind: 'consent';
  /** The container's id, by which a discovered node is found if the node's id has changed. Not recorded by 1.7.0. */
  readonly container?: string;
}

export type NodeShutdownRecord = PromotionBlock | StoppedMasterRecord | DataLossConsentRecord;

export const promotionBlocksIn = (records: readonly NodeShutdownRecord[]): PromotionBlock[] =>
  records.filter((record) => record.kind === 'hold');

export const stoppedMasterRecordsIn = (records: readonly NodeShutdownRecord[]): StoppedMasterRecord[] =>
  records.filter((record) => record.kind === 'stop');

/** The command that gives the setting of a promotion block a value. */
export const promotionBlockCommand = ({ setting, masterName }: PromotionBlock, value: string): string[] =>
  masterName === undefined
    ? ['CONFIG', 'SET', setting, value]
    : ['SENTINEL', 'SET', masterName, setting, value];
