/**
 * What operations need from a monitor, by role. A function takes the smallest role that serves it, so its signature
 * says whether it can reach servers, touch containers or create them.
 */

import type { Engine } from '../docker/engine';
import type { ContainerSettings } from '../model/container-settings';
import type { Log } from '../model/log';
import type { ClientAccess } from '../model/observed/client-access';
import type { FailoverCondition, TopologyExamination } from '../model/rules/examination';
import type { Finding } from '../model/rules/rule';
import type { TopologySecrets } from '../model/secrets';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import type { Text } from '../model/text';
import type { NodeConnection } from '../redis/connection';
import type { ServerTarget } from '../redis/dial';
import type { Credentials } from './credentials';
import type { ServerDiscoverer } from './discoverer';
import type { TopologyStore } from './store';

/** Reads which topologies exist and how their nodes are doing. Needs no engine. */
export interface TopologyReader {
  readonly store: Pick<TopologyStore, 'topologies' | 'get' | 'findNode' | 'findJoiningNode' | 'subscribe'>;
  readonly log: Log;
  now(): number;
  /** Lists the topologies again without querying their nodes. */
  relistTopologies(): Promise<void>;
  /** Queries the nodes of one topology now. Undefined if it does not exist. */
  queryNodes(topologyId: string): Promise<TopologySnapshot | undefined>;
  /**
   * Like {@link queryNodes}, for a topology that has to exist.
   * @param options `relist` lists the topologies first. `retry` asks once more if a node is unreachable
   * @throws Failure
   */
  queryNodesOrThrow(
    topologyId: string,
    options?: { relist?: boolean; retry?: boolean },
  ): Promise<TopologySnapshot>;
  /** Keeps a topology polled on behalf of a viewer, until it is called with undefined. */
  setViewing(viewerId: string, topologyId: string | undefined): void;
}

/** Also sends commands to servers. Needs no engine, so it is all that servers watched by address offer. */
export interface RedisServerAccess extends TopologyReader {
  /** The shared connection to a node's server. @throws Failure if the node does not exist (any longer) */
  connectionTo(nodeId: string): Promise<NodeConnection>;
  /** The routes to a node's server, for a connection of one's own. Undefined if the node does not exist. */
  targetTo(nodeId: string): ServerTarget | undefined;
  /** Why a node's server has exited, from its last output. Undefined while it runs, or if it has no container. */
  readExitReason(node: NodeSnapshot): Promise<string | undefined>;
}

/** Talks to the container engine, and to no server. */
export interface EngineAccess {
  readonly log: Log;
  now(): number;
  /** @throws Failure if no engine can be reached */
  connect(): Promise<Engine>;
}

/** Works on existing nodes through both their servers and their containers, and knows their logins. */
export interface ServerAndContainerAccess extends RedisServerAccess, EngineAccess {
  readonly credentials: Pick<
    Credentials,
    | 'secretsOf'
    | 'loginOf'
    | 'loginForNode'
    | 'caCertificateOf'
    | 'rememberCaCertificate'
    | 'overrideLogin'
    | 'forget'
  >;
  /** Lists the containers and queries every node. */
  refresh(): Promise<void>;
  /** Lists the containers after an operation, whatever its result was. Never rejects. */
  relistAfterOperation(): Promise<void>;
  /** Returns a test for whether the process that held a lease on the topology has ended. */
  readOperationEndedCheck(topologyId: string): Promise<(lease: string) => boolean>;
  /** Whether a container's server had an append-only file when it last answered. */
  hadAppendOnlyFile(containerId: string): boolean | undefined;
}

/** Also creates containers, and tells the monitor about those that are not finished yet. */
export interface NodeProvisioner extends ServerAndContainerAccess {
  readonly discovery: Pick<ServerDiscoverer, 'copyLogin'>;
  /** The user's settings for every container created. */
  containerSettings(): ContainerSettings;
  /** Closes the shared connection to a node's server, so that the next one uses the current login. */
  resetConnection(node: NodeSnapshot): void;
  beginCreating(topologyId: string, secrets: TopologySecrets): void;
  endCreating(topologyId: string, isVerified: boolean): void;
  beginAdding(additionId: string): void;
  endAdding(additionId: string, joinedContainerIds: readonly string[]): void;
}

/** What views and diagnostics need from an engine, or from the servers that are watched by address. */
export interface TopologySource
  extends Pick<RedisServerAccess, 'log' | 'relistTopologies' | 'queryNodes' | 'targetTo' | 'connectionTo'> {
  readonly store: TopologyStore;
  readonly now: () => number;
  /**
   * Sets what a viewer is viewing: a topology's id, `all`, or undefined for nothing. Only viewed topologies are polled.
   */
  setViewing(viewerId: string, topologyIdOrAll: string | undefined): void;
  onViewersChange(listener: () => void): () => void;
  isViewed(topologyId: string): boolean;
  /** Lists the topologies, and queries every node. */
  refresh(): Promise<void>;
  dispose(): void;
}

/** Knows the findings of the topologies of one source. */
export interface Diagnoser {
  /** Reports the id of a topology whose findings changed. */
  onChange(listener: (topologyId: string) => void): () => void;
  /** A topology's findings, most severe first. Empty if it has not been evaluated. */
  findingsOf(topologyId: string): readonly Finding[];
  /** One line on what the last evaluation could not check; undefined if it had all it needs. */
  describeUnchecked(topologyId: string): Text | undefined;
  /** Whether a topology could fail over, as of the last evaluation. */
  failoverConditionsOf(topologyId: string): readonly FailoverCondition[];
  /** The topology with the evidence behind its findings, which repairs are planned from. */
  topologyWithEvidence(topologyId: string): TopologySnapshot | undefined;
  /** Gathers evidence and evaluates it now, whether or not the topology is being viewed. */
  examine(topologyId: string): Promise<readonly Finding[]>;
  /**
   * Finds all problems of a topology that nobody has been watching. Takes more samples while it is unclear whether a
   * symptom is transient.
   * @param options `evenIfHidden` also returns findings that are hidden from the user
   * @throws Failure, Cancelled
   */
  diagnose(
    topologyId: string,
    signal?: AbortSignal,
    options?: { readonly evenIfHidden?: boolean },
  ): Promise<TopologyExamination | undefined>;
  /**
   * Connects as a client on this machine would.
   * @returns a function that gives the verdict, given the topology with its evidence
   */
  probeAsClient(
    topologyId: string,
  ): Promise<(topologyWithEvidence: TopologySnapshot) => ClientAccess | undefined>;
  dispose(): void;
}
