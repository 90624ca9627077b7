/** Interprets the merged definition of a service (compose-spec, "Services"). */

import { distinctBy } from '../../core/model/util/collections';
import {
  emptyValuePlaceholderAfter,
  type TracedText,
  type TracedWord,
  toTracedWord,
  tracedTextToString,
} from '../../core/startup/traced';
import { unknownWordPlaceholder } from '../../core/startup/unknown-text';
import { droppedCommandPartOf, splitComposeCommand } from './command-words';
import { hasUnknownPart } from './interpolate';
import { VALUE_OVERHEAD_CHARS } from './limits';
import type { ProjectLoader } from './load';
import { entriesOrItemsOf } from './merge';
import type { ComposeService, ServiceDependency, ServiceNetwork, ServicePort, UnsetVariable } from './model';
import { type ComposeProjectContext, engineResourceOf, readServiceMounts } from './mounts';
import {
  type ComposeValue,
  composeBooleanOf,
  composeFieldAt,
  interpolatedCharsOf,
  interpolatedStringOf,
  interpolatedStringsOf,
  listItemsOf,
  mapFieldsOf,
  resolveToPlainYaml,
  stringFieldAt,
  valueKindOf,
  withMapFields,
} from './values';
import type { YamlEntry } from './yaml-tree';

export interface MergedServiceDefinition {
  readonly name: string;
  readonly mergedValue: ComposeValue;
  /** Its entries in the project's files. */
  readonly entries: readonly [YamlEntry, ...YamlEntry[]];
  readonly isActive: boolean;
}

export const serviceProfilesOf = (service: ComposeValue): string[] => [
  ...new Set(interpolatedStringsOf(composeFieldAt(service, 'profiles'))),
];

/** @throws Failure */
export function readComposeService(
  definition: MergedServiceDefinition,
  projectContext: ComposeProjectContext,
  loader: ProjectLoader,
): ComposeService {
  const { name, entries } = definition;
  const resolvedValues = new Map<string, string>();
  const fields = mapFieldsOf(definition.mergedValue);
  for (const [key, value] of fields) {
    const json = loader.readServicePart(name, () => JSON.stringify(resolveToPlainYaml(value)));
    if (json === undefined) fields.delete(key);
    else resolvedValues.set(key, json);
  }
  const merged = withMapFields(definition.mergedValue, fields);
  const networkMode = stringFieldAt(merged, 'network_mode') ?? '';
  const networks = networkMode ? [] : networksOf(merged, projectContext);
  const { environment, missingEnvFile } = environmentOf({ ...definition, mergedValue: merged }, loader);
  const mounts = readServiceMounts(merged, projectContext);
  resolvedValues.set(
    'environment',
    JSON.stringify([...environment].map(([key, value]) => `${key}=${tracedTextToString(value)}`).sort()),
  );
  const networkSettings = [...mapFieldsOf(composeFieldAt(merged, 'networks'))].filter(
    ([, value]) => mapFieldsOf(value).size > 0,
  );
  resolvedValues.set(
    'networks',
    JSON.stringify([networks, networkSettings.map(([key, value]) => [key, resolveToPlainYaml(value)])]),
  );
  return {
    projectName: projectContext.projectName,
    name,
    definitions: entries.flatMap(({ value }) => (value.kind === 'map' ? value : [])),
    definitionSpans: entries.map(({ fullSpan: whole }) => whole),
    span: { ...entries[0].fullSpan, end: entries[0].fullSpan.start + name.length },
    image: stringFieldAt(merged, 'image') ?? '',
    imageChars: interpolatedCharsOf(composeFieldAt(merged, 'image')) ?? [],
    build: buildOf(merged, projectContext),
    entrypoint: wordsOf(composeFieldAt(merged, 'entrypoint')),
    command: wordsOf(composeFieldAt(merged, 'command')),
    environment,
    droppedCommandPart: droppedCommandOf(merged),
    unsetVariables: loader.labels.isFreshCheckout
      ? unsetVariablesOf(merged, { environment, mounts, networks }, projectContext)
      : [],
    missingEnvFile,
    readFailure: loader.failuresByService.get(name),
    workingDir: stringFieldAt(merged, 'working_dir'),
    mounts,
    networkMode,
    networks,
    hostnames: [name, ...['container_name', 'hostname'].flatMap((key) => stringFieldAt(merged, key) ?? [])],
    links: linksOf(merged),
    extraHosts: extraHostsOf(composeFieldAt(merged, 'extra_hosts')),
    ports: portsOf(composeFieldAt(merged, 'ports')),
    profiles: serviceProfilesOf(merged),
    dependsOn: dependenciesOf(merged),
    scale: scaleOf(merged),
    volumesFrom: interpolatedStringsOf(composeFieldAt(merged, 'volumes_from')),
    resolvedValues,
  };
}

