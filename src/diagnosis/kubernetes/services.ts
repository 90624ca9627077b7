// No field says what a Service is for. Charts and operators show it in the selector, the labels or the name.
import type { PodService } from '../../core/model/observed/pod-facts';
import type { KubernetesContainer, KubernetesPod, KubernetesService, NamespaceListing } from './api-types';

export const POD_NAME_LABEL = 'statefulset.kubernetes.io/pod-name';

const isMasterLabel = ([key, value]: readonly [string, string]): boolean =>
  (/role|component|type|mode|status/i.test(key) && /^(master|primary)$/i.test(value)) ||
  (/(master|primary)$/i.test(key) && value === 'true');

const READ_SERVICE_PATTERN = /(^|-)(read|reader|readonly|ro|replicas?|slaves?)$/i;

/** These labels tell one release from another, so a Service that differs in them belongs to other pods. */
const RELEASE_LABEL_PATTERN = /^(app|release|name|cluster|chart)$|\/(name|instance|cluster|part-of)$/;

function purposeOf({
  metadata: { name, labels = {} },
  spec: { selector = {} },
}: KubernetesService): PodService['purpose'] {
  const labelEntries = [...Object.entries(selector), ...Object.entries(labels)];
  if (labelEntries.some(isMasterLabel)) return 'writes';
  if (READ_SERVICE_PATTERN.test(name) || labelEntries.some(([, value]) => READ_SERVICE_PATTERN.test(value)))
    return 'reads';
  return /-(master|primary|rw|writer?)$/.test(name) ? 'writesByServiceName' : 'unknown';
}

export const declaredPodPortsOf = ({ spec }: KubernetesPod): NonNullable<KubernetesContainer['ports']> =>
  [...spec.containers, ...(spec.initContainers ?? [])].flatMap(({ ports = [] }) => ports);

export function selectsPod(
  { spec: { selector = {} } }: KubernetesService,
  { metadata }: KubernetesPod,
): boolean {
  const selectorEntries = Object.entries(selector);
  return (
    selectorEntries.length > 0 && selectorEntries.every(([key, value]) => metadata.labels?.[key] === value)
  );
}

/** The Services that select any pod, and those that would select this one but for a label that names no other release. */
export function servicesRelatedToPod(pod: KubernetesPod, { services, pods }: NamespaceListing): PodService[] {
  const { labels = {} } = pod.metadata;
  const ports = declaredPodPortsOf(pod);
  return services.flatMap((service): PodService[] => {
    const { selector = {}, clusterIP } = service.spec;
    const selectorEntries = Object.entries(selector);
    const differingKeys = selectorEntries.filter(([key, value]) => labels[key] !== value).map(([key]) => key);
    const selectsNoPod = !pods.some((one) => selectsPod(service, one));
    const hasMatchingLabel = selectorEntries.length > differingKeys.length;
    const isNearMatch =
      differingKeys.length === 1 && hasMatchingLabel && !RELEASE_LABEL_PATTERN.test(differingKeys[0] ?? '');
    if (selectorEntries.length === 0 || (differingKeys.length > 0 && selectsNoPod && !isNearMatch)) return [];
    const targets = (service.spec.ports ?? []).map(({ port, targetPort = port }) =>
      typeof targetPort === 'number'
        ? targetPort
        : (ports.find(({ name }) => name === targetPort)?.containerPort ?? targetPort),
    );
    return [
      {
        name: service.metadata.name,
        purpose: purposeOf(service),
        selector,
        differing: Object.fromEntries(differingKeys.map((key) => [key, labels[key]])),
        roleLabel: selectorEntries.find(isMasterLabel)?.[0],
        isEmpty: selectsNoPod,
        isHeadless: clusterIP === 'None',
        targets,
      },
    ];
  });
}

export const isSelectedByService = ({ differing }: PodService): boolean =>
  Object.keys(differing).length === 0;
