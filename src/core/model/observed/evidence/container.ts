import type { ProcessFacts } from '../process-facts';

export interface ContainerMount {
  readonly type: string;
  readonly destination: string;
  /** The volume's name, or the path on the engine's host. */
  readonly source: string;
  /** The folder of the volume that is mounted, if not all of it is. */
  readonly subpath?: string | undefined;
  readonly writable: boolean;
}

export interface NetworkEvidence {
  readonly name: string;
  /** Its address in that network; empty while it is not running, and for the host network. */
  readonly address: string;
  /** Its second address, if the network has IPv6. */
  readonly ipv6?: string | undefined;
  /** Whether the address is fixed. If not, it can change at the next start. */
  readonly isStatic: boolean;
}

export interface PortBindingEvidence {
  readonly containerPort: number;
  readonly hostPort: number;
  /** The address of the host; empty or 0.0.0.0 for all. */
  readonly hostIp: string;
  /** Whether the engine chooses `hostPort` anew at each start. */
  readonly isRandom?: true;
}

export interface ContainerEvidence extends ProcessFacts {
  /**
   * The image name it was created with. Container lists show an image id instead once the name has moved to another
   * image.
   */
  readonly image: string;
  readonly imageId: string;
  /** Started with `--rm`: the engine deletes it, with its anonymous volumes, as soon as it stops. */
  readonly isAutoRemoved: boolean;
  readonly networks: readonly NetworkEvidence[];
  readonly networkContainerId?: string | undefined;
  /** The host names that resolve to it while it runs. */
  readonly hostNames?: readonly string[];
  readonly mounts: readonly ContainerMount[];
  readonly ports?: readonly PortBindingEvidence[];
  /** Another container that occupies a port this one publishes or, on the host's network, listens on. */
  readonly portConflict?: { readonly port: number; readonly by: string } | undefined;
}
