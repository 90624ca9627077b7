/** What the merged definition of a service means (compose-spec, "Services"). */

import { distinctBy } from '../../core/model/util/collections';
import { emptyAfter, type Traced, textOf, type Word, wordOf } from '../../core/startup/traced';
import { unknownValue } from '../../core/startup/unknown-text';
import { droppedFrom, splitCommand } from './command-words';
import { hasGap } from './interpolate';
import { VALUE_SIZE } from './limits';
import type { Loader } from './load';
import { sequenceOf } from './merge';
import type { Dependency, Service, ServiceNetwork, ServicePort, UnsetVariable } from './model';
import { mountsOf, type ProjectContext, resourceOf } from './mounts';
import {
  booleanOf,
  charsOf,
  fieldAt,
  fieldsOf,
  itemsOf,
  kindOf,
  plainValue,
  stringAt,
  stringOf,
  stringsOf,
  type Value,
  withFields,
} from './values';
import type { YamlEntry } from './yaml-tree';

export interface Definition {
  readonly name: string;
  readonly merged: Value;
  /** Its entries in the project's files. */
  readonly entries: readonly [YamlEntry, ...YamlEntry[]];
  readonly isActive: boolean;
}

export const profilesOf = (service: Value): string[] => [...new Set(stringsOf(fieldAt(service, 'profiles')))];

/** @throws Failure */
export function readService(definition: Definition, projectContext: ProjectContext, loader: Loader): Service {
  const { name, entries } = definition;
  const meaning = new Map<string, string>();
  const fields = fieldsOf(definition.merged);
  for (const [key, value] of fields) {
    const read = loader.partOf(name, () => JSON.stringify(plainValue(value)));
    if (read === undefined) fields.delete(key);
    else meaning.set(key, read);
  }
  const merged = withFields(definition.merged, fields);
  const networkMode = stringAt(merged, 'network_mode') ?? '';
  const networks = networkMode ? [] : networksOf(merged, projectContext);
  const { environment, missingEnvFile } = environmentOf({ ...definition, merged }, loader);
  const mounts = mountsOf(merged, projectContext);
  meaning.set(
    'environment',
    JSON.stringify([...environment].map(([key, value]) => `${key}=${textOf(value)}`).sort()),
  );
  const settings = [...fieldsOf(fieldAt(merged, 'networks'))].filter(([, value]) => fieldsOf(value).size > 0);
  meaning.set(
    'networks',
    JSON.stringify([networks, settings.map(([key, value]) => [key, plainValue(value)])]),
  );
  return {
    project: projectContext.project,
    name,
    definitions: entries.flatMap(({ value }) => (value.kind === 'map' ? value : [])),
    extents: entries.map(({ whole }) => whole),
    span: { ...entries[0].whole, end: entries[0].whole.start + name.length },
    image: stringAt(merged, 'image') ?? '',
    imageChars: charsOf(fieldAt(merged, 'image')) ?? [],
    build: buildOf(merged, projectContext),
    entrypoint: wordsOf(fieldAt(merged, 'entrypoint')),
    command: wordsOf(fieldAt(merged, 'command')),
    environment,
    dropped: droppedOf(merged),
    unsetVariables: loader.labels.isCheckout
      ? unsetVariablesOf(merged, { environment, mounts, networks }, projectContext)
      : [],
    missingEnvFile,
    failure: loader.failures.get(name),
    workingDir: stringAt(merged, 'working_dir'),
    mounts,
    networkMode,
    networks,
    hostnames: [name, ...['container_name', 'hostname'].flatMap((key) => stringAt(merged, key) ?? [])],
    links: linksOf(merged),
    extraHosts: extraHostsOf(fieldAt(merged, 'extra_hosts')),
    ports: portsOf(fieldAt(merged, 'ports')),
    profiles: profilesOf(merged),
    dependsOn: dependenciesOf(merged),
    scale: scaleOf(merged),
    volumesFrom: stringsOf(fieldAt(merged, 'volumes_from')),
    meaning,
  };
}

function buildOf(service: Value, { machine }: ProjectContext): Service['build'] {
  const build = fieldAt(service, 'build');
  if (kindOf(build) === 'null') return undefined;
  const written = fieldAt(build, 'context');
  const context = machine.resolve((written ?? service).scope.folder, stringOf(written) ?? '.');
  const args = sequenceOf(fieldAt(build, 'args')).map(pairOf);
  return {
    context,
    dockerfile: machine.resolve(context, stringAt(build, 'dockerfile') ?? 'Dockerfile'),
    args: new Map(args.flatMap(([name, value]) => (value ? [[name, textOf(value)] as const] : []))),
    isLastStage: !fieldAt(build, 'target') && !fieldAt(build, 'dockerfile_inline'),
  };
}

