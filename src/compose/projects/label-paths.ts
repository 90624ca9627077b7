/** Finds the files that Compose's labels name. It records paths as its own process saw them. */
import { existsSync } from 'node:fs';
import path, { type PlatformPath } from 'node:path';
import type { ProjectLabels } from '../read/model';

export interface PathLabels {
  readonly workingDir: string;
  readonly configFiles: string;
  readonly environmentFile: string;
}

export interface FileSystem {
  readonly path: PlatformPath;
  readonly exists: (file: string) => boolean;
}

/** How Windows and WSL name each other's paths. */
function translated(written: string, { path: { sep } }: FileSystem): string {
  if (sep === '\\')
    return written.replace(/^\/mnt\/([a-z])(?:\/|$)/, (_, drive: string) => `${drive.toUpperCase()}:\\`);
  const [start, drive] = /^(?:([a-z]):(?=\\)|\\\\wsl(?:\$|\.localhost)\\[^\\]+)/i.exec(written) ?? [];
  if (start === undefined) return written;
  return `${drive ? `/mnt/${drive.toLowerCase()}` : ''}${written.slice(start.length).replaceAll('\\', '/')}`;
}

/** Commas separate the paths of a label, but a folder's name may have one too. */
const pathsIn = (label: string): string[] =>
  label.split(/^([a-z]:|[\\/])/i.test(label) ? /,(?=[a-z]:|[\\/])/i : ',').filter(Boolean);

export function locateFiles(
  { workingDir, configFiles, environmentFile }: PathLabels,
  system: FileSystem = { path, exists: existsSync },
): Pick<ProjectLabels, 'folder' | 'files' | 'envFiles'> {
  const { resolve, basename, isAbsolute } = system.path;
  const folder = system.exists(workingDir) ? workingDir : translated(workingDir, system);
  const locate = (written: string): string => {
    const own = resolve(folder, folder === workingDir ? written : translated(written, system));
    // For `-f deploy/compose.yml`, podman-compose records that relative path, although its working folder is already deploy.
    const beside = resolve(folder, basename(written));
    return !isAbsolute(written) && !system.exists(own) && system.exists(beside) ? beside : own;
  };
  return { folder, files: pathsIn(configFiles).map(locate), envFiles: pathsIn(environmentFile).map(locate) };
}
