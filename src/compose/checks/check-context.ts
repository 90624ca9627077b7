/** What the checks of the next start look at: the files, and the servers if there are any. */

import { hasAllKeysOf, shareHistory } from '../../core/model/copies/compare-replies';
import { atLeast, versionInTag, versionOf } from '../../core/model/images/server-version';
import type { ServerAccess } from '../../core/model/observed/evidence';
import type { RepairKind } from '../../core/model/rules/remedy';
import type { Finding } from '../../core/model/rules/rule';
import type { RuleId } from '../../core/model/rules/rule-id';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';
import { keysOf, masterOf, rightfulMaster } from '../../core/model/topology';
import { type Span, spansOf, type Word } from '../../core/startup/traced';
import type { Change, Secret } from '../change';
import type { Setting } from '../read/service-start';
import type { LintRule } from '../rules';
import { keepsData } from '../saved-data';
import { isServer, type Member, type ServerMember, type Setup } from '../setup';

/** What is known besides the files: the running topology, its findings, and the engine's networks. */
export interface LiveState {
  /** The running topology with its evidence; undefined if only the files are checked, as by `lint`. */
  readonly topology: TopologySnapshot | undefined;
  readonly findings: readonly Finding[];
  /** The findings that a repair has just removed. Some leave no other trace. */
  readonly repaired: readonly Finding[];
  /** The subnets that the projects' networks have now, by name. */
  readonly networks: ReadonlyMap<
    string,
    { readonly subnet: string; readonly gateway: string; readonly held: readonly string[] }
  >;
  /** The network interfaces of the machine on which the engine runs. */
  readonly hostInterfaces: readonly HostInterface[];
  /** By node id, for the servers that respond. */
  readonly runs: ReadonlyMap<string, RunFacts>;
  /** Whether the engine defines `host.docker.internal`. */
  readonly hasHostAlias: boolean;
  /** Whether Compose has read the files too. */
  readonly isConfirmed: boolean;
  /** The rules whose problems the user accepts everywhere. */
  readonly ignored?: readonly string[] | undefined;
  /** Hashes a password as the servers' evidence does, so that the two can be compared. */
  readonly fingerprint: (password: string) => string | undefined;
}

/**
 * The state for checking files alone, as `lint` does. Whether the engine defines `host.docker.internal` is a check of
 * its own.
 */
export const withoutServers = (hostInterfaces: readonly HostInterface[]): LiveState => ({
  topology: undefined,
  findings: [],
  repaired: [],
  networks: new Map(),
  hostInterfaces,
  runs: new Map(),
  hasHostAlias: true,
  isConfirmed: true,
  fingerprint: () => undefined,
});

export interface Group {
  /** `none`: services that belong to no topology, of which only the start is checked. */
  readonly shape: TopologySnapshot['shape'] | 'none';
  /** Its nodes, including those whose settings are unknown. */
  readonly members: readonly Member[];
  /** The services that run a client for it, such as the one that creates a cluster. */
  readonly helpers: readonly Member[];
  /** The master that the files are meant to have, where no running server tells. */
  readonly master?: Member | undefined;
  /** What its sentinels call that master. They may monitor others too. */
  readonly masterNames?: readonly string[] | undefined;
}

export interface HostInterface {
  readonly address: string;
  readonly subnet: string;
}

/** What a server's container tells about its present run. */
export interface RunFacts {
  /** The names of the settings that our repairs have changed since the server started. */
  readonly repaired: readonly string[];
  /** The settings that were changed on mere advice, which is no reason to change the files of a working project. */
  readonly advised: readonly string[];
  /** False if the container has been restarted, or if that is unknown. */
  readonly isFirstRun: boolean;
  /** The name of the server's parent process; undefined if it has none, or if that is unknown. */
  readonly parent: string | undefined;
}

