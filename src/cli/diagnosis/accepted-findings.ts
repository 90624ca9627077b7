import { stripComments } from 'jsonc-parser';
import { Failure } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import { assertSupportedEncoding, decodeText } from '../../core/model/util/decode-text';
import { readSmallFile } from '../../topologies/topology-file/load-topology-file';
import { MAX_JSON_FILE_BYTES, parseJsonWithComments } from '../../topologies/topology-file/topology-file';

const EXAMPLE_ACCEPT_LIST = '["KEYS session:*", "FLUSHDB"]';

const isAcceptedFindingEntry = (value: unknown): value is string =>
  typeof value === 'string' && /^\s*[a-z_][\w.-]*(?:\s|$)/i.test(value);

const invalidListFailure = (source: string, next: Text): Failure =>
  new Failure(text('{0} is not a list of accepted findings', source), { next });

const ENTRY_FORMAT_HINT = text(
  'List each finding by the name that it has in the report, for example {0}.',
  EXAMPLE_ACCEPT_LIST,
);

/** Reads a JSON list, which may have comments and trailing commas. @throws Failure with line and column */
export function parseAcceptedFindings(content: string, file: string): string[] {
  const { root, syntaxError: problem, withPosition } = parseJsonWithComments(content, file);
  if (problem) throw invalidListFailure(file, text('{0} {1}', problem, ENTRY_FORMAT_HINT));
  if (!root) return [];
  const items = root.children ?? [];
  const invalidNode =
    root.type === 'array' ? items.find(({ value }) => !isAcceptedFindingEntry(value)) : root;
  if (invalidNode) throw invalidListFailure(file, withPosition(invalidNode.offset, ENTRY_FORMAT_HINT));
  return items.map(({ value }) => String(value).trim());
}

/** @param source a file, or the list itself @throws Failure */
export async function loadAcceptedFindings(
  source: string | readonly string[] = [],
): Promise<readonly string[]> {
  if (typeof source !== 'string') {
    if (!Array.isArray(source) || !source.every(isAcceptedFindingEntry))
      throw invalidListFailure('“accept”', ENTRY_FORMAT_HINT);
    return source;
  }
  const bytes = await readSmallFile(source);
  if (bytes.length > MAX_JSON_FILE_BYTES)
    throw invalidListFailure(source, text('The file is larger than 1 MB. Check that it is the right one.'));
  const content = decodeText(bytes);
  assertSupportedEncoding(stripComments(content), source);
  return parseAcceptedFindings(content, source);
}
