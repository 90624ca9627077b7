import type { AccessEvidence, ErrorCounts } from './access';
import type { ObservedSettings } from './settings';

/** The facts about any server, whatever its role and wherever it runs. */
export interface ServerEvidence extends AccessEvidence {
  /** As the server reports them or, if it cannot be asked, as far as its command and file set them. */
  readonly settings?: ObservedSettings | undefined;
  /** By how much `errors` have grown since the previous evidence. */
  readonly newErrorCounts?: ErrorCounts | undefined;
  readonly cliAccess?: CliAccessEvidence | undefined;
}

/** How the user reaches a node from a shell, for the commands that we print. */
export interface CliAccessEvidence {
  /** The `docker` command with the options that select the node's engine; undefined if it is watched by address. */
  readonly docker: readonly string[] | undefined;
  /** The options with which our command line selects that engine; empty if it does so by itself. */
  readonly engineOptions?: readonly string[];
  /** The options of redis-cli: in the node's container, or else on this machine. */
  readonly redisCliOptions: readonly string[];
  /** Undefined for the default user. */
  readonly user: string | undefined;
  /** Whether the user has to give it. */
  readonly needsPassword: boolean;
  /** A shell word that expands to the password in the server's pod. */
  readonly passwordInPod?: string | undefined;
}
