import { fitsPattern, sharedTag } from '../../core/model/slots/key-names';
import type { ClusterFinding } from './finding';
import { isSplittable } from './libraries';

const keysOf = ({ example }: ClusterFinding): string[] => example.map(({ key }) => key);

const covers = (finding: ClusterFinding, key: string): boolean =>
  keysOf(finding).includes(key) ||
  finding.patterns.some((pattern) => pattern !== '*' && fitsPattern(key, pattern));

const overlap = (a: ClusterFinding, b: ClusterFinding): boolean =>
  a !== b && (keysOf(a).some((key) => covers(b, key)) || keysOf(b).some((key) => covers(a, key)));

/** A key can have only one name, so findings that share keys must not suggest different hash tags. */
export function withAgreeingTags(findings: readonly ClusterFinding[]): ClusterFinding[] {
  const tagged = findings.filter(({ hashTag }) => hashTag);
  // A finding that the user has accepted must not force the keys of the others into one slot.
  const ofAll = agreeingTags(tagged);
  const ofOpen = agreeingTags(tagged.filter(({ accepted }) => !accepted));
  return findings.map((one) => {
    const tags = one.accepted ? ofAll : ofOpen;
    return tags.has(one) ? { ...one, hashTag: tags.get(one) } : one;
  });
}

/** The tags that have to change. */
function agreeingTags(tagged: readonly ClusterFinding[]): Map<ClusterFinding, ClusterFinding['hashTag']> {
  // A command that can be split must not force the keys of others into one slot.
  const split = tagged.filter(
    (one) =>
      isSplittable(one.command) && !one.hashTag?.spreads && tagged.some((other) => overlap(one, other)),
  );
  const tags = new Map<ClusterFinding, ClusterFinding['hashTag']>(split.map((one) => [one, undefined]));
  const open = new Set(tagged.filter((one) => !tags.has(one)));
  for (const first of open) {
    const group = [first];
    open.delete(first);
    for (const member of group)
      group.push(...[...open].filter((other) => overlap(member, other) && open.delete(other)));
    if (group.length === 1 || group.every(({ hashTag }) => hashTag?.spreads)) continue;
    const { tag } = sharedTag(group.flatMap(keysOf));
    for (const member of group) tags.set(member, { tag, spreads: false });
  }
  return tags;
}