function buildOf(
  service: ComposeValue,
  { fileSystem: machine }: ComposeProjectContext,
): ComposeService['build'] {
  const build = composeFieldAt(service, 'build');
  if (valueKindOf(build) === 'null') return undefined;
  const contextField = composeFieldAt(build, 'context');
  const context = machine.resolve(
    (contextField ?? service).scope.folder,
    interpolatedStringOf(contextField) ?? '.',
  );
  const args = entriesOrItemsOf(composeFieldAt(build, 'args')).map(nameAndValueOf);
  return {
    context,
    dockerfile: machine.resolve(context, stringFieldAt(build, 'dockerfile') ?? 'Dockerfile'),
    args: new Map(
      args.flatMap(([name, value]) => (value ? [[name, tracedTextToString(value)] as const] : [])),
    ),
    isLastStage: !composeFieldAt(build, 'target') && !composeFieldAt(build, 'dockerfile_inline'),
  };
}

function droppedCommandOf(service: ComposeValue): ComposeService['droppedCommandPart'] {
  const parts = (['entrypoint', 'command'] as const).map((key) => {
    const commandChars = interpolatedCharsOf(composeFieldAt(service, key)) ?? [];
    return {
      key,
      chars: /[;&|<>]/.test(tracedTextToString(commandChars)) ? droppedCommandPartOf(commandChars) : [],
    };
  });
  return parts.find(({ chars }) => chars.length > 0);
}

const linksOf = (service: ComposeValue): Map<string, string> =>
  new Map(
    interpolatedStringsOf(composeFieldAt(service, 'links')).map((link) => {
      const [name = '', alias = name] = link.split(':');
      return [alias, name];
    }),
  );

function scaleOf(service: ComposeValue): number {
  const scale = stringFieldAt(service, 'scale') ?? stringFieldAt(service, 'deploy', 'replicas');
  return hasUnknownPart(scale) ? 1 : Number(scale ?? 1);
}

function wordsOf(value: ComposeValue | undefined): TracedWord[] | undefined {
  if (valueKindOf(value) === 'list')
    return listItemsOf(value).map((item) => ({
      ...toTracedWord(interpolatedCharsOf(item) ?? [], item.valueSpan),
      isYamlListItem: true,
    }));
  const chars = interpolatedCharsOf(value);
  return chars && splitComposeCommand(chars);
}

/** An entry of a map, or `name=value` in a list. */
function nameAndValueOf(item: ComposeValue): [string, TracedText | undefined] {
  if (item.key !== undefined) return [item.key, interpolatedCharsOf(item)];
  const chars = interpolatedCharsOf(item) ?? [];
  const equalsIndex = chars.findIndex(({ char }) => char === '=');
  const equalsSign = chars[equalsIndex];
  if (!equalsSign) return [tracedTextToString(chars), undefined];
  return [
    tracedTextToString(chars.slice(0, equalsIndex)),
    equalsIndex + 1 < chars.length ? chars.slice(equalsIndex + 1) : [emptyValuePlaceholderAfter(equalsSign)],
  ];
}

