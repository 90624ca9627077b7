/** What the log of a container or a pod says. It is read only if something is wrong with the server. */
export interface LogEvidence {
  /** The end of its log. */
  readonly log?: readonly ServerLogEntry[] | undefined;
  readonly isLogUnreadable?: true;
  /** What the log or the engine says about why its server exited or did not start. */
  readonly fatalLine?: string | undefined;
  /** The last log line in which a replica without a link says why. */
  readonly linkError?: string | undefined;
}

/** One message in a container's log. It is a single line without secrets or control characters. */
export interface ServerLogEntry {
  /** `plain`: written without a level, as shells do. */
  readonly level: 'warning' | 'notice' | 'plain';
  /** Set for the server's own entries, in ms since 1970. Servers log local time, which is read as UTC. */
  readonly at?: number;
  readonly message: string;
}
