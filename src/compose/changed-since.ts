/** A change by the user that the containers have not seen yet, as opposed to a mistake. */

import { parseEnvAssignment } from '../core/startup/container';
import { editableSpansOf, toUntracedWord } from '../core/startup/traced';
import type { ComposeProblem } from './problem';
import type { ComposeService } from './read/model';
import {
  type ComposeServerStartup,
  effectiveSetting,
  readComposeServiceStartup,
  type ServiceStartup,
} from './read/service-start';
import {
  type ComposeMember,
  type ComposeSetup,
  findMemberOfService,
  monitoredMasterNames,
  type ServerMember,
} from './setup';

export type UnappliedEdit =
  | { readonly kind: 'edited'; readonly file: string }
  /** The container got another value for a variable that no file defines. */
  | { readonly kind: 'shell'; readonly variable: string };

/** Reads the start command with which a member's container was created. */
function readStartAtCreation(
  { service, container, node }: ComposeMember,
  { fileSystem: machine }: ComposeSetup,
): ServiceStartup | undefined {
  if (!container) return undefined;
  const { entrypoint, cmd, env } = container.createdWith;
  const createdService: ComposeService = {
    ...service,
    entrypoint: entrypoint.map(toUntracedWord),
    command: cmd.map(toUntracedWord),
    environment: new Map(env.map(parseEnvAssignment)),
  };
  const containerFacts = {
    imageDefaults: container.imageDefaults,
    containerId: container.id,
    masterName: node && monitoredMasterNames(node)[0],
  };
  return readComposeServiceStartup(createdService, containerFacts, machine);
}

/** Whether a member's container was created from the definition that it has now, and has read its files as they are now. */
export function isMemberUnchangedSinceStart(member: ServerMember, setup: ComposeSetup): boolean {
  const originalStart = readStartAtCreation(member, setup);
  const fingerprintOf = ({ directives, configFile: file }: ComposeServerStartup): string =>
    JSON.stringify([file?.path, directives.map(({ words }) => words.map(({ value }) => value))]);
  if (originalStart?.kind !== 'server' || fingerprintOf(originalStart) !== fingerprintOf(member.start))
    return false;
  // The container's own command has no position in any file, so only mounted files and scripts are found here.
  const files = new Set(
    originalStart.directives
      .flatMap(({ words }) => words.flatMap(({ chars }) => chars[0]?.spans ?? []))
      .map(({ file }) => file),
  );
  return [...files].every((file) => setup.fileSystem.modifiedAt(file) <= (member.container?.startedAt ?? 0));
}

/** How the settings that a problem is about differ from those with which their containers were started. */
export function findUnappliedEdit(problem: ComposeProblem, setup: ComposeSetup): UnappliedEdit | undefined {
  for (const { service, name } of problem.changes.filter((one) => one.kind === 'setting')) {
    const member = findMemberOfService(setup, service);
    if (member?.start.kind !== 'server') continue;
    const originalStart = readStartAtCreation(member, setup);
    const writtenSetting = effectiveSetting(member.start, name);
    const chars = writtenSetting?.values.flatMap((word) => word.chars) ?? [];
    if (
      originalStart?.kind === 'server' &&
      effectiveSetting(originalStart, name)?.text !== writtenSetting?.text
    ) {
      const variable =
        chars.find(({ unsetVariableName: unset }) => unset)?.unsetVariableName ?? findUnsetVariable(member);
      const file = (
        writtenSetting?.values.flatMap((word) => editableSpansOf(word.chars)).at(-1) ?? service.span
      ).file;
      return variable ? { kind: 'shell', variable } : { kind: 'edited', file };
    }
    const { origin } = writtenSetting ?? member.start.directives[0] ?? {};
    const { file, scalar } = (origin?.kind === 'line' && origin.chars[0]?.spans[0]) || {};
    // A file that the server has rewritten itself, as with CONFIG REWRITE, is no edit by the user.
    const isRewrittenByServer = member.start.configFile?.keepsSavedState && !problem.isRuntimeDifference;
    if (
      file &&
      !scalar &&
      !isRewrittenByServer &&
      setup.fileSystem.modifiedAt(file) > (member.container?.startedAt ?? Number.POSITIVE_INFINITY)
    )
      return { kind: 'edited', file };
  }
  return undefined;
}

/** Finds a variable that is empty, and so leaves no word of a setting. */
const findUnsetVariable = ({ service }: ComposeMember): string | undefined =>
  [
    ...(service.command ?? []).flatMap(({ chars }) => chars),
    ...[...service.environment.values()].flat(),
  ].find(({ char, unsetVariableName: unset }) => char === '' && unset)?.unsetVariableName;
