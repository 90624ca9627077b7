/** Where things belong in a Compose file, and how to recognize services that are somewhere else. */

import { type Text, text } from '../../core/model/text';
import type { SourceSpan } from '../../core/startup/traced';
import { type YamlEntry, type YamlMap, yamlEntriesOf, yamlNodeAt } from './yaml-tree';

/** The keys at the top of a file whose entries have names. Only these are included. */
export const COMPOSE_RESOURCE_SECTIONS = ['services', 'networks', 'volumes', 'configs', 'secrets', 'models'];

const isService = ({ key, value }: YamlEntry): boolean =>
  !key.startsWith('x-') && Boolean(yamlNodeAt(value, 'image') || yamlNodeAt(value, 'build'));

const isServiceSetting = ({ key, value }: YamlEntry): boolean =>
  (key === 'image' || key === 'build') && value.kind === 'scalar' && !value.isNull;

/** The first service of a file that has them at its top level. */
export const findTopLevelService = (root: YamlMap): SourceSpan | undefined =>
  yamlNodeAt(root, 'services') || yamlNodeAt(root, 'include')
    ? undefined
    : root.items.find(isService)?.fullSpan;

/** The settings of a service whose keys the user chooses, so that one of them may be `image` or `build`. */
const FREE_FORM_KEYS = [
  'annotations',
  'depends_on',
  'environment',
  'extra_hosts',
  'labels',
  'models',
  'networks',
];

/** Names the entries that look like services, but stand next to `services:` or inside another service. */
export function describeMisplacedServices(root: YamlMap): Text[] {
  const outsideServicesNotes = root.items
    .filter((entry) => !COMPOSE_RESOURCE_SECTIONS.includes(entry.key) && isService(entry))
    .map(({ key }) => text('{0}, which is not indented under “services:”', key));
  const nestedServiceNotes = yamlEntriesOf(yamlNodeAt(root, 'services')).flatMap((service) =>
    yamlEntriesOf(service.value)
      .filter((entry) => !FREE_FORM_KEYS.includes(entry.key) && isService(entry))
      .map(({ key }) => text('{0}, which is indented as a setting of {1}', key, service.key)),
  );
  return [...outsideServicesNotes, ...nestedServiceNotes];
}

/** A file that has lost its indentation can still be valid YAML, and would then seem to have no services. */
export function findMisindentedService(root: YamlMap): SourceSpan | undefined {
  const services = yamlNodeAt(root, 'services');
  if (!services) return undefined;
  if (services.kind === 'list') return services.items[0]?.fullSpan;
  if (services.kind === 'map') return yamlEntriesOf(services).find(isServiceSetting)?.fullSpan;
  const otherEntries = root.items.filter(({ key }) => !COMPOSE_RESOURCE_SECTIONS.includes(key));
  return otherEntries.find((entry) => isService(entry) || isServiceSetting(entry))?.fullSpan;
}
