import { readFile, writeFile } from 'node:fs/promises';
import { causeOptionsOf, Failure } from '../../core/model/failure';
import type { ComposePatch, PatchedFile } from '../../core/model/observed/next-start';
import { text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { decodeFile, detectFileEncoding, encodeFile } from './encoding';

/**
 * Changes all files of a patch, or none. They are written in place: a container that has mounted one would not see a
 * new file, and owners and links stay as they are.
 * @throws Failure
 */
export async function writeComposePatch({
  patchedFiles: files,
  review,
}: Pick<ComposePatch, 'patchedFiles' | 'review'>): Promise<void> {
  // Fails if a file that is not patched, such as .env, has changed: the patch was made and checked with its old content.
  await Promise.all((review?.otherInputFiles ?? []).map(readUnchangedFile));
  const originals = await Promise.all(
    files.map(async (file) => ({ file, bytes: await readUnchangedFile(file) })),
  );
  for (const [index, { file, bytes }] of originals.entries()) {
    try {
      await writeFile(file.path, encodeFile(file.after, detectFileEncoding(bytes)));
    } catch (error) {
      const restores = originals.slice(0, index + 1).map(async (original) => {
        if (!(await readFile(original.file.path)).equals(original.bytes))
          await writeFile(original.file.path, original.bytes);
      });
      const unrestoredPaths = (await Promise.allSettled(restores)).flatMap(({ status }, fileIndex) =>
        status === 'rejected' ? (files[fileIndex]?.path ?? []) : [],
      );
      throw new Failure(text('{0} could not be written', file.path), {
        ...causeOptionsOf(error),
        next:
          unrestoredPaths.length > 0
            ? text('Check these files, which could not be restored: {0}', unrestoredPaths.join(', '))
            : text('No file was changed.'),
      });
    }
  }
}

/** @throws Failure if the patch no longer fits the files */
export async function assertPatchInputsUnchanged({
  patchedFiles: files,
  review,
}: Pick<ComposePatch, 'patchedFiles' | 'review'>): Promise<void> {
  await Promise.all([...(review?.otherInputFiles ?? []), ...files].map(readUnchangedFile));
}

async function readUnchangedFile({ path, before }: Pick<PatchedFile, 'path' | 'before'>): Promise<Buffer> {
  const bytes = await readFile(path).catch((error: unknown) => {
    throw new Failure(text('{0} is missing or cannot be read', path), causeOptionsOf(error));
  });
  if (decodeFile(bytes) !== before)
    throw new Failure(text('{0} has changed since the patch was made, so no file was changed', path), {
      next: text('Use {0} again to see the current plan.', userActionTitle('repair')),
    });
  return bytes;
}
