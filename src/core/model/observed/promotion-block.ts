/** The settings with which a promotion is blocked, and their values meanwhile. */
export const PROMOTION_BLOCK_VALUES = {
  'replica-priority': '0',
  'cluster-replica-no-failover': 'yes',
  /** Two minutes, and a value that nobody chooses. A restart that takes longer leads to a failover after all. */
  'down-after-milliseconds': '120001',
} as const;

export type PromotionBlockSetting = keyof typeof PROMOTION_BLOCK_VALUES;

/** A setting that we have changed so that no failover loses data. Nodes are given by id. */
export interface PromotionBlock {
  readonly kind: 'hold';
  readonly topology: string;
  readonly node: string;
  readonly setting: PromotionBlockSetting;
  /** The value to restore. */
  readonly value: string;
  /** For a sentinel: the name of the master that the setting is about. */
  readonly masterName?: string | undefined;
}
