/** The description of a container that `analyzeContainerStart` works from, whether the container exists or is only defined. */
import type { TracedFileContent } from './content';
import type { KnownImage } from './images';
import { type TracedText, type TracedWord, toUntracedText } from './traced';

/** `unseen`: it may be a file, a folder or nothing. A file that cannot be read is never taken for absent. */
export type ContainerFileState =
  | { readonly kind: 'text'; readonly content: TracedFileContent }
  | { readonly kind: 'absent' | 'folder' | 'unseen' };

export type TracedEnvironment = ReadonlyMap<string, TracedText>;

export interface ContainerDefinition {
  /** Its entry point, and then its command. */
  readonly command: readonly TracedWord[];
  readonly environment: TracedEnvironment;
  readonly workingDir: string;
  /** Undefined if the table of images does not know it. */
  readonly image: KnownImage | undefined;
  /** Whether it has run before, so that its files are as that run has left them. */
  readonly hasRunBefore: boolean;
  /** The master name that its running sentinel uses. It reveals the image's default, which depends on the version. */
  readonly masterName?: string | undefined;
  readonly fileStateAt: (path: string) => ContainerFileState;
  /**
   * The kind of entry at a path, as far as that is known without fetching it. An engine would send a folder with all
   * its files.
   */
  readonly entryKindAt: (path: string) => ContainerFileState['kind'];
  /** The innermost mount that contains a path. */
  readonly mountAt: (path: string) => { readonly target: string; readonly isReadOnly: boolean } | undefined;
  /** Whether the user has put something else in the place of one of the image's own files. */
  readonly isImageFileReplaced: (path: string) => boolean;
}

export function resolveContainerPath(folder: string, path: string): string {
  const parts: string[] = [];
  for (const part of (path.startsWith('/') ? path : `${folder}/${path}`).split('/'))
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  return `/${parts.join('/')}`;
}

export const containerBaseName = (path: string): string => path.slice(path.lastIndexOf('/') + 1);

/** Reads `NAME=value`. */
export const parseEnvAssignment = (line: string): [string, TracedText] => [
  line.slice(0, line.indexOf('=')),
  toUntracedText(line.slice(line.indexOf('=') + 1)),
];

/** A master named in a sentinel's file. */
export interface MonitoredMaster {
  readonly name: string;
  readonly ip: string;
  readonly port: number;
}

/** A name that one container has for another, as with `--link`. */
export interface ContainerLinkAlias {
  /** Its name, or the beginning of its id. */
  readonly container: string;
  readonly alias: string;
}

/** The sources of a server's configuration when its container starts. Contains secrets. */
export interface ServerConfigSource {
  readonly composeService: string | undefined;
  readonly entryPoint?: readonly string[];
  readonly optionsAsConfigLines: string;
  readonly configFile: { readonly path: string; readonly content: string } | undefined;
}
