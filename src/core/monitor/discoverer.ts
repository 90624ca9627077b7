import type { ContainerSummary } from '../docker/containers/container-row';
import type { Engine } from '../docker/engine';
import type { Log } from '../model/log';
import type { Login } from '../model/secrets';
import type { ContainerFacts, NodeSnapshot, PollResult, TopologySnapshot } from '../model/snapshot';
import type { ConnectionPool } from '../redis/connection';
import type { TlsIdentity } from '../redis/tls';
import type { TlsFilePaths } from '../startup/configuration';

export interface DiscoverySettings {
  readonly enabled: boolean;
  /** Names of containers to ignore; `*` matches any characters. */
  readonly ignorePatterns: readonly string[];
  /** Lists of the names of containers that form one topology each, whatever their servers say. */
  readonly containerGroups?: readonly (readonly string[])[];
}

/** Identifies a server in the way a snapshot does. */
export type ServerLocation = Pick<NodeSnapshot, 'container' | 'port'>;

export interface DiscoveryOptions {
  readonly connections: ConnectionPool;
  readonly secrets: SecretStore;
  readonly settings: () => DiscoverySettings;
  readonly log: Log;
  readonly now: () => number;
  /** Servers were discovered, or the nodes' references to each other changed: list the topologies again. */
  readonly onChange: () => void;
}

/** Stores passwords entered by the user. In the editor, this is VS Code's secret storage. */
export interface SecretStore {
  get(key: string): PromiseLike<string | undefined>;
  store(key: string, value: string): PromiseLike<void>;
  delete(key: string): PromiseLike<void>;
}

export const EMPTY_SECRET_STORE: SecretStore = {
  get: async () => undefined,
  store: async () => {},
  delete: async () => {},
};

/** Finds the servers that Topology Lab did not create, and knows their logins. */
export interface ServerDiscoverer {
  /** Sets the engine to search; undefined for none. */
  setEngine(engine: Engine | undefined): void;
  readonly enabled: boolean;
  /** Whether containers are being examined. */
  readonly isExamining: boolean;
  /** Whether a connection is in use by discovery, given its key. Others must not close it. */
  isUsingConnection(connectionKey: string): boolean;
  /**
   * Updates the known containers.
   * @param mayExamine whether new ones may be examined now
   */
  updateContainers(rows: readonly ContainerSummary[], mayExamine: boolean): void;
  /**
   * Waits for examinations in progress, for at most the given time, ms.
   * @param containerScope `all` includes containers whose command names no server, such as those with a process
   * supervisor
   * @returns whether there were any
   */
  waitForExaminations(timeoutMs: number, containerScope?: 'likely' | 'all'): Promise<boolean>;
  /** The topologies formed by the discovered servers, according to their latest poll results. */
  topologies(
    rows: readonly ContainerSummary[],
    createdTopologies: readonly TopologySnapshot[],
    previous: ReadonlyMap<string, TopologySnapshot>,
  ): TopologySnapshot[];
  /** From the next listing on, the servers of these containers are one topology with this name. */
  groupContainers(name: string, containers: readonly string[]): void;
  /** The container with this name, if it has a server. It need not be part of a topology. */
  containerNamed(name: string): ContainerFacts | undefined;
  /** The names of the stopped containers that seem to be servers. */
  readonly stoppedServerContainerNames: string[];
  /** Called when a server has answered, or failed to. */
  onPollResult(node: ServerLocation, pollResult: PollResult): void;
  /** The login for a server: entered by the user, or found in its configuration. */
  loginOf(node: ServerLocation): Promise<Login | undefined>;
  /** How to verify a server over TLS, or undefined if it is reached without TLS. @throws Failure */
  tlsIdentityOf(node: ServerLocation): Promise<TlsIdentity | undefined>;
  /** The paths of a server's TLS files in its container, if it uses TLS. */
  tlsFilesOf(node: ServerLocation): TlsFilePaths | undefined;
  /**
   * Uses a login the user entered. {@link saveLogin} or {@link discardLogin} must follow, depending on whether it
   * worked.
   */
  tryLogin(node: ServerLocation, login: Login): void;
  saveLogin(node: ServerLocation): Promise<void>;
  discardLogin(node: ServerLocation): void;
  /** Transfers a login to a recreated container with the same data. */
  copyLogin(node: ServerLocation, newContainerId: string): Promise<void>;
}
