import { isIpAddress } from '../../core/model/addresses/addresses';
import type { PlannedOverwrite } from '../../core/model/copies/compare-replies';
import type { NodeRef } from '../../core/model/node-ref';
import type { Repair, RepairKind } from '../../core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { masterOf } from '../../core/model/topology';
import { distinctBy, groupBy } from '../../core/model/util/collections';
import { toNodeRef } from '../../topologies/failover/failover-plan';
import type { RedisCommand } from '../../topologies/nodes/commands';
import { replicasIn } from '../roles';
import type { RepairStep } from './repair-step';

export type RepairOf<Kind extends RepairKind> = Extract<Repair, { kind: Kind }>;

/** The steps of a repair, in order. After every step, the repair can be interrupted and planned again. */
export interface RepairPlan {
  readonly kind: 'repair';
  readonly repair: Repair;
  readonly steps: readonly RepairStep[];
  /** The side effects and risks of the repair, one sentence each. */
  readonly sideEffects: readonly Text[];
  /** Ids of the replicas that will have fewer keys afterwards. */
  readonly replicasLosingKeys?: readonly string[];
  /** These nodes are compared before the first step, and backed up if they differ. */
  readonly overwrites?: readonly PlannedOverwrite[];
  /** The `sideEffects` that the result repeats. */
  readonly remarks?: readonly Text[];
  /** The `sideEffects` that are no risk, such as where a change is saved. */
  readonly routineSideEffects?: readonly Text[];
  /** The `sideEffects` that the user has to accept explicitly, whatever a comparison shows. */
  readonly lossesNeedingConsent?: readonly Text[];
}

/** A refusal to repair, because the evidence does not clearly show what would be right. */
export interface RepairRefusal {
  readonly kind: 'cannot';
  readonly why: Text;
  readonly next?: Text;
  /** The steps that the user can run instead. */
  readonly manualSteps?: readonly ManualStep[] | undefined;
  /** The manual steps as shell commands. The caller that has the topology sets them before the refusal is shown. */
  readonly commands?: readonly string[];
}

/** A step that the user runs by hand. Nodes are given by id. */
export type ManualStep =
  /** Scales up the StatefulSet of a node. */
  | { readonly kind: 'addPod'; readonly node: string }
  | {
      readonly kind: 'send';
      readonly node: string;
      readonly command: RedisCommand;
      /** The user whose password the command sets, if it is not the one that we log in with. */
      readonly passwordUser?: string;
    }
  /** Saves a snapshot of the node in the current folder. */
  | { readonly kind: 'saveCopy'; readonly node: string }
  /** The container's name follows the arguments. */
  | { readonly kind: 'docker'; readonly node: string; readonly args: readonly string[] }
  /** One of our own commands. The topology's name comes before the arguments. */
  | { readonly kind: 'lab'; readonly command: string; readonly args: readonly string[] };

/** The names by which scripts choose among several ways to repair a finding. They never change. */
export const REPAIR_STRATEGIES = [
  'finish',
  'undo',
  'meet',
  'fixed-addresses',
  'with-replicas',
  'masters-only',
  'lower-quorum',
  'kill-master',
] as const;

export interface RepairStrategy {
  readonly name: (typeof REPAIR_STRATEGIES)[number];
  readonly label: Text;
}

/** A choice for the user: several strategies are right, or the only one is too drastic to run without asking. */
interface RepairChoice {
  readonly kind: 'choose';
  readonly question: Text;
  readonly strategies: readonly (RepairStrategy & { readonly plan: RepairPlan })[];
  /** The strategy to use if nobody can be asked; undefined if only the user can decide. */
  readonly defaultStrategy?: RepairStrategy['name'];
}

export type RepairPlanResult = RepairPlan | RepairRefusal | RepairChoice;

export function repairPlansIn(planResult: RepairPlanResult): RepairPlan[] {
  if (planResult.kind === 'choose') return planResult.strategies.map((strategy) => strategy.plan);
  return planResult.kind === 'repair' ? [planResult] : [];
}