/** Something that would go wrong at the next start, as the check of one member finds it. */
export interface Flaw {
  readonly rule: LintRule;
  /** What it is about, if a service can have several problems of this rule: a setting, a port or a path. */
  readonly setting?: string | undefined;
  /** Set if the project may work all the same, on some machines or if it is started in another way. */
  readonly isUncertain?: boolean;
  /** Describes the problem for a list of service names, so that one sentence covers all services that have it. */
  readonly what: (names: string) => Text;
  readonly losesData?: boolean;
  /** Set if `up` would fail or never end. Like a loss of data, no patch may bring that about. */
  readonly blocksStart?: boolean;
  /** What causes it; by default, the service's definition. */
  readonly span?: Span | undefined;
  /** The changes that cure the problem. All of them, or none, must be made. */
  readonly changes?: readonly Change[];
  /** What those changes can cost besides what their rule says. `lint` replaces it with the whole cost. */
  readonly risk?: Text | undefined;
  /** What the user has to do if there are no changes. */
  readonly advice?: Text | undefined;
  /** The findings that it causes, by their rules or repairs. */
  readonly causes?: readonly (RuleId | RepairKind)[];
  /** Set if it is only known to be wrong because the running server differs. */
  readonly isDifference?: boolean;
}

/** A flaw, and the member that has it. */
export interface Problem extends Flaw {
  readonly member: Member;
  readonly changes: readonly Change[];
}

type Found = Flaw | undefined | readonly (Flaw | undefined)[];

export const asProblems = (member: Member, found: Found): Problem[] =>
  [found].flat().flatMap((flaw) => (flaw ? { changes: [], ...flaw, member } : []));

export const checkEach = <M extends Member>(members: readonly M[], check: (member: M) => Found): Problem[] =>
  members.flatMap((member) => asProblems(member, check(member)));

/** The findings about a server that does not start. */
export const EXITS = ['exited', 'restarting'] as const;

/** Equal for the same problem before and after an edit. */
export const keyOf = ({
  rule,
  member: { service },
  setting = '',
}: Pick<Problem, 'rule' | 'member' | 'setting'>): string =>
  `${rule} ${service.project} ${service.name} ${setting}`;

export class CheckContext {
  /** The topology's nodes whose settings are known. */
  readonly nodes: readonly ServerMember[];
  readonly data: readonly ServerMember[];
  readonly sentinels: readonly ServerMember[];
  /** The master that clients use now. */
  readonly present: Member | undefined;
  readonly shape: Group['shape'];
  /** Whether running servers add their evidence; false if only the files are checked. */
  readonly isLive: boolean;
  /** The nodes as they are now; empty unless it is live. */
  readonly running: readonly NodeSnapshot[];
  /** What a check could not decide. */
  readonly unchecked: Text[] = [];
  /** Where a running server differs from its files, and nothing tells which is right. */
  readonly differences: Text[] = [];

  constructor(
    readonly setup: Setup,
    readonly live: LiveState,
    readonly group: Group,
  ) {
    this.shape = group.shape;
    this.isLive = live.topology !== undefined;
    this.running = live.topology?.nodes ?? [];
    this.nodes = group.members.filter(isServer);
    this.data = this.nodes.filter(({ start }) => !start.isSentinel);
    this.sentinels = this.nodes.filter(({ start }) => start.isSentinel);
    this.present = this.memberOf(live.topology && rightfulMaster(live.topology));
  }

  memberOf(node: NodeSnapshot | undefined): Member | undefined {
    return node && this.setup.members.find((one) => one.node?.id === node.id);
  }

  /** The node that a running replica follows. */
  upstreamOf({ node }: Member): Member | undefined {
    return node && this.live.topology && this.memberOf(masterOf(node, this.live.topology));
  }

  /** The findings about a node that show that it does not work. */
  troublesOf({ node }: Member): Finding[] {
    return this.live.findings.filter(
      ({ severity, nodes }) => severity !== 'info' && nodes.includes(node?.id ?? ''),
    );
  }

  /** Whether a finding of one of these rules or repairs is there, or was just repaired. */
  hasSeen(...kinds: readonly (RuleId | RepairKind)[]): boolean {
    return [...this.live.findings, ...this.live.repaired].some((finding) => isOneOf(finding, kinds));
  }

