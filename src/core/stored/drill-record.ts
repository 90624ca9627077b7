import type { TemporaryChange } from '../model/observed/change-note';
import { DRILL_SETTINGS, type DrillSettings, STORED_FAULTS } from '../model/observed/drill-report';
import {
  DRILL_KEY_MARKER,
  type DrillRecord,
  NEVER_DUE_SAVE_POINTS,
  type StoredDrill,
} from '../model/observed/interrupted-drill';
import {
  type Guard,
  isString,
  listOf,
  objectWith,
  oneOf,
  optional,
  stringMatching,
} from '../model/util/guards';
import { isRecord, parseJson } from '../model/util/json';

/** Up to release 2.0.0, the record also had the node's previous settings. */
interface LegacyDrillRecord extends DrillRecord {
  readonly memory?: { readonly limit: string; readonly policy: string };
  readonly saving?: { readonly points: string; readonly processes: number };
  readonly settings?: DrillSettings;
}

const areRestorableSettings: Guard = (settings) =>
  isRecord(settings) &&
  Object.entries(settings).every(([name, value]) => DRILL_SETTINGS.includes(name) && isString(value));

const isDrillRecord = objectWith<LegacyDrillRecord>({
  node: isString,
  container: isString,
  neighbors: optional(listOf(isString)),
  fault: oneOf(STORED_FAULTS),
  persistence: optional(oneOf(['none', 'aof', 'rdb'])),
  networks: listOf(objectWith({ name: isString })),
  keys: listOf((key) => isString(key) && key.includes(DRILL_KEY_MARKER)),
  processLimit: optional(Number.isSafeInteger),
  memory: optional(objectWith({ limit: stringMatching(/^\d+$/), policy: stringMatching(/^[\w-]+$/) })),
  saving: optional(objectWith({ points: stringMatching(/^[\d ]*$/), processes: Number.isSafeInteger })),
  settings: optional(areRestorableSettings),
});

/** Parses a record. Anyone can write labels, so incomplete or malformed records give undefined rather than an error. */
export function readDrillRecord(json: string | undefined): StoredDrill | undefined {
  const value = parseJson(json);
  if (!isDrillRecord(value)) return undefined;
  const { memory, saving, settings, ...record } = value;
  const processLimit = record.processLimit ?? saving?.processes;
  if (record.fault === 'cannotSave' && processLimit === undefined) return undefined;
  const nodeFields = { node: record.node, container: record.container };
  const changes: TemporaryChange[] = [];
  if (memory)
    changes.push(
      {
        ...nodeFields,
        kind: 'setting',
        name: 'maxmemory-policy',
        before: memory.policy,
        during: 'noeviction',
      },
      { ...nodeFields, kind: 'setting', name: 'maxmemory', before: memory.limit, during: '1' },
    );
  if (saving)
    changes.push({
      ...nodeFields,
      kind: 'setting',
      name: 'save',
      before: saving.points,
      during: NEVER_DUE_SAVE_POINTS,
    });
  if (settings) changes.push({ ...nodeFields, kind: 'restart' });
  const unnoted = { changes, ...(settings && { saved: { config: settings } }) };
  return { ...record, processLimit, unnoted };
}
