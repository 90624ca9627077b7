/** The files that a service's container has when it is created anew. */
import { isBelow } from '../../core/model/observed/evidence';
import { getOrCreate } from '../../core/model/util/collections';
import { baseName, containerPath, type FileState } from '../../core/startup/container';
import { contentOf, fileContent } from '../../core/startup/content';
import { type Image, type ImageDefaults, imageNamed, inStockImage } from '../../core/startup/images';
import { imageInFiles, type Step } from './dockerfile';
import { hasGap } from './interpolate';
import type { Machine, Service, ServiceMount } from './model';

export { containerPath, type ImageDefaults };

/** The name under which {@link Machine.read} finds a file of a container. */
export const inContainer = (containerId: string, path: string): string => `container:${containerId}:${path}`;

/** Where the machine has a file that a container sees through a bind mount. */
export const sourceOf = ({ source, target }: ServiceMount, path: string, machine: Machine): string =>
  machine.resolve(source, `.${path.slice(target.length)}`);

export const mountAt = ({ mounts }: Pick<Service, 'mounts'>, path: string): ServiceMount | undefined =>
  mounts.filter(({ target }) => isBelow(path, target)).sort((a, b) => b.target.length - a.target.length)[0];

/** Whether a service sees a file of the machine, or would with some value of a variable that is not set. */
export const mayMount = ({ mounts }: Pick<Service, 'mounts'>, file: string): boolean =>
  mounts.some(
    ({ kind, source }) =>
      hasGap(source) ||
      (kind === 'bind' && isBelow(file.replaceAll('\\', '/'), source.replaceAll('\\', '/'))),
  );

/** Whether what a container writes there outlasts `down` and `up`. */
export function isKept(service: Service, path: string): boolean {
  const mount = mountAt(service, path);
  return mount !== undefined && mount.kind !== 'fresh' && !mount.isReadOnly;
}

export class ContainerFiles {
  /** The service's image, or the one on which it is built. */
  readonly baseImage: string;
  readonly #steps: readonly Step[];
  readonly #stock: Image | undefined;
  readonly #files = new Map<string, FileState>();

  /**
   * @param containerId of its present container, through which volumes and the files of other users can be read
   * @param emptyVolumes those that are new, and so have what the image has in their place
   */
  constructor(
    readonly service: Service,
    readonly containerId: string | undefined,
    readonly machine: Machine,
    private readonly emptyVolumes: readonly string[] = [],
  ) {
    const { base, steps } = imageInFiles(service, machine);
    this.baseImage = base;
    this.#steps = steps;
    this.#stock = imageNamed(this.baseImage);
  }

  /** A file as far as this machine's files tell. */
  local(path: string): FileState {
    return getOrCreate(this.#files, path, () => this.#find(path));
  }

  /** A file as this machine's files tell, or else as the present container has it. */
  file(path: string): FileState {
    const { containerId } = this;
    const local = this.local(path);
    if (local.kind !== 'unseen' || containerId === undefined) return local;
    const mount = mountAt(this.service, path);
    if (mount?.kind === 'fresh' && mount.target === path) return local;
    const isMounted = mount !== undefined && mount.kind !== 'fresh';
    // A file of the image can be read, but not patched.
    return this.#firstOf([inContainer(isMounted ? containerId : `image_${containerId}`, path)]) ?? local;
  }

  readonly isReplaced = (path: string): boolean =>
    mountAt(this.service, path) !== undefined ||
    this.#steps.some((step) => step.kind === 'run' && changes(step.commands, path)) ||
    this.#firstOf(this.#copies(path)) !== undefined;

  #find(path: string): FileState {
    const { service, machine } = this;
    const mount = mountAt(service, path);
    if (mount?.content)
      return mount.target === path ? { kind: 'text', content: contentOf(mount.content) } : UNSEEN;

    if (mount && mount.kind !== 'fresh' && !this.emptyVolumes.includes(mount.source)) {
      const here = mount.kind === 'bind' ? [sourceOf(mount, path, machine)] : [];
      return this.#firstOf(here) ?? UNSEEN;
    }
    // A secret whose source is not known, or the folder of a tmpfs or an anonymous volume.
    if (mount?.target === path) return mount.kind === 'volume' ? { kind: 'folder' } : UNSEEN;
    const below = path === '/' ? '' : path;
    if (service.mounts.some(({ target }) => isBelow(target, below))) return { kind: 'folder' };
    const copy = this.#firstOf(this.#copies(path));
    if (copy) return copy;
    return { kind: this.#inStock(path) };
  }

  #firstOf(files: readonly string[]): FileState | undefined {
    for (const file of files) {
      const text = this.machine.read(file);
      if (text !== undefined) return { kind: 'text', content: fileContent(file, text) };
    }
    return undefined;
  }

  /**
   * What the image itself has at a path. Only an image listed in `startup/images.ts` is known to lack a file, and only
   * if nothing was added that may be that file.
   */
  #inStock(path: string): 'absent' | 'folder' | 'unseen' {
    const { service } = this;
    const kind = this.#stock ? inStockImage(this.#stock, path) : 'unseen';
    if (kind !== 'absent') return kind;
    const mayAdd = (step: Step): boolean =>
      step.kind === 'copy'
        ? isBelow(path, step.to === '/' ? '' : step.to) || isBelow(step.to, path)
        : !path.startsWith('/tmp/') || step.commands.some((one) => one.includes(baseName(path)));
    const hasOtherMounts = service.volumesFrom.some((one) => one.startsWith('container:'));
    const isWorkingFolder = isBelow(service.workingDir ?? '', path);
    return hasOtherMounts || isWorkingFolder || this.#steps.some(mayAdd) ? 'unseen' : 'absent';
  }

  /** The files of the build context that the Dockerfile may copy to a path, unless it goes on to change them. */
  #copies(path: string): string[] {
    const context = this.service.build?.context ?? '';
    let sources: string[] = [];
    for (const step of this.#steps) {
      if (step.kind === 'run') {
        if (changes(step.commands, path)) sources = [];
      } else if (isBelow(path, step.to === '/' ? '' : step.to) && !(step.isIntoFolder && path === step.to)) {
        const below = path.slice(step.to.length).replace(/^\//, '');
        const found = step.from?.map((one) =>
          below === '' || baseName(one) === below ? one : `${one}/${below}`,
        );
        sources = found ? [...found.map((one) => this.machine.resolve(context, `./${one}`)), ...sources] : [];
      }
    }
    return sources;
  }
}

const UNSEEN: FileState = { kind: 'unseen' };

/** Whether a command names a file, or has a pattern that may match it. */
function mentions(command: string, path: string): boolean {
  const patterns = command.split(/\s+/).filter((word) => /^[\w./-]*[*?]/.test(word));
  const starts = patterns.map((word) => word.slice(0, word.search(/[*?]/)));
  return (
    command.includes(baseName(path)) ||
    starts.some((start) => !start.startsWith('/') || path.startsWith(start))
  );
}

const changes = (commands: readonly string[], path: string): boolean =>
  commands.some((one) => mentions(one, path) && !/^\s*ch(?:mod|own)\b/.test(one));
