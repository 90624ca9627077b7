/**
 * A prune deletes the volumes that record a partition, so the first nodes keep a copy in their own volumes. It is the second
 * line of their completion mark: every process looks at that file anyway, and its size tells whether there is a copy.
 */

import { COMPLETE_MARK, COMPLETE_MARK_CONTENT, DATA_DIR } from '../../model/config/node-paths';
import { parseJson } from '../../model/util/json';
import type { Engine } from '../engine';
import { ignoreNotFound } from '../engine-errors';
import { putFiles, readPlainFile } from '../files/files';

/** One of them may be removed with its volume. */
const COPIES = 2;

export interface IndexedContainer {
  readonly id: string;
  /** The index of its node. */
  readonly index: number;
}

const keepersAmong = (containers: readonly IndexedContainer[]): IndexedContainer[] =>
  containers.toSorted((a, b) => a.index - b.index).slice(0, COPIES);

/** The containers need not be running. @param value undefined removes the copy @throws Failure */
export async function writePartitionCopy(
  engine: Engine,
  containers: readonly IndexedContainer[],
  value: object | undefined,
): Promise<void> {
  const content = COMPLETE_MARK_CONTENT + (value ? `${JSON.stringify(value)}\n` : '');
  const mark = { path: COMPLETE_MARK, content, mode: 0o644, uid: 0, gid: 0 };
  await Promise.all(
    keepersAmong(containers).map(({ id }) => putFiles(engine, id, DATA_DIR, [mark]).catch(ignoreNotFound)),
  );
}

/** @returns what still has to be validated; undefined if there is no copy @throws Failure */
export async function readPartitionCopy(
  engine: Engine,
  containers: readonly IndexedContainer[],
): Promise<unknown> {
  for (const { id } of keepersAmong(containers)) {
    const mark = await readPlainFile(engine, id, `${DATA_DIR}/${COMPLETE_MARK}`);
    if (mark) return parseJson(mark.content.toString().slice(COMPLETE_MARK_CONTENT.length));
  }
  return undefined;
}
