/** The mounts of a service: `volumes`, `tmpfs`, `configs`, `secrets` and `volumes_from`. */

import { distinctBy } from '../../core/model/util/collections';
import { resolveContainerPath } from '../../core/startup/container';
import { spanOf, withoutEmptyMarks } from '../../core/startup/traced';
import { hasUnknownPart } from './interpolate';
import { describeTooDeep, MAX_NESTING_DEPTH, type ReadBudget, VALUE_OVERHEAD } from './limits';
import type { ComposeMachine, ComposeService, ServiceMount } from './model';
import {
  booleanOf,
  type ComposeValue,
  fieldAt,
  interpolatedCharsOf,
  itemsOf,
  stringFieldAt,
  stringOf,
} from './values';

/** The parts of a project that the definition of a service refers to. */
export interface ProjectContext {
  readonly project: string;
  /** The merged files. */
  readonly model: ComposeValue | undefined;
  readonly machine: ComposeMachine;
}

/** A network or a volume, as the engine knows it. */
export function engineResourceOf(
  { project, model }: ProjectContext,
  section: 'networks' | 'volumes',
  key: string,
): { name: string; isExternal: boolean } {
  const external = fieldAt(model, section, key, 'external');
  const isExternal = external?.node.kind === 'map' || booleanOf(external) === true;
  const name = stringFieldAt(model, section, key, 'name') ?? stringFieldAt(external, 'name');
  return { name: name ?? (isExternal ? key : `${project}_${key}`), isExternal };
}

const lastByTarget = (mounts: readonly ServiceMount[]): ServiceMount[] =>
  distinctBy(mounts, (mount) => mount.target);

export function readServiceMounts(service: ComposeValue, projectContext: ProjectContext): ServiceMount[] {
  const itemsAt = (key: string) => itemsOf(fieldAt(service, key));
  const mounts = [
    ...itemsAt('volumes').map((one) => volumeMount(one, projectContext)),
    ...itemsAt('tmpfs').map(tmpfsMount),
    ...itemsAt('configs').map((one) => configOrSecretMount('configs', one, projectContext)),
    ...itemsAt('secrets').map((one) => configOrSecretMount('secrets', one, projectContext)),
  ];
  return lastByTarget(mounts.map((mount) => ({ ...mount, target: cleanPath(mount.target) })));
}

/** A relative path stays relative. */
const cleanPath = (path: string): string =>
  resolveContainerPath('/', path).slice(path.startsWith('/') ? 0 : 1);

const tmpfsMount = (value: ComposeValue): ServiceMount => ({
  kind: 'fresh',
  source: '',
  target: stringOf(value)?.split(':', 1)[0] ?? '',
  isReadOnly: false,
  span: value.node.span,
});

/** `source:target:mode`. A single letter before a colon is a drive, on every system. */
export const shortVolumeParts = (value: ComposeValue): string[] | undefined =>
  stringOf(value)?.match(/\p{L}:[^:]*|[^:]+/gu) ?? undefined;

/**
 * An unknown source counts as a volume, since nobody can look into it. Its position keeps it apart from other unknown
 * sources.
 */
const unknownSource = ({ node }: ComposeValue): Pick<ServiceMount, 'kind' | 'source'> => ({
  kind: 'volume',
  source: `?${node.span.start}`,
});

function volumeMount(value: ComposeValue, projectContext: ProjectContext): ServiceMount {
  const parts = shortVolumeParts(value);
  const source = parts ? parts.length > 1 && parts[0] : stringFieldAt(value, 'source');
  const mode = parts?.[2]?.split(',').findLast((option) => option === 'ro' || option === 'rw');
  const common = {
    target: (parts ? (parts[1] ?? parts[0]) : stringFieldAt(value, 'target')) ?? '',
    isReadOnly: parts ? mode === 'ro' : booleanOf(fieldAt(value, 'read_only')) === true,
    span: value.node.span,
  };
  const type =
    stringFieldAt(value, 'type') ?? (/^([./~]|\\\\|\p{L}:)/u.test(source || '') ? 'bind' : 'volume');
  if (!source || type === 'tmpfs') return { ...common, kind: 'fresh', source: '' };
  if (hasUnknownPart(source)) return { ...common, ...unknownSource(value) };
  if (type === 'bind') {
    const { folder } = value.scope;
    const span = spanOf(
      withoutEmptyMarks(interpolatedCharsOf(parts ? value : fieldAt(value, 'source')) ?? []).slice(
        0,
        source.length,
      ),
    );
    return {
      ...common,
      kind: 'bind',
      source: projectContext.machine.resolve(folder, source),
      written: span && { span, folder },
    };
  }
  if (type === 'volume')
    return { ...common, kind: 'volume', source: engineResourceOf(projectContext, 'volumes', source).name };
  return { ...common, kind: 'volume', source, isReadOnly: true };
}

function configOrSecretMount(
  section: 'configs' | 'secrets',
  value: ComposeValue,
  { model, machine }: ProjectContext,
): ServiceMount {
  const key = stringFieldAt(value, 'source') ?? stringOf(value) ?? '';
  const target = stringFieldAt(value, 'target') ?? key;
  const definition = fieldAt(model, section, key);
  const file = fieldAt(definition, 'file');
  const variable = fieldAt(definition, 'environment');
  const content = variable
    ? variable.scope.variables(stringOf(variable) ?? '')
    : interpolatedCharsOf(fieldAt(definition, 'content'));
  value.scope.budget.spend(content?.length ?? 0, value.whole);
  return {
    kind: file ? 'bind' : 'fresh',
    source: file ? machine.resolve(file.scope.folder, stringOf(file) ?? '') : '',
    target: target.startsWith('/') ? target : `${section === 'secrets' ? '/run/secrets' : ''}/${target}`,
    isReadOnly: file !== undefined,
    content,
    variable: stringOf(variable),
    isSecret: section === 'secrets',
    span: value.node.span,
    ...(hasUnknownPart(stringOf(file)) && unknownSource(value)),
  };
}

/** The services with the mounts that `volumes_from` gives them. Compose drops a mode such as `:ro` there. */
export function withInheritedMounts(
  services: readonly ComposeService[],
  budget: ReadBudget,
): ComposeService[] {
  const byName = new Map(services.map((service) => [service.name, service]));
  const allMounts = (service: ComposeService, depth: number): readonly ServiceMount[] => {
    if (depth > MAX_NESTING_DEPTH) budget.refuse(describeTooDeep(service.span.file), service.span);
    const inherited = service.volumesFrom.flatMap((from) => {
      const sourceService = byName.get(from.split(':', 1)[0] ?? '');
      const mounts = sourceService ? allMounts(sourceService, depth + 1) : [];
      budget.spend(VALUE_OVERHEAD * (1 + mounts.length), service.span);
      return mounts.filter(({ kind }) => kind !== 'fresh');
    });
    return lastByTarget([...inherited, ...service.mounts]);
  };
  return services.map((service) =>
    service.volumesFrom.length > 0 ? { ...service, mounts: allMounts(service, 0) } : service,
  );
}
