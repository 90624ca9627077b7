import { isAddress } from '../../../core/model/addresses/addresses';
import type { Overwrite } from '../../../core/model/copies/compare-replies';
import type { NodeRef } from '../../../core/model/node-ref';
import type { Repair, RepairKind } from '../../../core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { masterOf } from '../../../core/model/topology';
import { distinctBy, groupBy } from '../../../core/model/util/collections';
import { nodeRef, type RedisCommand } from '../../../topologies/failover/failover-plan';
import { replicasIn } from '../../findings/roles';
import type { RepairStep } from './repair-step';

export type RepairOf<Kind extends RepairKind> = Extract<Repair, { kind: Kind }>;

/** The steps of a repair, in order. After every step, the repair can be interrupted and planned again. */
export interface RepairPlan {
  readonly kind: 'repair';
  readonly repair: Repair;
  readonly steps: readonly RepairStep[];
  /** What it gives up or costs, one sentence each. */
  readonly givesUp: readonly Text[];
  /** Ids of the replicas that will have fewer keys afterwards. */
  readonly discards?: readonly string[];
  /** These nodes are compared before the first step, and backed up if they differ. */
  readonly overwrites?: readonly Overwrite[];
  /** Those of `givesUp` that the result repeats. */
  readonly remarks?: readonly Text[];
  /** Those of `givesUp` that are no risk, such as where a change is saved. */
  readonly routine?: readonly Text[];
  /** Those of `givesUp` that the user has to accept explicitly, whatever a comparison shows. */
  readonly losses?: readonly Text[];
}

/** Refused, because the evidence does not clearly show what would be right. */
export interface NoRepair {
  readonly kind: 'cannot';
  readonly why: Text;
  readonly next?: Text;
  /** What the user can run instead (by-hand.ts). */
  readonly byHand?: readonly ManualStep[] | undefined;
  /** The same for a shell. Set by whoever has the topology, before the refusal is shown. */
  readonly commands?: readonly string[];
}

/** Something that the user runs. Nodes are given by id. */
export type ManualStep =
  /** Scales up the StatefulSet of a node. */
  | { readonly kind: 'addPod'; readonly node: string }
  | {
      readonly kind: 'send';
      readonly node: string;
      readonly command: RedisCommand;
      /** The user whose password the command sets, if it is not the one that we log in with. */
      readonly passwordOf?: string;
    }
  /** Saves a snapshot of the node in the current folder. */
  | { readonly kind: 'saveCopy'; readonly node: string }
  /** The container's name follows the arguments. */
  | { readonly kind: 'docker'; readonly node: string; readonly args: readonly string[] }
  /** One of our own commands. The topology's name comes before the arguments. */
  | { readonly kind: 'lab'; readonly command: string; readonly args: readonly string[] };

/** The names by which scripts choose among several ways to repair a finding. They never change. */
export const STRATEGIES = [
  'finish',
  'undo',
  'meet',
  'fixed-addresses',
  'with-replicas',
  'masters-only',
  'lower-quorum',
  'kill-master',
] as const;

export interface Strategy {
  readonly name: (typeof STRATEGIES)[number];
  readonly label: Text;
}

/** Several ways are right, or the only one is too drastic to be taken unasked. */
interface RepairChoice {
  readonly kind: 'choose';
  readonly question: Text;
  readonly ways: readonly (Strategy & { readonly plan: RepairPlan })[];
  /** The way to take if nobody can be asked; undefined if only the user can decide. */
  readonly preferred?: Strategy['name'];
}

export type Planned = RepairPlan | NoRepair | RepairChoice;

export function plansIn(planned: Planned): RepairPlan[] {
  if (planned.kind === 'choose') return planned.ways.map((way) => way.plan);
  return planned.kind === 'repair' ? [planned] : [];
}