function droppedOf(service: Value): Service['dropped'] {
  const all = (['entrypoint', 'command'] as const).map((key) => {
    const written = charsOf(fieldAt(service, key)) ?? [];
    return { key, chars: /[;&|<>]/.test(textOf(written)) ? droppedFrom(written) : [] };
  });
  return all.find(({ chars }) => chars.length > 0);
}

const linksOf = (service: Value): Map<string, string> =>
  new Map(
    stringsOf(fieldAt(service, 'links')).map((link) => {
      const [name = '', alias = name] = link.split(':');
      return [alias, name];
    }),
  );

function scaleOf(service: Value): number {
  const written = stringAt(service, 'scale') ?? stringAt(service, 'deploy', 'replicas');
  return hasGap(written) ? 1 : Number(written ?? 1);
}

function wordsOf(value: Value | undefined): Word[] | undefined {
  if (kindOf(value) === 'list')
    return itemsOf(value).map((item) => ({ ...wordOf(charsOf(item) ?? [], item.written), isItem: true }));
  const chars = charsOf(value);
  return chars && splitCommand(chars);
}

/** An entry of a map, or `name=value` in a list. */
function pairOf(item: Value): [string, Traced | undefined] {
  if (item.key !== undefined) return [item.key, charsOf(item)];
  const chars = charsOf(item) ?? [];
  const at = chars.findIndex(({ char }) => char === '=');
  const sign = chars[at];
  if (!sign) return [textOf(chars), undefined];
  return [textOf(chars.slice(0, at)), at + 1 < chars.length ? chars.slice(at + 1) : [emptyAfter(sign)]];
}

function environmentOf(
  { name: service, merged, isActive }: Definition,
  loader: Loader,
): Pick<Service, 'environment' | 'missingEnvFile'> {
  const { machine } = loader;
  const { isCheckout } = loader.labels;
  const { variables } = loader.scope;
  const own = new Map<string, Traced | undefined>();
  const written = fieldAt(merged, 'environment');
  for (const item of sequenceOf(written)) {
    const [name, given] = pairOf(item);
    // In an included file, `- FOO` also sees the variables of the included project, but `FOO:` only those of the main one.
    const value = given ?? (kindOf(written) === 'list' ? item.scope.variables : variables)(name);
    if (!given) loader.budget.spend(value?.length ?? 0, item.whole);
    const unknown =
      isCheckout && !value
        ? unknownValue().map((one) => ({ ...one, unset: name, spans: [item.whole] }))
        : undefined;
    own.set(name, value ?? unknown);
  }
  const files = itemsOf(fieldAt(merged, 'env_file')).map((item) => ({
    span: item.written,
    path: machine.resolve(item.scope.folder, stringAt(item, 'path') ?? stringOf(item) ?? ''),
    isRaw: stringAt(item, 'format') === 'raw',
    isOptional: booleanOf(fieldAt(item, 'required')) === false,
  }));
  const environment = new Map<string, Traced>();
  const outer = (name: string) => variables(name) ?? own.get(name);
  const missing = files.filter(
    ({ path, isOptional }) =>
      isCheckout && !isOptional && machine.read(path) === undefined && !machine.troubleWith?.(path),
  );
  for (const file of distinctBy(files, ({ path }) => path))
    if (missing.includes(file)) loader.variableFiles.add(file.path);
    else if (isActive) loader.partOf(service, () => loader.readVariables(file, environment, outer));
    else loader.tryVariables(file, environment, outer);
  for (const [name, value] of own)
    if (value) environment.set(name, value);
    else environment.delete(name);
  return { environment, missingEnvFile: missing[0] };
}

function extraHostsOf(value: Value | undefined): Map<string, string> {
  const hosts = sequenceOf(value).flatMap((item) =>
    stringsOf(item).map((written): [string, string] => {
      const at = item.key === undefined ? written.indexOf(written.includes('=') ? '=' : ':') : -1;
      return [item.key ?? written.slice(0, at), withoutBrackets(written.slice(at + 1))];
    }),
  );
  return new Map(hosts);
}

const withoutBrackets = (address: string): string => address.replace(/^\[|\]$/g, '');

function networksOf(service: Value, projectContext: ProjectContext): ServiceNetwork[] {
  const joined = fieldsOf(fieldAt(service, 'networks'));
  return (joined.size > 0 ? [...joined.keys()] : ['default']).map((key) => ({
    key,
    name: resourceOf(projectContext, 'networks', key).name,
    address: stringAt(joined.get(key), 'ipv4_address'),
    aliases: [...new Set(stringsOf(fieldAt(joined.get(key), 'aliases')))],
  }));
}

