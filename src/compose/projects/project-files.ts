import {
  accessSync,
  constants,
  opendirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { basename, isAbsolute, relative, resolve, sep } from 'node:path';
import type { Engine } from '../../core/docker/engine';
import { readFileIfUnchangedFromImage, readRegularFile } from '../../core/docker/files/files';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { getOrCreate } from '../../core/model/util/collections';
import { isRecord } from '../../core/model/util/json';
import { MAX_FILE_BYTES } from '../read/limits';
import type { ComposeProjectLabels, EditableComposeFileSystem, PathKind } from '../read/model';
import { decodeFile, detectFileEncoding, encodeFile, type FileEncoding } from './encoding';
import { listFilesBelow } from './files-below';

/** Files of images, cached because they can no longer be read once a repair has changed a container's copy. */
const imageFileCache = new Map<string, string>();

/** The ids of the users that run the server in the official images, and in Bitnami's. */
const IMAGE_USER_IDS = [999, 1001];

const isInsideFolder = (file: string, folder: string): boolean => {
  const path = relative(folder, file);
  return path.split(sep)[0] !== '..' && !isAbsolute(path);
};

/** The files of some Compose projects. Each is read once, so that all checks see the same. */
export class ProjectFiles implements EditableComposeFileSystem {
  readonly shellVariables = process.env;
  readonly #contents = new Map<string, string | undefined>();
  readonly #encodings = new Map<string, FileEncoding>();
  readonly #readProblems = new Map<string, 'tooLarge' | 'unreadable'>();
  /** Files in containers that were asked for, but not fetched yet. */
  readonly #pendingContainerFiles = new Set<string>();

  readonly #kinds = new Map<string, PathKind | undefined>();
  #allFiles: readonly string[] | undefined;

  /** @param readUnsaved the text of a file that an editor has open */
  constructor(
    readonly projects: readonly Pick<ComposeProjectLabels, 'folder'>[],
    readonly log: Log,
    private readonly readUnsaved: (file: string) => string | undefined = () => undefined,
  ) {}

  /** The files of this machine that were looked for, also in vain. */
  get requestedFiles(): string[] {
    return [...new Set([...this.#contents.keys(), ...this.#kinds.keys()])].filter(
      (file) => !file.startsWith('container:'),
    );
  }

  readonly relative = (folder: string, path: string): string => relative(folder, path).split(sep).join('/');

  readonly pathKindOf = (path: string): PathKind | undefined =>
    getOrCreate(this.#kinds, path, () =>
      this.#tryFileOperation(path, () => {
        const status = statSync(path, { throwIfNoEntry: false });
        if (!status?.isDirectory()) return status ? 'file' : 'absent';
        const folder = opendirSync(path);
        const first = folder.readSync();
        const second = folder.readSync();
        folder.closeSync();
        return second ? 'folder' : first ? 'folderOfOne' : 'emptyFolder';
      }),
    );

  readonly listFolder = (folder: string): string[] =>
    this.#tryFileOperation(folder, () => readdirSync(folder)) ?? [];

  readonly isWritableByImageUser = (path: string): boolean =>
    this.#tryFileOperation(path, () => {
      const { mode, uid } = statSync(path);
      return (mode & 0o002) !== 0 || IMAGE_USER_IDS.includes(uid);
    }) ?? false;

  readonly isExecutable = (file: string): boolean | undefined =>
    process.platform === 'win32'
      ? undefined
      : this.#tryFileOperation(file, () => (statSync(file).mode & 0o111) !== 0);

  readonly filesNamed = (name: string): string[] => {
    this.#allFiles ??= this.projects.flatMap(
      ({ folder }) => listFilesBelow(folder, this.log, { depth: 4, entries: 2000 }).files,
    );
    return this.#allFiles.filter((file) => basename(file) === name);
  };

  readonly resolve = (folder: string, path: string): string =>
    resolve(folder, path.replace(/^~(?=$|[\\/])/, homedir));

  readonly read = (file: string): string | undefined => {
    if (!file.startsWith('container:'))
      return getOrCreate(this.#contents, file, () => this.#readLocalFile(file));
    if (!this.#contents.has(file)) this.#pendingContainerFiles.add(file);
    return this.#contents.get(file);
  };

  readonly fileProblemOf = (file: string): 'tooLarge' | 'unreadable' | 'utf16' | undefined => {
    this.read(file);
    return this.#encodings.get(file)?.startsWith('utf16') ? 'utf16' : this.#readProblems.get(file);
  };

  readonly invalidUtf8At = (file: string): number | undefined => {
    const content = this.read(file);
    if (content === undefined || this.#encodings.get(file) !== 'latin1') return undefined;
    const [validPrefix = ''] = encodeFile(content, 'latin1').toString('utf8').split('\uFFFD', 1);
    return Buffer.byteLength(validPrefix);
  };

  /** Some content in the encoding of a file that has been read. */
  encode(file: string, content: string): Buffer {
    return encodeFile(content, this.#encodings.get(file) ?? 'utf8');
  }

  /** Labels are not trusted, so only what is in a project's folder is written, and no link is followed out of it. */
  readonly mayWrite = (file: string): boolean =>
    this.#tryFileOperation(file, () => {
      accessSync(file, constants.W_OK);
      // For root, the check above passes even after `chmod a-w`. Such a file is still meant to be left alone.
      const isProtected = (statSync(file).mode & 0o222) === 0;
      return (
        !isProtected &&
        this.projects.some(({ folder }) => isInsideFolder(realpathSync(file), realpathSync(folder)))
      );
    }) ?? false;

  readonly modifiedAt = (file: string): number =>
    this.#tryFileOperation(file, () => statSync(file).mtimeMs) ?? 0;

  readonly displayNameOf = (file: string): string => {
    const folder = this.projects[0]?.folder;
    if (folder === undefined || file.startsWith('container:')) return file.replace(/^container:\w+:/, '');
    // The output of Compose is read as a file named "docker compose config", which is no path.
    return isAbsolute(file) ? relative(folder, file).split(sep).join('/') : file;
  };

  /** Whether one of the files that were read on this machine has been saved with other content since. */
  hasAnyFileChanged(): boolean {
    const freshFiles = new ProjectFiles(this.projects, this.log, this.readUnsaved);
    return [...this.#contents].some(
      ([file, content]) => !file.startsWith('container:') && freshFiles.read(file) !== content,
    );
  }

  /** Fetches the files of containers that were asked for. @returns whether there were any */
  async fetchContainerFiles(engine: Engine): Promise<boolean> {
    const pendingFiles = [...this.#pendingContainerFiles];
    this.#pendingContainerFiles.clear();
    const fetches = pendingFiles.map(async (file) => {
      const [, inImage, id = '', path = ''] = /^container:(image_)?(\w+):(.*)$/s.exec(file) ?? [];
      const content =
        imageFileCache.get(file) ??
        (
          await (inImage ? readFileIfUnchangedFromImage : readRegularFile)(engine, id, path)
        )?.content.toString('utf8');
      if (inImage && content !== undefined) imageFileCache.set(file, content);
      this.#contents.set(file, content);
    });
    await Promise.all(fetches);
    return pendingFiles.length > 0;
  }

  #readLocalFile(file: string): string | undefined {
    const unsavedText = this.readUnsaved(file);
    if (unsavedText !== undefined && unsavedText.length <= MAX_FILE_BYTES) return unsavedText;
    try {
      const status = statSync(file);
      // A Python environment is often a folder named `.env`.
      if (status.isDirectory()) return undefined;
      if (!status.isFile() || status.size > MAX_FILE_BYTES) {
        if (!status.isCharacterDevice())
          this.#readProblems.set(file, status.isFile() ? 'tooLarge' : 'unreadable');
        return undefined;
      }
      const bytes = readFileSync(file);
      this.#encodings.set(file, detectFileEncoding(bytes));
      return decodeFile(bytes);
    } catch (error) {
      const isMissing = isRecord(error) && (error.code === 'ENOENT' || error.code === 'ENOTDIR');
      if (!isMissing) this.#readProblems.set(file, 'unreadable');
      this.log.debug(`${file}: ${errorMessage(error)}`);
      return undefined;
    }
  }

  /** Runs a file operation. A failure is logged and gives undefined; the caller then reports the file as unreadable. */
  #tryFileOperation<T>(file: string, callback: () => T): T | undefined {
    try {
      return callback();
    } catch (error) {
      this.log.debug(`${file}: ${errorMessage(error)}`);
      return undefined;
    }
  }
}
