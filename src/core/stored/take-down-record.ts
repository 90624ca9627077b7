import type { TakeDownRecord } from '../model/copies/take-down-record';
import { FAILOVER_HOLD_VALUES } from '../model/observed/hold';
import { isRecord, isStringArray } from '../model/util/json';

/** Anyone can write labels, and the value of a hold is sent to a server. */
export function isTakeDownRecord(value: unknown): value is TakeDownRecord {
  if (!isRecord(value) || !isStringArray([value.topology, value.node])) return false;
  if (value.kind === 'hold')
    return (
      isStringArray([value.setting, value.value, value.masterName ?? '']) &&
      Object.hasOwn(FAILOVER_HOLD_VALUES, String(value.setting)) &&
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
