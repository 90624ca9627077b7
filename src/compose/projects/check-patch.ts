/** Has Compose check a patch before it is offered. */

import { rmSync } from 'node:fs';
import { lstat, mkdir, mkdtemp, readdir, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, parse, sep } from 'node:path';
import {
  catchFailure,
  causeOptionsOf,
  debugOnError,
  describeWithCause,
  Failure,
} from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { PatchedFile } from '../../core/model/observed/next-start';
import { type Text, text } from '../../core/model/text';
import {
  allServicesOfProject,
  changedServiceKeys,
  findUnintendedChangePaths,
  type ProjectBeforeAndAfter,
} from '../read/compare-readings';
import type { ComposeProject } from '../read/model';
import { isEnabledByProfiles } from '../read/project';
import { type ComposeCli, ComposeRejection, explicitProfilesOf } from './compose-config';
import type { ProjectFiles } from './project-files';

/** The profiles to pass to Compose; undefined leaves the choice to `COMPOSE_PROFILES`. */
type ProfileChoice = readonly string[] | undefined;

/**
 * Returns why a patch must not be applied to a project; undefined if Compose accepts it with each choice of profiles
 * with which it accepts the present files, and sees the same changes as we do.
 * @param resolvedProject the present project as Compose resolves it with the active profiles
 */
export async function findComposeObjection(
  patchedFiles: readonly PatchedFile[],
  ourReadings: ProjectBeforeAndAfter,
  resolvedProject: ComposeProject,
  compose: ComposeCli,
  machine: ProjectFiles,
): Promise<Text | undefined> {
  const { inputFiles, folder, shellFolder = folder } = ourReadings.after;
  if (!patchedFiles.some(({ path }) => inputFiles.includes(path))) return undefined;
  const files = new Map<string, Buffer>();
  for (const file of new Set([...ourReadings.before.inputFiles, ...inputFiles])) {
    const content = patchedFiles.find(({ path }) => path === file)?.after ?? machine.read(file);
    if (content !== undefined) files.set(file, machine.encode(file, content));
  }
  // Compose 1 checks that the folder in `build: ./app` exists, so the copy needs those folders too.
  const folders = [
    folder,
    shellFolder,
    ...allServicesOfProject(ourReadings.after).flatMap(({ build }) => build?.context ?? []),
  ];
  const checkCopy = async (copy: TempProjectCopy): Promise<Text | undefined> => {
    for (const [index, profiles] of choicesOfProfiles(ourReadings).entries()) {
      const before =
        index === 0
          ? resolvedProject
          : await compose.resolveProject({ ...ourReadings.before, profiles }, machine).catch(ignoreRejection);
      if (!before) continue;
      const request = {
        name: ourReadings.after.name,
        folder: copy.pathInCopy(folder),
        shellFolder: copy.pathInCopy(shellFolder),
        files: ourReadings.after.files.map(copy.pathInCopy),
        envFiles: ourReadings.after.envFiles.map((file) => (files.has(file) ? copy.pathInCopy(file) : file)),
        profiles,
      };
      const after = await compose.resolveProject(request, machine, copy.restorePaths);
      if (!after) throw new Failure(text('Compose can no longer be started'));
      const activeProfiles = new Set(profiles ?? ourReadings.after.defaultProfiles);
      const paths = findUnintendedChangePaths(ourReadings, { before, after }, (one) =>
        isEnabledByProfiles(one.profiles, activeProfiles),
      );
      if (paths.length > 0)
        return text('Compose would not read the patched project as intended ({0})', paths.join(', '));
    }
    return undefined;
  };
  return withTempProjectCopy(files, folders, machine.log, checkCopy).catch(catchFailure(asObjection));
}

const asObjection = (failure: Failure): Text =>
  failure instanceof ComposeRejection
    ? text('Compose would reject the patched project ({0})', failure.why ?? '')
    : text('Compose could not check the patched project ({0})', describeWithCause(failure));

function ignoreRejection(error: unknown): undefined {
  if (!(error instanceof ComposeRejection)) throw error;
  return undefined;
}

