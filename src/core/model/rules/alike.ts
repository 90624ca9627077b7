import { shortNameList } from '../node-names';
import type { NodeSnapshot } from '../snapshot';
import { type Text, type TextArg, text } from '../text';
import { groupBy } from '../util/group-by';
import type { Finding } from './rule';

const ADDRESS = /^\S+:\d+$/;

const AMOUNT = /^[\d.]+ \w+$/;

/** A text without what differs from node to node: their names, addresses and figures. */
function patternOf(arg: TextArg, names: ReadonlySet<string>): unknown {
  if (typeof arg === 'object') return [arg.key, ...arg.args.map((inner) => patternOf(inner, names))];
  const words = String(arg);
  const varies = typeof arg === 'number' || ADDRESS.test(words) || AMOUNT.test(words);
  return varies || words.split(', ').every((name) => names.has(name) || name === '…') ? '' : words;
}

/** Groups the findings that say the same about different nodes. Each keeps its own id and repair. */
export function groupAlike(
  findings: readonly Finding[],
  nodes: readonly NodeSnapshot[],
): [Finding, ...Finding[]][] {
  const names = new Set(nodes.map(({ name }) => name));
  return groupBy(findings, ({ id, rule, severity, what, nodes: on, remedy }) =>
    // Only findings about one node as a whole are grouped. One about a setting or a slot range, say, stays separate.
    on.length === 1 && id === `${rule}/${on[0]}`
      ? JSON.stringify([rule, severity, remedy.kind, patternOf(what, names)])
      : id,
  );
}

/** The sentence for a group of {@link groupAlike}. */
export function sayOnce(
  [first, ...more]: readonly [Finding, ...Finding[]],
  nodes: readonly NodeSnapshot[],
): Text {
  const others = nodes.filter(({ id }) => more.some((finding) => finding.nodes.includes(id)));
  return others.length === 0 ? first.what : text('{0} (likewise {1})', first.what, shortNameList(others));
}

/** Leaves out the findings whose cause is among them. */
export const withoutSymptoms = (findings: readonly Finding[]): Finding[] =>
  findings.filter(({ causedBy }) => !findings.some(({ id }) => id === causedBy));

/** Each group of causes, with the groups of their symptoms. */
export const groupWithSymptoms = (findings: readonly Finding[], nodes: readonly NodeSnapshot[]) =>
  groupAlike(withoutSymptoms(findings), nodes).map((causes) => {
    const symptoms = findings.filter(({ causedBy }) => causes.some(({ id }) => id === causedBy));
    return { causes, symptoms: groupAlike(symptoms, nodes) };
  });
