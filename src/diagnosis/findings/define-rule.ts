import { advise, type Remedy } from '../../core/model/rules/remedy';
import {
  type EvidenceLine,
  type Match,
  type Rule,
  type Symptoms,
  saidOnce,
} from '../../core/model/rules/rule';
import type { RuleId } from '../../core/model/rules/rule-id';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';

/** A list whose entries may have a condition, as in `[always, isDown && sometimes]`, and may be lists themselves. */
export type Conditional<T> = readonly (T | readonly T[] | false | undefined)[];

export const thatApply = <T>(entries: Conditional<T>): T[] => entries.flatMap((entry) => entry || []);

/** The findings that follow from a problem. The id of a rule stands for all of its findings. */
export type Explained = Conditional<Symptoms | RuleId>;

const asSymptoms = (one: Symptoms | RuleId): Symptoms => (typeof one === 'string' ? { rules: [one] } : one);

/** A match as its rule writes it. */
export interface Found extends Omit<Match, 'about' | 'evidence' | 'remedy' | 'explains'> {
  /** By default, it is told from others by its nodes. */
  readonly about?: string;
  readonly evidence: Conditional<EvidenceLine>;
  /** A text is advice. */
  readonly remedy: Remedy | Text;
  readonly explains?: Explained;
}

/** The part of a match that says what to do. */
export type Cure = Pick<Found, 'remedy' | 'commands' | 'withheld'>;

export const asMatch = ({ evidence, remedy, explains, ...found }: Found): Match => ({
  about: found.nodes.join(' '),
  ...found,
  evidence: thatApply(evidence),
  remedy: 'kind' in remedy ? remedy : advise(remedy),
  ...(explains && { explains: thatApply(explains).map(asSymptoms) }),
});

/** By default, a rule needs only the nodes' answers, offers no repair, and its matches are reported at once. */
export interface RuleDefinition
  extends Omit<Rule, 'needs' | 'repairs' | 'afterMs' | 'find'>,
    Partial<Pick<Rule, 'needs' | 'repairs' | 'afterMs'>> {
  readonly find: (snapshot: TopologySnapshot) => Found | readonly Found[];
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

/** One match for all the items, if there are any. Each item also gets a part of its own. */
export const foundOnce = <T>(items: readonly T[], foundOf: (items: readonly [T, ...T[]]) => Found): Match[] =>
  saidOnce(items, (some) => asMatch(foundOf(some)));

/** A few items are evidence enough, however many nodes have the problem. */
export const quoteSome = <T>(
  items: readonly T[],
  linesOf: (item: T) => EvidenceLine | readonly EvidenceLine[],
): EvidenceLine[] => items.slice(0, 6).flatMap((item) => linesOf(item));
