import { adviceRemedy, type RepairOrAdvice, repairRemedy } from '../../core/model/rules/remedy';
import {
  type EvidenceLine,
  type FindingRule,
  nodeIdsOf,
  type RuleMatch,
  SEVERAL_NODES_SUBJECT_KEY,
  type SymptomRules,
} from '../../core/model/rules/rule';
import type { RuleId } from '../../core/model/rules/rule-id';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';

/** A list whose entries may have a condition, as in `[always, isDown && sometimes]`, and may be lists themselves. */
export type ConditionalList<T> = readonly (T | readonly T[] | false | undefined)[];

export const flattenConditionalList = <T>(entries: ConditionalList<T>): T[] =>
  entries.flatMap((entry) => entry || []);

/** The findings that follow from a problem. The id of a rule stands for all of its findings. */
export type SymptomList = ConditionalList<SymptomRules | RuleId>;

const asSymptoms = (entry: SymptomRules | RuleId): SymptomRules =>
  typeof entry === 'string' ? { rules: [entry] } : entry;

/** A match as its rule writes it. */
export interface RuleMatchDraft
  extends Omit<RuleMatch, 'subjectKey' | 'evidence' | 'remedy' | 'symptomRules' | 'perNodeMatches'> {
  /** The deduplication key; defaults to the node ids. */
  readonly subjectKey?: string;
  readonly evidence: ConditionalList<EvidenceLine>;
  readonly remedy: RepairOrAdvice;
  readonly symptoms?: SymptomList;
  readonly parts?: readonly RuleMatchDraft[];
}

/** The part of a match that says what to do. */
export type RuleMatchRemedy = Pick<RuleMatchDraft, 'remedy' | 'shellCommands' | 'repairOnRequest'>;

const matchKeyOf = ({ subjectKey: about, nodes }: RuleMatchDraft): string => about ?? nodes.join(' ');

function asMatch(draft: RuleMatchDraft): RuleMatch {
  const { evidence, remedy, symptoms: explains, parts, ...rest } = draft;
  return {
    ...rest,
    subjectKey: matchKeyOf(draft),
    evidence: flattenConditionalList(evidence),
    remedy: 'kind' in remedy ? repairRemedy(remedy) : adviceRemedy(remedy),
    ...(explains && { symptomRules: flattenConditionalList(explains).map(asSymptoms) }),
    ...(parts && { perNodeMatches: parts.map(asMatch) }),
  };
}

type MatchFinder = (snapshot: TopologySnapshot) => RuleMatchDraft | readonly RuleMatchDraft[];

/** By default, a rule needs only the nodes' answers, offers no repair, and its matches are reported at once. */
export interface RuleDefinition
  extends Omit<FindingRule, 'requiredInputs' | 'repairKinds' | 'reportAfterMs' | 'find'>,
    Partial<Pick<FindingRule, 'requiredInputs' | 'repairKinds' | 'reportAfterMs'>> {
  readonly find: MatchFinder;
}

export const defineRule = ({
  requiredInputs = [],
  repairKinds: repairs = [],
  reportAfterMs = 0,
  find,
  ...rule
}: RuleDefinition): FindingRule => ({
  ...rule,
  requiredInputs,
  repairKinds: repairs,
  reportAfterMs,
  find: (snapshot) => [find(snapshot)].flat().map(asMatch),
});

/** A match about one node. By default, it concerns no other node. */
export type NodeMatchDraft = Omit<RuleMatchDraft, 'nodes'> & Partial<Pick<RuleMatchDraft, 'nodes'>>;

type ItemMatcher<T> = (item: T, snapshot: TopologySnapshot) => NodeMatchDraft | undefined;

const withNodeId = ({ id }: NodeSnapshot, draft: NodeMatchDraft | undefined): RuleMatchDraft | [] =>
  draft ? { nodes: [id], ...draft } : [];

/** The `find` of a rule that judges each node by itself. */
export function matchEachNode(matchItem: ItemMatcher<NodeSnapshot>): MatchFinder {
  return (snapshot) => snapshot.nodes.flatMap((node) => withNodeId(node, matchItem(node, snapshot)));
}

/** Like {@link matchEachNode}, for the nodes of one role, as in `matchEachNodeOf(mastersIn, …)`. */
export function matchEachNodeOf<T extends { readonly node: NodeSnapshot }>(
  listItems: (snapshot: TopologySnapshot) => readonly T[],
  matchItem: ItemMatcher<T>,
): MatchFinder {
  return (snapshot) =>
    listItems(snapshot).flatMap((item) => withNodeId(item.node, matchItem(item, snapshot)));
}

/** The `find` of a rule that has one match for all the nodes that have its problem. */
export function matchNodesWhere(
  hasProblem: (node: NodeSnapshot) => unknown,
  describe: (nodes: NodeSnapshot[], snapshot: TopologySnapshot) => Omit<RuleMatchDraft, 'nodes'>,
): MatchFinder {
  return (snapshot) => {
    const nodes = snapshot.nodes.filter(hasProblem);
    return nodes.length > 0 ? { nodes: nodeIdsOf(nodes), ...describe(nodes, snapshot) } : [];
  };
}

/** One match for all the items, if there are any. Each item also gets a part of its own. */
export function combineIntoOneMatch<T>(
  items: readonly T[],
  toMatch: (items: readonly [T, ...T[]]) => RuleMatchDraft,
): RuleMatchDraft[] {
  const [first, ...otherItems] = items;
  if (first === undefined) return [];
  const combined = toMatch([first, ...otherItems]);
  if (otherItems.length === 0) return [combined];
  return [
    { ...combined, subjectKey: SEVERAL_NODES_SUBJECT_KEY, parts: items.map((item) => toMatch([item])) },
  ];
}

/** Reports the owner's deliberate choices separately, so that repairing the other items leaves them alone. */
export function matchDeliberateSeparately<T>(
  items: readonly T[],
  isDeliberate: (item: T) => boolean,
  toMatch: (items: readonly T[]) => readonly RuleMatchDraft[],
): RuleMatchDraft[] {
  const accidentalMatches = toMatch(items.filter((item) => !isDeliberate(item)));
  const deliberateMatches = toMatch(items.filter(isDeliberate)).map((draft): RuleMatchDraft => {
    const isKeyTaken = accidentalMatches.some((fault) => matchKeyOf(fault) === matchKeyOf(draft));
    return {
      ...draft,
      subjectKey: isKeyTaken ? draft.nodes.join(' ') : draft.subjectKey,
      isDeliberateSetting: true,
    };
  });
  return [...accidentalMatches, ...deliberateMatches];
}

/** A few items are evidence enough, however many nodes have the problem. */
export const evidenceOfFirstFew = <T>(
  items: readonly T[],
  linesOf: (item: T) => EvidenceLine | readonly EvidenceLine[],
): EvidenceLine[] => items.slice(0, 6).flatMap((item) => linesOf(item));
