/** Has Compose check a patch before it is offered. */

import { rmSync } from 'node:fs';
import { lstat, mkdir, mkdtemp, readdir, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, parse, sep } from 'node:path';
import { causedBy, debugOf, Failure, onFailure, withCause } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { PatchedFile } from '../../core/model/observed/next-start';
import { type Text, text } from '../../core/model/text';
import { allServices, type BeforeAndAfter, changedKeys, unintendedChanges } from '../read/compare-readings';
import type { Project } from '../read/model';
import { isEnabled } from '../read/project';
import { type Compose, namedProfiles, Rejection } from './compose-config';
import type { ProjectFiles } from './project-files';

/** The profiles to pass to Compose; undefined leaves the choice to `COMPOSE_PROFILES`. */
type Profiles = readonly string[] | undefined;

/**
 * Why a patch must not be applied to a project; undefined if Compose accepts it with each choice of profiles with which it
 * accepts the present files, and sees the same changes as we do.
 * @param resolved the present project as Compose resolves it with the active profiles
 */
export async function objectionTo(
  patched: readonly PatchedFile[],
  ours: BeforeAndAfter,
  resolved: Project,
  compose: Compose,
  machine: ProjectFiles,
): Promise<Text | undefined> {
  const { inputFiles, folder, shellFolder = folder } = ours.after;
  if (!patched.some(({ path }) => inputFiles.includes(path))) return undefined;
  const files = new Map<string, Buffer>();
  for (const file of new Set([...ours.before.inputFiles, ...inputFiles])) {
    const content = patched.find(({ path }) => path === file)?.after ?? machine.read(file);
    if (content !== undefined) files.set(file, machine.encode(file, content));
  }
  // Compose 1 checks that the folder in `build: ./app` exists, so the copy needs those folders too.
  const folders = [
    folder,
    shellFolder,
    ...allServices(ours.after).flatMap(({ build }) => build?.context ?? []),
  ];
  const check = async (copy: ScratchProject): Promise<Text | undefined> => {
    for (const [i, profiles] of choicesOfProfiles(ours).entries()) {
      const before =
        i === 0
          ? resolved
          : await compose.resolve({ ...ours.before, profiles }, machine).catch(unlessRejected);
      if (!before) continue;
      const request = {
        name: ours.after.name,
        folder: copy.pathOf(folder),
        shellFolder: copy.pathOf(shellFolder),
        files: ours.after.files.map(copy.pathOf),
        envFiles: ours.after.envFiles.map((file) => (files.has(file) ? copy.pathOf(file) : file)),
        profiles,
      };
      const after = await compose.resolve(request, machine, copy.inPlace);
      if (!after) throw new Failure(text('Compose can no longer be started'));
      const active = new Set(profiles ?? ours.after.defaultProfiles);
      const paths = unintendedChanges(ours, { before, after }, (one) => isEnabled(one.profiles, active));
      if (paths.length > 0)
        return text('Compose would not read the patched project as intended ({0})', paths.join(', '));
    }
    return undefined;
  };
  return withScratchProject(files, folders, machine.log, check).catch(onFailure(asObjection));
}

const asObjection = (failure: Failure): Text =>
  failure instanceof Rejection
    ? text('Compose would reject the patched project ({0})', failure.why ?? '')
    : text('Compose could not check the patched project ({0})', withCause(failure));

function unlessRejected(error: unknown): undefined {
  if (!(error instanceof Rejection)) throw error;
  return undefined;
}

/** The active profiles first; then the default ones, none, all and those of changed services, as far as they start other services. */
function choicesOfProfiles({ before, after: project }: BeforeAndAfter): Profiles[] {
  const changed = project.inactive.filter((service) => {
    const old = before.inactive.find(({ name }) => name === service.name);
    return !old || changedKeys(old, service).length > 0;
  });
  const services = allServices(project);
  const choices = [
    namedProfiles(project),
    undefined,
    [],
    [...new Set(services.flatMap(({ profiles }) => profiles))],
    ...changed.map(({ profiles }) => profiles.slice(0, 1)),
  ];
  const started = choices.map((profiles) => {
    const active = new Set(profiles ?? project.defaultProfiles);
    return services.map((service) => isEnabled(service.profiles, active)).join();
  });
  return choices.filter((_, i) => started.indexOf(started[i] ?? '') === i);
}

const PREFIX = 'topology-lab-patch-';

/** No check takes this long, so an older copy is that of a process that was killed. ms */
const ABANDONED_MS = 600_000;

/** A private copy of the files that Compose reads, in which it can check a patch before any file of the user changes. */
interface ScratchProject {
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
  await removeAbandoned().catch(debugOf(log, 'earlier copies'));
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
  throw new Failure(text('No temporary copy of the project could be made'), causedBy(cause));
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
