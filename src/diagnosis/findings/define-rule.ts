import { isOutOfSight } from '../../core/model/rules/address-place';
import { advise, type RepairOrAdvice, repairWith } from '../../core/model/rules/remedy';
import {
  type EvidenceLine,
  idsOf,
  type Match,
  type Rule,
  SEVERAL_NODES,
  type Symptoms,
} from '../../core/model/rules/rule';
import type { RuleId } from '../../core/model/rules/rule-id';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';

/** A list whose entries may have a condition, as in `[always, isDown && sometimes]`, and may be lists themselves. */
export type Conditional<T> = readonly (T | readonly T[] | false | undefined)[];

export const thatApply = <T>(entries: Conditional<T>): T[] => entries.flatMap((entry) => entry || []);

/** The findings that follow from a problem. The id of a rule stands for all of its findings. */
export type Explained = Conditional<Symptoms | RuleId>;

const asSymptoms = (one: Symptoms | RuleId): Symptoms => (typeof one === 'string' ? { rules: [one] } : one);

/** A match as its rule writes it. */
export interface Found extends Omit<Match, 'about' | 'evidence' | 'remedy' | 'explains' | 'parts'> {
  /** By default, it is told from others by its nodes. */
  readonly about?: string;
  readonly evidence: Conditional<EvidenceLine>;
  readonly remedy: RepairOrAdvice;
  readonly explains?: Explained;
  readonly parts?: readonly Found[];
}

/** The part of a match that says what to do. */
export type Cure = Pick<Found, 'remedy' | 'commands' | 'withheld'>;

const aboutOf = ({ about, nodes }: Found): string => about ?? nodes.join(' ');

function asMatch(found: Found): Match {
  const { evidence, remedy, explains, parts, ...rest } = found;
  return {
    ...rest,
    about: aboutOf(found),
    evidence: thatApply(evidence),
    remedy: 'kind' in remedy ? repairWith(remedy) : advise(remedy),
    ...(explains && { explains: thatApply(explains).map(asSymptoms) }),
    ...(parts && { parts: parts.map(asMatch) }),
  };
}

type Find = (snapshot: TopologySnapshot) => Found | readonly Found[];

/** By default, a rule needs only the nodes' answers, offers no repair, and its matches are reported at once. */
export interface RuleDefinition
  extends Omit<Rule, 'needs' | 'repairs' | 'afterMs' | 'find'>,
    Partial<Pick<Rule, 'needs' | 'repairs' | 'afterMs'>> {
  readonly find: Find;
}

export const defineRule = ({
  needs = [],
  repairs = [],
  afterMs = 0,
  find,
  ...rule
}: RuleDefinition): Rule => ({
  ...rule,
  needs,
  repairs,
  afterMs,
  find: (snapshot) => [find(snapshot)].flat().map(asMatch),
});

/** What is found about a node. By default, it concerns no other. */
export type FoundOnNode = Omit<Found, 'nodes'> & Partial<Pick<Found, 'nodes'>>;

type Judge<T> = (item: T, snapshot: TopologySnapshot) => FoundOnNode | undefined;

const onNode = ({ id }: NodeSnapshot, found: FoundOnNode | undefined): Found | [] =>
  found ? { nodes: [id], ...found } : [];

/** The `find` of a rule that judges each node by itself. */
export function onEachNode(judge: Judge<NodeSnapshot>): Find {
  return (snapshot) => snapshot.nodes.flatMap((node) => onNode(node, judge(node, snapshot)));
}

/** The same for the nodes of one role, as in `onEach(mastersIn, …)`. */
export function onEach<T extends { readonly node: NodeSnapshot }>(
  listIn: (snapshot: TopologySnapshot) => readonly T[],
  judge: Judge<T>,
): Find {
  return (snapshot) => listIn(snapshot).flatMap((item) => onNode(item.node, judge(item, snapshot)));
}

/** The `find` of a rule that has one match for all the nodes that have its problem. */
export function onNodesThat(
  hasProblem: (node: NodeSnapshot) => unknown,
  describe: (nodes: NodeSnapshot[], snapshot: TopologySnapshot) => Omit<Found, 'nodes'>,
): Find {
  return (snapshot) => {
    const nodes = snapshot.nodes.filter(hasProblem);
    return nodes.length > 0 ? { nodes: idsOf(nodes), ...describe(nodes, snapshot) } : [];
  };
}

/** One match for all the items, if there are any. Each item also gets a part of its own. */
export function foundOnce<T>(items: readonly T[], foundOf: (items: readonly [T, ...T[]]) => Found): Found[] {
  const [first, ...more] = items;
  if (first === undefined) return [];
  const whole = foundOf([first, ...more]);
  if (more.length === 0) return [whole];
  return [{ ...whole, about: SEVERAL_NODES, parts: items.map((item) => foundOf([item])) }];
}

/** Reports what the owner chose apart from the rest, so that repairing the rest leaves it alone. */
export function splitByChoice<T>(
  items: readonly T[],
  isChosen: (item: T) => boolean,
  foundOf: (items: readonly T[]) => readonly Found[],
): Found[] {
  const faults = foundOf(items.filter((item) => !isChosen(item)));
  const choices = foundOf(items.filter(isChosen)).map((found): Found => {
    const isTaken = faults.some((fault) => aboutOf(fault) === aboutOf(found));
    return { ...found, about: isTaken ? found.nodes.join(' ') : found.about, isChoice: true };
  });
  return [...faults, ...choices];
}

/** A few items are evidence enough, however many nodes have the problem. */
export const quoteSome = <T>(
  items: readonly T[],
  linesOf: (item: T) => EvidenceLine | readonly EvidenceLine[],
): EvidenceLine[] => items.slice(0, 6).flatMap((item) => linesOf(item));

// Nodes that the others cannot reach, and that we cannot see. They may well be running, and serving clients.

export function checkItsMachine({ name }: Pick<NodeSnapshot, 'name'>, { shape }: TopologySnapshot): Text {
  return shape === 'cluster'
    ? text(
        '{0} is in no container of this engine. Check on its machine that it is running, that its port and its bus port are published and pass the firewall, and that cluster-announce-ip is the address of that machine.',
        name,
      )
    : text(
        '{0} is in no container of this engine. Check on its machine that it is running, that it does not listen on 127.0.0.1 only (bind), and that its port is published and passes the firewall.',
        name,
      );
}

/**
 * Replacing a master that is only cut off from here would make two, so that repair is made only if it is asked for.
 */
export function unlessOutOfSight(
  masters: readonly (NodeSnapshot | undefined)[],
  remedy: Found['remedy'],
  snapshot: TopologySnapshot,
): Cure {
  const unseen = masters.find((node) => isOutOfSight(node, snapshot));
  if (!unseen) return { remedy };
  const check = checkItsMachine(unseen, snapshot);
  if (!('kind' in remedy)) return { remedy: check };
  if (remedy.kind !== 'takeOver') return { remedy };
  return {
    remedy: text(
      '{0} {1}',
      check,
      text('Only if it has stopped for good, promote a replica with {0}.', userAction('failover')),
    ),
    withheld: remedy,
  };
}
