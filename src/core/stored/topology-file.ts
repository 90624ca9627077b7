import type { Spec } from '../model/spec';

/**
 * The values that a file implied by leaving fields out when a topology was created from it. Up to 1.7, the quorum was 2
 * for any number of sentinels.
 */
export const legacyFileDefaults = (
  current: Spec,
  fileFields: Readonly<Record<string, unknown>>,
): { quorum?: number } =>
  current.shape === 'sentinel' && current.quorum === 2 && current.sentinels === fileFields.sentinels
    ? { quorum: 2 }
    : {};
