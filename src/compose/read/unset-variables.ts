/** Where a service uses variables that nothing sets. */

import { type Traced, textOf } from '../../core/startup/traced';
import { hasGap } from './interpolate';
import type { Service, UnsetVariable } from './model';
import type { ProjectContext } from './mounts';
import { charsOf, fieldAt, fieldsOf, itemsOf, kindOf, stringAt, stringOf, type Value } from './values';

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

export function unsetVariablesOf(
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