function environmentOf(
  { name: service, mergedValue, isActive }: MergedServiceDefinition,
  loader: ProjectLoader,
): Pick<ComposeService, 'environment' | 'missingEnvFile'> {
  const { machine } = loader;
  const { isFreshCheckout: isCheckout } = loader.labels;
  const { lookUpVariable: variables } = loader.scope;
  const inlineVariables = new Map<string, TracedText | undefined>();
  const environmentField = composeFieldAt(mergedValue, 'environment');
  for (const item of entriesOrItemsOf(environmentField)) {
    const [name, inlineValue] = nameAndValueOf(item);
    // In an included file, `- FOO` also sees the variables of the included project, but `FOO:` only those of the main one.
    const value =
      inlineValue ?? (valueKindOf(environmentField) === 'list' ? item.scope.lookUpVariable : variables)(name);
    if (!inlineValue) loader.readBudget.spend(value?.length ?? 0, item.fullSpan);
    const unknownChars =
      isCheckout && !value
        ? unknownWordPlaceholder().map((one) => ({ ...one, unsetVariableName: name, spans: [item.fullSpan] }))
        : undefined;
    inlineVariables.set(name, value ?? unknownChars);
  }
  const files = listItemsOf(composeFieldAt(mergedValue, 'env_file')).map((item) => ({
    span: item.valueSpan,
    path: machine.resolve(item.scope.folder, stringFieldAt(item, 'path') ?? interpolatedStringOf(item) ?? ''),
    isRaw: stringFieldAt(item, 'format') === 'raw',
    isOptional: composeBooleanOf(composeFieldAt(item, 'required')) === false,
  }));
  const environment = new Map<string, TracedText>();
  const outerVariables = (name: string) => variables(name) ?? inlineVariables.get(name);
  const missingFiles = files.filter(
    ({ path, isOptional }) =>
      isCheckout && !isOptional && machine.read(path) === undefined && !machine.fileProblemOf?.(path),
  );
  for (const file of distinctBy(files, ({ path }) => path))
    if (missingFiles.includes(file)) loader.variableFiles.add(file.path);
    else if (isActive)
      loader.readServicePart(service, () => loader.readVariables(file, environment, outerVariables));
    else loader.tryReadVariables(file, environment, outerVariables);
  for (const [name, value] of inlineVariables)
    if (value) environment.set(name, value);
    else environment.delete(name);
  return { environment, missingEnvFile: missingFiles[0] };
}

function extraHostsOf(value: ComposeValue | undefined): Map<string, string> {
  const hosts = entriesOrItemsOf(value).flatMap((item) =>
    interpolatedStringsOf(item).map((entry): [string, string] => {
      const separatorIndex = item.key === undefined ? entry.indexOf(entry.includes('=') ? '=' : ':') : -1;
      return [item.key ?? entry.slice(0, separatorIndex), withoutBrackets(entry.slice(separatorIndex + 1))];
    }),
  );
  return new Map(hosts);
}

const withoutBrackets = (address: string): string => address.replace(/^\[|\]$/g, '');

function networksOf(service: ComposeValue, projectContext: ComposeProjectContext): ServiceNetwork[] {
  const networkFields = mapFieldsOf(composeFieldAt(service, 'networks'));
  return (networkFields.size > 0 ? [...networkFields.keys()] : ['default']).map((key) => ({
    key,
    name: engineResourceOf(projectContext, 'networks', key).name,
    address: stringFieldAt(networkFields.get(key), 'ipv4_address'),
    aliases: [...new Set(interpolatedStringsOf(composeFieldAt(networkFields.get(key), 'aliases')))],
  }));
}

/** Its TCP ports, each once. */
function portsOf(value: ComposeValue | undefined): ServicePort[] {
  const ports = listItemsOf(value).flatMap(portsIn);
  return distinctBy(ports, (port) => `${port.hostIp} ${port.published} ${port.target}`);
}

function portsIn(item: ComposeValue): ServicePort[] {
  const shortForm = interpolatedStringOf(item)?.split(':');
  const [containerPorts = '', protocol = 'tcp'] = shortForm
    ? (shortForm.at(-1)?.split('/') ?? [])
    : [stringFieldAt(item, 'target'), stringFieldAt(item, 'protocol')];
  const hostPorts = (shortForm ? shortForm.at(-2) : stringFieldAt(item, 'published')) ?? '';
  const address = withoutBrackets(shortForm?.slice(0, -2).join(':') ?? stringFieldAt(item, 'host_ip') ?? '');
  const [firstTarget = 0, lastTarget = firstTarget] = containerPorts.split('-').map(Number);
  const [firstPublished = 0, lastPublished = firstPublished] = hostPorts.split('-').map(Number);
  if (
    protocol.toLowerCase() !== 'tcp' ||
    !(firstTarget > 0 && firstTarget <= lastTarget && lastTarget < 65_536)
  )
    return [];
  item.scope.readBudget.spend((lastTarget - firstTarget) * VALUE_OVERHEAD_CHARS, item.fullSpan);
  // With "7000-7005:6379", the engine picks one host port of the range, so the published port is unknown.
  const isPublishedPortKnown =
    firstPublished > 0 && lastPublished - firstPublished === lastTarget - firstTarget;
  return Array.from({ length: lastTarget - firstTarget + 1 }, (_, i) => ({
    hostIp: address === '0.0.0.0' ? '' : address,
    published: isPublishedPortKnown ? firstPublished + i : undefined,
    target: firstTarget + i,
    node: item.node,
  }));
}

