/** The effects of an edit, as the files show them when they are read again. */

import { type Text, text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import { deepEqual } from '../../core/model/util/deep-equal';
import { tracedTextToString } from '../../core/startup/traced';
import { revealSettingValue, type ServiceChange } from '../change';
import { seemsToRunRedis } from '../is-redis';
import { editCopiesPassword } from '../passwords';
import { mayMountFile } from '../read/container-files';
import { declaredImageOf } from '../read/dockerfile';
import type { ComposeService } from '../read/model';
import { effectiveSetting, settingNameOfDirective } from '../read/service-start';
import { toPlainYaml, yamlItemsOf, yamlNodeAt } from '../read/yaml-tree';
import {
  type ComposeMember,
  type ComposeSetup,
  findMemberOfService,
  isSameService,
  isServerMember,
  projectOfService,
} from '../setup';
import { type EditCandidate, sentinelConfigCopyPath } from './edit-candidates';

export function serviceKeyOfChange(change: ServiceChange): string {
  if (change.kind === 'variable') return 'environment';
  if (change.kind === 'localPort') return 'ports';
  if (change.kind === 'image') return 'image';
  if (change.kind === 'key') return change.path[0] ?? '';
  return change.kind === 'item' ? change.key : 'command';
}

/** The reader keeps every scalar as text. */
const scalarsAsText = (_: string, value: unknown): unknown =>
  typeof value === 'boolean' || typeof value === 'number' ? String(value) : value;

export function isChangeApplied(change: ServiceChange, setup: ComposeSetup): boolean {
  const member = findMemberOfService(setup, change.service);
  if (!member) return false;
  const { service, start } = member;
  switch (change.kind) {
    case 'setting':
      return (
        start.kind === 'server' &&
        JSON.stringify(effectiveSetting(start, change.name)?.values.map(({ value }) => value)) ===
          JSON.stringify(change.values?.map(revealSettingValue))
      );
    case 'variable':
      return (
        tracedTextToString(service.environment.get(change.name) ?? []) ===
        revealSettingValue(change.value ?? '')
      );
    case 'key': {
      const roots = projectOfService(setup, service)?.yamlRoots ?? [];
      const node = (change.isTopLevel ? roots : service.definitions)
        .map((map) => yamlNodeAt(map, ...change.path))
        .findLast(Boolean);
      const isEmpty = (value: unknown) => /^(null|\{\})$/.test(JSON.stringify(value));
      const actual = node && toPlainYaml(node);
      return isEmpty(change.value)
        ? node !== undefined
        : JSON.stringify(actual) === JSON.stringify(change.value, scalarsAsText);
    }
    case 'item':
      return service.definitions.some((map) =>
        yamlItemsOf(yamlNodeAt(map, change.key)).some((one) => toPlainYaml(one) === change.value),
      );
    case 'localPort': {
      const { target, published } = change.port;
      const matchingPorts = service.ports.filter(
        (one) => one.target === target && one.published === published,
      );
      return matchingPorts.length > 0 && matchingPorts.every(({ hostIp }) => hostIp === '127.0.0.1');
    }
    case 'argument':
      return start.kind === 'creator' && start.launch.words.some(({ value }) => value === change.value);
    case 'image':
      return service.image === change.value;
    case 'rewrite':
      return false;
    case 'copyFile':
      return start.kind === 'server' && start.configFile?.path === sentinelConfigCopyPath(change.service);
  }
}

/** The meaning of a service, in parts that can change one by one. */
function comparableAspectsOf({ service, start }: ComposeMember): Map<string, string> {
  const aspects = new Map(service.resolvedValues);
  const isConfiguredByVariables = start.kind !== 'server' || start.bitnamiVariables !== undefined;
  aspects.delete('environment');
  for (const [name, value] of isConfiguredByVariables ? service.environment : [])
    if (tracedTextToString(value) !== '') aspects.set(`variable ${name}`, tracedTextToString(value));
  if (start.kind !== 'server') return aspects;
  // The effect of a server's command, and of the variables in it, is already covered by its settings.
  aspects.delete('command');
  aspects.delete('entrypoint');
  aspects.set('file', start.configFile?.path ?? '');
  const relevantDirectives = start.directives.filter(
    ({ origin }) => !isConfiguredByVariables || origin.kind === 'line',
  );
  for (const sameSetting of groupBy(relevantDirectives, settingNameOfDirective))
    aspects.set(
      `setting ${settingNameOfDirective(sameSetting[0])}`,
      JSON.stringify(sameSetting.map(({ words }) => words.map(({ value }) => value))),
    );
  return aspects;
}

function affectsAspect(change: ServiceChange, aspect: string): boolean {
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
      return aspect === serviceKeyOfChange(change);
  }
}

