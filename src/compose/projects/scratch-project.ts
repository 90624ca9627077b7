/** A private copy of the files that Compose reads, in which it can check a patch before any file of the user changes. */
import { rmSync } from 'node:fs';
import { lstat, mkdir, mkdtemp, readdir, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, parse, sep } from 'node:path';
import { errorMessage, Failure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { text } from '../../core/model/text';

const PREFIX = 'topology-lab-patch-';

/** No check takes this long, so an older copy is that of a process that was killed. ms */
const ABANDONED_MS = 600_000;

export interface ScratchProject {
  readonly pathOf: (original: string) => string;
  /** Turns the copy's paths in some text or JSON into the originals. */
  readonly inPlace: (printed: string) => string;
}

/**
 * Each file lies at its whole original path, so that relative paths lead to the same places. Only the user can open the
 * copy, and it is removed afterwards.
 * @param folders those that have to exist
 * @throws Failure
 */
export async function withScratchProject<T>(
  files: ReadonlyMap<string, Buffer>,
  folders: readonly string[],
  log: Log,
  work: (copy: ScratchProject) => Promise<T>,
): Promise<T> {
  await removeAbandoned().catch((error: unknown) => log.debug(`earlier copies: ${errorMessage(error)}`));
  // Compose prints some paths with their links resolved, and the temporary folder of macOS is behind one.
  const top = await mkdtemp(join(tmpdir(), PREFIX))
    .then((made) => realpath(made))
    .catch(notCopied);
  const remove = (): void => rmSync(top, { recursive: true, force: true, maxRetries: 3 });
  process.once('exit', remove);
  try {
    const copy = copyIn(top, [...files.keys(), ...folders]);
    try {
      for (const folder of [...folders, ...[...files.keys()].map(dirname)])
        await mkdir(copy.pathOf(folder), { recursive: true });
      for (const [file, bytes] of files) await writeFile(copy.pathOf(file), bytes, { mode: 0o600 });
    } catch (error) {
      notCopied(error);
    }
    return await work(copy);
  } finally {
    process.off('exit', remove);
    remove();
  }
}

function notCopied(cause: unknown): never {
  throw new Failure(text('No temporary copy of the project could be made'), {
    why: errorMessage(cause),
    cause,
  });
}

/** Windows has a root for each drive and share. */
function copyIn(top: string, paths: readonly string[]): ScratchProject {
  const roots = [...new Set(paths.map((path) => parse(path).root))];
  const standIn = (root: string) => join(top, `${roots.indexOf(root)}-root`);
  const inJson = (path: string) => JSON.stringify(path).slice(1, -1);
  const replacements = roots.flatMap((root): [string, string][] => [
    [inJson(standIn(root) + sep), inJson(root)],
    [inJson(standIn(root)), inJson(root)],
    [standIn(root) + sep, root],
  ]);
  return {
    pathOf: (path) => join(standIn(parse(path).root), path.slice(parse(path).root.length)),
    inPlace: (printed) =>
      replacements.reduce((result, [from, to]) => result.replaceAll(from, () => to), printed),
  };
}

async function removeAbandoned(): Promise<void> {
  for (const name of (await readdir(tmpdir())).filter((one) => one.startsWith(PREFIX))) {
    const path = join(tmpdir(), name);
    const { uid, mtimeMs } = await lstat(path);
    const isOwn = uid === (process.getuid?.() ?? uid);
    if (isOwn && Date.now() - mtimeMs > ABANDONED_MS) await rm(path, { recursive: true, force: true });
  }
}
