/** The form in which the entries of the activity and of transcripts are stored. */

import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { isText } from '../model/text';
import { isRecord } from '../model/util/json';
import { activityEventIdOf, activityEventText, isActivityEventId } from './event-texts';

/**
 * Releases up to 1.8 wrote no number, and no ids. They still read this format, so they can share an engine. Raise it only
 * for a change that readers of this one must not read.
 */
const FORMAT_VERSION = 2;

/** The most that a label holds, characters. */
const MAX_LABEL_CHARACTERS = 250_000;

/** No list is larger when unpacked, bytes. */
const MAX_UNPACKED_BYTES = 64 * 1024 * 1024;

/** Adds the event id to a text. The wording stays beside the id, for a reader that does not know the id. */
function addEventId(_field: string, value: unknown): unknown {
  const id = isText(value) && activityEventIdOf(value);
  return id ? { ...value, id } : value;
}

/** Gives parsed event texts their current wording, in place, which is several times as fast as a reviver. */
function applyCurrentWording(value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  if (isRecord(value) && isActivityEventId(value.id) && isText(value)) {
    Object.assign(value, activityEventText(value.id, ...value.args));
    delete value.id;
  }
  for (const part of Object.values(value)) applyCurrentWording(part);
}

export const serializeVersionedRecords = (records: readonly object[]): string =>
  JSON.stringify(
    records.map((record) => ({ ...record, format: FORMAT_VERSION })),
    addEventId,
  );

/** The records still have to be checked. One of a later format is undefined. @throws SyntaxError */
export function parseVersionedRecords(json: string): unknown[] | undefined {
  const records: unknown = JSON.parse(json);
  if (!Array.isArray(records)) return undefined;
  applyCurrentWording(records);
  return records.map((record) => {
    if (!isRecord(record)) return undefined;
    const { format = FORMAT_VERSION, ...fields } = record;
    return format === FORMAT_VERSION ? fields : undefined;
  });
}

/** The value for a label. Undefined if it would be too large. */
export function packRecordsForLabel(records: readonly object[]): string | undefined {
  const json = serializeVersionedRecords(records);
  const packed = deflateRawSync(json).toString('base64');
  return packed.length <= MAX_LABEL_CHARACTERS && Buffer.byteLength(json) <= MAX_UNPACKED_BYTES
    ? packed
    : undefined;
}

/** Anyone can write labels, so an invalid one yields undefined, never an error. So does one of a later format. */
export function unpackRecordsFromLabel<T>(
  packed: string,
  isValid: (value: unknown) => value is T,
): T[] | undefined {
  try {
    const json = inflateRawSync(Buffer.from(packed, 'base64'), { maxOutputLength: MAX_UNPACKED_BYTES });
    const records = parseVersionedRecords(json.toString());
    return records?.every(isValid) ? records : undefined;
  } catch {
    // Not written by this version.
    return undefined;
  }
}
