import type { NodeShutdownRecord } from '../model/copies/shutdown-record';
import { PROMOTION_BLOCK_VALUES } from '../model/observed/promotion-block';
import { isRecord, isStringArray } from '../model/util/json';

/** Anyone can write labels, and the value of a promotion block is sent to a server. */
export function isShutdownRecord(value: unknown): value is NodeShutdownRecord {
  if (!isRecord(value) || !isStringArray([value.topology, value.node])) return false;
  if (value.kind === 'hold')
    return (
      isStringArray([value.setting, value.value, value.masterName ?? '']) &&
      Object.hasOwn(PROMOTION_BLOCK_VALUES, String(value.setting)) &&
      /^[\w-]+$/.test(String(value.value))
    );
  if (value.files !== undefined && !(Array.isArray(value.files) && value.files.every(isRecord))) return false;
  if (value.kind === 'consent') return typeof value.startedAt === 'string';
  const { position } = value;
  return (
    value.kind === 'stop' &&
    isRecord(position) &&
    isStringArray([value.startedAt, position.replicationId]) &&
    typeof position.offset === 'number' &&
    [value.complete, value.lagging].every(isStringArray)
  );
}
