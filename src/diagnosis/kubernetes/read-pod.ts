import type { PodFacts } from '../../core/model/observed/pod-facts';
import type { ApiContainer, ApiContainerStatus, ApiPod, NamespaceListing } from './api-types';
import { passwordSecrets } from './secret-sources';
import { POD_NAME_LABEL, portsOf, selects, servicesOf } from './services';

/** What a pod's object says about one of its containers. @param servers the pods that may run servers */
export function podFacts(
  pod: ApiPod,
  container: ApiContainer,
  listing: NamespaceListing,
  servers: readonly ApiPod[],
): PodFacts {
  const { namespace, kubectl, services } = listing;
  const { metadata, spec, status } = pod;
  const own = [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])].find(
    ({ name }) => name === container.name,
  );
  const startedAt = own?.state?.running?.startedAt;
  const ended = own?.state?.terminated ?? own?.lastState?.terminated;
  const headless = services.find((one) => one.metadata.name === spec.subdomain && selects(one, pod));
  const dnsName = headless && spec.hostname && `${spec.hostname}.${spec.subdomain}`;
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  const ips = status?.podIPs?.map(({ ip }) => ip) ?? [];
  const selecting = services.filter((service) => selects(service, pod));
  const exclusive = selecting.filter(
    (service) => !servers.some((one) => one !== pod && selects(service, one)),
  );
  const dashed = ips.map((ip) => ip.replace(/[.:]/g, '-'));
  const lasting = spec.volumes?.filter((one) => one.persistentVolumeClaim ?? one.hostPath ?? one.nfs) ?? [];
  return {
    name: metadata.name,
    uid: metadata.uid,
    namespace,
    kubectl,
    container: container.name,
    image: container.image ?? '',
    ip: status?.podIP,
    machine: spec.nodeName,
    ...stateOf(pod, own),
    notReady: ready?.status === 'False' ? (ready.message ?? ready.reason ?? 'Ready: False') : undefined,
    isTerminating: metadata.deletionTimestamp !== undefined,
    restartPolicy: spec.restartPolicy === 'Never' ? 'no' : (spec.restartPolicy ?? 'Always'),
    restartCount: own?.restartCount ?? 0,
    exitCode: own?.state?.running ? undefined : ended?.exitCode,
    oomKilled: ended?.reason === 'OOMKilled',
    memoryLimit: bytesOf(container.resources?.limits?.memory),
    hosts: [
      ...ips,
      ...dashed,
      metadata.name,
      ...(dnsName ? [dnsName] : []),
      ...selecting.flatMap((service) => dashed.map((ip) => `${ip}.${service.metadata.name}`)),
      ...exclusive.flatMap((service) => [service.metadata.name, service.spec.clusterIP ?? 'None']),
    ].filter((host) => host !== 'None'),
    // Until a pod is ready, most Services do not publish its name.
    stableName: dnsName && ready?.status === 'True' ? `${dnsName}.${namespace}.svc` : undefined,
    lastingFolders: (container.volumeMounts ?? []).flatMap(({ name, mountPath }) =>
      lasting.some((volume) => volume.name === name) ? mountPath : [],
    ),
    operator: operatorOf(pod),
    owner: metadata.ownerReferences?.[0]?.name,
    isStateful: metadata.ownerReferences?.[0]?.kind === 'StatefulSet',
    startedAt: startedAt === undefined ? undefined : Date.parse(startedAt),
    hasSecret: passwordSecrets(pod, container).length > 0,
    isPublished:
      Boolean(dnsName) && (ready?.status === 'True' || headless?.spec.publishNotReadyAddresses === true),
    ports: portsOf(pod).map(({ containerPort }) => containerPort),
    hasNameLabel: metadata.labels?.[POD_NAME_LABEL] === metadata.name,
    services: servicesOf(pod, listing),
    rescueSpec: rescueSpecOf(pod, container, lasting),
  };
}