/** Transforms the plan of each strategy. If one is refused, all are. */
export function mapRepairPlans(
  planResult: RepairPlanResult,
  transform: (plan: RepairPlan) => RepairPlan | RepairRefusal,
): RepairPlanResult {
  if (planResult.kind !== 'choose') return planResult.kind === 'repair' ? transform(planResult) : planResult;
  const strategies = [];
  for (const strategy of planResult.strategies) {
    const transformed = transform(strategy.plan);
    if (transformed.kind === 'cannot') return transformed;
    strategies.push({ ...strategy, plan: transformed });
  }
  return { ...planResult, strategies };
}

export const refuseRepair = (why: Text, next?: Text, manualSteps?: readonly ManualStep[]): RepairRefusal => ({
  kind: 'cannot',
  why,
  ...(next ? { next } : {}),
  ...(manualSteps?.length ? { manualSteps } : {}),
});

export const refuseForUnknownAddress = (nodeName: string): RepairRefusal =>
  refuseRepair(text('The address at which the other nodes can reach {0} is not known', nodeName));

export const createRepairPlan = (
  repair: Repair,
  steps: readonly RepairStep[],
  sideEffects: readonly Text[] = [],
): RepairPlan => ({
  kind: 'repair',
  repair,
  steps,
  sideEffects,
});

export const withPlanRemarks = (plan: RepairPlan, remarks: readonly Text[]): RepairPlan => ({
  ...plan,
  sideEffects: [...plan.sideEffects, ...remarks],
  remarks: [...(plan.remarks ?? []), ...remarks],
});

/** Keeps one sentence of each kind, because several steps may have the same side effect. */
export const distinctByTextKey = (sentences: readonly Text[]): Text[] =>
  distinctBy(sentences, (sentence) => sentence.key);

/**
 * A master at the address that most of its replicas use. That one is known to work for other nodes, whereas its
 * container's address might belong to a different network. Without connected replicas, its hostname if nodes refer to
 * each other by name, or else the container's address.
 */
export function reachableMasterRef(snapshot: TopologySnapshot, master: NodeSnapshot): NodeRef {
  const masterAddresses = replicasIn(snapshot)
    .filter(
      ({ node, replication }) =>
        replication.linkStatus === 'up' && masterOf(node, snapshot)?.id === master.id,
    )
    .map(({ replication }) => ({ ip: replication.masterHost, port: replication.masterPort }));
  const [largestGroup] = groupBy(masterAddresses, ({ ip, port }) => `${ip} ${port}`).sort(
    (a, b) => b.length - a.length,
  );
  if (largestGroup) return { ...toNodeRef(master), ...largestGroup[0] };
  // An IP address would be outdated as soon as the pod is replaced. Sentinels manage the addresses themselves.
  const stableName = snapshot.shape === 'replication' && master.pod?.stableName;
  if (stableName) return { ...toNodeRef(master), ip: stableName };
  const usesHostnames = snapshot.nodes.some((node) => hostnameUsedByPeers(node) !== undefined);
  return { ...toNodeRef(master), ...(usesHostnames && { ip: resolvableHostOf(master) }) };
}

/** The name under which other nodes already know a node. */
const hostnameUsedByPeers = ({ otherAddresses: addresses = [] }: NodeSnapshot): string | undefined =>
  addresses
    .map((address) => address.slice(0, address.lastIndexOf(':')))
    .find((host) => !isIpAddress(host) && host !== 'localhost' && !host.endsWith('.internal'));

/** A name that leads to a node, or its address in the networks in which the engine resolves no names. */
export function resolvableHostOf(node: NodeSnapshot): string {
  const { name = node.name, networkName = 'host' } = node.container ?? {};
  return ['bridge', 'host', 'podman'].includes(networkName)
    ? toNodeRef(node).ip
    : (hostnameUsedByPeers(node) ?? name);
}

/** A key that two nodes hold with different values. */
export interface RepairKeyConflict {
  readonly key: string;
  readonly slot: number;
  /** The node that owns the slot, and the other one. */
  readonly ownerValue: ConflictingValue;
  readonly otherValue: ConflictingValue;
}

/**
 * A readable summary of a value: type, beginning, time to live. The content is arbitrary, so show it as text, never as
 * HTML.
 */
interface ConflictingValue {
  readonly node: string;
  readonly summary: string;
}

/** Which value to keep. `leave`: both; the slot stays open on the node that does not own it. */
export type KeyConflictChoice = 'owner' | 'other' | 'leave';

export type KeyConflictResolver = (conflict: RepairKeyConflict) => Promise<KeyConflictChoice>;
