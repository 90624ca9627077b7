/** The form in which the entries of the activity and of transcripts are stored. */

import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { isText } from '../model/text';
import { isRecord } from '../model/util/json';
import { eventWords, idOfWords, isEventId } from './event-texts';

/**
 * Releases up to 1.8 wrote no number, and no ids. They still read this format, so they can share an engine. Raise it only
 * for a change that readers of this one must not read.
 */
const FORMAT = 2;

/** The most that a label holds, characters. */
const MAX_CHARACTERS = 250_000;

/** No list is larger when unpacked, bytes. */
const MAX_BYTES = 64 * 1024 * 1024;

/** The words stay beside the id, for a reader that does not know it. */
function withId(_field: string, value: unknown): unknown {
  const id = isText(value) && idOfWords(value);
  return id ? { ...value, id } : value;
}

/** Changes what was parsed in place, which is several times as fast as a reviver. */
function putInTodaysWords(value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  if (isRecord(value) && isEventId(value.id) && isText(value)) {
    Object.assign(value, eventWords(value.id, ...value.args));
    delete value.id;
  }
  for (const part of Object.values(value)) putInTodaysWords(part);
}

export const writeRecords = (records: readonly object[]): string =>
  JSON.stringify(
    records.map((record) => ({ ...record, format: FORMAT })),
    withId,
  );

/** The records still have to be checked. One of a later format is undefined. @throws SyntaxError */
export function readRecords(json: string): unknown[] | undefined {
  const records: unknown = JSON.parse(json);
  if (!Array.isArray(records)) return undefined;
  putInTodaysWords(records);
  return records.map((record) => {
    if (!isRecord(record)) return undefined;
    const { format = FORMAT, ...fields } = record;
    return format === FORMAT ? fields : undefined;
  });
}

/** The value for a label. Undefined if it would be too large. */
export function packRecords(records: readonly object[]): string | undefined {
  const json = writeRecords(records);
  const packed = deflateRawSync(json).toString('base64');
  return packed.length <= MAX_CHARACTERS && Buffer.byteLength(json) <= MAX_BYTES ? packed : undefined;
}

/** Anyone can write labels, so an invalid one yields undefined, never an error. So does one of a later format. */
export function unpackRecords<T>(packed: string, isValid: (value: unknown) => value is T): T[] | undefined {
  try {
    const json = inflateRawSync(Buffer.from(packed, 'base64'), { maxOutputLength: MAX_BYTES });
    const records = readRecords(json.toString());
    return records?.every(isValid) ? records : undefined;
  } catch {
    // Not written by this version.
    return undefined;
  }
}
