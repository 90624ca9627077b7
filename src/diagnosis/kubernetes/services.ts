// No field says what a Service is for. Charts and operators show it in the selector, the labels or the name.
import type { PodService } from '../../core/model/observed/pod-facts';
import type { ApiContainer, ApiPod, ApiService, NamespaceListing } from './api-types';

export const POD_NAME_LABEL = 'statefulset.kubernetes.io/pod-name';

const isMasterLabel = ([key, value]: readonly [string, string]): boolean =>
  (/role|component|type|mode|status/i.test(key) && /^(master|primary)$/i.test(value)) ||
  (/(master|primary)$/i.test(key) && value === 'true');

const READS = /(^|-)(read|reader|readonly|ro|replicas?|slaves?)$/i;

/** These tell one release from another, so a Service that differs in them is that of other pods. */
const IDENTITY = /^(app|release|name|cluster|chart)$|\/(name|instance|cluster|part-of)$/;

function purposeOf({
  metadata: { name, labels = {} },
  spec: { selector = {} },
}: ApiService): PodService['purpose'] {
  const said = [...Object.entries(selector), ...Object.entries(labels)];
  if (said.some(isMasterLabel)) return 'writes';
  if (READS.test(name) || said.some(([, value]) => READS.test(value))) return 'reads';
  return /-(master|primary|rw|writer?)$/.test(name) ? 'named' : 'unknown';
}

export const portsOf = ({ spec }: ApiPod): NonNullable<ApiContainer['ports']> =>
  [...spec.containers, ...(spec.initContainers ?? [])].flatMap(({ ports = [] }) => ports);

export function selects({ spec: { selector = {} } }: ApiService, { metadata }: ApiPod): boolean {
  const wanted = Object.entries(selector);
  return wanted.length > 0 && wanted.every(([key, value]) => metadata.labels?.[key] === value);
}

/** The Services that select any pod, and those that would select this one but for a label that names no other release. */
export function servicesOf(pod: ApiPod, { services, pods }: NamespaceListing): PodService[] {
  const { labels = {} } = pod.metadata;
  const ports = portsOf(pod);
  return services.flatMap((service): PodService[] => {
    const { selector = {}, clusterIP } = service.spec;
    const wanted = Object.entries(selector);
    const differing = wanted.filter(([key, value]) => labels[key] !== value).map(([key]) => key);
    const isEmpty = !pods.some((one) => selects(service, one));
    const hasMore = wanted.length > differing.length;
    const isNear = differing.length === 1 && hasMore && !IDENTITY.test(differing[0] ?? '');
    if (wanted.length === 0 || (differing.length > 0 && isEmpty && !isNear)) return [];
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
        differing: Object.fromEntries(differing.map((key) => [key, labels[key]])),
        roleLabel: wanted.find(isMasterLabel)?.[0],
        isEmpty,
        isHeadless: clusterIP === 'None',
        targets,
      },
    ];
  });
}

export const isSelected = ({ differing }: PodService): boolean => Object.keys(differing).length === 0;
