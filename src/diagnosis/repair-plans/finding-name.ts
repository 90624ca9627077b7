import type { Finding } from '../../core/model/rules/rule';

/** What kind of problem a finding is, such as `open-slots`. */
export function findingKind({ id }: Pick<Finding, 'id'>): string {
  const [rule = id] = id.split('/');
  return rule;
}

/**
 * The name that a person types for a finding, such as `two-masters-3f9a2c`. It depends on nothing but the finding's id
 * and nodes, so it does not pass to another finding when others come and go, as a position in a list would.
 */
export function findingShortName(finding: Pick<Finding, 'id' | 'nodes'>): string {
  const identity = JSON.stringify([finding.id, finding.nodes.toSorted()]);
  return `${findingKind(finding)}-${fnv1a(identity).toString(16).padStart(8, '0').slice(0, 6)}`;
}

/** The id that a name stands for. Anything else is returned unchanged, and so is a name that two findings share. */
export function resolveFindingId(findings: readonly Finding[], nameOrId: string): string {
  const [match, secondMatch] = findings.filter((finding) => findingShortName(finding) === nameOrId);
  return match && !secondMatch ? match.id : nameOrId;
}

function fnv1a(value: string): number {
  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(value)) hash = Math.imul(hash ^ byte, 0x01000193);
  // Names use the first six hex digits. Without this mixing, inputs that differ only at the end would get similar ones.
  return Math.imul(hash ^ (hash >>> 15), 0x85ebca6b) >>> 0;
}
