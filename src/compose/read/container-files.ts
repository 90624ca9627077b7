/** The files that a service's container has when it is created anew. */

import { getOrCreate } from '../../core/model/util/collections';
import { isWithinPath } from '../../core/model/util/is-within-path';
import {
  type ContainerFileState,
  containerBaseName,
  resolveContainerPath,
} from '../../core/startup/container';
import { cachedFileContent, toTracedFileContent } from '../../core/startup/content';
import {
  findKnownImageByName,
  type ImageDefaults,
  type KnownImage,
  stockImageEntryKind,
} from '../../core/startup/images';
import { type DockerfileStep, declaredImageOf } from './dockerfile';
import { hasUnknownPart } from './interpolate';
import type { ComposeFileSystem, ComposeService, ServiceMount } from './model';

export { type ImageDefaults, resolveContainerPath };

/** The name under which {@link ComposeFileSystem.read} finds a file of a container. */
export const containerFileName = (containerId: string, path: string): string =>
  `container:${containerId}:${path}`;

/** The path on the machine of a file that a container sees through a bind mount. */
export const bindSourceOf = (
  { source, target }: ServiceMount,
  path: string,
  machine: ComposeFileSystem,
): string => machine.resolve(source, `.${path.slice(target.length)}`);

export const serviceMountAt = (
  { mounts }: Pick<ComposeService, 'mounts'>,
  path: string,
): ServiceMount | undefined =>
  mounts
    .filter(({ target }) => isWithinPath(path, target))
    .sort((a, b) => b.target.length - a.target.length)[0];

/** Whether a service sees a file of the machine, or would with some value of a variable that is not set. */
export const mayMountFile = ({ mounts }: Pick<ComposeService, 'mounts'>, file: string): boolean =>
  mounts.some(
    ({ kind, source }) =>
      hasUnknownPart(source) ||
      (kind === 'bind' && isWithinPath(file.replaceAll('\\', '/'), source.replaceAll('\\', '/'))),
  );

/** Whether a file that a container writes at this path outlasts `down` and `up`. */
export function isPathPersistent(service: ComposeService, path: string): boolean {
  const mount = serviceMountAt(service, path);
  return mount !== undefined && mount.kind !== 'fresh' && !mount.isReadOnly;
}

export class ServiceContainerFiles {
  /** The service's image, or the one on which it is built. */
  readonly baseImage: string;
  readonly #dockerfileSteps: readonly DockerfileStep[];
  readonly #stockImage: KnownImage | undefined;
  readonly #files = new Map<string, ContainerFileState>();

  /**
   * @param containerId the id of the service's present container, through which volumes and the files of other users
   * can be read
   * @param emptyVolumes the volumes that are new, and so have the image's content at their mount points
   */
  constructor(
    readonly service: ComposeService,
    readonly containerId: string | undefined,
    readonly machine: ComposeFileSystem,
    private readonly emptyVolumes: readonly string[] = [],
  ) {
    const { baseImage: base, dockerfileSteps: steps } = declaredImageOf(service, machine);
    this.baseImage = base;
    this.#dockerfileSteps = steps;
    this.#stockImage = findKnownImageByName(this.baseImage);
  }

