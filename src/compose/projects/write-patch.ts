import { readFile, writeFile } from 'node:fs/promises';
import { causedBy, Failure } from '../../core/model/failure';
import type { Patch, PatchedFile } from '../../core/model/observed/next-start';
import { text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import { decode, encode, encodingOf } from './encoding';

/**
 * Changes all files of a patch, or none. They are written in place: a container that has mounted one would not see a
 * new file, and owners and links stay as they are.
 * @throws Failure
 */
export async function writePatch({ files, review }: Pick<Patch, 'files' | 'review'>): Promise<void> {
  // Fails if a file that is not patched, such as .env, has changed: the patch was made and checked with its old content.
  await Promise.all((review?.otherInputs ?? []).map(unchangedBytes));
  const originals = await Promise.all(
    files.map(async (file) => ({ file, bytes: await unchangedBytes(file) })),
  );
  for (const [i, { file, bytes }] of originals.entries()) {
    try {
      await writeFile(file.path, encode(file.after, encodingOf(bytes)));
    } catch (error) {
      const restored = originals.slice(0, i + 1).map(async (one) => {
        if (!(await readFile(one.file.path)).equals(one.bytes)) await writeFile(one.file.path, one.bytes);
      });
      const broken = (await Promise.allSettled(restored)).flatMap(({ status }, n) =>
        status === 'rejected' ? (files[n]?.path ?? []) : [],
      );
      throw new Failure(text('{0} could not be written', file.path), {
        ...causedBy(error),
        next:
          broken.length > 0
            ? text('Check these files, which could not be restored: {0}', broken.join(', '))
            : text('No file was changed.'),
      });
    }
  }
}

/** @throws Failure if the patch no longer fits the files */
export async function assertUnchanged({ files, review }: Pick<Patch, 'files' | 'review'>): Promise<void> {
  await Promise.all([...(review?.otherInputs ?? []), ...files].map(unchangedBytes));
}

async function unchangedBytes({ path, before }: Pick<PatchedFile, 'path' | 'before'>): Promise<Buffer> {
  const bytes = await readFile(path).catch((error: unknown) => {
    throw new Failure(text('{0} is missing or cannot be read', path), causedBy(error));
  });
  if (decode(bytes) !== before)
    throw new Failure(text('{0} has changed since the patch was made, so no file was changed', path), {
      next: text('Use {0} again to see the current plan.', userAction('repair')),
    });
  return bytes;
}
