// No label is common to the charts, so pod specs only suggest where servers are. Their replies decide.

import { isPodHost, type PodFacts } from '../../core/model/observed/pod-facts';
import type { KubernetesContainer, KubernetesPod, NamespaceListing } from './api-types';
import { toPodFacts } from './read-pod';
import { containerCommandOf } from './secret-sources';
import { selectsPod } from './services';

/** A port of a pod on which a server may listen. */
export interface PodServerCandidate {
  /** The pod's name, with the port for every server of a pod but the first. */
  readonly name: string;
  readonly port: number;
  /** The ports under which Services offer it. */
  readonly servicePorts: readonly number[];
  readonly isSentinel: boolean;
  /** Whether it counts as a server even if it has never answered. A client may use a server's image. */
  readonly isCertainlyServer: boolean;
  /** Equal for pods that were deployed as one topology. */
  readonly deploymentKey: string;
  /** The name of its StatefulSet or Deployment, or its own. */
  readonly workloadName: string;
  readonly pod: PodFacts;
  readonly apiPod: KubernetesPod;
  readonly container: KubernetesContainer;
}

const SERVER_NAME_PATTERN = /redis|valkey|keydb|dragonfly|sentinel/i;

const TOOL_NAME_PATTERN = /exporter|operator|insight|commander|proxy|envoy|predixy|nutcracker/i;

const NON_SERVER_PORT_PATTERN = /bus|gossip|metric|export|http|admin/i;

const DATA_PORT = 6379;
const SENTINEL_PORT = 26_379;
const BUS_PORT = 16_379;
const EXPORTER_PORT = 9121;

const imageName = ({ image = '' }: KubernetesContainer): string =>
  image.replace(/@.*/, '').split('/').at(-1)?.replace(/:.*/, '') ?? '';

const startsServer = (container: KubernetesContainer): boolean =>
  /(redis|valkey|keydb)-(server|sentinel)/.test(containerCommandOf(container));

const seemsSentinel = (container: KubernetesContainer): boolean =>
  /(^|-)sentinel$/.test(container.name) ||
  /sentinel/.test(imageName(container)) ||
  /-sentinel\b(?![-.\w])/.test(containerCommandOf(container));

function declaredPorts(container: KubernetesContainer): number[] {
  const isServer = SERVER_NAME_PATTERN.test(imageName(container)) || startsServer(container);
  return (container.ports ?? [])
    .filter(
      ({ name = '', containerPort }) =>
        !NON_SERVER_PORT_PATTERN.test(name) && ![BUS_PORT, EXPORTER_PORT].includes(containerPort),
    )
    .filter(
      ({ name = '', containerPort }) =>
        isServer || SERVER_NAME_PATTERN.test(name) || [DATA_PORT, SENTINEL_PORT].includes(containerPort),
    )
    .map(({ containerPort }) => containerPort);
}

function guessedPort(container: KubernetesContainer): number {
  const configuredPort =
    /--(?:tls-)?port[ =]([1-9]\d*)/.exec(containerCommandOf(container))?.[1] ??
    container.env?.find(({ name }) => /^(REDIS|VALKEY|SENTINEL)_PORT(_NUMBER)?$/.test(name))?.value;
  return Number(configuredPort) || (seemsSentinel(container) ? SENTINEL_PORT : DATA_PORT);
}

type PodListener = Pick<PodServerCandidate, 'container' | 'port' | 'isSentinel' | 'isCertainlyServer'>;

