// The fields of Kubernetes objects (core/v1) that we read.

type KubernetesLabels = Readonly<Record<string, string>>;

export interface KubernetesContainer {
  readonly name: string;
  readonly image?: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly restartPolicy?: string;
  readonly ports?: readonly { readonly name?: string; readonly containerPort: number }[];
  readonly env?: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly secretKeyRef?: { readonly name: string; readonly key: string } };
  }[];
  readonly envFrom?: readonly { readonly prefix?: string; readonly secretRef?: { readonly name: string } }[];
  readonly volumeMounts?: readonly {
    readonly name: string;
    readonly mountPath: string;
    readonly subPath?: string;
    readonly subPathExpr?: string;
  }[];
  readonly securityContext?: object;
  readonly resources?: { readonly limits?: { readonly memory?: string } };
}

/** The keys of a Secret that a volume has, under other names. Without any, it has all keys. */
export type KubernetesSecretItems = readonly { readonly key: string; readonly path: string }[];

interface KubernetesVolume {
  readonly name: string;
  readonly secret?: { readonly secretName: string; readonly items?: KubernetesSecretItems };
  readonly projected?: {
    readonly sources?: readonly {
      readonly secret?: { readonly name: string; readonly items?: KubernetesSecretItems };
    }[];
  };
  readonly persistentVolumeClaim?: object;
  readonly hostPath?: object;
  readonly nfs?: object;
}

interface KubernetesContainerState {
  readonly waiting?: { readonly reason?: string; readonly message?: string };
  readonly running?: { readonly startedAt?: string };
  readonly terminated?: { readonly exitCode: number; readonly reason?: string };
}

export interface KubernetesContainerStatus {
  readonly name: string;
  readonly ready?: boolean;
  readonly restartCount?: number;
  readonly state?: KubernetesContainerState;
  readonly lastState?: KubernetesContainerState;
}

export interface KubernetesPod {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly labels?: KubernetesLabels;
    readonly deletionTimestamp?: string;
    readonly ownerReferences?: readonly { readonly kind: string; readonly name: string }[];
  };
  readonly spec: {
    readonly containers: readonly KubernetesContainer[];
    readonly initContainers?: readonly KubernetesContainer[];
    readonly volumes?: readonly KubernetesVolume[];
    readonly hostname?: string;
    readonly subdomain?: string;
    readonly nodeName?: string;
    readonly restartPolicy?: string;
    readonly securityContext?: object;
    readonly imagePullSecrets?: readonly object[];
  };
  readonly status?: {
    readonly phase?: string;
    readonly reason?: string;
    readonly message?: string;
    readonly podIP?: string;
    readonly podIPs?: readonly { readonly ip: string }[];
    readonly conditions?: readonly {
      readonly type: string;
      readonly status: string;
      readonly reason?: string;
      readonly message?: string;
    }[];
    readonly containerStatuses?: readonly KubernetesContainerStatus[];
    readonly initContainerStatuses?: readonly KubernetesContainerStatus[];
  };
}

export interface KubernetesService {
  readonly metadata: { readonly name: string; readonly labels?: KubernetesLabels };
  readonly spec: {
    readonly selector?: KubernetesLabels;
    readonly publishNotReadyAddresses?: boolean;
    readonly clusterIP?: string;
    readonly ports?: readonly { readonly port: number; readonly targetPort?: number | string }[];
  };
}

export interface EncodedKubernetesSecret {
  readonly metadata?: {
    readonly creationTimestamp?: string;
    readonly managedFields?: readonly {
      readonly time?: string;
      readonly fieldsV1?: Readonly<Record<string, unknown>>;
    }[];
  };
  readonly data?: Readonly<Record<string, string>>;
}

/** The pods and Services of a namespace at one moment. */
export interface NamespaceListing {
  readonly namespace: string;
  /** `kubectlCommand` with the options that select the context and the namespace. */
  readonly kubectlCommand: readonly string[];
  readonly pods: readonly KubernetesPod[];
  readonly services: readonly KubernetesService[];
}
