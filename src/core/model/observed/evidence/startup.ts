import type { Persistence } from '../../spec';

/**
 * How a server in a container will start the next time, from its command and configuration file. Reading them is slow,
 * so it is done for masters, and for other nodes only if a rule may ask.
 */
export interface StartupEvidence {
  /** Undefined if the command and the file were not read, or not completely. */
  readonly settingsAtStart?: StartupChoices | undefined;
  /** Whether its command and configuration file are known to name no master. Read if it has lost its master. */
  readonly startsAsMaster?: boolean | undefined;
  /** Whether it runs in a container whose command, as far as we can tell, does not start it. */
  readonly isStartedByHand?: boolean | undefined;
  /** How a master will keep its data when it starts again, according to its command and configuration file. */
  readonly persistenceAtStart?: Persistence | undefined;
  /** For a master: the server that its command or file tells it to replicate. */
  readonly replicaOfAtStart?: { readonly ip: string; readonly port: number } | undefined;
  /** Whether every start gives a sentinel its id again, as a script does that copies its file. Read if another has that id. */
  readonly getsSameIdAtStart?: boolean | undefined;
}

/** The settings of a data node that may be its owner's choice. */
export const OWNER_CHOICE_SETTINGS = [
  'cluster-replica-no-failover',
  'repl-backlog-size',
  'replica-read-only',
  'replicaof',
] as const;

/** The values that a node's command and configuration file give these settings. */
export type StartupChoices = Readonly<Partial<Record<(typeof OWNER_CHOICE_SETTINGS)[number], string>>>;
