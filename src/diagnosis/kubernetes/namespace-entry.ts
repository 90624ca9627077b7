import type { KubePlace } from './kubectl';

/** What the user said about pods to watch. The editor stores it, so it holds no secret. */
export interface NamespaceEntry extends KubePlace {
  readonly selector?: string | undefined;
  /** Whether the user has agreed to the use of the passwords and certificates that pods refer to. */
  readonly readsSecrets: boolean;
}

export const namespaceId = ({ context = '', namespace }: KubePlace): string =>
  `kubernetes:${encodeURIComponent(context)}:${namespace}`;
