import { maskSecrets } from '../mask';
import type { NodeSnapshot, ReplicaFacts, TopologySnapshot } from '../snapshot';
import { type Text, text } from '../text';
import { userActionTitle } from '../user-actions';
import { memoizeByObject } from '../util/collections';
import { type Remedy, type Repair, type RepairKind, type RepairOrAdvice, repairRemedy } from './remedy';
import type { RuleId } from './rule-id';

/** `info` is advice: it harms nothing today and would not stop a failover, so it does not affect the health. */
export type FindingSeverity = 'error' | 'warning' | 'info';

/** A quote from a server or its engine or, in parentheses, an observation of ours. Never translated. */
export interface EvidenceLine {
  readonly node: string;
  readonly content: string;
}

/** Findings of other rules that follow from a problem. */
export interface SymptomRules {
  readonly rules: readonly RuleId[];
  /** Node ids. If given, only findings that concern no other nodes are meant. */
  readonly onlyOnNodeIds?: readonly string[];
}

/** A problem that one rule finds in one snapshot. */
export interface RuleMatch {
  /** Distinguishes matches of the same rule, for example by node id. Stays the same for as long as the problem does. */
  readonly subjectKey: string;
  /** Only if it is not the first of the rule's severities. */
  readonly severity?: FindingSeverity;
  readonly what: Text;
  /** The message without the names of its nodes, to be shown beside each of them. */
  readonly messageWithoutNodes?: Text;
  /** Why it matters. */
  readonly why: Text;
  /** Ids of the nodes concerned. */
  readonly nodes: readonly string[];
  readonly evidence: readonly EvidenceLine[];
  readonly remedy: Remedy;
  /** The commands that the advice tells the user to run, for a POSIX shell. A command may take several lines. */
  readonly shellCommands?: readonly string[];
  readonly symptomRules?: readonly SymptomRules[];
  /** A repair that is made only if it is asked for by name: another finding explains this one, or the user chose it. */
  readonly repairOnRequest?: Repair;
  /** Set if it is about a setting that works, and that the owner chose (owners-choice.ts). */
  readonly isDeliberateSetting?: boolean;
  /** Set if it follows from settings alone, so that neither it nor its symptoms pass with time. */
  readonly isPermanent?: boolean;
  /** If it is said once for several nodes: the match of each, whose id can be named in a repair too. */
  readonly perNodeMatches?: readonly RuleMatch[];
}

export interface Finding extends RuleMatch {
  /** `<rule>/<subjectKey>`. Stays the same for as long as the problem does. */
  readonly id: string;
  readonly rule: string;
  readonly severity: FindingSeverity;
  /** When it was first seen, ms since 1970. */
  readonly since: number;
  /** The id of the finding that explains this one. That finding has no cause itself. */
  readonly causedBy?: string;
}

/**
 * Data that may be missing although a node responds to INFO (inputs.ts). `members`: the list of all servers, with their
 * addresses. `process`: whether a server runs, and how it ended. `everyNode`: no node was left unasked.
 */
export type RuleInput =
  | 'container'
  | 'members'
  | 'process'
  | 'log'
  | 'file'
  | 'config'
  | 'acl'
  | 'pause'
  | 'cluster'
  | 'keys'
  | 'quorum'
  | 'everyNode';

export interface FindingRule {
  readonly id: RuleId;
  /** Where one of these is missing, the rule counts as not checked. */
  readonly requiredInputs: readonly RuleInput[];
  /** Further inputs that the rule reads, to name a cause or a repair. */
  readonly optionalInputs?: readonly RuleInput[];
  /** What is wrong, for docs/findings.md. Keep it short: the extension carries it, but shows each match's own words. */
  readonly summary: string;
  /** The severities that a match can have, worst first. */
  readonly severities: readonly [FindingSeverity, ...FindingSeverity[]];
  /** The repairs that a match can offer; none if only the user can act. */
  readonly repairKinds: readonly RepairKind[];
  /** How long a problem must persist before it is reported, ms. Problems that resolve by themselves are no findings. */
  readonly reportAfterMs: number;
  /** How long a single diagnosis waits for a match to pass, if healthy topologies have one now and then. */
  readonly waitToClearMs?: number;
  /** Pure: everything it needs is in the snapshot. */
  readonly find: (snapshot: TopologySnapshot) => readonly RuleMatch[];
}

/** Quotes fields of a reply, or a line of a log or file. `…` marks what is left out. */
export const quotedEvidenceLine = (node: NodeSnapshot, message: string): EvidenceLine => ({
  node: node.name,
  content: maskSecrets(message),
});

/** An evidence line for something that we saw or worked out ourselves. It must not read like a server's reply. */
export const inferredEvidenceLine = (node: NodeSnapshot, message: string): EvidenceLine => ({
  node: node.name,
  content: `(${maskSecrets(message)})`,
});

/** The fields of INFO in which a replica names its master. */
export const formatMasterLinkFields = ({ masterHost, masterPort, linkStatus: link }: ReplicaFacts): string =>
  `master_host:${masterHost}, master_port:${masterPort}, master_link_status:${link}`;

