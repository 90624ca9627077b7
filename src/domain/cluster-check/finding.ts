import type { Bytes, HashTag } from './key-names';

/** What a cluster would do: refuse it, give another result without an error, or either, depending on the client. */
export type Outcome = 'refused' | 'different' | 'depends';

export const OUTCOMES: readonly Outcome[] = ['refused', 'different', 'depends'];

export type Rule =
  | 'cross-slot'
  | 'transaction'
  | 'watch'
  | 'undeclared-key'
  | 'sort-pattern'
  | 'database'
  | 'one-node'
  | 'one-node-script'
  | 'notifications'
  | 'loaded-code';

/** A library that chooses key names itself. */
export type KeyOwner = 'bull' | 'bee-queue' | 'bottleneck' | 'celery';

/** Who sent a command. Either may be empty. */
export interface Sender {
  readonly name: string;
  /** Its client library, without the version. */
  readonly library: string;
  readonly version?: string | undefined;
}

/** One time that a program did something that is not the same on a cluster. */
export interface Incident {
  readonly rule: Rule;
  /** In capitals. */
  readonly command: string;
  /** Its keys; or its pattern, channel or database. */
  readonly keys: readonly Bytes[];
  readonly sender: Sender;
  /** Of a transaction: the commands in it, and WATCH if it was used. Otherwise the command before. */
  readonly context?: readonly string[];
}

/** Incidents of one command and key pattern. */
export interface ClusterFinding {
  readonly outcome: Outcome;
  readonly rule: Rule;
  readonly command: string;
  readonly patterns: readonly string[];
  readonly count: number;
  readonly programs: readonly string[];
  /** Keys that were used together; empty if the rule is not about slots. */
  readonly example: readonly { readonly key: string; readonly slot: number }[];
  readonly hashTag: HashTag | undefined;
  readonly owner: KeyOwner | undefined;
  readonly accepted: boolean;
}

/** What a complete recording has shown. */
export interface ClusterCheck {
  /** Those of the user's programs, without the commands of scripts and those for connecting. */
  readonly commands: number;
  /** The worst first. */
  readonly findings: readonly ClusterFinding[];
  /** Accepted entries that nothing matched. */
  readonly unused: readonly string[];
  /** Nodes that were not running when the recording began. */
  readonly unrecorded: readonly string[];
}

/** How a finding is named, also in the list of accepted ones. */
export const findingId = ({ command, patterns }: Pick<ClusterFinding, 'command' | 'patterns'>): string =>
  [command, ...patterns].join(' ');

export const openFindings = ({ findings }: ClusterCheck, outcome: Outcome): ClusterFinding[] =>
  findings.filter((finding) => !finding.accepted && finding.outcome === outcome);

export function verdictOf(check: ClusterCheck): 'passed' | 'depends' | 'failed' {
  const worst = OUTCOMES.find((outcome) => openFindings(check, outcome).length > 0);
  if (worst === undefined) return 'passed';
  return worst === 'depends' ? 'depends' : 'failed';
}