/** The active profiles first; then the default ones, none, all and those of changed services, as far as they start other services. */
function choicesOfProfiles({ before, after: project }: ProjectBeforeAndAfter): ProfileChoice[] {
  const changedServices = project.inactiveServices.filter((service) => {
    const oldService = before.inactiveServices.find(({ name }) => name === service.name);
    return !oldService || changedServiceKeys(oldService, service).length > 0;
  });
  const services = allServicesOfProject(project);
  const choices = [
    explicitProfilesOf(project),
    undefined,
    [],
    [...new Set(services.flatMap(({ profiles }) => profiles))],
    ...changedServices.map(({ profiles }) => profiles.slice(0, 1)),
  ];
  const startedServiceKeys = choices.map((profiles) => {
    const activeProfiles = new Set(profiles ?? project.defaultProfiles);
    return services.map((service) => isEnabledByProfiles(service.profiles, activeProfiles)).join();
  });
  return choices.filter((_, i) => startedServiceKeys.indexOf(startedServiceKeys[i] ?? '') === i);
}

const SCRATCH_PREFIX = 'topology-lab-patch-';

/** No check takes this long, so an older copy is that of a process that was killed. */
const MAX_SCRATCH_AGE_MS = 600_000;

/** A private copy of the files that Compose reads, in which it can check a patch before any file of the user changes. */
interface TempProjectCopy {
  readonly pathInCopy: (original: string) => string;
  /** Turns the copy's paths in some text or JSON into the originals. */
  readonly restorePaths: (output: string) => string;
}

/**
 * Each file lies at its whole original path, so that relative paths lead to the same files. Only the user can open the
 * copy, and it is removed afterwards.
 * @param folders the folders that have to exist
 * @throws Failure
 */
export async function withTempProjectCopy<T>(
  files: ReadonlyMap<string, Buffer>,
  folders: readonly string[],
  log: Log,
  callback: (copy: TempProjectCopy) => Promise<T>,
): Promise<T> {
  await removeAbandonedCopies().catch(debugOnError(log, 'earlier copies'));
  // Compose prints some paths with their links resolved, and the temporary folder of macOS is behind one.
  const scratchRoot = await mkdtemp(join(tmpdir(), SCRATCH_PREFIX))
    .then((createdFolder) => realpath(createdFolder))
    .catch(throwCopyFailure);
  const remove = (): void => rmSync(scratchRoot, { recursive: true, force: true, maxRetries: 3 });
  process.once('exit', remove);
  try {
    const copy = scratchProjectAt(scratchRoot, [...files.keys(), ...folders]);
    try {
      for (const folder of [...folders, ...[...files.keys()].map(dirname)])
        await mkdir(copy.pathInCopy(folder), { recursive: true });
      for (const [file, bytes] of files) await writeFile(copy.pathInCopy(file), bytes, { mode: 0o600 });
    } catch (error) {
      throwCopyFailure(error);
    }
    return await callback(copy);
  } finally {
    process.off('exit', remove);
    remove();
  }
}

function throwCopyFailure(cause: unknown): never {
  throw new Failure(text('No temporary copy of the project could be made'), causeOptionsOf(cause));
}

/** Windows has a root for each drive and share. */
function scratchProjectAt(scratchRoot: string, paths: readonly string[]): TempProjectCopy {
  const roots = [...new Set(paths.map((path) => parse(path).root))];
  const scratchRootFor = (root: string) => join(scratchRoot, `${roots.indexOf(root)}-root`);
  const escapeForJson = (path: string) => JSON.stringify(path).slice(1, -1);
  const replacements = roots.flatMap((root): [string, string][] => [
    [escapeForJson(scratchRootFor(root) + sep), escapeForJson(root)],
    [escapeForJson(scratchRootFor(root)), escapeForJson(root)],
    [scratchRootFor(root) + sep, root],
  ]);
  return {
    pathInCopy: (path) => join(scratchRootFor(parse(path).root), path.slice(parse(path).root.length)),
    restorePaths: (output) =>
      replacements.reduce((result, [from, to]) => result.replaceAll(from, () => to), output),
  };
}

async function removeAbandonedCopies(): Promise<void> {
  for (const name of (await readdir(tmpdir())).filter((one) => one.startsWith(SCRATCH_PREFIX))) {
    const path = join(tmpdir(), name);
    const { uid, mtimeMs } = await lstat(path);
    const isOwnedByUser = uid === (process.getuid?.() ?? uid);
    if (isOwnedByUser && Date.now() - mtimeMs > MAX_SCRATCH_AGE_MS)
      await rm(path, { recursive: true, force: true });
  }
}
