import type { PodFacts } from '../../core/model/observed/pod-facts';
import type {
  KubernetesContainer,
  KubernetesContainerStatus,
  KubernetesPod,
  NamespaceListing,
} from './api-types';
import { passwordSecretNamesOf } from './secret-sources';
import { declaredPodPortsOf, POD_NAME_LABEL, selectsPod, servicesRelatedToPod } from './services';

/**
 * The facts about one of a pod's containers, from the pod's API object.
 * @param serverPods the pods that may run servers
 */
export function toPodFacts(
  pod: KubernetesPod,
  container: KubernetesContainer,
  listing: NamespaceListing,
  serverPods: readonly KubernetesPod[],
): PodFacts {
  const { namespace, kubectlCommand: kubectl, services } = listing;
  const { metadata, spec, status } = pod;
  const containerStatus = [
    ...(status?.containerStatuses ?? []),
    ...(status?.initContainerStatuses ?? []),
  ].find(({ name }) => name === container.name);
  const startedAt = containerStatus?.state?.running?.startedAt;
  const termination = containerStatus?.state?.terminated ?? containerStatus?.lastState?.terminated;
  const headlessService = services.find(
    (one) => one.metadata.name === spec.subdomain && selectsPod(one, pod),
  );
  const dnsName = headlessService && spec.hostname && `${spec.hostname}.${spec.subdomain}`;
  const readyCondition = status?.conditions?.find(({ type }) => type === 'Ready');
  const ips = status?.podIPs?.map(({ ip }) => ip) ?? [];
  const selectingServices = services.filter((service) => selectsPod(service, pod));
  const exclusiveServices = selectingServices.filter(
    (service) => !serverPods.some((one) => one !== pod && selectsPod(service, one)),
  );
  const dashedIps = ips.map((ip) => ip.replace(/[.:]/g, '-'));
  const persistentVolumes =
    spec.volumes?.filter((one) => one.persistentVolumeClaim ?? one.hostPath ?? one.nfs) ?? [];
  return {
    name: metadata.name,
    uid: metadata.uid,
    namespace,
    kubectl,
    container: container.name,
    image: container.image ?? '',
    ip: status?.podIP,
    machine: spec.nodeName,
    ...stateOf(pod, containerStatus),
    notReady:
      readyCondition?.status === 'False'
        ? (readyCondition.message ?? readyCondition.reason ?? 'Ready: False')
        : undefined,
    isTerminating: metadata.deletionTimestamp !== undefined,
    restartPolicy: spec.restartPolicy === 'Never' ? 'no' : (spec.restartPolicy ?? 'Always'),
    restartCount: containerStatus?.restartCount ?? 0,
    exitCode: containerStatus?.state?.running ? undefined : termination?.exitCode,
    oomKilled: termination?.reason === 'OOMKilled',
    memoryLimit: parseQuantityBytes(container.resources?.limits?.memory),
    hosts: [
      ...ips,
      ...dashedIps,
      metadata.name,
      ...(dnsName ? [dnsName] : []),
      ...selectingServices.flatMap((service) => dashedIps.map((ip) => `${ip}.${service.metadata.name}`)),
      ...exclusiveServices.flatMap((service) => [service.metadata.name, service.spec.clusterIP ?? 'None']),
    ].filter((host) => host !== 'None'),
    // Until a pod is ready, most Services do not publish its name.
    stableName: dnsName && readyCondition?.status === 'True' ? `${dnsName}.${namespace}.svc` : undefined,
    lastingFolders: (container.volumeMounts ?? []).flatMap(({ name, mountPath }) =>
      persistentVolumes.some((volume) => volume.name === name) ? mountPath : [],
    ),
    operator: operatorOf(pod),
    owner: metadata.ownerReferences?.[0]?.name,
    isStateful: metadata.ownerReferences?.[0]?.kind === 'StatefulSet',
    startedAt: startedAt === undefined ? undefined : Date.parse(startedAt),
    hasSecret: passwordSecretNamesOf(pod, container).length > 0,
    hasDnsRecord:
      Boolean(dnsName) &&
      (readyCondition?.status === 'True' || headlessService?.spec.publishNotReadyAddresses === true),
    ports: declaredPodPortsOf(pod).map(({ containerPort }) => containerPort),
    hasPodNameLabel: metadata.labels?.[POD_NAME_LABEL] === metadata.name,
    services: servicesRelatedToPod(pod, listing),
    rescueSpec: rescuePodSpecOf(pod, container, persistentVolumes),
  };
}