/** Its TCP ports, each once. */
function portsOf(value: Value | undefined): ServicePort[] {
  const ports = itemsOf(value).flatMap(portsIn);
  return distinctBy(ports, (port) => `${port.hostIp} ${port.published} ${port.target}`);
}

function portsIn(item: Value): ServicePort[] {
  const short = stringOf(item)?.split(':');
  const [inside = '', protocol = 'tcp'] = short
    ? (short.at(-1)?.split('/') ?? [])
    : [stringAt(item, 'target'), stringAt(item, 'protocol')];
  const outside = (short ? short.at(-2) : stringAt(item, 'published')) ?? '';
  const address = withoutBrackets(short?.slice(0, -2).join(':') ?? stringAt(item, 'host_ip') ?? '');
  const [first = 0, last = first] = inside.split('-').map(Number);
  const [from = 0, to = from] = outside.split('-').map(Number);
  if (protocol.toLowerCase() !== 'tcp' || !(first > 0 && first <= last && last < 65_536)) return [];
  item.scope.budget.spend((last - first) * VALUE_SIZE, item.whole);
  // With "7000-7005:6379", the engine picks one host port of the range, so the published port is unknown.
  const isFixed = from > 0 && to - from === last - first;
  return Array.from({ length: last - first + 1 }, (_, i) => ({
    hostIp: address === '0.0.0.0' ? '' : address,
    published: isFixed ? from + i : undefined,
    target: first + i,
    node: item.node,
  }));
}

function dependenciesOf(service: Value): Map<string, Dependency> {
  const dependencies = new Map<string, Dependency>();
  const started = 'service_started';
  for (const [name, value] of fieldsOf(fieldAt(service, 'depends_on')))
    dependencies.set(name, {
      condition: stringAt(value, 'condition') ?? started,
      span: value.whole,
      restarts: booleanOf(fieldAt(value, 'restart')) === true,
    });
  for (const key of ['links', 'network_mode', 'ipc', 'pid', 'uts', 'cgroup', 'volumes_from'])
    for (const item of itemsOf(fieldAt(service, key))) {
      const [first, second] = stringOf(item)?.split(':') ?? [];
      const isList = key === 'links' || key === 'volumes_from';
      const name = isList ? first !== 'container' && first : first === 'service' && second;
      if (name && !dependencies.has(name))
        dependencies.set(name, { condition: started, span: item.written, restarts: key !== 'volumes_from' });
    }
  return dependencies;
}

/** The keys that the checks read. */
const KEYS = [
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

function textsIn(value: Value | undefined): Traced[] {
  if (value?.node.kind === 'scalar' && kindOf(value) === 'scalar')
    return value.node.text.includes('$') ? [charsOf(value) ?? []] : [];
  return [...fieldsOf(value).values(), ...itemsOf(value)].flatMap(textsIn);
}

const usesIn = (usedIn: string, texts: readonly Traced[], isInEnvironment = false): UnsetVariable[] =>
  texts.flatMap((chars) => {
    const unknown = chars.filter(({ isUnknown }) => isUnknown);
    const within = unknown.length > 0 ? textOf(chars) : '';
    return unknown.flatMap(({ unset: name, spans }) => {
      const span = spans.at(-1);
      return name && span ? { name, usedIn, isInEnvironment, within, span } : [];
    });
  });

/** Where a service uses variables that nothing sets. */
function unsetVariablesOf(
  service: Value,
  { environment, mounts, networks }: Pick<Service, 'environment' | 'mounts' | 'networks'>,
  { model }: ProjectContext,
): UnsetVariable[] {
  const providedFiles = ['configs', 'secrets'].flatMap((section) =>
    itemsOf(fieldAt(service, section)).map((item) =>
      fieldAt(model, section, stringAt(item, 'source') ?? stringOf(item) ?? '', 'file'),
    ),
  );
  return [
    ...KEYS.flatMap((key) => usesIn(key, textsIn(fieldAt(service, key)))),
    ...usesIn(
      'environment',
      [...environment.keys()].some(hasGap) ? textsIn(fieldAt(service, 'environment')) : [],
    ),
    ...usesIn('scale', textsIn(fieldAt(service, 'deploy', 'replicas'))),
    ...usesIn(
      'networks',
      networks.flatMap(({ key }) => textsIn(fieldAt(model, 'networks', key))),
    ),
    ...usesIn('configs', [...providedFiles.flatMap(textsIn), ...mounts.map(({ content = [] }) => content)]),
    ...[...environment].flatMap(([name, chars]) => usesIn(name, [chars], true)),
  ];
}
