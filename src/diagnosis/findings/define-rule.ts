import type { EvidenceLine, Match, Rule } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';

/** A match as its rule writes it. Without `about`, it is told from others by its nodes. */
export type Found = Omit<Match, 'about'> & { readonly about?: string };

/** By default, a rule offers no repair, and its matches are reported at once. */
export interface RuleDefinition
  extends Omit<Rule, 'repairs' | 'afterMs' | 'find'>,
    Partial<Pick<Rule, 'repairs' | 'afterMs'>> {
  readonly find: (snapshot: TopologySnapshot) => Found | readonly Found[];
}

export const defineRule = ({ repairs = [], afterMs = 0, find, ...rule }: RuleDefinition): Rule => ({
  ...rule,
  repairs,
  afterMs,
  find: (snapshot) => [find(snapshot)].flat().map((found) => ({ about: found.nodes.join(' '), ...found })),
});

/** A few items are evidence enough, however many nodes have the problem. */
export const quoteSome = <T>(
  items: readonly T[],
  linesOf: (item: T) => EvidenceLine | readonly EvidenceLine[],
): EvidenceLine[] => items.slice(0, 6).flatMap((item) => linesOf(item));
