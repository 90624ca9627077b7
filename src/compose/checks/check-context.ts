/** The input of the checks of the next start: the files, and the servers if there are any. */

import { hasAllKeysOf, shareReplicationHistory } from '../../core/model/copies/compare-replies';
import { type ServerCapability, serverLacks } from '../../core/model/images/server-capabilities';
import { serverVersionOf, versionInImageTag } from '../../core/model/images/server-version';
import type { ServerAuthRules } from '../../core/model/observed/evidence/auth-rules';
import type { RepairKind } from '../../core/model/rules/remedy';
import type { Finding } from '../../core/model/rules/rule';
import type { RuleId } from '../../core/model/rules/rule-id';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';
import { authoritativeMaster, keyCountOf, masterOf } from '../../core/model/topology';
import { editableSpansOf, type SourceSpan, type TracedWord } from '../../core/startup/traced';
import type { ComposeSecret } from '../change';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import type { EffectiveSetting } from '../read/service-start';
import { nextContainerKeepsKeys } from '../saved-data';
import { type ComposeMember, type ComposeSetup, isServerMember, type ServerMember } from '../setup';

/** The facts besides the files: the running topology, its findings, and the engine's networks. */
export interface LiveTopologyState {
  /** The running topology with its evidence; undefined if only the files are checked, as by `lint`. */
  readonly topology: TopologySnapshot | undefined;
  readonly findings: readonly Finding[];
  /** The findings that a repair has just removed. Some leave no other trace. */
  readonly repairedFindings: readonly Finding[];
  /** The subnets that the projects' networks have now, by name. */
  readonly networks: ReadonlyMap<
    string,
    { readonly subnet: string; readonly gateway: string; readonly addressesInUse: readonly string[] }
  >;
  /** The network interfaces of the machine on which the engine runs. */
  readonly hostInterfaces: readonly HostInterface[];
  /** By node id, for the servers that respond. */
  readonly runFactsByNodeId: ReadonlyMap<string, ServerRunFacts>;
  /** Whether the engine defines `host.docker.internal`. */
  readonly hasDockerHostAlias: boolean;
  /** Whether Compose has read the files too. */
  readonly isConfirmedByCompose: boolean;
  /** The rules whose problems the user accepts everywhere. */
  readonly ignoredRules?: readonly string[] | undefined;
  /** Hashes a password as the servers' evidence does, so that the two can be compared. */
  readonly hashPassword: (password: string) => string | undefined;
}

/**
 * The state for checking files alone, as `lint` does. Whether the engine defines `host.docker.internal` is a check of
 * its own.
 */
export const stateWithoutServers = (hostInterfaces: readonly HostInterface[]): LiveTopologyState => ({
  topology: undefined,
  findings: [],
  repairedFindings: [],
  networks: new Map(),
  hostInterfaces,
  runFactsByNodeId: new Map(),
  hasDockerHostAlias: true,
  isConfirmedByCompose: true,
  hashPassword: () => undefined,
});

export interface ComposeTopologyGroup {
  /** `none`: services that belong to no topology, of which only the start is checked. */
  readonly shape: TopologySnapshot['shape'] | 'none';
  /** The topology's nodes, including those whose settings are unknown. */
  readonly members: readonly ComposeMember[];
  /** The services that run a client for the topology, such as the one that creates a cluster. */
  readonly setupHelpers: readonly ComposeMember[];
  /** The master that the files are meant to have, where no running server tells. */
  readonly master?: ComposeMember | undefined;
  /** The names that the topology's sentinels have for that master. They may monitor others too. */
  readonly masterNames?: readonly string[] | undefined;
}

export interface HostInterface {
  readonly address: string;
  readonly subnet: string;
}

/** The facts that a server's container gives about its present run. */
export interface ServerRunFacts {
  /** The names of the settings that our repairs have changed since the server started. */
  readonly repairedSettings: readonly string[];
  /** The settings that were changed on mere advice, which is no reason to change the files of a working project. */
  readonly advisedSettings: readonly string[];
  /** False if the container has been restarted, or if that is unknown. */
  readonly isFirstRun: boolean;
  /** The name of the server's parent process; undefined if it has none, or if that is unknown. */
  readonly parentProcess: string | undefined;
}