export const nodeIdsOf = (nodes: readonly NodeSnapshot[]): readonly string[] => nodes.map((n) => n.id);

/**
 * A repair or advice that reconnects nodes that are cut off. A running container cannot join the network of another
 * one.
 */
export const reconnectRemedy = (nodes: readonly NodeSnapshot[], network: string): RepairOrAdvice =>
  nodes.some(({ container }) => container?.sharedNetwork)
    ? text('Stop all nodes, then use {0}.', userActionTitle('startAll'))
    : { kind: 'joinNetwork', nodes: nodeIdsOf(nodes), network };

/**
 * A repair that starts the stopped nodes, else unpauses the paused ones, else reconnects those that are cut off;
 * undefined if there are none. Nodes whose machine does not respond are up to the user.
 */
export function remedyForDownNodes(nodes: readonly NodeSnapshot[]): RepairOrAdvice | undefined {
  const onRespondingMachines = nodes.filter((n) => !n.container?.isMachineUnreachable);
  const stopped = onRespondingMachines.filter((n) => n.container?.state === 'exited');
  if (stopped.length > 0) return { kind: 'startNodes', nodes: nodeIdsOf(stopped) };
  const paused = onRespondingMachines.filter((n) => n.container?.state === 'paused');
  if (paused.length > 0) return { kind: 'unpauseNodes', nodes: nodeIdsOf(paused) };
  const network = onRespondingMachines.find((n) => n.container?.disconnectedFromNetwork !== undefined)
    ?.container?.disconnectedFromNetwork;
  if (network !== undefined) {
    const cutOff = onRespondingMachines.filter((n) => n.container?.disconnectedFromNetwork === network);
    return reconnectRemedy(cutOff, network);
  }
  const unresponsiveMachine = nodes.find((n) => n.container?.isMachineUnreachable)?.container?.machine;
  return unresponsiveMachine === undefined ? undefined : text('Start the machine {0}', unresponsiveMachine);
}

/** For servers that do not respond, if nothing tells us whether they run. */
export const unreachableServerAdvice = (names: string): Text =>
  text(
    'Start {0} if it is stopped. If it is running, check its address, and any firewall or port forward on the way.',
    names,
  );

/**
 * Caches a result that several rules need from the same snapshot. Measure rules that compare every node with every
 * other in large clusters: `WATCH_BENCH_MASTERS=50 npm run bench -- watch`.
 */
export const oncePerSnapshot: <T>(compute: (s: TopologySnapshot) => T) => (s: TopologySnapshot) => T =
  memoizeByObject;

/** The `subjectKey` of a match for several nodes, in place of all their ids, which would be too long to type. */
export const SEVERAL_NODES_SUBJECT_KEY = 'nodes';

const withPerNodeFindings = <F extends Finding>(findings: readonly F[]): F[] =>
  findings.flatMap((f) => [
    f,
    ...(f.perNodeMatches ?? []).map((part) => ({
      ...f,
      repairOnRequest: undefined,
      ...part,
      id: `${f.rule}/${part.subjectKey}`,
    })),
  ]);

/** A finding that this extension can repair. */
export type RepairableFinding = Finding & {
  readonly remedy: { readonly kind: 'action'; readonly repair: Repair };
};

export const repairableFindings = (findings: readonly Finding[]): RepairableFinding[] =>
  findings.filter((f): f is RepairableFinding => f.remedy.kind === 'action');

/** The finding that a caller named by its id, if it can be repaired. Naming a symptom overrides the advice to leave it. */
export function findingToRepair(findings: readonly Finding[], id: string): RepairableFinding | undefined {
  const matching = withPerNodeFindings(findings).filter((f) => f.id === id);
  return repairableFindings(
    matching.map((f) => (f.repairOnRequest ? { ...f, remedy: repairRemedy(f.repairOnRequest) } : f)),
  )[0];
}

/** The findings that no other one explains. */
export const rootCausesIn = (findings: readonly Finding[]): Finding[] =>
  findings.filter(({ causedBy }) => causedBy === undefined);

export const symptomsOf = ({ id }: Finding, findings: readonly Finding[]): Finding[] =>
  findings.filter(({ causedBy }) => causedBy === id);

/**
 * Finds the current version of a finding by an earlier id; undefined if the problem is gone. Its id changes when the
 * nodes it concerns do (say, a third sentinel turns out to have the same problem), so any overlap counts.
 */
export function findCurrentFinding<F extends Finding>(findings: readonly F[], id: string): F | undefined {
  const exact = withPerNodeFindings(findings).find((f) => f.id === id);
  if (exact) return exact;
  const [rule = ''] = id.split('/', 1);
  const subjects = new Set(id.slice(rule.length + 1).split(' '));
  if (subjects.has(SEVERAL_NODES_SUBJECT_KEY)) return findings.find((f) => f.rule === rule);
  return findings.find((f) => f.rule === rule && f.subjectKey.split(' ').some((word) => subjects.has(word)));
}
