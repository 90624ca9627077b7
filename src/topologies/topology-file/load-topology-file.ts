import { createReadStream } from 'node:fs';
import { resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { stripComments } from 'jsonc-parser';
import { URI } from 'vscode-uri';
import { errorMessage, Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { assertSupportedEncoding, decodeText } from '../../core/model/util/decode-text';
import { hashFileUri } from './file-uri-hash';
import {
  assertJsonFileSize,
  type JsonFileFormat,
  MAX_JSON_FILE_BYTES,
  type ParsedTopologyFile,
  parseJsonFile,
  TOPOLOGY_FILE_FORMAT,
} from './topology-file';

export interface TopologyFile extends ParsedTopologyFile {
  /** Identifies the file in the labels of its topology. */
  readonly uriHash: string;
}

/** Reads a topology file from this machine's disk. @throws Failure */
export const loadTopologyFile = async (path: string): Promise<TopologyFile> => ({
  ...(await loadJsonFile(TOPOLOGY_FILE_FORMAT, path)),
  uriHash: hashFileUri(URI.file(resolve(path))),
});

/** Reads a file from this machine's disk. @throws Failure */
export async function loadJsonFile<Parsed extends object>(
  format: JsonFileFormat<Parsed>,
  path: string,
): Promise<Parsed> {
  const bytes = await readSmallFile(path);
  assertJsonFileSize(format, bytes.length, path);
  const content = decodeText(bytes);
  // Comments are often in the system's encoding, such as GBK, and do no harm.
  assertSupportedEncoding(stripComments(content), path);
  return parseJsonFile(format, content, resolve(path));
}

/** Reads at most one byte more than {@link MAX_JSON_FILE_BYTES}, however large the file is. @throws Failure */
export const readSmallFile = (path: string): Promise<Buffer> =>
  buffer(createReadStream(resolve(path), { end: MAX_JSON_FILE_BYTES })).catch((error: unknown) => {
    throw new Failure(text('{0} cannot be read', path), { why: errorMessage(error) });
  });
