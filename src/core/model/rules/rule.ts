import { maskSecrets } from '../mask';
import type { NodeSnapshot, ReplicaFacts, TopologySnapshot } from '../snapshot';
import { type Text, text } from '../text';
import { userAction } from '../user-actions';
import { oncePer } from '../util/collections';
import { type Remedy, type Repair, type RepairKind, type RepairOrAdvice, repairWith } from './remedy';
import type { RuleId } from './rule-id';

/** `info` is advice: it harms nothing today and would not stop a failover, so it does not affect the health. */
export type FindingSeverity = 'error' | 'warning' | 'info';

/** What a server or its engine said or, in parentheses, what we observed. Never translated. */
export interface EvidenceLine {
  readonly node: string;
  readonly words: string;
}

/** Findings of other rules that follow from a problem. */
export interface Symptoms {
  readonly rules: readonly RuleId[];
  /** Node ids. If given, only findings that concern no other nodes are meant. */
  readonly on?: readonly string[];
}

/** A problem that one rule finds in one snapshot. */
export interface Match {
  /** Distinguishes matches of the same rule, for example by node id. Stays the same for as long as the problem does. */
  readonly about: string;
  /** Only if it is not the first of the rule's severities. */
  readonly severity?: FindingSeverity;
  readonly what: Text;
  /** The same without the names of its nodes, to be shown beside each of them. */
  readonly brief?: Text;
  /** Why it matters. */
  readonly why: Text;
  /** Ids of the nodes concerned. */
  readonly nodes: readonly string[];
  readonly evidence: readonly EvidenceLine[];
  readonly remedy: Remedy;
  /** What the advice tells the user to run, for a POSIX shell. A command may take several lines. */
  readonly commands?: readonly string[];
  readonly explains?: readonly Symptoms[];
  /** A repair that is made only if it is asked for by name: another finding explains this one, or the user chose it. */
  readonly withheld?: Repair;
  /** Set if it is about a setting that works, and that the owner chose (owners-choice.ts). */
  readonly isChoice?: boolean;
  /** Set if it follows from settings alone, so that neither it nor its symptoms pass with time. */
  readonly isLasting?: boolean;
  /** If it is said once for several nodes: the match of each, whose id can be named in a repair too. */
  readonly parts?: readonly Match[];
}

export interface Finding extends Match {
  /** `<rule>/<about>`. Stays the same for as long as the problem does. */
  readonly id: string;
  readonly rule: string;
  readonly severity: FindingSeverity;
  /** When it was first seen, ms since 1970. */
  readonly since: number;
  /** The id of the finding that explains this one. That finding has no cause itself. */
  readonly causedBy?: string;
}

/**
 * What may be missing although a node responds to INFO (inputs.ts). `members`: the list of all servers, with their
 * addresses. `process`: whether a server runs, and how it ended. `everyNode`: none was left unasked.
 */
export type Input =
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

export interface Rule {
  readonly id: RuleId;
  /** Where one of these is missing, the rule counts as not checked. */
  readonly needs: readonly Input[];
  /** What it also reads, to name a cause or a repair. */
  readonly uses?: readonly Input[];
  /** What is wrong, for docs/findings.md. Keep it short: the extension carries it, but shows each match's own words. */
  readonly summary: string;
  /** The severities that a match can have, worst first. */
  readonly severities: readonly [FindingSeverity, ...FindingSeverity[]];
  /** The repairs that a match can offer; none if only the user can act. */
  readonly repairs: readonly RepairKind[];
  /** How long a problem must persist before it is reported, ms. Problems that resolve by themselves are no findings. */
  readonly afterMs: number;
  /** How long a single diagnosis waits for a match to pass, if healthy topologies have one now and then. */
  readonly settleMs?: number;
  /** Pure: everything it needs is in the snapshot. */
  readonly find: (snapshot: TopologySnapshot) => readonly Match[];
}

/** Quotes fields of a reply, or a line of a log or file. `…` marks what is left out. */
export const evidenceLine = (node: NodeSnapshot, words: string): EvidenceLine => ({
  node: node.name,
  words: maskSecrets(words),
});

/** What we saw or worked out ourselves. It must not read like a server's reply. */
export const observation = (node: NodeSnapshot, words: string): EvidenceLine => ({
  node: node.name,
  words: `(${maskSecrets(words)})`,
});

/** The fields of INFO in which a replica names its master. */
export const linkFields = ({ masterHost, masterPort, link }: ReplicaFacts): string =>
  `master_host:${masterHost}, master_port:${masterPort}, master_link_status:${link}`;

export const idsOf = (nodes: readonly NodeSnapshot[]): readonly string[] => nodes.map((n) => n.id);

/** What reconnects nodes that are cut off. A running container cannot join the network of another one. */
export const reconnect = (nodes: readonly NodeSnapshot[], network: string): RepairOrAdvice =>
  nodes.some(({ container }) => container?.sharedNetwork)
    ? text('Stop all nodes, then use {0}.', userAction('startAll'))
    : { kind: 'joinNetwork', nodes: idsOf(nodes), network };

