import { existsSync } from 'node:fs';
import type { PlatformPath } from 'node:path';
import path from 'node:path';
import type { ComposeProjectLabels } from '../read/model';

/** Finds the files that Compose's labels name. Compose records paths as its own process saw them. */
export interface ComposePathLabels {
  readonly workingDir: string;
  readonly configFiles: string;
  readonly environmentFile: string;
}

export interface FileSystemAccess {
  readonly path: PlatformPath;
  readonly exists: (file: string) => boolean;
}

/** Translates a path between the forms that Windows and WSL have for each other's paths. */
function translateWslPath(labelPath: string, { path: { sep } }: FileSystemAccess): string {
  if (sep === '\\')
    return labelPath.replace(/^\/mnt\/([a-z])(?:\/|$)/, (_, drive: string) => `${drive.toUpperCase()}:\\`);
  const [prefix, drive] = /^(?:([a-z]):(?=\\)|\\\\wsl(?:\$|\.localhost)\\[^\\]+)/i.exec(labelPath) ?? [];
  if (prefix === undefined) return labelPath;
  return `${drive ? `/mnt/${drive.toLowerCase()}` : ''}${labelPath.slice(prefix.length).replaceAll('\\', '/')}`;
}

/** Commas separate the paths of a label, but a folder's name may have one too. */
const pathsIn = (label: string): string[] =>
  label.split(/^([a-z]:|[\\/])/i.test(label) ? /,(?=[a-z]:|[\\/])/i : ',').filter(Boolean);

export function locateProjectFiles(
  { workingDir, configFiles, environmentFile }: ComposePathLabels,
  system: FileSystemAccess = { path, exists: existsSync },
): Pick<ComposeProjectLabels, 'folder' | 'files' | 'envFiles'> {
  const { resolve, basename, isAbsolute } = system.path;
  const folder = system.exists(workingDir) ? workingDir : translateWslPath(workingDir, system);
  const locate = (labelPath: string): string => {
    const resolvedPath = resolve(
      folder,
      folder === workingDir ? labelPath : translateWslPath(labelPath, system),
    );
    // For `-f deploy/compose.yml`, podman-compose records that relative path, although its working folder is already deploy.
    const pathInFolder = resolve(folder, basename(labelPath));
    return !isAbsolute(labelPath) && !system.exists(resolvedPath) && system.exists(pathInFolder)
      ? pathInFolder
      : resolvedPath;
  };
  return { folder, files: pathsIn(configFiles).map(locate), envFiles: pathsIn(environmentFile).map(locate) };
}
