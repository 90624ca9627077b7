/** Tells the user's own changes, which the containers have not seen yet, from faults. */

import { assignmentIn } from '../core/startup/container';
import { plainWord, spansOf } from '../core/startup/traced';
import type { Problem } from './checks/check-context';
import type { Service } from './read/model';
import { readServiceStart, type ServerStart, type ServiceStart, settingOf } from './read/service-start';
import { type Member, masterNames, memberOf, type ServerMember, type Setup } from './setup';

export type Difference =
  | { readonly kind: 'edited'; readonly file: string }
  /** The container got another value for a variable that no file defines. */
  | { readonly kind: 'shell'; readonly variable: string };

/** What a container was created to start. */
function createdStart({ service, container, node }: Member, { machine }: Setup): ServiceStart | undefined {
  if (!container) return undefined;
  const { entrypoint, cmd, env } = container.created;
  const created: Service = {
    ...service,
    entrypoint: entrypoint.map(plainWord),
    command: cmd.map(plainWord),
    environment: new Map(env.map(assignmentIn)),
  };
  const facts = {
    image: container.image,
    containerId: container.id,
    masterName: node && masterNames(node)[0],
  };
  return readServiceStart(created, facts, machine);
}

/** Whether a member's container was created from the definition that it has now, and has read its files as they are now. */
export function isAsStarted(member: ServerMember, setup: Setup): boolean {
  const created = createdStart(member, setup);
  const valuesOf = ({ directives, file }: ServerStart): string =>
    JSON.stringify([file?.path, directives.map(({ words }) => words.map(({ value }) => value))]);
  if (created?.kind !== 'server' || valuesOf(created) !== valuesOf(member.start)) return false;
  // The container's own command has no position in any file, so only mounted files and scripts are found here.
  const files = new Set(
    created.directives
      .flatMap(({ words }) => words.flatMap(({ chars }) => chars[0]?.spans ?? []))
      .map(({ file }) => file),
  );
  return [...files].every((file) => setup.machine.modifiedAt(file) <= (member.container?.startedAt ?? 0));
}

/** How the settings that a problem is about differ from those with which their containers were started. */
export function differenceIn(problem: Problem, setup: Setup): Difference | undefined {
  for (const { service, name } of problem.changes.filter((one) => one.kind === 'setting')) {
    const member = memberOf(setup, service);
    if (member?.start.kind !== 'server') continue;
    const created = createdStart(member, setup);
    const written = settingOf(member.start, name);
    const chars = written?.values.flatMap((word) => word.chars) ?? [];
    if (created?.kind === 'server' && settingOf(created, name)?.text !== written?.text) {
      const variable = chars.find(({ unset }) => unset)?.unset ?? unsetIn(member);
      const file = (written?.values.flatMap((word) => spansOf(word.chars)).at(-1) ?? service.span).file;
      return variable ? { kind: 'shell', variable } : { kind: 'edited', file };
    }
    const { origin } = written ?? member.start.directives[0] ?? {};
    const { file, scalar } = (origin?.kind === 'line' && origin.chars[0]?.spans[0]) || {};
    // A file that the server has rewritten itself, as with CONFIG REWRITE, is no edit by the user.
    const isByServer = member.start.file?.isSaved && !problem.isDifference;
    if (
      file &&
      !scalar &&
      !isByServer &&
      setup.machine.modifiedAt(file) > (member.container?.startedAt ?? Number.POSITIVE_INFINITY)
    )
      return { kind: 'edited', file };
  }
  return undefined;
}

/** A variable that is empty now, and so leaves no word of a setting. */
const unsetIn = ({ service }: Member): string | undefined =>
  [
    ...(service.command ?? []).flatMap(({ chars }) => chars),
    ...[...service.environment.values()].flat(),
  ].find(({ char, unset }) => char === '' && unset)?.unset;
