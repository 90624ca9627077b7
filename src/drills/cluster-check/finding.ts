import type { ByteString, SuggestedHashTag } from '../../core/model/slots/key-names';

/** What a cluster would do: refuse it, give another result without an error, or either, depending on the client. */
export type OutcomeOnCluster = 'refused' | 'different' | 'depends';

export const CLUSTER_OUTCOMES: readonly OutcomeOnCluster[] = ['refused', 'different', 'depends'];

export type ClusterCheckRule =
  | 'cross-slot'
  | 'transaction'
  | 'unsupported-transaction'
  | 'pipeline'
  | 'watch'
  | 'undeclared-key'
  | 'sort-pattern'
  | 'database'
  | 'one-node'
  | 'one-node-script'
  | 'notifications'
  | 'loaded-code'
  | 'no-cluster'
  | 'all-shards';

/** A library that chooses key names itself. */
export type KeyNamingLibrary = 'bull' | 'bee-queue' | 'bottleneck' | 'celery' | 'rq' | 'resque' | 'sidekiq';

/** The client that sent a command. Its name and its library may be empty. */
export interface CommandSender {
  readonly name: string;
  /** Its client library, without the version. */
  readonly library: string;
  readonly version?: string | undefined;
}

/** One time that a program did something that is not the same on a cluster. */
export interface ClusterIncident {
  readonly rule: ClusterCheckRule;
  /** The command's name, in capitals. */
  readonly command: string;
  /** The command's keys; or its pattern, channel or database. */
  readonly keys: readonly ByteString[];
  readonly sender: CommandSender;
  /** For a transaction, the commands in it, and WATCH if it was used. Otherwise the previous command. */
  readonly relatedCommands?: readonly string[];
}

/** Incidents of one command and key pattern. */
export interface ClusterFinding {
  readonly outcome: OutcomeOnCluster;
  readonly rule: ClusterCheckRule;
  readonly command: string;
  readonly keyPatterns: readonly string[];
  readonly count: number;
  readonly programs: readonly string[];
  /** Keys that were used together; empty if the rule is not about slots. */
  readonly exampleKeys: readonly { readonly key: string; readonly slot: number }[];
  readonly hashTag: SuggestedHashTag | undefined;
  readonly keyLibrary: KeyNamingLibrary | undefined;
  /** For a transaction, the name of its client, if that client has no transactions on a cluster. */
  readonly clientWithoutMulti: string | undefined;
  /** Whether it is a flush that looks like the tests' clean-up. */
  readonly isTestCleanup: boolean;
  readonly isAccepted: boolean;
}

/** A command that the recorded server did not execute. */
export interface RefusedCommand {
  readonly command: string;
  /** An error code, or `unknown command`. */
  readonly reason: string;
  readonly count: number;
}

/** The result of a complete recording. */
export interface RecordedClusterCheck {
  /** The number of commands that the user's programs sent, without the commands of scripts and those for connecting. */
  readonly commandCount: number;
  /** The findings, the worst first. */
  readonly findings: readonly ClusterFinding[];
  /** Accepted entries that nothing matched. */
  readonly unusedAcceptedEntries: readonly string[];
  /** Nodes that were not running when the recording began. */
  readonly unrecordedNodes: readonly string[];
  /** The unrecorded nodes that have run since, so that programs may have used them unseen. */
  readonly nodesRunUnrecorded: readonly string[];
  /** How many of the commands passed through the forwarder, which alone sees pipelines and refusals. */
  readonly forwardedShare: 'all' | 'some' | 'none';
  readonly refusedCommands: readonly RefusedCommand[];
}

/** How a finding is named, also in the list of accepted ones. */
export const clusterFindingId = ({
  command,
  keyPatterns: patterns,
}: Pick<ClusterFinding, 'command' | 'keyPatterns'>): string => [command, ...patterns].join(' ');

/** How a report names a finding. Unlike the id, it never looks like a command that does not exist. */
export function clusterFindingLabel(finding: ClusterFinding): string {
  const { command, keyPatterns: patterns } = finding;
  const label = COMMAND_LABELS.get(command);
  if (label === undefined) return clusterFindingId(finding);
  return patterns.length > 0 ? `${label}: ${patterns.join(' ')}` : label;
}

const COMMAND_LABELS: ReadonlyMap<string, string> = new Map([
  ['MULTI', 'MULTI ... EXEC'],
  ['PIPELINE', 'Possible pipeline'],
]);

/** The id for an entry in the list of accepted findings, which may be a label. */
export function findingIdOfAcceptedEntry(entry: string): string {
  const [command, label] =
    [...COMMAND_LABELS].find(([, one]) => entry.toUpperCase().startsWith(one.toUpperCase())) ?? [];
  return label === undefined ? entry : `${command}${entry.slice(label.length).replace(/^:/, '')}`;
}

export const isFlushCommand = (command: string): boolean => command === 'FLUSHDB' || command === 'FLUSHALL';

export const unacceptedFindings = (
  { findings }: RecordedClusterCheck,
  outcome: OutcomeOnCluster,
): ClusterFinding[] => findings.filter((finding) => !finding.isAccepted && finding.outcome === outcome);

export function clusterCheckVerdict(
  check: RecordedClusterCheck,
): 'passed' | 'depends' | 'failed' | 'incomplete' {
  const worst = CLUSTER_OUTCOMES.find((outcome) => unacceptedFindings(check, outcome).length > 0);
  if (worst === 'refused' || worst === 'different') return 'failed';
  return check.nodesRunUnrecorded.length > 0 ? 'incomplete' : (worst ?? 'passed');
}
