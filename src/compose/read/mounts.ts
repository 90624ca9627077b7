/** The mounts of a service: `volumes`, `tmpfs`, `configs`, `secrets` and `volumes_from`. */

import { distinctBy } from '../../core/model/util/collections';
import { resolveContainerPath } from '../../core/startup/container';
import { sourceSpanOf, withoutEmptyValuePlaceholders } from '../../core/startup/traced';
import { hasUnknownPart } from './interpolate';
import {
  describeNestingTooDeep,
  MAX_NESTING_DEPTH,
  type ProjectReadBudget,
  VALUE_OVERHEAD_CHARS,
} from './limits';
import type { ComposeFileSystem, ComposeService, ServiceMount } from './model';
import {
  type ComposeValue,
  composeBooleanOf,
  composeFieldAt,
  interpolatedCharsOf,
  interpolatedStringOf,
  listItemsOf,
  stringFieldAt,
} from './values';

/** The parts of a project that the definition of a service refers to. */
export interface ComposeProjectContext {
  readonly projectName: string;
  /** The merged files. */
  readonly mergedDocument: ComposeValue | undefined;
  readonly fileSystem: ComposeFileSystem;
}

/** A network or a volume, as the engine knows it. */
export function engineResourceOf(
  { projectName: project, mergedDocument }: ComposeProjectContext,
  section: 'networks' | 'volumes',
  key: string,
): { name: string; isExternal: boolean } {
  const external = composeFieldAt(mergedDocument, section, key, 'external');
  const isExternal = external?.node.kind === 'map' || composeBooleanOf(external) === true;
  const name = stringFieldAt(mergedDocument, section, key, 'name') ?? stringFieldAt(external, 'name');
  return { name: name ?? (isExternal ? key : `${project}_${key}`), isExternal };
}

const lastByTarget = (mounts: readonly ServiceMount[]): ServiceMount[] =>
  distinctBy(mounts, (mount) => mount.target);

export function readServiceMounts(
  service: ComposeValue,
  projectContext: ComposeProjectContext,
): ServiceMount[] {
  const itemsAt = (key: string) => listItemsOf(composeFieldAt(service, key));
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
  target: interpolatedStringOf(value)?.split(':', 1)[0] ?? '',
  isReadOnly: false,
  span: value.node.span,
});

/** `source:target:mode`. A single letter before a colon is a drive, on every system. */
export const shortVolumeParts = (value: ComposeValue): string[] | undefined =>
  interpolatedStringOf(value)?.match(/\p{L}:[^:]*|[^:]+/gu) ?? undefined;

/**
 * An unknown source counts as a volume, since nobody can look into it. Its position keeps it apart from other unknown
 * sources.
 */
const unknownSource = ({ node }: ComposeValue): Pick<ServiceMount, 'kind' | 'source'> => ({
  kind: 'volume',
  source: `?${node.span.start}`,
});

function volumeMount(value: ComposeValue, projectContext: ComposeProjectContext): ServiceMount {
  const parts = shortVolumeParts(value);
  const source = parts ? parts.length > 1 && parts[0] : stringFieldAt(value, 'source');
  const mode = parts?.[2]?.split(',').findLast((option) => option === 'ro' || option === 'rw');
  const commonFields = {
    target: (parts ? (parts[1] ?? parts[0]) : stringFieldAt(value, 'target')) ?? '',
    isReadOnly: parts ? mode === 'ro' : composeBooleanOf(composeFieldAt(value, 'read_only')) === true,
    span: value.node.span,
  };
  const type =
    stringFieldAt(value, 'type') ?? (/^([./~]|\\\\|\p{L}:)/u.test(source || '') ? 'bind' : 'volume');
  if (!source || type === 'tmpfs') return { ...commonFields, kind: 'fresh', source: '' };
  if (hasUnknownPart(source)) return { ...commonFields, ...unknownSource(value) };
  if (type === 'bind') {
    const { folder } = value.scope;
    const span = sourceSpanOf(
      withoutEmptyValuePlaceholders(
        interpolatedCharsOf(parts ? value : composeFieldAt(value, 'source')) ?? [],
      ).slice(0, source.length),
    );
    return {
      ...commonFields,
      kind: 'bind',
      source: projectContext.fileSystem.resolve(folder, source),
      bindSourceOrigin: span && { span, folder },
    };
  }
  if (type === 'volume')
    return {
      ...commonFields,
      kind: 'volume',
      source: engineResourceOf(projectContext, 'volumes', source).name,
    };
  return { ...commonFields, kind: 'volume', source, isReadOnly: true };
}

function configOrSecretMount(
  section: 'configs' | 'secrets',
  value: ComposeValue,
  { mergedDocument, fileSystem: machine }: ComposeProjectContext,
): ServiceMount {
  const key = stringFieldAt(value, 'source') ?? interpolatedStringOf(value) ?? '';
  const target = stringFieldAt(value, 'target') ?? key;
  const definition = composeFieldAt(mergedDocument, section, key);
  const file = composeFieldAt(definition, 'file');
  const variable = composeFieldAt(definition, 'environment');
  const content = variable
    ? variable.scope.lookUpVariable(interpolatedStringOf(variable) ?? '')
    : interpolatedCharsOf(composeFieldAt(definition, 'content'));
  value.scope.readBudget.spend(content?.length ?? 0, value.fullSpan);
  return {
    kind: file ? 'bind' : 'fresh',
    source: file ? machine.resolve(file.scope.folder, interpolatedStringOf(file) ?? '') : '',
    target: target.startsWith('/') ? target : `${section === 'secrets' ? '/run/secrets' : ''}/${target}`,
    isReadOnly: file !== undefined,
    inlineContent: content,
    contentVariable: interpolatedStringOf(variable),
    isSecret: section === 'secrets',
    span: value.node.span,
    ...(hasUnknownPart(interpolatedStringOf(file)) && unknownSource(value)),
  };
}

/** The services with the mounts that `volumes_from` gives them. Compose drops a mode such as `:ro` there. */
export function withInheritedMounts(
  services: readonly ComposeService[],
  budget: ProjectReadBudget,
): ComposeService[] {
  const byName = new Map(services.map((service) => [service.name, service]));
  const mountsWithInherited = (service: ComposeService, depth: number): readonly ServiceMount[] => {
    if (depth > MAX_NESTING_DEPTH)
      budget.throwUnreadable(describeNestingTooDeep(service.span.file), service.span);
    const inheritedMounts = service.volumesFrom.flatMap((from) => {
      const sourceService = byName.get(from.split(':', 1)[0] ?? '');
      const mounts = sourceService ? mountsWithInherited(sourceService, depth + 1) : [];
      budget.spend(VALUE_OVERHEAD_CHARS * (1 + mounts.length), service.span);
      return mounts.filter(({ kind }) => kind !== 'fresh');
    });
    return lastByTarget([...inheritedMounts, ...service.mounts]);
  };
  return services.map((service) =>
    service.volumesFrom.length > 0 ? { ...service, mounts: mountsWithInherited(service, 0) } : service,
  );
}
