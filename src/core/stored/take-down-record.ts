import type { TakeDownRecord } from '../model/copies/take-down-record';
import { HELD } from '../model/observed/hold';
import { isRecord, isStrings } from '../model/util/json';

/** Anyone can write labels, and the value of a hold is sent to a server. */
export function isTakeDownRecord(value: unknown): value is TakeDownRecord {
  if (!isRecord(value) || !isStrings([value.topology, value.node])) return false;
  if (value.kind === 'hold')
    return (
      isStrings([value.setting, value.value, value.masterName ?? '']) &&
      Object.hasOwn(HELD, String(value.setting)) &&
      /^[\w-]+$/.test(String(value.value))
    );
  if (value.files !== undefined && !(Array.isArray(value.files) && value.files.every(isRecord))) return false;
  if (value.kind === 'consent') return typeof value.startedAt === 'string';
  const { position } = value;
  return (
    value.kind === 'stop' &&
    isRecord(position) &&
    isStrings([value.startedAt, position.replicationId]) &&
    typeof position.offset === 'number' &&
    [value.complete, value.lagging].every(isStrings)
  );
}
