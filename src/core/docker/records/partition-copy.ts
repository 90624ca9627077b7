/**
 * A prune deletes the volumes that record a partition, so the first nodes keep a copy in their own volumes. It is the second
 * line of their completion mark: every process looks at that file anyway, and its size tells whether there is a copy.
 */

import { COMPLETION_MARKER_CONTENT, COMPLETION_MARKER_FILE, DATA_DIR } from '../../model/config/node-paths';
import { parseJson } from '../../model/util/json';
import type { Engine } from '../engine';
import { ignoreNotFound } from '../engine-errors';
import { readRegularFile, writeContainerFiles } from '../files/files';

/** There are two copies, because one node may be removed with its volume. */
const COPY_COUNT = 2;

export interface IndexedContainer {
  readonly id: string;
  /** The index of its node. */
  readonly index: number;
}

const containersWithCopy = (containers: readonly IndexedContainer[]): IndexedContainer[] =>
  containers.toSorted((a, b) => a.index - b.index).slice(0, COPY_COUNT);

/** The containers need not be running. @param value undefined removes the copy @throws Failure */
export async function writePartitionRecordToNodes(
  engine: Engine,
  containers: readonly IndexedContainer[],
  value: object | undefined,
): Promise<void> {
  const content = COMPLETION_MARKER_CONTENT + (value ? `${JSON.stringify(value)}\n` : '');
  const marker = { path: COMPLETION_MARKER_FILE, content, mode: 0o644, uid: 0, gid: 0 };
  await Promise.all(
    containersWithCopy(containers).map(({ id }) =>
      writeContainerFiles(engine, id, DATA_DIR, [marker]).catch(ignoreNotFound),
    ),
  );
}

/** @returns the parsed copy, which still has to be validated; undefined if there is none @throws Failure */
export async function readPartitionRecordFromNodes(
  engine: Engine,
  containers: readonly IndexedContainer[],
): Promise<unknown> {
  for (const { id } of containersWithCopy(containers)) {
    const marker = await readRegularFile(engine, id, `${DATA_DIR}/${COMPLETION_MARKER_FILE}`);
    if (marker) return parseJson(marker.content.toString().slice(COMPLETION_MARKER_CONTENT.length));
  }
  return undefined;
}