function dependenciesOf(service: ComposeValue): Map<string, ServiceDependency> {
  const dependencies = new Map<string, ServiceDependency>();
  const defaultCondition = 'service_started';
  for (const [name, value] of mapFieldsOf(composeFieldAt(service, 'depends_on')))
    dependencies.set(name, {
      condition: stringFieldAt(value, 'condition') ?? defaultCondition,
      span: value.fullSpan,
      restartsWithDependency: composeBooleanOf(composeFieldAt(value, 'restart')) === true,
    });
  for (const key of ['links', 'network_mode', 'ipc', 'pid', 'uts', 'cgroup', 'volumes_from'])
    for (const item of listItemsOf(composeFieldAt(service, key))) {
      const [first, second] = interpolatedStringOf(item)?.split(':') ?? [];
      const isList = key === 'links' || key === 'volumes_from';
      const name = isList ? first !== 'container' && first : first === 'service' && second;
      if (name && !dependencies.has(name))
        dependencies.set(name, {
          condition: defaultCondition,
          span: item.valueSpan,
          restartsWithDependency: key !== 'volumes_from',
        });
    }
  return dependencies;
}

/** The keys that the checks read. */
const CHECKED_KEYS = [
  'image',
  'build',
  'entrypoint',
  'command',
  'working_dir',
  'volumes',
  'configs',
  'secrets',
  'ports',
  'networks',
  'network_mode',
  'hostname',
  'container_name',
  'extra_hosts',
  'links',
  'depends_on',
  'scale',
];

function interpolatedTextsIn(value: ComposeValue | undefined): TracedText[] {
  if (value?.node.kind === 'scalar' && valueKindOf(value) === 'scalar')
    return value.node.text.includes('$') ? [interpolatedCharsOf(value) ?? []] : [];
  return [...mapFieldsOf(value).values(), ...listItemsOf(value)].flatMap(interpolatedTextsIn);
}

const unsetVariablesIn = (
  usedIn: string,
  texts: readonly TracedText[],
  isInEnvironment = false,
): UnsetVariable[] =>
  texts.flatMap((chars) => {
    const unknownChars = chars.filter(({ isUnknown }) => isUnknown);
    const containingValue = unknownChars.length > 0 ? tracedTextToString(chars) : '';
    return unknownChars.flatMap(({ unsetVariableName: name, spans }) => {
      const span = spans.at(-1);
      return name && span ? { name, usedIn, isInEnvironment, containingValue, span } : [];
    });
  });

/** Where a service uses variables that nothing sets. */
function unsetVariablesOf(
  service: ComposeValue,
  { environment, mounts, networks }: Pick<ComposeService, 'environment' | 'mounts' | 'networks'>,
  { mergedDocument }: ComposeProjectContext,
): UnsetVariable[] {
  const configAndSecretFiles = ['configs', 'secrets'].flatMap((section) =>
    listItemsOf(composeFieldAt(service, section)).map((item) =>
      composeFieldAt(
        mergedDocument,
        section,
        stringFieldAt(item, 'source') ?? interpolatedStringOf(item) ?? '',
        'file',
      ),
    ),
  );
  return [
    ...CHECKED_KEYS.flatMap((key) =>
      unsetVariablesIn(key, interpolatedTextsIn(composeFieldAt(service, key))),
    ),
    ...unsetVariablesIn(
      'environment',
      [...environment.keys()].some(hasUnknownPart)
        ? interpolatedTextsIn(composeFieldAt(service, 'environment'))
        : [],
    ),
    ...unsetVariablesIn('scale', interpolatedTextsIn(composeFieldAt(service, 'deploy', 'replicas'))),
    ...unsetVariablesIn(
      'networks',
      networks.flatMap(({ key }) => interpolatedTextsIn(composeFieldAt(mergedDocument, 'networks', key))),
    ),
    ...unsetVariablesIn('configs', [
      ...configAndSecretFiles.flatMap(interpolatedTextsIn),
      ...mounts.map(({ inlineContent: content = [] }) => content),
    ]),
    ...[...environment].flatMap(([name, chars]) => unsetVariablesIn(name, [chars], true)),
  ];
}