  /** Whether a repair of ours has changed one of these settings on a node's running server. */
  wasRepaired({ node }: Member, ...names: readonly string[]): boolean {
    return this.live.runs.get(node?.id ?? '')?.repaired.some((name) => names.includes(name)) === true;
  }

  wasAdvised({ node }: Member, name: string): boolean {
    return this.live.runs.get(node?.id ?? '')?.advised.includes(name) === true;
  }

  /** Whether a shell keeps the stop signal from a running server, which is then killed before it can save. */
  isKilledAtStop({ node, start }: ServerMember): boolean {
    const server = node?.answer.kind === 'data' ? node.answer.server : undefined;
    if (!node || !server || server.appendOnlyFile || (server.processId ?? 1) === 1) return false;
    const parent = this.live.runs.get(node.id)?.parent;
    return parent === undefined ? start.isBehindShell === true : /^(ba|da|a)?sh$|\.sh$/.test(parent);
  }

  /** A server that does not run is taken to be as new as the others, or else as its image's tag says. */
  isAtLeast({ node, baseImage }: Member, major: number, minor: number): boolean {
    const [version = versionInTag(baseImage)] = [node, ...this.running].flatMap((one) =>
      one && 'server' in one.answer ? (versionOf(one.answer.server) ?? []) : [],
    );
    return !version || atLeast(version, major, minor);
  }

  /** Refers to a password as the user does. Whether it may be spelled out in a file is decided with each edit. */
  secretFor({ value, chars }: Word): Secret {
    const spans = spansOf(chars);
    const references = spans
      .map(({ file, start, end }) => this.setup.machine.read(file)?.slice(start, end) ?? '')
      .filter((written) => /^\$+(?:\w+|\{[^}]*\})$/.test(written) && written !== value);
    const isInFile = spans.length > 0 && !chars.some(({ unset }) => unset);
    return {
      value,
      forms: [...references, ...(isInFile ? [value.replaceAll('$', '$$$$'), value] : [])],
      variable: references.length > 0 ? chars[0]?.variable : undefined,
    };
  }

  /** Whether a node has the present master's data, and goes on getting it. */
  isInSync({ node }: Member): boolean {
    const { topology } = this.live;
    for (let at = node, hops = 0; topology && at && hops < topology.nodes.length; hops++) {
      if (at.id === this.present?.node?.id) return true;
      const link = at.answer.kind === 'data' ? at.answer.replication : undefined;
      at = link?.role === 'replica' && link.link === 'up' ? masterOf(at, topology) : undefined;
    }
    return false;
  }

  /** Whether a node has keys that would be gone if it replicated a master from its next start on. */
  hasOwnData(member: ServerMember, master: Member): boolean {
    const own = member.node;
    const its = master.node;
    if (!own || keysOf(own) === 0 || !keepsData(member) || this.isInSync(member)) return false;
    const isMerelyBehind =
      its &&
      own.answer.kind === 'data' &&
      own.answer.replication.role === 'replica' &&
      shareHistory(own, its);
    return !its || !(hasAllKeysOf(its, own) || (isMerelyBehind && keysOf(its) > 0));
  }
}

export const isOneOf = ({ rule, remedy, withheld }: Finding, kinds: readonly string[]): boolean =>
  [rule, remedy.kind === 'action' && remedy.repair.kind, withheld?.kind].some(
    (kind) => kind && kinds.includes(kind),
  );

export const isAnswering = ({ node }: Member): boolean =>
  node?.answer.kind === 'data' || node?.answer.kind === 'sentinel';

/** Whom the running server lets in; undefined if it does not say. */
export const accessOf = ({ node }: Member): ServerAccess | undefined =>
  node?.evidence?.access ?? node?.evidence?.config?.access;

/** Where the first value of a setting is defined, and what it is called there: by its variable, if it has one. */
export function definitionOf(written: Setting, name: string): { label: string; span: Span | undefined } {
  const chars = written.values[0]?.chars ?? [];
  const variable =
    chars[0]?.variable ?? (written.origin.kind === 'variable' ? written.origin.name : undefined);
  return { label: variable ?? name, span: spansOf(chars).at(-1) ?? written.span };
}