/** The ports of a pod on which servers may listen, data nodes first. */
function listenersIn({ spec, metadata, status }: KubernetesPod): PodListener[] {
  const ownerKind = metadata.ownerReferences?.[0]?.kind;
  // Such a pod has been replaced already.
  const isLeftover =
    status?.phase === 'Succeeded' || (status?.phase === 'Failed' && ownerKind === 'ReplicaSet');
  if (isLeftover || ownerKind === 'Job') return [];
  const sidecars = spec.initContainers?.filter(({ restartPolicy }) => restartPolicy === 'Always') ?? [];
  const containers = [...spec.containers, ...sidecars].filter(
    (one) => !TOOL_NAME_PATTERN.test(imageName(one)),
  );
  const declaredListeners = containers.flatMap((container) =>
    declaredPorts(container).map((port, i) => ({ container, port, isCertainlyServer: i === 0 })),
  );
  const guessedListeners = containers
    .filter(
      (one) =>
        declaredPorts(one).length === 0 && (SERVER_NAME_PATTERN.test(imageName(one)) || startsServer(one)),
    )
    .map((container) => ({
      container,
      port: guessedPort(container),
      isCertainlyServer:
        startsServer(container) || (containerCommandOf(container) === '' && declaredListeners.length === 0),
    }));
  // Sidecars use the server's image too, and some charts declare both ports on both containers.
  const portFitScore = ({ container, port }: Omit<PodListener, 'isSentinel'>): number =>
    Number(seemsSentinel(container) === (port === SENTINEL_PORT));
  return [...declaredListeners.toSorted((a, b) => portFitScore(b) - portFitScore(a)), ...guessedListeners]
    .filter(({ port }, i, all) => all.findIndex((other) => other.port === port) === i)
    .map((listener) => ({
      ...listener,
      isSentinel:
        listener.port === SENTINEL_PORT || (listener.port !== DATA_PORT && seemsSentinel(listener.container)),
    }))
    .sort((a, b) => Number(a.isSentinel) - Number(b.isSentinel));
}

function workloadOf({ metadata: { name, labels, ownerReferences: [owner] = [] } }: KubernetesPod): string {
  const hash = labels?.['pod-template-hash'];
  return (
    (hash && owner?.name.endsWith(`-${hash}`) ? owner.name.slice(0, -hash.length - 1) : owner?.name) ?? name
  );
}

/** Sets of labels that name one topology. A release may have several, which then differ in the second label. */
const DEPLOYMENT_LABEL_SETS: readonly (readonly string[])[] = [
  ['valkey.io/cluster'],
  ['cluster', 'redis_setup_type'],
  ['app.kubernetes.io/instance', 'app.kubernetes.io/name'],
  ['app.kubernetes.io/part-of', 'app.kubernetes.io/name', 'app.kubernetes.io/managed-by'],
  ['release', 'app'],
];

function deploymentKeyOf(pod: KubernetesPod): string {
  const { labels = {} } = pod.metadata;
  const keys = DEPLOYMENT_LABEL_SETS.find((labelSet) => labelSet.every((key) => key in labels));
  return keys ? keys.map((key) => `${key}=${labels[key]}`).join() : `workload ${workloadOf(pod)}`;
}

export function serverCandidatesIn(listing: NamespaceListing): PodServerCandidate[] {
  const podsWithListeners = listing.pods
    .map((apiPod) => ({ object: apiPod, listeners: listenersIn(apiPod) }))
    .filter(({ listeners }) => listeners.length > 0)
    .sort((a, b) => a.object.metadata.name.localeCompare(b.object.metadata.name, 'en', { numeric: true }));
  const serverPods = podsWithListeners.map(({ object }) => object);
  return podsWithListeners.flatMap(({ object, listeners }) =>
    listeners.map((listener, i): PodServerCandidate => {
      const { container, port } = listener;
      const portName = container.ports?.find(({ containerPort }) => containerPort === port)?.name;
      return {
        ...listener,
        name: i === 0 ? object.metadata.name : `${object.metadata.name}:${port}`,
        servicePorts: listing.services
          .filter((service) => selectsPod(service, object))
          .flatMap(({ spec }) => spec.ports ?? [])
          .flatMap((servicePort) =>
            [port, portName].includes(servicePort.targetPort ?? servicePort.port) ? servicePort.port : [],
          ),
        deploymentKey: deploymentKeyOf(object),
        workloadName: workloadOf(object),
        pod: toPodFacts(object, container, listing, serverPods),
        apiPod: object,
      };
    }),
  );
}

/** Whether an address that a server uses leads to this candidate. */
export const isCandidateAt = (
  { pod, port, servicePorts }: PodServerCandidate,
  host: string,
  dialedPort: number,
): boolean => (dialedPort === port || servicePorts.includes(dialedPort)) && isPodHost(pod, host);
