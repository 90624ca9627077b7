/** The files that a Dockerfile copies into an image. `up` overlooks their changes unless it is told to build. */
import { keptInVolume, mountAt as presentMountAt } from '../core/model/config/data-files';
import { isBelow, type Mount } from '../core/model/observed/evidence';
import { type Text, text } from '../core/model/text';
import { baseName } from '../core/startup/container';
import { inContainer, mountAt } from './read/container-files';
import { imageInFiles } from './read/dockerfile';
import type { Machine, Service } from './read/model';
import type { Member, Setup } from './setup';

export const slashed = (path: string): string => path.replaceAll('\\', '/');

/** What the Dockerfile copies from its context: paths on the machine, each with its place in the image. */
function copiesOf(service: Service, machine: Machine): { from: string; to: string; isIntoFolder: boolean }[] {
  const { build } = service;
  return (build ? imageInFiles(service, machine).steps : []).flatMap((step) =>
    step.kind === 'copy'
      ? (step.from ?? []).map((one) => ({ ...step, from: machine.resolve(build?.context ?? '', `./${one}`) }))
      : [],
  );
}

/** Where a service's image has a file of the machine; undefined if it has not, or if a mounted file hides it. */
function pathInImage(service: Service, file: string, machine: Machine): string | undefined {
  const copy = copiesOf(service, machine).findLast(({ from }) => isBelow(slashed(file), slashed(from)));
  if (!copy) return undefined;
  const below =
    slashed(file).slice(copy.from.length) || (copy.isIntoFolder ? `/${baseName(slashed(file))}` : '');
  const path = `${copy.to}${below}`.replace('//', '/');
  return mountAt(service, path)?.kind === 'bind' ? undefined : path;
}

/** The volume in which a server's present container has its configuration file. */
export function volumeOfFile({ start, node }: Member): Mount | undefined {
  const path = start.kind === 'server' ? start.file?.path : undefined;
  const mount = path ? presentMountAt(path, node?.evidence?.container?.mounts ?? []) : undefined;
  return mount?.type === 'volume' ? mount : undefined;
}

const BUILD = 'docker compose up -d --build';

/** What else it takes until an edit of a file reaches a service's next container. */
export function afterEditOf(file: string, member: Member, machine: Machine): Text[] {
  const { service, start } = member;
  const isInContainer = file.startsWith('container:');
  const isBuilt = isInContainer
    ? file.startsWith('container:image_') && service.build !== undefined
    : pathInImage(service, file, machine) !== undefined;
  const path = start.kind === 'server' ? start.file?.path : undefined;
  const volume = isBuilt || isInContainer ? volumeOfFile(member) : undefined;
  return [
    ...(isBuilt ? [text('that file is built into the image, so start with “{0}” afterwards', BUILD)] : []),
    ...(path && volume ? [keptInVolume(path, volume)] : []),
  ];
}

/** The files from which a server's settings come, and those that the Dockerfile names one by one, such as scripts. */
function filesOf({ service, start }: Member, machine: Machine): Set<string> {
  const words = start.kind === 'server' ? start.directives.flatMap((one) => one.words) : [];
  return new Set([
    ...words.flatMap(({ chars }) => chars[0]?.spans ?? []).map(({ file }) => file),
    ...copiesOf(service, machine).map(({ from }) => from),
  ]);
}

/**
 * Says which files of the nodes are newer than their images. A checkout also makes a file newer, so the content decides
 * where the container still has it as the image does.
 */
export function pendingBuilds({ members, machine }: Setup): Text[] {
  const pending = members.flatMap((member) => {
    const { service, container, node } = member;
    if (!node || !service.build || container?.builtAt === undefined) return [];
    const { id, builtAt } = container;
    const isPending = (file: string): boolean => {
      const path = pathInImage(service, file, machine);
      if (path === undefined || machine.modifiedAt(file) <= builtAt) return false;
      const content = machine.read(file);
      return content !== undefined && content !== machine.read(inContainer(`image_${id}`, path));
    };
    return [...filesOf(member, machine)].filter(isPending).map((file) => ({ service, file }));
  });
  const listed = (names: readonly string[]): string => [...new Set(names)].join(', ');
  if (pending.length === 0) return [];
  return [
    text(
      'The image of {0} is older than {1}, and a plain “up” does not build it again. Use “{2}”.',
      listed(pending.map(({ service }) => service.name)),
      listed(pending.map(({ file }) => machine.nameOf(file))),
      BUILD,
    ),
  ];
}