  /** A file as far as this machine's files tell. */
  localFileStateAt(path: string): ContainerFileState {
    return getOrCreate(this.#files, path, () => this.#findLocalFile(path));
  }

  /** A file as this machine's files tell, or else as the present container has it. */
  fileStateAt(path: string): ContainerFileState {
    const { containerId } = this;
    const localState = this.localFileStateAt(path);
    if (localState.kind !== 'unseen' || containerId === undefined) return localState;
    const mount = serviceMountAt(this.service, path);
    if (mount?.kind === 'fresh' && mount.target === path) return localState;
    const isMounted = mount !== undefined && mount.kind !== 'fresh';
    // A file of the image can be read, but not patched.
    return (
      this.#firstReadable([containerFileName(isMounted ? containerId : `image_${containerId}`, path)]) ??
      localState
    );
  }

  readonly isBaseImageFileReplaced = (path: string): boolean =>
    serviceMountAt(this.service, path) !== undefined ||
    this.#dockerfileSteps.some((step) => step.kind === 'run' && mayChangeFile(step.commands, path)) ||
    this.#firstReadable(this.#copySourcesOf(path)) !== undefined;

  #findLocalFile(path: string): ContainerFileState {
    const { service, machine } = this;
    const mount = serviceMountAt(service, path);
    if (mount?.inlineContent)
      return mount.target === path
        ? { kind: 'text', content: toTracedFileContent(mount.inlineContent) }
        : UNKNOWN_FILE_STATE;

    if (mount && mount.kind !== 'fresh' && !this.emptyVolumes.includes(mount.source)) {
      const hostPaths = mount.kind === 'bind' ? [bindSourceOf(mount, path, machine)] : [];
      return this.#firstReadable(hostPaths) ?? UNKNOWN_FILE_STATE;
    }
    // A secret whose source is not known, or the folder of a tmpfs or an anonymous volume.
    if (mount?.target === path) return mount.kind === 'volume' ? { kind: 'folder' } : UNKNOWN_FILE_STATE;
    const prefix = path === '/' ? '' : path;
    if (service.mounts.some(({ target }) => isWithinPath(target, prefix))) return { kind: 'folder' };
    const copy = this.#firstReadable(this.#copySourcesOf(path));
    if (copy) return copy;
    return { kind: this.#stateInStockImage(path) };
  }

  #firstReadable(files: readonly string[]): ContainerFileState | undefined {
    for (const file of files) {
      const text = this.machine.read(file);
      if (text !== undefined) return { kind: 'text', content: cachedFileContent(file, text) };
    }
    return undefined;
  }

  /**
   * The state of a path in the image itself. Only an image listed in `startup/images.ts` is known to lack a file, and
   * only if nothing was added that may be that file.
   */
  #stateInStockImage(path: string): 'absent' | 'folder' | 'unseen' {
    const { service } = this;
    const kind = this.#stockImage ? stockImageEntryKind(this.#stockImage, path) : 'unseen';
    if (kind !== 'absent') return kind;
    const mayAddFile = (step: DockerfileStep): boolean =>
      step.kind === 'copy'
        ? isWithinPath(path, step.to === '/' ? '' : step.to) || isWithinPath(step.to, path)
        : !path.startsWith('/tmp/') || step.commands.some((one) => one.includes(containerBaseName(path)));
    const hasOtherMounts = service.volumesFrom.some((one) => one.startsWith('container:'));
    const isWorkingFolder = isWithinPath(service.workingDir ?? '', path);
    return hasOtherMounts || isWorkingFolder || this.#dockerfileSteps.some(mayAddFile) ? 'unseen' : 'absent';
  }

  /** The files of the build context that the Dockerfile may copy to a path, unless it goes on to change them. */
  #copySourcesOf(path: string): string[] {
    const context = this.service.build?.context ?? '';
    let sources: string[] = [];
    for (const step of this.#dockerfileSteps) {
      if (step.kind === 'run') {
        if (mayChangeFile(step.commands, path)) sources = [];
      } else if (
        isWithinPath(path, step.to === '/' ? '' : step.to) &&
        !(step.isIntoFolder && path === step.to)
      ) {
        const relativePath = path.slice(step.to.length).replace(/^\//, '');
        const stepSources = step.from?.map((one) =>
          relativePath === '' || containerBaseName(one) === relativePath ? one : `${one}/${relativePath}`,
        );
        sources = stepSources
          ? [...stepSources.map((one) => this.machine.resolve(context, `./${one}`)), ...sources]
          : [];
      }
    }
    return sources;
  }
}

const UNKNOWN_FILE_STATE: ContainerFileState = { kind: 'unseen' };

/** Whether a command names a file, or has a pattern that may match it. */
function mentionsFile(command: string, path: string): boolean {
  const patterns = command.split(/\s+/).filter((word) => /^[\w./-]*[*?]/.test(word));
  const prefixes = patterns.map((word) => word.slice(0, word.search(/[*?]/)));
  return (
    command.includes(containerBaseName(path)) ||
    prefixes.some((start) => !start.startsWith('/') || path.startsWith(start))
  );
}

const mayChangeFile = (commands: readonly string[], path: string): boolean =>
  commands.some((one) => mentionsFile(one, path) && !/^\s*ch(?:mod|own)\b/.test(one));
