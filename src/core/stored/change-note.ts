import { RESTORE_LOCKOUT_USER_PREFIX } from '../model/config/acl-rules';
import {
  type SettingsSavedBeforeRestart,
  TEMPORARY_SETTINGS,
  type TemporaryChange,
  type TemporaryChangeNote,
} from '../model/observed/change-note';
import {
  type Guard,
  guardForFields,
  isNumber,
  isString,
  listOf,
  objectWith,
  oneOf,
  optional,
  recordWithValues,
  stringMatching,
} from '../model/util/guards';
import { isRecord, parseJson } from '../model/util/json';

export type StoredChangeNote = Omit<TemporaryChangeNote, 'volume' | 'labels'>;

const CHANGE_KIND_GUARDS: readonly Guard[] = [
  objectWith({
    kind: oneOf(['setting']),
    name: oneOf(TEMPORARY_SETTINGS),
    ...guardForFields(stringMatching(/^[\w -]*$/), 'before', 'during'),
  }),
  objectWith({
    kind: oneOf(['lockout']),
    // Users whose names begin like this are deleted.
    loader: (name) => isString(name) && name.startsWith(RESTORE_LOCKOUT_USER_PREFIX),
    source: isString,
  }),
  objectWith({ kind: oneOf(['restart']), runId: optional(isString) }),
];

const hasNodeFields = objectWith({ node: isString, container: optional(isString), port: optional(isNumber) });

export const isTemporaryChange = (value: unknown): value is TemporaryChange =>
  hasNodeFields(value) && CHANGE_KIND_GUARDS.some((guard) => guard(value));

const isStoredChangeNote = objectWith<StoredChangeNote>({
  topology: isString,
  at: isNumber,
  creator: optional(isString),
  changes: listOf(isTemporaryChange),
});

/** Anyone can write labels, and their values are sent to servers, so an invalid one yields undefined. */
export function readChangeNote(json: string | undefined): StoredChangeNote | undefined {
  const value = parseJson(json);
  return isStoredChangeNote(value) ? value : undefined;
}

/** Release 2.0.0 stored a lockout as the record of a restore, with each node's `rdbcompression`. */
export function readLegacyClientLockoutRecord(json: string | undefined): StoredChangeNote | undefined {
  const record = parseJson(json);
  if (!isRecord(record) || !isRecord(record.lockout) || !Array.isArray(record.lockout.nodes))
    return undefined;
  const { topology, at, creator, source } = record;
  const { loader, nodes } = record.lockout;
  const changes = nodes
    .filter(isRecord)
    .flatMap(({ id: node, compression: before }) => [
      { kind: 'lockout', node, loader, source },
      ...(before === 'yes' ? [{ kind: 'setting', node, name: 'rdbcompression', before, during: 'no' }] : []),
    ]);
  const note = { topology, at, creator, changes };
  return isStoredChangeNote(note) ? note : undefined;
}

const isSavedSettings = objectWith<SettingsSavedBeforeRestart>({
  config: optional(recordWithValues(isString)),
  users: optional(recordWithValues(listOf(isString))),
  configured: optional(recordWithValues(isString)),
});

export function readSavedSettings(json: string | undefined): SettingsSavedBeforeRestart | undefined {
  const value = parseJson(json);
  return isSavedSettings(value) ? value : undefined;
}
