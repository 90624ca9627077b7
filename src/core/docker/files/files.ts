import { posix } from 'node:path';
import type { TarHeader } from 'modern-tar';
import { errorMessage, Failure } from '../../model/failure';
import { shortContainerId } from '../../model/format';
import { type Text, text } from '../../model/text';
import type { TarFile, TarFolder } from '../../model/util/tar-file';
import { LABEL } from '../../stored/labels';
import { inspectContainer } from '../containers/containers';
import { runInTemporaryContainer } from '../containers/helper-container';
import { type Engine, requestEngine } from '../engine';
import { ignoreNotFound } from '../engine-errors';
import {
  packTarFiles,
  type UnpackedFile,
  unpackFirstFileBeginning,
  unpackFirstTarHeader,
  unpackTarFiles,
} from './tar';

/** Files read from containers are small; anything larger is not what we expected. Bytes. */
const MAX_FILE_BYTES = 64 * 1024 * 1024;

/** A path in a container, and what cancels reading it. */
export interface ContainerPath {
  readonly engine: Engine;
  readonly containerId: string;
  readonly path: string;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Writes files below an existing folder of a container, including in named volumes. The container need not be running.
 * @throws Failure, Cancelled.
 */
export async function writeContainerFiles(
  engine: Engine,
  containerId: string,
  directory: string,
  files: readonly TarFile[],
  options: { readonly folders?: readonly TarFolder[]; readonly signal?: AbortSignal } = {},
): Promise<void> {
  const archive = await packTarFiles(files, options.folders);
  const send = async (abortSignal: AbortSignal): Promise<void> => {
    const archiveOptions = { path: directory, abortSignal };
    await engine.docker.getContainer(containerId).putArchive(archive, archiveOptions);
  };
  await requestEngine(engine, fileWriteFailedText(directory, containerId), send, { signal: options.signal });
}

/**
 * A file's content, or undefined if the file or container does not exist. The container need not be running.
 * @throws Failure, also if the path is not a regular file; Cancelled.
 */
export async function readContainerFile(
  engine: Engine,
  containerId: string,
  path: string,
  signal?: AbortSignal,
): Promise<Buffer | undefined> {
  const entry = await readPath({ engine, containerId, path, signal });
  if (entry && !entry.file)
    throw new Failure(fileReadFailedText(path, containerId), { why: 'it is not a regular file' });
  return entry?.file?.content;
}

/**
 * A file with its owner and mode, or undefined if it does not exist or is not a regular file (such as a link).
 * @throws Failure, Cancelled.
 */
export async function readRegularFile(
  engine: Engine,
  containerId: string,
  path: string,
  signal?: AbortSignal,
): Promise<UnpackedFile | undefined> {
  return (await readPath({ engine, containerId, path, signal }))?.file;
}

/**
 * The tar header of the entry at a path, without following a link there; undefined if it does not exist.
 * @throws Failure, Cancelled
 */
export const readTarHeader = (source: ContainerPath): Promise<TarHeader | undefined> =>
  readArchive(source, BEGINNING_BYTES, unpackFirstTarHeader);

/** When a file was last written, in ms since 1970 but to the second; undefined if it does not exist. @throws Failure */
export const readFileModifiedTime = (
  engine: Engine,
  containerId: string,
  path: string,
): Promise<number | undefined> =>
  readTarHeader({ engine, containerId, path }).then((header) => header?.mtime?.setUTCMilliseconds(0));

/**
 * A file as the container's image has it; undefined if the container may have changed it. The engine lists changes only
 * under their real paths, so nothing is known about a file behind a link.
 * @throws Failure
 */
export async function readFileIfUnchangedFromImage(
  engine: Engine,
  containerId: string,
  path: string,
): Promise<UnpackedFile | undefined> {
  const changes: readonly { Path: string }[] | null = await requestEngine(
    engine,
    fileReadFailedText(path, containerId),
    () => engine.docker.getContainer(containerId).changes(),
  );
  if (changes?.some(({ Path }) => Path === path)) return undefined;
  const file = await readRegularFile(engine, containerId, path);
  for (let end = path.indexOf('/', 1); file && end > 0; end = path.indexOf('/', end + 1))
    if ((await readTarHeader({ engine, containerId, path: path.slice(0, end) }))?.type !== 'directory')
      return undefined;
  return file;
}

const readPath = (source: ContainerPath): Promise<{ file: UnpackedFile | undefined } | undefined> =>
  readArchive(source, MAX_FILE_BYTES + 1, unpackPath).catch(async (error: unknown) => ({
    file: await readMountedFile(source, error),
  }));

export const fileWriteFailedText = (path: string, containerId: string): Text =>
  text('Files could not be copied to {0} in container {1}', path, shortContainerId(containerId));

export const fileReadFailedText = (path: string, containerId: string) =>
  text('{0} of container {1} could not be read', path, shortContainerId(containerId));

/**
 * Reads the archive of a path until it ends or has `maxBytes` bytes. Undefined if the path or container does not exist.
 * @throws Failure, also for what `unpack` throws; Cancelled
 */
function readArchive<T>(
  { engine, containerId, path, signal }: ContainerPath,
  maxBytes: number,
  unpack: (archive: Buffer) => Promise<T>,
): Promise<T | undefined> {
  const send = async (abortSignal: AbortSignal): Promise<T> => {
    const stream = await engine.docker.getContainer(containerId).getArchive({ path, abortSignal });
    const chunks: Buffer[] = [];
    let size = 0;
    // Leaving the loop ends the stream.
    for await (const chunk of stream) {
      chunks.push(Buffer.from(chunk));
      size += chunk.length;
      if (size >= maxBytes) break;
    }
    return unpack(Buffer.concat(chunks));
  };
  return requestEngine(engine, fileReadFailedText(path, containerId), send, { signal }).catch(ignoreNotFound);
}

/** The entry at a path. `file` is undefined if it is not a regular file. */
async function unpackPath(archive: Buffer): Promise<{ file: UnpackedFile | undefined }> {
  if (archive.length > MAX_FILE_BYTES)
    throw new Error(`it is larger than ${MAX_FILE_BYTES / 1024 / 1024} MB`);
  // Files in a folder have the folder's name in front of theirs.
  return { file: (await unpackTarFiles(archive)).find((one) => !one.path.includes('/')) };
}

/** How much of the archive is read by default if a file's beginning is wanted, bytes. */
const BEGINNING_BYTES = 4096;

/**
 * The beginning of a regular file of any size, or undefined if it does not exist. The container need not be running.
 * @throws Failure, Cancelled.
 */
export async function readFileBeginning(
  engine: Engine,
  containerId: string,
  path: string,
  signal?: AbortSignal,
  archiveBytes = BEGINNING_BYTES,
): Promise<Buffer | undefined> {
  return readArchive({ engine, containerId, path, signal }, archiveBytes, unpackFirstFileBeginning);
}

/** Allows for files of several gigabytes, which pass through the engine's connection. */
const COPY_TIMEOUT_MS = 1_800_000;

/**
 * Copies a file or a folder into a folder of another container, keeping names, owners and modes. Neither container need be
 * running. The content is streamed and never held in memory as a whole.
 * @throws Failure, Cancelled.
 */
export async function copyBetweenContainers(
  engine: Engine,
  from: { readonly container: string; readonly path: string },
  to: { readonly container: string; readonly folder: string },
  signal?: AbortSignal,
): Promise<void> {
  const what = text('{0} of container {1} could not be copied', from.path, shortContainerId(from.container));
  const send = async (abortSignal: AbortSignal): Promise<void> => {
    const source = { path: from.path, abortSignal };
    const archive = await engine.docker.getContainer(from.container).getArchive(source);
    const target = { path: to.folder, abortSignal };
    await engine.docker.getContainer(to.container).putArchive(archive, target);
  };
  await requestEngine(engine, what, send, { signal, timeoutMs: COPY_TIMEOUT_MS });
}

/** The size of a file in a container, bytes. @throws Failure, also if it does not exist; Cancelled. */
export const readFileSize = async (
  engine: Engine,
  containerId: string,
  path: string,
  signal?: AbortSignal,
): Promise<number> => (await requestStat({ engine, containerId, path, signal })).bytes;

/** Whether there is a folder at a path. The container need not be running. @throws Failure, also if nothing is there */
export const isContainerFolder = async (
  engine: Engine,
  containerId: string,
  path: string,
): Promise<boolean> => (await requestStat({ engine, containerId, path })).isFolder;

/** Undefined if nothing is there. The container need not be running. @throws Failure */
export const statContainerFile = (
  engine: Engine,
  containerId: string,
  path: string,
): Promise<FileStat | undefined> => requestStat({ engine, containerId, path }).catch(ignoreNotFound);

interface FileStat {
  readonly bytes: number;
  readonly isFolder: boolean;
  /** In ms since 1970. */
  readonly modifiedAt: number;
}

/** The highest bit of a mode (Go's fs.ModeDir). */
const FOLDER_MODE_BIT = 2 ** 31;

/** The engine describes the file in a header, as base64-encoded JSON (Docker's API, ContainerArchiveInfo). */
function requestStat({ engine, containerId, path, signal }: ContainerPath): Promise<FileStat> {
  const send = async (abortSignal: AbortSignal): Promise<FileStat> => {
    const archiveOptions = { path, abortSignal };
    const response: unknown = await engine.docker.getContainer(containerId).infoArchive(archiveOptions);
    const headers = (response as { headers?: Record<string, string | undefined> }).headers ?? {};
    const json = Buffer.from(headers['x-docker-container-path-stat'] ?? '', 'base64').toString();
    const { size, mode, mtime } = JSON.parse(json || '{}') as Record<string, unknown>;
    if (typeof size !== 'number') throw new Error('the engine did not report its size');
    return { bytes: size, isFolder: Number(mode) >= FOLDER_MODE_BIT, modifiedAt: Date.parse(String(mtime)) };
  };
  return requestEngine(engine, fileReadFailedText(path, containerId), send, { signal });
}

/** Podman takes every mount of a stopped container for a folder, so it cannot archive a file that is mounted by itself. */
const MOUNT_NOT_A_FOLDER_ERROR = /intended-new-root directory .* not a directory/;

/**
 * Reads a file that is mounted by itself, in a container with the same mounts.
 * @param error why its archive could not be read
 * @throws that error, if it has another cause or this way fails too; Failure, Cancelled
 */
async function readMountedFile(source: ContainerPath, error: unknown): Promise<UnpackedFile> {
  if (!MOUNT_NOT_A_FOLDER_ERROR.test(errorMessage(error))) throw error;
  const { exitCode, output } = await runScriptOnPath(source, 'file', 'stat -c %a:%u:%g "$1" && base64 "$1"');
  const [, mode = '', uid, gid, content] = /^(\d+):(\d+):(\d+)\n(.*)$/s.exec(output) ?? [];
  if (exitCode !== 0 || content === undefined) throw error;
  return {
    path: posix.basename(source.path),
    content: Buffer.from(content, 'base64'),
    mode: Number.parseInt(mode, 8),
    uid: Number(uid),
    gid: Number(gid),
  };
}

/** Runs a script on a path, in a container with the same image and volumes: the container itself need not be running. */
export async function runScriptOnPath(
  { engine, containerId, path, signal }: ContainerPath,
  probeName: string,
  script: string,
) {
  const { Image } = await inspectContainer(engine, containerId, signal);
  const entrypoint = ['sh', '-c', script, 'sh', path];
  const labels = { [LABEL.probe]: probeName };
  return runInTemporaryContainer(engine, Image, { entrypoint, labels, volumesFrom: containerId }, signal);
}