/**
 * A repair that starts the stopped nodes, else unpauses the paused ones, else reconnects those that are cut off;
 * undefined if there are none. Nodes whose machine does not respond are up to the user.
 */
export function wakeNodes(nodes: readonly NodeSnapshot[]): RepairOrAdvice | undefined {
  const there = nodes.filter((n) => !n.container?.machineIsAway);
  const stopped = there.filter((n) => n.container?.state === 'exited');
  if (stopped.length > 0) return { kind: 'startNodes', nodes: idsOf(stopped) };
  const paused = there.filter((n) => n.container?.state === 'paused');
  if (paused.length > 0) return { kind: 'unpauseNodes', nodes: idsOf(paused) };
  const network = there.find((n) => n.container?.cutOffFrom !== undefined)?.container?.cutOffFrom;
  if (network !== undefined) {
    const cutOff = there.filter((n) => n.container?.cutOffFrom === network);
    return reconnect(cutOff, network);
  }
  const away = nodes.find((n) => n.container?.machineIsAway)?.container?.machine;
  return away === undefined ? undefined : text('Start the machine {0}', away);
}

/** For servers that do not respond, if nothing tells us whether they run. */
export const downOrMoved = (names: string): Text =>
  text(
    'Start {0} if it is stopped. If it is running, check its address, and any firewall or port forward on the way.',
    names,
  );

/**
 * Caches a result that several rules need from the same snapshot. Measure rules that compare every node with every
 * other in large clusters: `WATCH_BENCH_MASTERS=50 npm run bench -- watch`.
 */
export const oncePerSnapshot: <T>(workOut: (s: TopologySnapshot) => T) => (s: TopologySnapshot) => T =
  oncePer;

/** What a match for several nodes is about, in place of all their ids, which would be too long to type. */
export const SEVERAL_NODES = 'nodes';

const withParts = <F extends Finding>(found: readonly F[]): F[] =>
  found.flatMap((f) => [
    f,
    ...(f.parts ?? []).map((part) => ({ ...f, withheld: undefined, ...part, id: `${f.rule}/${part.about}` })),
  ]);

/** A finding that this extension can repair. */
export type RepairableFinding = Finding & {
  readonly remedy: { readonly kind: 'action'; readonly repair: Repair };
};

export const repairableFindings = (found: readonly Finding[]): RepairableFinding[] =>
  found.filter((f): f is RepairableFinding => f.remedy.kind === 'action');

/** The finding that a caller named by its id, if it can be repaired. Naming a symptom overrides the advice to leave it. */
export function findingToRepair(found: readonly Finding[], id: string): RepairableFinding | undefined {
  const named = withParts(found).filter((f) => f.id === id);
  return repairableFindings(named.map((f) => (f.withheld ? { ...f, remedy: repairWith(f.withheld) } : f)))[0];
}

/** The findings that no other one explains. */
export const causesIn = (found: readonly Finding[]): Finding[] =>
  found.filter(({ causedBy }) => causedBy === undefined);

export const symptomsOf = ({ id }: Finding, found: readonly Finding[]): Finding[] =>
  found.filter(({ causedBy }) => causedBy === id);

/**
 * Finds the current version of a finding by an earlier id; undefined if the problem is gone. Its id changes when the
 * nodes it concerns do (say, a third sentinel turns out to have the same problem), so any overlap counts.
 */
export function currentFinding<F extends Finding>(found: readonly F[], id: string): F | undefined {
  const exact = withParts(found).find((f) => f.id === id);
  if (exact) return exact;
  const [rule = ''] = id.split('/', 1);
  const about = new Set(id.slice(rule.length + 1).split(' '));
  if (about.has(SEVERAL_NODES)) return found.find((f) => f.rule === rule);
  return found.find((f) => f.rule === rule && f.about.split(' ').some((word) => about.has(word)));
}

/** Something that could not be checked. */
export interface Gap {
  /** `findings`: an exercise hides all of them. */
  readonly input: Input | 'findings';
  /** What, and why. */
  readonly reason: Text;
  /** Node ids. */
  readonly nodes: readonly string[];
  /** The rules that need the input. */
  readonly rules: readonly RuleId[];
}

/** One thing that an automatic failover needs, and whether the topology has it. */
export interface FailoverCondition {
  /** Part of the JSON results, so it never changes. */
  readonly id:
    | 'monitoring'
    | 'quorum'
    | 'votes'
    | 'peers'
    | 'candidate'
    | 'commands'
    | 'logins'
    | 'names'
    | 'writes';
  readonly what: Text;
  readonly outcome: 'confirmed' | 'violated' | 'notChecked';
  /** Undefined if it is confirmed. */
  readonly reason?: Text | undefined;
  /** The ids of the warnings and errors that violate it. There are none if the user chose to do without it. */
  readonly findings: readonly string[];
  /** Set if it is violated in a way that does not rule out a failover, as by one sentinel of three. */
  readonly isSurvivable?: true;
}

/** A topology with its evidence, and everything that is wrong with it. */
export interface Examination {
  readonly topology: TopologySnapshot;
  readonly findings: readonly Finding[];
  /** What could not be checked. */
  readonly gaps?: readonly Gap[];
  readonly conditions?: readonly FailoverCondition[];
}