/** The services of inactive profiles, unless they are among the members. */
const unreadInactiveServices = ({ projects }: ComposeSetup): ComposeService[] =>
  projects.flatMap(({ inactiveServices, isFreshCheckout: isCheckout }) =>
    isCheckout ? [] : inactiveServices,
  );

/** Whether an edited file is mounted by a node whose settings are unknown, so that nobody can tell what it would change there. */
function editsFileOfUnreadServer(setup: ComposeSetup, candidate: EditCandidate): boolean {
  const { members, projects } = setup;
  const projectFiles = projects.flatMap(({ yamlRoots, variableFiles }) => [
    ...yamlRoots.map(({ span }) => span.file),
    ...variableFiles,
  ]);
  const files = candidate.map(({ file }) => file).filter((file) => !projectFiles.includes(file));
  const unreadServices = members
    .filter(
      (one) => !isServerMember(one) && (one.node || (seemsToRunRedis(one) && one.start.kind !== 'creator')),
    )
    .map(({ service }) => service);
  const inactiveServers = unreadInactiveServices(setup).filter((one) =>
    /redis|valkey/i.test(declaredImageOf(one, setup.fileSystem).baseImage),
  );
  return [...unreadServices, ...inactiveServers].some((service) =>
    files.some((file) => mayMountFile(service, file)),
  );
}

/** Nobody can tell what an edit does to a value that has an unknown part. */
const keepsValuesWithUnsetVariables = (before: ComposeSetup, after: ComposeSetup): boolean =>
  before.members.every(({ service }) =>
    service.unsetVariables.every(({ name, containingValue }) =>
      findMemberOfService(after, service)?.service.unsetVariables.some(
        (one) => one.name === name && one.containingValue === containingValue,
      ),
    ),
  );

function changesNothingElse(
  before: ComposeSetup,
  after: ComposeSetup,
  allowedChanges: readonly ServiceChange[],
  step: ServiceChange,
): boolean {
  // A service of an inactive profile may share an anchor or a variable with the others.
  const inactiveFingerprint = (setup: ComposeSetup): string =>
    JSON.stringify(unreadInactiveServices(setup).map(({ resolvedValues }) => [...resolvedValues]));
  const isAsIntended = (old: string | undefined, current: string | undefined): boolean =>
    old === current ||
    allowedChanges.some(
      (change) =>
        change.kind === 'setting' &&
        change.unresolvableHost !== undefined &&
        old?.replaceAll(change.unresolvableHost, revealSettingValue(change.values?.[0] ?? '')) === current,
    );
  if (!isAsIntended(inactiveFingerprint(before), inactiveFingerprint(after))) return false;
  return before.members.every((member) => {
    const memberAfter = findMemberOfService(after, member.service);
    const memberChanges = allowedChanges.filter(({ service }) => isSameService(service, member.service));
    if (
      step.replacesStartCommand &&
      memberChanges.some((change) => change.replacesStartCommand && change.kind === step.kind)
    )
      return true;
    if (memberAfter?.start.kind !== member.start.kind) return false;
    const oldAspects = comparableAspectsOf(member);
    const newAspects = comparableAspectsOf(memberAfter);
    return [...new Set([...oldAspects.keys(), ...newAspects.keys()])].every(
      (aspect) =>
        isAsIntended(oldAspects.get(aspect), newAspects.get(aspect)) ||
        memberChanges.some((change) => affectsAspect(change, aspect) && isChangeApplied(change, after)),
    );
  });
}

/** Describes what an edit does besides the allowed changes. The text completes “because …”. */
export function describeEditSideEffect(
  edits: EditCandidate,
  step: ServiceChange,
  before: ComposeSetup,
  after: ComposeSetup,
  allowedChanges: readonly ServiceChange[],
): Text | undefined {
  if (!changesNothingElse(before, after, allowedChanges, step))
    return text('the edit would change another service or setting too');
  if (!step.replacesStartCommand && editsFileOfUnreadServer(before, edits))
    return text('a server whose settings are unknown may read the same file');
  if (!keepsValuesWithUnsetVariables(before, after))
    return text('that text contains a variable that is not set');
  return editCopiesPassword(before, after) ? text('a password would be copied to another file') : undefined;
}

/** The members that mean something else after some edits. */
export const membersChangedBetween = (before: ComposeSetup, after: ComposeSetup): ComposeMember[] =>
  before.members.filter((member) => {
    const memberAfter = findMemberOfService(after, member.service);
    return (
      memberAfter?.start.kind !== member.start.kind ||
      !deepEqual([...comparableAspectsOf(member)], [...comparableAspectsOf(memberAfter)])
    );
  });
