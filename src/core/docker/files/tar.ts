import type { ParsedTarEntryWithData, TarHeader } from 'modern-tar';
import type { TarFile, TarFolder } from '../../model/util/tar-file';

export interface UnpackedFile extends TarFile {
  readonly content: Buffer;
}

/** The library is loaded on demand: activation and the commands that only list do not need it. */
const loadTar = (): Promise<typeof import('modern-tar')> => import('modern-tar');

/** Packs small files into an archive, after the folders. */
export async function packTarFiles(
  files: readonly TarFile[],
  folders: readonly TarFolder[] = [],
): Promise<Buffer> {
  const entries = [
    ...folders.map((folder) => ({ header: headerOf(folder, 'directory', 0) })),
    ...files.map((file) => ({
      header: headerOf(file, 'file', Buffer.byteLength(file.content)),
      body: file.content,
    })),
  ];
  return Buffer.from(await (await loadTar()).packTar(entries));
}

function headerOf({ path, mode, uid, gid }: TarFolder, type: 'file' | 'directory', size: number): TarHeader {
  return { name: type === 'directory' ? path.replace(/\/*$/, '/') : path, type, size, mode, uid, gid };
}

/** Only the beginning of the archive may have been read. The data of the last entry is then cut short. */
const entriesIn = async (archive: Buffer): Promise<ParsedTarEntryWithData[]> =>
  (await loadTar()).unpackTar(archive);

/** The regular files in an archive, without links and folders. @throws Error if the archive is truncated */
export async function unpackTarFiles(archive: Buffer): Promise<UnpackedFile[]> {
  const entries = await entriesIn(archive);
  // The library's strict mode would also demand the marker at the end, which an archive may lack.
  if (archive.length % 512 !== 0 || entries.some(({ header, data = [] }) => data.length < header.size))
    throw new Error('the archive is truncated');
  return entries.flatMap(({ header: { type, name, mode = 0, uid = 0, gid = 0 }, data = [] }) =>
    type === 'file' ? { path: name, content: Buffer.from(data), mode, uid, gid } : [],
  );
}

/** The content of the first regular file in an archive of which only the beginning was read. */
export async function unpackFirstFileBeginning(archive: Buffer): Promise<Buffer | undefined> {
  const file = (await entriesIn(archive)).find(({ header }) => header.type === 'file');
  return file && Buffer.from(file.data ?? []);
}

/** The header of an archive's first entry. @throws Error if the archive ends before that */
export async function unpackFirstTarHeader(archive: Buffer): Promise<TarHeader> {
  const [first] = await entriesIn(archive);
  if (!first) throw new Error('the archive is truncated');
  return first.header;
}
