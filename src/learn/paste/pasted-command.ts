import { matchesCommandName } from '../console/typed-command';
import { type PastedServerAlias, serverAliasForAddress } from './aliases';
import type { ConfigFileOrigin } from './config-file';
import type { TutorialRole } from './headings';

/** Commands between which nothing suggests that the author has moved to another server. */
export interface SameServerSection {
  /** The latest line above the commands that speaks of a server. */
  readonly introLine?: string | undefined;
  /** Set if their heading is only a role. */
  readonly role?: TutorialRole | undefined;
  /** Whether the text shows how redis-cli was started. */
  readonly showsCliStart?: true;
}

/** `reply`: it stood where a reply would. `unlisted`: the server does not have it. `unchecked`: no server has listed any. */
const NON_COMMAND_UNCERTAINTIES = ['prose', 'reply', 'unlisted', 'unchecked'] as const;

/** Such a line causes no question and no pause. */
export const mayNotBeCommand = ({ uncertainty }: PastedCommand): boolean =>
  NON_COMMAND_UNCERTAINTIES.some((one) => one === uncertainty);

/** A command for Redis, still with the tutorial's addresses. */
export interface PastedCommand {
  /** As it would be typed into redis-cli. */
  readonly line: string;
  readonly args: readonly string[];
  /** `bare`: nothing stood before it, as in a script. `config`: it was a setting with which a server is started. */
  readonly sourceForm: 'bare' | 'config' | 'prompt' | 'shell';
  /** Whether it stood behind the prompt of redis-cli or of a shell, so that its reply may follow. */
  readonly hasPrompt?: boolean;
  /** Undefined if the text does not say where it runs. */
  server: PastedServerAlias | undefined;
  /** NaN if only a shell knows it. */
  readonly database?: number | undefined;
  readonly comment: string;
  /** `comment`: it stood after `#`, which is also root's prompt. `quotes`: PowerShell and cmd read it differently.
   * `prose`: it reads like a sentence, or stood in one. `sample`: its master is none of the text's servers.
   * `shell`: it stood behind `$`.
   */
  readonly uncertainty?:
    | 'comment'
    | 'quotes'
    | 'sample'
    | 'shell'
    | (typeof NON_COMMAND_UNCERTAINTIES)[number]
    | undefined;
  /** Set if `server` is only where the author was before a sentence about servers. */
  readonly mayHaveSwitchedServer?: boolean | undefined;
  /** Whether the author was at `127.0.0.1:6379`, by the prompt or the call of redis-cli. */
  readonly isAtDefaultAddress?: boolean;
  /** Set if the text gives its server no name, but shows its role. */
  readonly unnamedServerRole?: TutorialRole | undefined;
  /** The sentence in which it stood, if the code there names no server of its own. */
  readonly enclosingSentence?: string;
  /** Its reply went to a pipe or a file. */
  readonly wasPiped?: boolean;
  /** The tutorial shows an error as its reply. */
  expectsError?: boolean;
  /** The role that its reply shows its server to have. */
  roleInReply?: TutorialRole | undefined;
  /** The master that its reply names, if a sentinel gave that. */
  masterInReply?: PastedServerAlias | undefined;
  /** How many replicas its reply counts. */
  replicaCountInReply?: number;
  readonly section?: SameServerSection | undefined;
  /** The configuration file of which it is a line. */
  configFile?: ConfigFileOrigin;
  /** The text says only that its server is a replica, so the console's node will do if that is one. */
  readonly isForAnyReplica?: true;
  /** It is a line of the one file that all sentinels have. */
  readonly isForAllSentinels?: true;
}

export function replicaOfMasterAlias({ args }: PastedCommand): PastedServerAlias | undefined {
  const [, host, port = ''] = args;
  return matchesCommandName(args, 'REPLICAOF', 'SLAVEOF') && /^\d+$/.test(port)
    ? serverAliasForAddress(host, port)
    : undefined;
}
