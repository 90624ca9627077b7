import { createHash, randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { URI } from 'vscode-uri';
import { SWARM } from '../docker/endpoint';
import { errorMessage, Failure } from '../domain/failure';
import { NEWEST_REDIS } from '../domain/official-images';
import type { Spec } from '../domain/spec';
import { text } from '../domain/text';
import { FILE_ENDING, readTopologyFile } from '../domain/topology-file';

/** The fields of a topology file. Omitted ones have the wizard's defaults. */
export type TopologyFields = Readonly<Record<string, unknown>>;

/** The clients of a cluster run on this machine, or in containers if its nodes may be on several machines. */
export const usualClients = (shape: unknown, engine = ''): TopologyFields =>
  shape === 'cluster' && !engine.startsWith(SWARM) ? { clients: 'host' } : {};

/**
 * Reads fields into a spec, with {@link usualClients} unless they say otherwise.
 * @param engine as asked for
 * @throws Failure that says which field is wrong and why
 */
export function specOf(fields: TopologyFields, defaultName: string, engine = ''): Spec {
  const { shape = 'replication', image = NEWEST_REDIS } = fields;
  const clients = usualClients(shape, engine);
  return readTopologyFile(JSON.stringify({ ...clients, ...fields, shape, image }), defaultName);
}

/** A name for a topology that nobody has to know. */
export const randomName = (prefix: string): string => `${prefix}-${randomBytes(4).toString('hex')}`;

/** A topology file, and the mark that identifies it in the labels of its topology. */
export interface TopologyFile {
  /** As they are written there. */
  readonly fields: TopologyFields;
  readonly spec: Spec;
  readonly mark: string;
}

export const isTopologyFile = (nameOrFile: string): boolean => nameOrFile.endsWith(FILE_ENDING);

/** @throws Failure */
export async function readFileOf(path: string): Promise<TopologyFile> {
  const bytes = await readFile(path).catch((error: unknown) => {
    throw new Failure(text('{0} cannot be read', path), { why: errorMessage(error) });
  });
  // Removes the byte order mark that some editors on Windows write.
  const content = new TextDecoder().decode(bytes);
  // The same as in the editor, so that each recognizes what the other created from the file. Node's file URLs differ in
  // some characters, and in the drives of Windows.
  const address = URI.file(resolve(path)).toString();
  const mark = createHash('sha256').update(address).digest('hex').slice(0, 16);
  const spec = readTopologyFile(content, path);
  return { fields: JSON.parse(content), spec, mark };
}