function rescueSpecOf(
  { spec }: ApiPod,
  container: ApiContainer,
  volumes: readonly { readonly name: string }[],
): object | undefined {
  const volumeMounts =
    container.volumeMounts?.filter(({ name }) => volumes.some((one) => one.name === name)) ?? [];
  // Such a path depends on the pod's own variables.
  if (volumeMounts.length === 0 || volumeMounts.some(({ subPathExpr }) => subPathExpr)) return undefined;
  const { nodeName, securityContext, imagePullSecrets } = spec;
  const idle = {
    name: 'rescue',
    image: container.image,
    command: ['sleep', '3600'],
    volumeMounts,
    securityContext: container.securityContext,
  };
  return {
    nodeName,
    securityContext,
    imagePullSecrets,
    terminationGracePeriodSeconds: 0,
    volumes,
    containers: [idle],
  };
}

function stateOf(
  { spec, status }: ApiPod,
  own: ApiContainerStatus | undefined,
): Pick<PodFacts, 'state' | 'status' | 'waitsFor'> {
  if (own?.state?.running) return { state: 'running', status: 'Running' };
  if (status?.phase === 'Failed')
    return { state: 'exited', status: joined(status.reason ?? wordsOf(own), status.message) };
  if (own?.state?.terminated ?? own?.lastState?.terminated)
    return { state: spec.restartPolicy === 'Never' ? 'exited' : 'restarting', status: wordsOf(own) };
  const unscheduled = status?.conditions?.find(
    (one) => one.type === 'PodScheduled' && one.status === 'False',
  );
  if (unscheduled) return { state: 'waiting', status: joined('Pending', unscheduled.message) };
  const init = status?.initContainerStatuses?.find(({ ready }) => !ready);
  // While volumes cannot be mounted, no init container has been tried either.
  return init && init.state?.waiting?.reason !== 'PodInitializing'
    ? { state: 'waiting', status: `Init:${wordsOf(init)}`, waitsFor: init.name }
    : { state: 'waiting', status: wordsOf(own) };
}

function wordsOf(status: ApiContainerStatus | undefined): string {
  const { waiting, running, terminated } = status?.state ?? {};
  if (terminated) return `${terminated.reason ?? 'Terminated'} (exit code ${terminated.exitCode})`;
  if (waiting?.reason === 'CrashLoopBackOff') return waiting.reason;
  return running ? 'Running' : joined(waiting?.reason ?? 'Pending', waiting?.message);
}

const joined = (reason: string, message: string | undefined): string =>
  message ? `${reason}: ${message}` : reason;

/** Reads a quantity such as `512Mi` or `1G`. */
function bytesOf(quantity = '0'): number {
  const [, number, prefix = '', binary] = /^([\d.]+(?:e\d+)?)([kKMGT])?(i)?$/.exec(quantity) ?? [];
  return (
    Number(number ?? 0) * (binary ? 1024 : 1000) ** (prefix ? 'KMGT'.indexOf(prefix.toUpperCase()) + 1 : 0)
  );
}

/** Labels that only an operator sets. */
const OPERATORS: Readonly<Record<string, string>> = {
  redis_setup_type: 'redis-operator',
  'redisfailovers-role': 'redis-operator',
  'valkey.io/cluster': 'valkey-operator',
};

const BUILT_IN_OWNERS = ['StatefulSet', 'ReplicaSet', 'DaemonSet', 'Job', 'ReplicationController', 'Node'];

function operatorOf({ metadata: { labels = {}, ownerReferences = [] } }: ApiPod): string | undefined {
  const manager = labels['app.kubernetes.io/managed-by'] ?? '';
  if (/operator|controller|kubeblocks|kubedb/i.test(manager)) return manager;
  return (
    Object.entries(OPERATORS).find(([label]) => label in labels)?.[1] ??
    ownerReferences.find(({ kind }) => !BUILT_IN_OWNERS.includes(kind))?.kind
  );
}