type MemberCheckResult = ComposeProblemDetails | undefined | readonly (ComposeProblemDetails | undefined)[];

export const toMemberProblems = (member: ComposeMember, result: MemberCheckResult): ComposeProblem[] =>
  [result].flat().flatMap((details) => (details ? { changes: [], ...details, member } : []));

export const checkEachMember = <M extends ComposeMember>(
  members: readonly M[],
  check: (member: M) => MemberCheckResult,
): ComposeProblem[] => members.flatMap((member) => toMemberProblems(member, check(member)));

/** The findings about a server that does not start. */
export const SERVER_EXIT_RULES = ['exited', 'restarting'] as const;

/** A key that is equal for the same problem before and after an edit. */
export const composeProblemKey = ({
  rule,
  member: { service },
  setting = '',
}: Pick<ComposeProblem, 'rule' | 'member' | 'setting'>): string =>
  `${rule} ${service.projectName} ${service.name} ${setting}`;

export class StartCheckContext {
  /** The topology's nodes whose settings are known. */
  readonly serverMembers: readonly ServerMember[];
  readonly data: readonly ServerMember[];
  readonly sentinels: readonly ServerMember[];
  /** The master that clients use now. */
  readonly currentMaster: ComposeMember | undefined;
  readonly shape: ComposeTopologyGroup['shape'];
  /** Whether running servers add their evidence; false if only the files are checked. */
  readonly hasLiveTopology: boolean;
  /** The nodes as they are now; empty unless `hasLiveTopology`. */
  readonly runningNodes: readonly NodeSnapshot[];
  /** The questions that a check could not decide. */
  readonly notChecked: Text[] = [];
  /** The differences between a running server and its files, where nothing tells which is right. */
  readonly runtimeDifferences: Text[] = [];

  constructor(
    readonly setup: ComposeSetup,
    readonly liveState: LiveTopologyState,
    readonly group: ComposeTopologyGroup,
  ) {
    this.shape = group.shape;
    this.hasLiveTopology = liveState.topology !== undefined;
    this.runningNodes = liveState.topology?.nodes ?? [];
    this.serverMembers = group.members.filter(isServerMember);
    this.data = this.serverMembers.filter(({ start }) => !start.isSentinel);
    this.sentinels = this.serverMembers.filter(({ start }) => start.isSentinel);
    this.currentMaster = this.memberOf(liveState.topology && authoritativeMaster(liveState.topology));
  }

  memberOf(node: NodeSnapshot | undefined): ComposeMember | undefined {
    return node && this.setup.members.find((one) => one.node?.id === node.id);
  }

  /** The node that a running replica follows. */
  upstreamOf({ node }: ComposeMember): ComposeMember | undefined {
    return node && this.liveState.topology && this.memberOf(masterOf(node, this.liveState.topology));
  }

  /** The findings about a node that show that it does not work. */
  seriousFindingsOf({ node }: ComposeMember): Finding[] {
    return this.liveState.findings.filter(
      ({ severity, nodes }) => severity !== 'info' && nodes.includes(node?.id ?? ''),
    );
  }

  /** Whether a finding of one of these rules or repairs is there, or was just repaired. */
  hasOrHadFinding(...kinds: readonly (RuleId | RepairKind)[]): boolean {
    return [...this.liveState.findings, ...this.liveState.repairedFindings].some((finding) =>
      isFindingOfKind(finding, kinds),
    );
  }

  /** Whether a repair of ours has changed one of these settings on a node's running server. */
  wasSettingRepaired({ node }: ComposeMember, ...names: readonly string[]): boolean {
    return (
      this.liveState.runFactsByNodeId
        .get(node?.id ?? '')
        ?.repairedSettings.some((name) => names.includes(name)) === true
    );
  }

  wasSettingChangedOnAdvice({ node }: ComposeMember, name: string): boolean {
    return this.liveState.runFactsByNodeId.get(node?.id ?? '')?.advisedSettings.includes(name) === true;
  }

