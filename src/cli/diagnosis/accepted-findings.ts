import { stripComments } from 'jsonc-parser';
import { Failure } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import { checkEncoding, decodeText } from '../../core/model/util/decode-text';
import { readSmallFile } from '../../topologies/topology-file/load-topology-file';
import { LARGEST_FILE_BYTES, parseJson } from '../../topologies/topology-file/topology-file';

const EXAMPLE = '["KEYS session:*", "FLUSHDB"]';

const isEntry = (value: unknown): value is string =>
  typeof value === 'string' && /^\s*[a-z_][\w.-]*(?:\s|$)/i.test(value);

const invalid = (source: string, next: Text): Failure =>
  new Failure(text('{0} is not a list of accepted findings', source), { next });

const ENTRIES = text('List each finding by the name that it has in the report, for example {0}.', EXAMPLE);

/** Reads a JSON list, which may have comments and trailing commas. @throws Failure with line and column */
export function parseAccepted(content: string, file: string): string[] {
  const { root, problem, at } = parseJson(content, file);
  if (problem) throw invalid(file, text('{0} {1}', problem, ENTRIES));
  if (!root) return [];
  const items = root.children ?? [];
  const wrong = root.type === 'array' ? items.find(({ value }) => !isEntry(value)) : root;
  if (wrong) throw invalid(file, at(wrong.offset, ENTRIES));
  return items.map(({ value }) => String(value).trim());
}

/** @param given a file, or the list itself @throws Failure */
export async function acceptedFindings(given: string | readonly string[] = []): Promise<readonly string[]> {
  if (typeof given !== 'string') {
    if (!Array.isArray(given) || !given.every(isEntry)) throw invalid('“accept”', ENTRIES);
    return given;
  }
  const bytes = await readSmallFile(given);
  if (bytes.length > LARGEST_FILE_BYTES)
    throw invalid(given, text('The file is larger than 1 MB. Check that it is the right one.'));
  const content = decodeText(bytes);
  checkEncoding(stripComments(content), given);
  return parseAccepted(content, given);
}
