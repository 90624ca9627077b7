import type { Text } from '../text';

/**
 * The result of connecting to an address as a client. `silent`: nothing replies. `refused`: the server turns the client
 * away. `other`: another server or program replies. `unverified`: a server replies, but does not say which it is.
 */
export type ConnectionOutcome =
  | { readonly outcome: 'reached' }
  | { readonly outcome: 'silent' | 'refused' | 'other' | 'unverified'; readonly cause: string };

/** The changes that one node needs, so that clients outside its network can reach it. */
export interface NodeAccessFix {
  readonly nodeId: string;
  readonly name: string;
  /** Ports that have to be published, as `docker run -p` takes them. */
  readonly publish: readonly string[];
  /** Lines for its configuration file. */
  readonly settings: readonly string[];
}

export interface ClientAccessFix {
  readonly nodes: readonly NodeAccessFix[];
  /** How to make those changes, and their side effects. */
  readonly notes: readonly Text[];
  /** What works without a change to any server. */
  readonly alternative: Text;
  /** The addresses that clients are sent to, and those at which the same servers were found from here. */
  readonly addressMap: Readonly<Record<string, string>>;
}

/** This machine, a container beside the servers, and another machine. */
export const CLIENT_ORIGINS = ['host', 'container', 'remote'] as const;

export type ClientOrigin = (typeof CLIENT_ORIGINS)[number];

/** Whether a client without an address map can use a topology from one place. */
export interface ClientAccessVerdict {
  readonly canConnect: 'yes' | 'no' | 'unknown';
  /** Whether we have connected from there. If not, it is worked out from addresses, ports and settings. */
  readonly wasConnectionTried: boolean;
  /** Why not, or the limits of a yes. */
  readonly reason?: Text | undefined;
  /** For a yes without limits: the first address, or what the client must be able to do. */
  readonly howToConnect?: Text | undefined;
  /** Set for a no if nothing suggests that a client is meant to be there. */
  readonly isIntentionallyClosed?: boolean | undefined;
  readonly suggestedFix?: ClientAccessFix | undefined;
}

/** Client access never affects a topology's health. */
export interface ClientAccess extends Readonly<Record<ClientOrigin, ClientAccessVerdict>> {
  readonly localHostName: string;
}
