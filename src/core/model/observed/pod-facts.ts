import type { ProcessFacts } from './process-facts';

/** The pod and the container in which a server runs. */
export interface PodFacts extends ProcessFacts {
  readonly name: string;
  readonly uid: string;
  readonly namespace: string;
  /** `kubectl` with the options that select its context and namespace. */
  readonly kubectl: readonly string[];
  readonly container: string;
  readonly image: string;
  readonly ip: string | undefined;
  /** The Kubernetes node. */
  readonly machine: string | undefined;
  /** `waiting`: its container has not been started yet. `restarting`: it has ended, and will be started again. */
  readonly state: 'running' | 'waiting' | 'restarting' | 'exited';
  /** In the words of Kubernetes, such as "CrashLoopBackOff". */
  readonly status: string;
  /** The init container that has not finished, if any. */
  readonly pendingInitContainer?: string | undefined;
  /** Why its Services do not send clients to it although it runs. */
  readonly notReady?: string | undefined;
  readonly isTerminating: boolean;
  /** The IP addresses and DNS names that lead to this pod and no other; names are without the namespace. */
  readonly hosts: readonly string[];
  /** The DNS name that a replacement of the pod will have too. */
  readonly stableName?: string | undefined;
  /** The folders whose content outlasts the pod. */
  readonly lastingFolders: readonly string[];
  /** The operator that manages it, if its labels or owners show one. */
  readonly operator?: string | undefined;
  /** The workload that created it. */
  readonly owner?: string | undefined;
  /** Whether that workload is a StatefulSet. */
  readonly isStateful: boolean;
  /** When its container was last started, ms since 1970. */
  readonly startedAt?: number | undefined;
  /** Whether it refers to a Secret that may have its password. */
  readonly hasSecret: boolean;
  /** Whether the cluster's DNS has its name below its headless Service now. */
  readonly hasDnsRecord: boolean;
  /** The ports that its containers declare. */
  readonly ports: readonly number[];
  /** Whether a selector can choose it by its name. */
  readonly hasPodNameLabel: boolean;
  /** The Services of its namespace that may concern it. */
  readonly services: readonly PodService[];
  /** The spec of a pod that does nothing but keep its lasting folders mounted. Undefined if it has none that can be shared. */
  readonly rescueSpec?: object | undefined;
}

/** A DNS name without the namespace and the cluster's domain; undefined if it has other endings. */
export const withoutNamespace = (host: string, namespace: string): string | undefined =>
  new RegExp(`^(.+?)\\.${namespace}(\\.(svc|pod)(\\..*)?|\\.)?$`).exec(host.toLowerCase())?.[1];

export const isPodHost = ({ hosts, namespace }: PodFacts, host: string): boolean =>
  hosts.includes(host) || hosts.includes(withoutNamespace(host, namespace) ?? '');

/** The status without its explanation, as `kubectl get pods` shows it. */
export const shortPodStatus = ({ status }: PodFacts): string => status.replace(/: .*/s, '');

/** A Service as it concerns one server. */
export interface PodService {
  readonly name: string;
  /** `writesByServiceName`: only its name speaks of writes, which may also be the name of a release. */
  readonly purpose: 'writes' | 'writesByServiceName' | 'reads' | 'unknown';
  readonly selector: Readonly<Record<string, string>>;
  /** The labels of the selector that the pod lacks, each with the pod's own value. Empty if the Service selects it. */
  readonly differing: Readonly<Record<string, string | undefined>>;
  /** The label with which the selector asks for the master, if any. */
  readonly roleLabel: string | undefined;
  /** Whether it selects no pod of the namespace. */
  readonly isEmpty: boolean;
  readonly isHeadless: boolean;
  /** Where its ports lead in the pod, in their order: a port number, or a name that no container has. */
  readonly targets: readonly (number | string)[];
}
