import { DRILL_SETTINGS, STORED_FAULTS } from '../model/observed/drill-report';
import { DRILL_KEY, type DrillRecord } from '../model/observed/interrupted-drill';
import { type Guard, isString, listOf, matching, objectWith, oneOf, optional } from '../model/util/guards';
import { isRecord, parseJson } from '../model/util/json';

const isRestorable: Guard = (settings) =>
  isRecord(settings) &&
  Object.entries(settings).every(([name, value]) => DRILL_SETTINGS.includes(name) && isString(value));

const isDrillRecord = objectWith<DrillRecord>({
  node: isString,
  container: isString,
  neighbors: optional(listOf(isString)),
  fault: oneOf(STORED_FAULTS),
  persistence: optional(oneOf(['none', 'aof', 'rdb'])),
  settings: optional(isRestorable),
  networks: listOf(objectWith({ name: isString })),
  keys: listOf((key) => isString(key) && key.includes(DRILL_KEY)),
});

const isMemory = objectWith({ limit: matching(/^\d+$/), policy: matching(/^[\w-]+$/) });

const isSaving = objectWith({ points: matching(/^[\d ]*$/), processes: Number.isSafeInteger });

const canBeUndone = ({ fault, memory, saving }: DrillRecord): boolean =>
  (fault !== 'full' || isMemory(memory)) && (fault !== 'cannotSave' || isSaving(saving));

/** Parses a record. Anyone can write labels, so incomplete or malformed records give undefined rather than an error. */
export function readDrillRecord(json: string | undefined): DrillRecord | undefined {
  const value = parseJson(json);
  return isDrillRecord(value) && canBeUndone(value) ? value : undefined;
}
