import type { WriteFileOptions } from 'node:fs';
import { chmod, type FileHandle, mkdir, open, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errorMessage, Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import type { ExportedFile } from '../../topologies/export/blueprint';

const writeFailure = (path: string, error: unknown): Failure =>
  new Failure(text('{0} could not be written', path), { why: errorMessage(error) });

/** Creates the folder of a file if necessary, and then the file. @throws Failure */
async function createFile<T>(file: string, create: () => Promise<T>): Promise<T> {
  try {
    await mkdir(dirname(file), { recursive: true });
    return await create();
  } catch (error) {
    throw writeFailure(file, error);
  }
}

/** Writes a file, and creates its folder if necessary. @throws Failure */
export const writeTextFile = (file: string, content: string, options?: WriteFileOptions): Promise<void> =>
  createFile(file, () => writeFile(file, content, options));

/** Opens a new or emptied file, and creates its folder if necessary. @throws Failure */
export const openForWriting = (file: string): Promise<FileHandle> => createFile(file, () => open(file, 'w'));

/** Writes all files into a new folder, or none. @throws Failure, also if the folder exists */
export async function writeFilesToNewFolder(folder: string, files: readonly ExportedFile[]): Promise<void> {
  const firstCreatedFolder = await mkdir(folder, { recursive: true }).catch((error: unknown) => {
    throw writeFailure(folder, error);
  });
  if (firstCreatedFolder === undefined) throw writeFailure(folder, 'it already exists');
  try {
    for (const { path, content, mode } of files) {
      await writeTextFile(join(folder, path), content, { mode });
      // A strict umask would keep the servers, which run as another user, from reading their files.
      await chmod(join(folder, path), mode);
    }
  } catch (error) {
    await rm(folder, { recursive: true });
    throw error instanceof Failure ? error : writeFailure(folder, error);
  }
}
