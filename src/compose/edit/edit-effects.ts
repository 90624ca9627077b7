/** What an edit has done, as the files show when they are read again. */

import { type Text, text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import { deepEqual } from '../../core/model/util/deep-equal';
import { textOf } from '../../core/startup/traced';
import { type Change, plainValue } from '../change';
import { isRedis } from '../checks/groups';
import { copiesPassword } from '../passwords';
import { mayMount } from '../read/container-files';
import { imageInFiles } from '../read/dockerfile';
import type { Service } from '../read/model';
import { settingName, settingOf } from '../read/service-start';
import { listOf, plainOf, valueAt } from '../read/yaml-tree';
import { isSame, isServer, type Member, memberOf, projectOf, type Setup } from '../setup';
import { type Candidate, writableFilePath } from './edit-candidates';

export function serviceKeyOf(change: Change): string {
  if (change.kind === 'variable') return 'environment';
  if (change.kind === 'localPort') return 'ports';
  if (change.kind === 'image') return 'image';
  if (change.kind === 'key') return change.path[0] ?? '';
  return change.kind === 'item' ? change.key : 'command';
}

/** The reader keeps every scalar as text. */
const asText = (_: string, value: unknown): unknown =>
  typeof value === 'boolean' || typeof value === 'number' ? String(value) : value;

export function isMade(change: Change, setup: Setup): boolean {
  const member = memberOf(setup, change.service);
  if (!member) return false;
  const { service, start } = member;
  switch (change.kind) {
    case 'setting':
      return (
        start.kind === 'server' &&
        JSON.stringify(settingOf(start, change.name)?.values.map(({ value }) => value)) ===
          JSON.stringify(change.values?.map(plainValue))
      );
    case 'variable':
      return textOf(service.environment.get(change.name) ?? []) === plainValue(change.value ?? '');
    case 'key': {
      const roots = projectOf(setup, service)?.roots ?? [];
      const node = (change.isTop ? roots : service.definitions)
        .map((map) => valueAt(map, ...change.path))
        .findLast(Boolean);
      const isEmpty = (value: unknown) => /^(null|\{\})$/.test(JSON.stringify(value));
      const written = node && plainOf(node);
      return isEmpty(change.value)
        ? node !== undefined
        : JSON.stringify(written) === JSON.stringify(change.value, asText);
    }
    case 'item':
      return service.definitions.some((map) =>
        listOf(valueAt(map, change.key)).some((one) => plainOf(one) === change.value),
      );
    case 'localPort': {
      const { target, published } = change.port;
      const same = service.ports.filter((one) => one.target === target && one.published === published);
      return same.length > 0 && same.every(({ hostIp }) => hostIp === '127.0.0.1');
    }
    case 'argument':
      return start.kind === 'creator' && start.launch.words.some(({ value }) => value === change.value);
    case 'image':
      return service.image === change.value;
    case 'rewrite':
      return false;
    case 'copyFile':
      return start.kind === 'server' && start.file?.path === writableFilePath(change.service);
  }
}

/** All that a service means, in parts that can change one by one. */
function aspectsOf({ service, start }: Member): Map<string, string> {
  const aspects = new Map(service.meaning);
  const isByVariables = start.kind !== 'server' || start.variables !== undefined;
  aspects.delete('environment');
  for (const [name, value] of isByVariables ? service.environment : [])
    if (textOf(value) !== '') aspects.set(`variable ${name}`, textOf(value));
  if (start.kind !== 'server') return aspects;
  // The effect of a server's command, and of the variables in it, is already covered by its settings.
  aspects.delete('command');
  aspects.delete('entrypoint');
  aspects.set('file', start.file?.path ?? '');
  const own = start.directives.filter(({ origin }) => !isByVariables || origin.kind === 'line');
  for (const same of groupBy(own, settingName))
    aspects.set(
      `setting ${settingName(same[0])}`,
      JSON.stringify(same.map(({ words }) => words.map(({ value }) => value))),
    );
  return aspects;
}

function concerns(change: Change, aspect: string): boolean {
  switch (change.kind) {
    case 'setting':
      return `${aspect} `.startsWith(`setting ${change.name} `) || aspect.endsWith('_EXTRA_FLAGS');
    case 'variable':
      return aspect === `variable ${change.name}`;
    case 'argument':
      return aspect === 'command' || aspect === 'entrypoint';
    case 'copyFile':
      return aspect === 'file';
    default:
      return aspect === serviceKeyOf(change);
  }
}

/** The services of inactive profiles, unless they are among the members. */
const unreadInactive = ({ projects }: Setup): Service[] =>
  projects.flatMap(({ inactive, isCheckout }) => (isCheckout ? [] : inactive));

/** Whether an edited file is mounted by a node whose settings are unknown, so that nobody can tell what it would change there. */
function reachesUnknownServer(setup: Setup, candidate: Candidate): boolean {
  const { members, projects } = setup;
  const own = projects.flatMap(({ roots, variableFiles }) => [
    ...roots.map(({ span }) => span.file),
    ...variableFiles,
  ]);
  const files = candidate.map(({ file }) => file).filter((file) => !own.includes(file));
  const unknown = members
    .filter((one) => !isServer(one) && (one.node || (isRedis(one) && one.start.kind !== 'creator')))
    .map(({ service }) => service);
  const inactive = unreadInactive(setup).filter((one) =>
    /redis|valkey/i.test(imageInFiles(one, setup.machine).base),
  );
  return [...unknown, ...inactive].some((service) => files.some((file) => mayMount(service, file)));
}

/** Nobody can tell what an edit does to a value that has an unknown part. */
const keepsUnknownText = (before: Setup, after: Setup): boolean =>
  before.members.every(({ service }) =>
    service.unsetVariables.every(({ name, within }) =>
      memberOf(after, service)?.service.unsetVariables.some(
        (one) => one.name === name && one.within === within,
      ),
    ),
  );

function changesNothingElse(before: Setup, after: Setup, allowed: readonly Change[], step: Change): boolean {
  // A service of an inactive profile may share an anchor or a variable with the others.
  const inactive = (setup: Setup): string =>
    JSON.stringify(unreadInactive(setup).map(({ meaning }) => [...meaning]));
  const isAsMeant = (old: string | undefined, current: string | undefined): boolean =>
    old === current ||
    allowed.some(
      (change) =>
        change.kind === 'setting' &&
        change.deadHost !== undefined &&
        old?.replaceAll(change.deadHost, plainValue(change.values?.[0] ?? '')) === current,
    );
  if (!isAsMeant(inactive(before), inactive(after))) return false;
  return before.members.every((member) => {
    const now = memberOf(after, member.service);
    const own = allowed.filter(({ service }) => isSame(service, member.service));
    if (step.replacesStart && own.some((change) => change.replacesStart && change.kind === step.kind))
      return true;
    if (now?.start.kind !== member.start.kind) return false;
    const old = aspectsOf(member);
    const current = aspectsOf(now);
    return [...new Set([...old.keys(), ...current.keys()])].every(
      (aspect) =>
        isAsMeant(old.get(aspect), current.get(aspect)) ||
        own.some((change) => concerns(change, aspect) && isMade(change, after)),
    );
  });
}

/** What an edit does besides the allowed changes. It completes “because …”. */
export function sideEffectOf(
  edits: Candidate,
  step: Change,
  before: Setup,
  after: Setup,
  allowed: readonly Change[],
): Text | undefined {
  if (!changesNothingElse(before, after, allowed, step))
    return text('the edit would change another service or setting too');
  if (!step.replacesStart && reachesUnknownServer(before, edits))
    return text('a server whose settings are unknown may read the same file');
  if (!keepsUnknownText(before, after)) return text('that text contains a variable that is not set');
  return copiesPassword(before, after) ? text('a password would be copied to another file') : undefined;
}

/** The members that mean something else after some edits. */
export const changedMembers = (before: Setup, after: Setup): Member[] =>
  before.members.filter((member) => {
    const now = memberOf(after, member.service);
    return now?.start.kind !== member.start.kind || !deepEqual([...aspectsOf(member)], [...aspectsOf(now)]);
  });
