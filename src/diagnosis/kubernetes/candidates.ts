// No label is common to the charts, so pod specs only suggest where servers are. Their replies decide.

import { isPodHost, type PodFacts } from '../../core/model/observed/pod-facts';
import type { ApiContainer, ApiPod, NamespaceListing } from './api-types';
import { podFacts } from './read-pod';
import { commandOf } from './secret-sources';
import { selects } from './services';

/** A port of a pod on which a server may listen. */
export interface Candidate {
  /** The pod's name, with the port for every server of a pod but the first. */
  readonly name: string;
  readonly port: number;
  /** The ports under which Services offer it. */
  readonly servicePorts: readonly number[];
  readonly isSentinel: boolean;
  /** Whether it counts as a server even if it has never answered. A client may use a server's image. */
  readonly isCertain: boolean;
  /** Equal for pods that were deployed as one topology. */
  readonly family: string;
  /** The name of its StatefulSet or Deployment, or its own. */
  readonly workload: string;
  readonly pod: PodFacts;
  readonly object: ApiPod;
  readonly container: ApiContainer;
}

const SERVER = /redis|valkey|keydb|dragonfly|sentinel/i;

const TOOL = /exporter|operator|insight|commander|proxy|envoy|predixy|nutcracker/i;

const OTHER_PORT = /bus|gossip|metric|export|http|admin/i;

const DATA_PORT = 6379;
const SENTINEL_PORT = 26_379;
const BUS_PORT = 16_379;
const EXPORTER_PORT = 9121;

const imageName = ({ image = '' }: ApiContainer): string =>
  image.replace(/@.*/, '').split('/').at(-1)?.replace(/:.*/, '') ?? '';

const startsServer = (container: ApiContainer): boolean =>
  /(redis|valkey|keydb)-(server|sentinel)/.test(commandOf(container));

const seemsSentinel = (container: ApiContainer): boolean =>
  /(^|-)sentinel$/.test(container.name) ||
  /sentinel/.test(imageName(container)) ||
  /-sentinel\b(?![-.\w])/.test(commandOf(container));

function declaredPorts(container: ApiContainer): number[] {
  const isServer = SERVER.test(imageName(container)) || startsServer(container);
  return (container.ports ?? [])
    .filter(
      ({ name = '', containerPort }) =>
        !OTHER_PORT.test(name) && ![BUS_PORT, EXPORTER_PORT].includes(containerPort),
    )
    .filter(
      ({ name = '', containerPort }) =>
        isServer || SERVER.test(name) || [DATA_PORT, SENTINEL_PORT].includes(containerPort),
    )
    .map(({ containerPort }) => containerPort);
}

function guessedPort(container: ApiContainer): number {
  const given =
    /--(?:tls-)?port[ =]([1-9]\d*)/.exec(commandOf(container))?.[1] ??
    container.env?.find(({ name }) => /^(REDIS|VALKEY|SENTINEL)_PORT(_NUMBER)?$/.test(name))?.value;
  return Number(given) || (seemsSentinel(container) ? SENTINEL_PORT : DATA_PORT);
}

type Listener = Pick<Candidate, 'container' | 'port' | 'isSentinel' | 'isCertain'>;

/** Data nodes come first. */
function listenersIn({ spec, metadata, status }: ApiPod): Listener[] {
  const owner = metadata.ownerReferences?.[0]?.kind;
  // Such a pod has been replaced already.
  const isLeftover = status?.phase === 'Succeeded' || (status?.phase === 'Failed' && owner === 'ReplicaSet');
  if (isLeftover || owner === 'Job') return [];
  const sidecars = spec.initContainers?.filter(({ restartPolicy }) => restartPolicy === 'Always') ?? [];
  const containers = [...spec.containers, ...sidecars].filter((one) => !TOOL.test(imageName(one)));
  const declared = containers.flatMap((container) =>
    declaredPorts(container).map((port, i) => ({ container, port, isCertain: i === 0 })),
  );
  const guessed = containers
    .filter((one) => declaredPorts(one).length === 0 && (SERVER.test(imageName(one)) || startsServer(one)))
    .map((container) => ({
      container,
      port: guessedPort(container),
      isCertain: startsServer(container) || (commandOf(container) === '' && declared.length === 0),
    }));
  // Sidecars use the server's image too, and some charts declare both ports on both containers.
  const fits = ({ container, port }: Omit<Listener, 'isSentinel'>): number =>
    Number(seemsSentinel(container) === (port === SENTINEL_PORT));
  return [...declared.toSorted((a, b) => fits(b) - fits(a)), ...guessed]
    .filter(({ port }, i, all) => all.findIndex((other) => other.port === port) === i)
    .map((one) => ({
      ...one,
      isSentinel: one.port === SENTINEL_PORT || (one.port !== DATA_PORT && seemsSentinel(one.container)),
    }))
    .sort((a, b) => Number(a.isSentinel) - Number(b.isSentinel));
}

function workloadOf({ metadata: { name, labels, ownerReferences: [owner] = [] } }: ApiPod): string {
  const hash = labels?.['pod-template-hash'];
  return (
    (hash && owner?.name.endsWith(`-${hash}`) ? owner.name.slice(0, -hash.length - 1) : owner?.name) ?? name
  );
}

/** Sets of labels that name one topology. A release may have several, which then differ in the second label. */
const FAMILY_LABELS: readonly (readonly string[])[] = [
  ['valkey.io/cluster'],
  ['cluster', 'redis_setup_type'],
  ['app.kubernetes.io/instance', 'app.kubernetes.io/name'],
  ['app.kubernetes.io/part-of', 'app.kubernetes.io/name', 'app.kubernetes.io/managed-by'],
  ['release', 'app'],
];

function familyOf(pod: ApiPod): string {
  const { labels = {} } = pod.metadata;
  const keys = FAMILY_LABELS.find((some) => some.every((key) => key in labels));
  return keys ? keys.map((key) => `${key}=${labels[key]}`).join() : `workload ${workloadOf(pod)}`;
}

export function candidatesIn(listing: NamespaceListing): Candidate[] {
  const found = listing.pods
    .map((object) => ({ object, listeners: listenersIn(object) }))
    .filter(({ listeners }) => listeners.length > 0)
    .sort((a, b) => a.object.metadata.name.localeCompare(b.object.metadata.name, 'en', { numeric: true }));
  const servers = found.map(({ object }) => object);
  return found.flatMap(({ object, listeners }) =>
    listeners.map((listener, i): Candidate => {
      const { container, port } = listener;
      const portName = container.ports?.find(({ containerPort }) => containerPort === port)?.name;
      return {
        ...listener,
        name: i === 0 ? object.metadata.name : `${object.metadata.name}:${port}`,
        servicePorts: listing.services
          .filter((service) => selects(service, object))
          .flatMap(({ spec }) => spec.ports ?? [])
          .flatMap((offered) =>
            [port, portName].includes(offered.targetPort ?? offered.port) ? offered.port : [],
          ),
        family: familyOf(object),
        workload: workloadOf(object),
        pod: podFacts(object, container, listing, servers),
        object,
      };
    }),
  );
}

/** Whether an address that a server uses leads to this candidate. */
export const isCandidateAt = ({ pod, port, servicePorts }: Candidate, host: string, at: number): boolean =>
  (at === port || servicePorts.includes(at)) && isPodHost(pod, host);
