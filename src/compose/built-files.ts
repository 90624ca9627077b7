/** The files that a Dockerfile copies into an image. `up` overlooks their changes unless it is told to build. */
import { describeConfigCopyInVolume, findMountOf as presentMountAt } from '../core/model/config/data-files';
import type { ContainerMount } from '../core/model/observed/evidence/container';
import { type Text, text } from '../core/model/text';
import { isWithinPath } from '../core/model/util/is-within-path';
import { containerBaseName } from '../core/startup/container';
import { containerFileName, serviceMountAt } from './read/container-files';
import { declaredImageOf } from './read/dockerfile';
import type { ComposeFileSystem, ComposeService } from './read/model';
import type { ComposeMember, ComposeSetup } from './setup';

export const toForwardSlashes = (path: string): string => path.replaceAll('\\', '/');

/** The paths on the machine that the Dockerfile copies from its context, each with its path in the image. */
function dockerfileCopiesOf(
  service: ComposeService,
  machine: ComposeFileSystem,
): { from: string; to: string; isIntoFolder: boolean }[] {
  const { build } = service;
  return (build ? declaredImageOf(service, machine).dockerfileSteps : []).flatMap((step) =>
    step.kind === 'copy'
      ? (step.from ?? []).map((one) => ({ ...step, from: machine.resolve(build?.context ?? '', `./${one}`) }))
      : [],
  );
}

/**
 * The path of a machine's file in a service's image; undefined if the image lacks the file, or if a mounted file hides
 * it.
 */
function pathInImage(service: ComposeService, file: string, machine: ComposeFileSystem): string | undefined {
  const copy = dockerfileCopiesOf(service, machine).findLast(({ from }) =>
    isWithinPath(toForwardSlashes(file), toForwardSlashes(from)),
  );
  if (!copy) return undefined;
  const relativePath =
    toForwardSlashes(file).slice(copy.from.length) ||
    (copy.isIntoFolder ? `/${containerBaseName(toForwardSlashes(file))}` : '');
  const path = `${copy.to}${relativePath}`.replace('//', '/');
  return serviceMountAt(service, path)?.kind === 'bind' ? undefined : path;
}

/** The volume in which a server's present container has its configuration file. */
export function configFileVolume({ start, node }: ComposeMember): ContainerMount | undefined {
  const path = start.kind === 'server' ? start.configFile?.path : undefined;
  const mount = path ? presentMountAt(path, node?.evidence?.container?.mounts ?? []) : undefined;
  return mount?.type === 'volume' ? mount : undefined;
}

const UP_WITH_BUILD_COMMAND = 'docker compose up -d --build';

/** Describes the further steps that it takes for an edit of a file to reach a service's next container. */
export function describeStepsAfterEdit(
  file: string,
  member: ComposeMember,
  machine: ComposeFileSystem,
): Text[] {
  const { service, start } = member;
  const isInContainer = file.startsWith('container:');
  const isBuiltIntoImage = isInContainer
    ? file.startsWith('container:image_') && service.build !== undefined
    : pathInImage(service, file, machine) !== undefined;
  const path = start.kind === 'server' ? start.configFile?.path : undefined;
  const volume = isBuiltIntoImage || isInContainer ? configFileVolume(member) : undefined;
  return [
    ...(isBuiltIntoImage
      ? [text('that file is built into the image, so start with “{0}” afterwards', UP_WITH_BUILD_COMMAND)]
      : []),
    ...(path && volume ? [describeConfigCopyInVolume(path, volume)] : []),
  ];
}

/** The files from which a server's settings come, and those that the Dockerfile names one by one, such as scripts. */
function sourceFilesOf({ service, start }: ComposeMember, machine: ComposeFileSystem): Set<string> {
  const words = start.kind === 'server' ? start.directives.flatMap((one) => one.words) : [];
  return new Set([
    ...words.flatMap(({ chars }) => chars[0]?.spans ?? []).map(({ file }) => file),
    ...dockerfileCopiesOf(service, machine).map(({ from }) => from),
  ]);
}

/**
 * Says which files of the nodes are newer than their images. A checkout also makes a file newer, so the content decides
 * where the container still has it as the image does.
 */
export function describePendingBuilds({ members, fileSystem: machine }: ComposeSetup): Text[] {
  const pendingBuilds = members.flatMap((member) => {
    const { service, container, node } = member;
    if (!node || !service.build || container?.imageBuiltAt === undefined) return [];
    const { id, imageBuiltAt: builtAt } = container;
    const isChangedSinceBuild = (file: string): boolean => {
      const path = pathInImage(service, file, machine);
      if (path === undefined || machine.modifiedAt(file) <= builtAt) return false;
      const content = machine.read(file);
      return content !== undefined && content !== machine.read(containerFileName(`image_${id}`, path));
    };
    return [...sourceFilesOf(member, machine)].filter(isChangedSinceBuild).map((file) => ({ service, file }));
  });
  const joinDistinct = (names: readonly string[]): string => [...new Set(names)].join(', ');
  if (pendingBuilds.length === 0) return [];
  return [
    text(
      'The image of {0} is older than {1}, and a plain “up” does not build it again. Use “{2}”.',
      joinDistinct(pendingBuilds.map(({ service }) => service.name)),
      joinDistinct(pendingBuilds.map(({ file }) => machine.displayNameOf(file))),
      UP_WITH_BUILD_COMMAND,
    ),
  ];
}
