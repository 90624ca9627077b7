import { adviceRemedy, type RepairOrAdvice, repairRemedy } from '../../core/model/rules/remedy';
import {
  type EvidenceLine,
  type FindingRule,
  idsOf,
  type RuleMatch,
  SEVERAL_NODES,
  type Symptoms,
} from '../../core/model/rules/rule';
import type { RuleId } from '../../core/model/rules/rule-id';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';

/** A list whose entries may have a condition, as in `[always, isDown && sometimes]`, and may be lists themselves. */
export type ConditionalList<T> = readonly (T | readonly T[] | false | undefined)[];

export const applicableEntries = <T>(entries: ConditionalList<T>): T[] =>
  entries.flatMap((entry) => entry || []);

/** The findings that follow from a problem. The id of a rule stands for all of its findings. */
export type SymptomList = ConditionalList<Symptoms | RuleId>;

const asSymptoms = (entry: Symptoms | RuleId): Symptoms =>
  typeof entry === 'string' ? { rules: [entry] } : entry;

/** A match as its rule writes it. */
export interface MatchDraft extends Omit<RuleMatch, 'about' | 'evidence' | 'remedy' | 'explains' | 'parts'> {
  /** The deduplication key; defaults to the node ids. */
  readonly about?: string;
  readonly evidence: ConditionalList<EvidenceLine>;
  readonly remedy: RepairOrAdvice;
  readonly explains?: SymptomList;
  readonly parts?: readonly MatchDraft[];
}

/** The part of a match that says what to do. */
export type MatchRemedy = Pick<MatchDraft, 'remedy' | 'commands' | 'withheld'>;

const matchKeyOf = ({ about, nodes }: MatchDraft): string => about ?? nodes.join(' ');

function asMatch(draft: MatchDraft): RuleMatch {
  const { evidence, remedy, explains, parts, ...rest } = draft;
  return {
    ...rest,
    about: matchKeyOf(draft),
    evidence: applicableEntries(evidence),
    remedy: 'kind' in remedy ? repairRemedy(remedy) : adviceRemedy(remedy),
    ...(explains && { explains: applicableEntries(explains).map(asSymptoms) }),
    ...(parts && { parts: parts.map(asMatch) }),
  };
}

type FindMatches = (snapshot: TopologySnapshot) => MatchDraft | readonly MatchDraft[];

/** By default, a rule needs only the nodes' answers, offers no repair, and its matches are reported at once. */
export interface RuleDefinition
  extends Omit<FindingRule, 'needs' | 'repairs' | 'afterMs' | 'find'>,
    Partial<Pick<FindingRule, 'needs' | 'repairs' | 'afterMs'>> {
  readonly find: FindMatches;
}

export const defineRule = ({
  needs = [],
  repairs = [],
  afterMs = 0,
  find,
  ...rule
}: RuleDefinition): FindingRule => ({
  ...rule,
  needs,
  repairs,
  afterMs,
  find: (snapshot) => [find(snapshot)].flat().map(asMatch),
});

/** A match about one node. By default, it concerns no other node. */
export type NodeMatchDraft = Omit<MatchDraft, 'nodes'> & Partial<Pick<MatchDraft, 'nodes'>>;

type MatchItem<T> = (item: T, snapshot: TopologySnapshot) => NodeMatchDraft | undefined;

const withNodeId = ({ id }: NodeSnapshot, draft: NodeMatchDraft | undefined): MatchDraft | [] =>
  draft ? { nodes: [id], ...draft } : [];

/** The `find` of a rule that judges each node by itself. */
export function onEachNode(matchItem: MatchItem<NodeSnapshot>): FindMatches {
  return (snapshot) => snapshot.nodes.flatMap((node) => withNodeId(node, matchItem(node, snapshot)));
}

/** Like {@link onEachNode}, for the nodes of one role, as in `onEachOf(mastersIn, …)`. */
export function onEachOf<T extends { readonly node: NodeSnapshot }>(
  listItems: (snapshot: TopologySnapshot) => readonly T[],
  matchItem: MatchItem<T>,
): FindMatches {
  return (snapshot) =>
    listItems(snapshot).flatMap((item) => withNodeId(item.node, matchItem(item, snapshot)));
}

/** The `find` of a rule that has one match for all the nodes that have its problem. */
export function onNodesWhere(
  hasProblem: (node: NodeSnapshot) => unknown,
  describe: (nodes: NodeSnapshot[], snapshot: TopologySnapshot) => Omit<MatchDraft, 'nodes'>,
): FindMatches {
  return (snapshot) => {
    const nodes = snapshot.nodes.filter(hasProblem);
    return nodes.length > 0 ? { nodes: idsOf(nodes), ...describe(nodes, snapshot) } : [];
  };
}

/** One match for all the items, if there are any. Each item also gets a part of its own. */
export function combineMatches<T>(
  items: readonly T[],
  toMatch: (items: readonly [T, ...T[]]) => MatchDraft,
): MatchDraft[] {
  const [first, ...otherItems] = items;
  if (first === undefined) return [];
  const combined = toMatch([first, ...otherItems]);
  if (otherItems.length === 0) return [combined];
  return [{ ...combined, about: SEVERAL_NODES, parts: items.map((item) => toMatch([item])) }];
}

/** Reports the owner's deliberate choices separately, so that repairing the other items leaves them alone. */
export function splitByChoice<T>(
  items: readonly T[],
  isChosen: (item: T) => boolean,
  toMatch: (items: readonly T[]) => readonly MatchDraft[],
): MatchDraft[] {
  const faults = toMatch(items.filter((item) => !isChosen(item)));
  const choices = toMatch(items.filter(isChosen)).map((draft): MatchDraft => {
    const isKeyTaken = faults.some((fault) => matchKeyOf(fault) === matchKeyOf(draft));
    return { ...draft, about: isKeyTaken ? draft.nodes.join(' ') : draft.about, isChoice: true };
  });
  return [...faults, ...choices];
}

/** A few items are evidence enough, however many nodes have the problem. */
export const quoteFirstFew = <T>(
  items: readonly T[],
  linesOf: (item: T) => EvidenceLine | readonly EvidenceLine[],
): EvidenceLine[] => items.slice(0, 6).flatMap((item) => linesOf(item));