  /** Whether a shell keeps the stop signal from a running server, which is then killed before it can save. */
  isKilledAtStop({ node, start }: ServerMember): boolean {
    const server = node?.pollResult.kind === 'data' ? node.pollResult.server : undefined;
    if (!node || !server || server.isAofEnabled || (server.processId ?? 1) === 1) return false;
    const parent = this.liveState.runFactsByNodeId.get(node.id)?.parentProcess;
    return parent === undefined ? start.isBehindShell === true : /^(ba|da|a)?sh$|\.sh$/.test(parent);
  }

  /**
   * A server that does not run is taken to be as new as the others, or else as its image's tag says. If neither tells
   * its version, it is taken to have the capability.
   */
  supports({ node, baseImage }: ComposeMember, capability: ServerCapability): boolean {
    const [version = versionInImageTag(baseImage)] = [node, ...this.runningNodes].flatMap((one) =>
      one && 'server' in one.pollResult ? (serverVersionOf(one.pollResult.server) ?? []) : [],
    );
    return !serverLacks(version, capability);
  }

  /** Refers to a password as the user does. Whether it may be spelled out in a file is decided with each edit. */
  toComposeSecret({ value, chars }: TracedWord): ComposeSecret {
    const spans = editableSpansOf(chars);
    const references = spans
      .map(({ file, start, end }) => this.setup.fileSystem.read(file)?.slice(start, end) ?? '')
      .filter((source) => /^\$+(?:\w+|\{[^}]*\})$/.test(source) && source !== value);
    const isInFile = spans.length > 0 && !chars.some(({ unsetVariableName: unset }) => unset);
    return {
      value,
      spellings: [...references, ...(isInFile ? [value.replaceAll('$', '$$$$'), value] : [])],
      variable: references.length > 0 ? chars[0]?.variable : undefined,
    };
  }

  /** Whether a node has the present master's data, and goes on getting it. */
  isInSync({ node }: ComposeMember): boolean {
    const { topology } = this.liveState;
    for (let current = node, hops = 0; topology && current && hops < topology.nodes.length; hops++) {
      if (current.id === this.currentMaster?.node?.id) return true;
      const replication = current.pollResult.kind === 'data' ? current.pollResult.replication : undefined;
      current =
        replication?.role === 'replica' && replication.linkStatus === 'up'
          ? masterOf(current, topology)
          : undefined;
    }
    return false;
  }

  /** Whether a node has keys that would be gone if it replicated a master from its next start on. */
  wouldLoseKeysAsReplica(member: ServerMember, master: ComposeMember): boolean {
    const memberNode = member.node;
    const masterNode = master.node;
    if (
      !memberNode ||
      keyCountOf(memberNode) === 0 ||
      !nextContainerKeepsKeys(member) ||
      this.isInSync(member)
    )
      return false;
    const isMerelyBehind =
      masterNode &&
      memberNode.pollResult.kind === 'data' &&
      memberNode.pollResult.replication.role === 'replica' &&
      shareReplicationHistory(memberNode, masterNode);
    return (
      !masterNode || !(hasAllKeysOf(masterNode, memberNode) || (isMerelyBehind && keyCountOf(masterNode) > 0))
    );
  }
}

export const isFindingOfKind = (
  { rule, remedy, repairOnRequest: withheld }: Finding,
  kinds: readonly string[],
): boolean =>
  [rule, remedy.kind === 'action' && remedy.repair.kind, withheld?.kind].some(
    (kind) => kind && kinds.includes(kind),
  );

export const isMemberResponding = ({ node }: ComposeMember): boolean =>
  node?.pollResult.kind === 'data' || node?.pollResult.kind === 'sentinel';

/** The access rules of the running server; undefined if it does not report them. */
export const authRulesOf = ({ node }: ComposeMember): ServerAuthRules | undefined =>
  node?.evidence?.authRules ?? node?.evidence?.config?.authRules;

/** Where the first value of a setting is defined, and what it is called there: by its variable, if it has one. */
export function valueDefinitionOf(
  setting: EffectiveSetting,
  name: string,
): { label: string; span: SourceSpan | undefined } {
  const chars = setting.values[0]?.chars ?? [];
  const variable =
    chars[0]?.variable ?? (setting.origin.kind === 'variable' ? setting.origin.name : undefined);
  return { label: variable ?? name, span: editableSpansOf(chars).at(-1) ?? setting.span };
}