function rescuePodSpecOf(
  { spec }: KubernetesPod,
  container: KubernetesContainer,
  volumes: readonly { readonly name: string }[],
): object | undefined {
  const volumeMounts =
    container.volumeMounts?.filter(({ name }) => volumes.some((one) => one.name === name)) ?? [];
  // Such a path depends on the pod's own variables.
  if (volumeMounts.length === 0 || volumeMounts.some(({ subPathExpr }) => subPathExpr)) return undefined;
  const { nodeName, securityContext, imagePullSecrets } = spec;
  const idleContainer = {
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
    containers: [idleContainer],
  };
}

function stateOf(
  { spec, status }: KubernetesPod,
  containerStatus: KubernetesContainerStatus | undefined,
): Pick<PodFacts, 'state' | 'status' | 'pendingInitContainer'> {
  if (containerStatus?.state?.running) return { state: 'running', status: 'Running' };
  if (status?.phase === 'Failed')
    return {
      state: 'exited',
      status: withMessage(status.reason ?? describeContainerStatus(containerStatus), status.message),
    };
  if (containerStatus?.state?.terminated ?? containerStatus?.lastState?.terminated)
    return {
      state: spec.restartPolicy === 'Never' ? 'exited' : 'restarting',
      status: describeContainerStatus(containerStatus),
    };
  const unscheduledCondition = status?.conditions?.find(
    (one) => one.type === 'PodScheduled' && one.status === 'False',
  );
  if (unscheduledCondition)
    return { state: 'waiting', status: withMessage('Pending', unscheduledCondition.message) };
  const pendingInit = status?.initContainerStatuses?.find(({ ready }) => !ready);
  // While volumes cannot be mounted, no init container has been tried either.
  return pendingInit && pendingInit.state?.waiting?.reason !== 'PodInitializing'
    ? {
        state: 'waiting',
        status: `Init:${describeContainerStatus(pendingInit)}`,
        pendingInitContainer: pendingInit.name,
      }
    : { state: 'waiting', status: describeContainerStatus(containerStatus) };
}

function describeContainerStatus(status: KubernetesContainerStatus | undefined): string {
  const { waiting, running, terminated } = status?.state ?? {};
  if (terminated) return `${terminated.reason ?? 'Terminated'} (exit code ${terminated.exitCode})`;
  if (waiting?.reason === 'CrashLoopBackOff') return waiting.reason;
  return running ? 'Running' : withMessage(waiting?.reason ?? 'Pending', waiting?.message);
}

const withMessage = (reason: string, message: string | undefined): string =>
  message ? `${reason}: ${message}` : reason;

/** Reads a quantity such as `512Mi` or `1G`. */
function parseQuantityBytes(quantity = '0'): number {
  const [, number, prefix = '', binary] = /^([\d.]+(?:e\d+)?)([kKMGT])?(i)?$/.exec(quantity) ?? [];
  return (
    Number(number ?? 0) * (binary ? 1024 : 1000) ** (prefix ? 'KMGT'.indexOf(prefix.toUpperCase()) + 1 : 0)
  );
}

/** Labels that only an operator sets. */
const OPERATORS_BY_LABEL: Readonly<Record<string, string>> = {
  redis_setup_type: 'redis-operator',
  'redisfailovers-role': 'redis-operator',
  'valkey.io/cluster': 'valkey-operator',
};

const BUILT_IN_OWNERS = ['StatefulSet', 'ReplicaSet', 'DaemonSet', 'Job', 'ReplicationController', 'Node'];

function operatorOf({ metadata: { labels = {}, ownerReferences = [] } }: KubernetesPod): string | undefined {
  const manager = labels['app.kubernetes.io/managed-by'] ?? '';
  if (/operator|controller|kubeblocks|kubedb/i.test(manager)) return manager;
  return (
    Object.entries(OPERATORS_BY_LABEL).find(([label]) => label in labels)?.[1] ??
    ownerReferences.find(({ kind }) => !BUILT_IN_OWNERS.includes(kind))?.kind
  );
}