/** Changes the plan of each way. If one is refused, all are. */
export function mapPlans(planned: Planned, change: (plan: RepairPlan) => RepairPlan | NoRepair): Planned {
  if (planned.kind !== 'choose') return planned.kind === 'repair' ? change(planned) : planned;
  const ways = [];
  for (const way of planned.ways) {
    const changed = change(way.plan);
    if (changed.kind === 'cannot') return changed;
    ways.push({ ...way, plan: changed });
  }
  return { ...planned, ways };
}

export const noRepair = (why: Text, next?: Text, byHand?: readonly ManualStep[]): NoRepair => ({
  kind: 'cannot',
  why,
  ...(next ? { next } : {}),
  ...(byHand?.length ? { byHand } : {}),
});

export const unknownAddress = (name: string): NoRepair =>
  noRepair(text('The address at which the other nodes can reach {0} is not known', name));

export const plan = (
  repair: Repair,
  steps: readonly RepairStep[],
  givesUp: readonly Text[] = [],
): RepairPlan => ({
  kind: 'repair',
  repair,
  steps,
  givesUp,
});

export const withRemarks = (plan: RepairPlan, remarks: readonly Text[]): RepairPlan => ({
  ...plan,
  givesUp: [...plan.givesUp, ...remarks],
  remarks: [...(plan.remarks ?? []), ...remarks],
});

/** One sentence of each kind, where several steps give up the same. */
export const onceEach = (sentences: readonly Text[]): Text[] =>
  distinctBy(sentences, (sentence) => sentence.key);

/**
 * A master at the address that most of its replicas use. That one is known to work for other nodes, whereas its
 * container's address might belong to a different network. Without connected replicas, its hostname if nodes refer to
 * each other by name, or else the container's address.
 */
export function masterPlace(snapshot: TopologySnapshot, master: NodeSnapshot): NodeRef {
  const links = replicasIn(snapshot)
    .filter(({ node, facts }) => facts.link === 'up' && masterOf(node, snapshot)?.id === master.id)
    .map(({ facts }) => ({ ip: facts.masterHost, port: facts.masterPort }));
  const [most] = groupBy(links, ({ ip, port }) => `${ip} ${port}`).sort((a, b) => b.length - a.length);
  if (most) return { ...nodeRef(master), ...most[0] };
  // An IP address would be outdated as soon as the pod is replaced. Sentinels manage the addresses themselves.
  const name = snapshot.shape === 'replication' && master.pod?.stableName;
  if (name) return { ...nodeRef(master), ip: name };
  const usesNames = snapshot.nodes.some((node) => knownHostname(node) !== undefined);
  return { ...nodeRef(master), ...(usesNames && { ip: hostnameOf(master) }) };
}

/** The name under which other nodes already know a node. */
const knownHostname = ({ addresses = [] }: NodeSnapshot): string | undefined =>
  addresses
    .map((address) => address.slice(0, address.lastIndexOf(':')))
    .find((host) => !isAddress(host) && host !== 'localhost' && !host.endsWith('.internal'));

/** A name that leads to a node, or its address in the networks in which the engine resolves no names. */
export function hostnameOf(node: NodeSnapshot): string {
  const { name = node.name, networkName = 'host' } = node.container ?? {};
  return ['bridge', 'host', 'podman'].includes(networkName)
    ? nodeRef(node).ip
    : (knownHostname(node) ?? name);
}

/** A key that two nodes hold with different values. */
export interface Conflict {
  readonly key: string;
  readonly slot: number;
  /** The node that owns the slot, and the other one. */
  readonly owner: ConflictingValue;
  readonly other: ConflictingValue;
}

/**
 * A readable summary of a value: type, beginning, time to live. The content is arbitrary, so show it as text, never as
 * HTML.
 */
interface ConflictingValue {
  readonly node: string;
  readonly value: string;
}

/** Which value to keep. `leave`: both; the slot stays open on the node that does not own it. */
export type ConflictChoice = 'owner' | 'other' | 'leave';

export type ResolveConflict = (conflict: Conflict) => Promise<ConflictChoice>;
