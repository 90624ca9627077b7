import { joinFirstThreeNames } from '../../core/model/node-names';
import type { Repair, RepairOrAdvice } from '../../core/model/rules/remedy';
import type { EvidenceLine, RuleMatch } from '../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import { recentRefusalEvidenceLines } from '../recent-refusals';
import {
  findCertificatePurposeMismatch,
  findCertificateTrustMismatch,
  findClusterModeMismatch,
  findLoginFailureInAclLog,
  findLoginMismatch,
  findProtectedModeMismatch,
  findTlsMismatch,
} from './handshake-checks';
import type { LinkMismatch, NodeLink } from './link-ends';
import {
  findAnnouncementMismatch,
  findBindMismatch,
  findHostnameResolutionMismatch,
  findNetworkMismatch,
  findPortMismatch,
  findPublishedPortMismatch,
  findSourceAddressMismatch,
  findUnknownAnnouncedHostMismatch,
} from './route-checks';

type LinkCheck = (link: NodeLink, snapshot: TopologySnapshot) => LinkMismatch | undefined;

/** After adding a check, run `npm run search -- --faults`. */
const CONCLUSIVE_CHECKS: readonly LinkCheck[] = [
  findNetworkMismatch,
  findClusterModeMismatch,
  findSourceAddressMismatch,
  findHostnameResolutionMismatch,
  findAnnouncementMismatch,
  // Before the port, which for the cluster bus depends on whether it uses TLS.
  findTlsMismatch,
  findPortMismatch,
  findPublishedPortMismatch,
  findBindMismatch,
  findCertificatePurposeMismatch,
  findProtectedModeMismatch,
  findLoginMismatch,
  findCertificateTrustMismatch,
];

const ALL_CHECKS: readonly LinkCheck[] = [
  ...CONCLUSIVE_CHECKS,
  findLoginFailureInAclLog,
  findUnknownAnnouncedHostMismatch,
];

/**
 * Why a link is down: compares what its target announces and how it listens with what the other end dials and logs in
 * with. It goes by settings, which stay the same between attempts to connect. Undefined if they agree or are unknown.
 */
export function findLinkMismatch(link: NodeLink, snapshot: TopologySnapshot): LinkMismatch | undefined {
  for (const check of ALL_CHECKS) {
    const mismatch = check(link, snapshot);
    if (mismatch) return mismatch;
  }
  return undefined;
}

/** Whether the settings of its two ends keep a link down, so that waiting for it is of no use. */
export const isLinkBlockedBySettings = ({ kind, from, to }: NodeLink, snapshot: TopologySnapshot): boolean =>
  CONCLUSIVE_CHECKS.some((check) => check({ kind, from, to }, snapshot));

export interface DownNodeLink extends NodeLink {
  /** How `from` lists its target. */
  readonly evidenceLine: EvidenceLine;
}

/** The links to one node that are down. If the settings show why, only those that are down for that reason. */
export interface UnreachedNode {
  readonly target: NodeSnapshot;
  readonly downLinks: readonly [DownNodeLink, ...DownNodeLink[]];
  readonly mismatch: LinkMismatch | undefined;
}

/**
 * Whether a node's server is up. A setting that blocks our connection, such as TLS, may also be what blocks the other
 * nodes.
 */
export const isServerProcessUp = ({ pollResult, evidence }: NodeSnapshot): boolean =>
  'server' in pollResult ||
  (pollResult.kind === 'unreachable' &&
    pollResult.reason !== 'cutOff' &&
    evidence?.settings !== undefined &&
    evidence.fatalLine === undefined);

/** Groups links by their target. Targets with a known cause come first, ordered by how many nodes miss them. */
export function groupDownLinksByTarget(
  downLinks: readonly DownNodeLink[],
  snapshot: TopologySnapshot,
): UnreachedNode[] {
  const weight = ({ downLinks: links, mismatch }: UnreachedNode): number => (mismatch ? links.length : 0);
  return groupBy(downLinks, ({ to }) => to)
    .flatMap((targetLinks): UnreachedNode[] => {
      const [{ to }] = targetLinks;
      const mismatches = targetLinks.map((link) => findLinkMismatch(link, snapshot));
      const mismatch = mismatches.find(Boolean);
      const [first = targetLinks[0], ...otherLinks] = targetLinks.filter(
        (_, i) => mismatches[i]?.aspect === mismatch?.aspect,
      );
      const links = [first, ...otherLinks] as const;
      return mismatch || 'server' in to.pollResult
        ? [
            {
              target: to,
              downLinks: links,
              mismatch: mismatch && {
                ...mismatch,
                remedy: remedyForAllSimilarMismatches(mismatch, mismatches),
              },
            },
          ]
        : [];
    })
    .sort((a, b) => weight(b) - weight(a));
}

/** The ids of the nodes that are unreached for the same kind of reason, or for no known one. */
export const idsUnreachedForSameReason = (
  { aspect }: LinkMismatch,
  allUnreached: readonly UnreachedNode[],
): string[] =>
  allUnreached
    .filter(({ mismatch }) => !mismatch || mismatch.aspect === aspect)
    .map(({ target: to }) => to.id);

export function describeUnreachedNode({
  target: to,
  downLinks: links,
  mismatch,
}: UnreachedNode): Pick<RuleMatch, 'subjectKey' | 'what' | 'nodes' | 'evidence'> {
  const names = joinFirstThreeNames(links.map(({ from }) => from));
  const isUntried = !mismatch && links.every(({ dialedAddress: dialed }) => dialed === undefined);
  const what = isUntried
    ? text('{1} is not known to {0}', names, to.name)
    : text('{0} cannot reach {1}', names, to.name);
  return {
    subjectKey: to.id,
    what: mismatch ? text('{0}: {1}', what, mismatch.cause) : what,
    nodes: [to.id],
    evidence: [
      ...(mismatch?.evidence ?? recentRefusalEvidenceLines(to)),
      ...links.slice(0, 6).map(({ evidenceLine: line }) => line),
    ],
  };
}

/** The remedy of a mismatch, for all the nodes that need the same repair. */
export function remedyForAllSimilarMismatches(
  { remedy }: LinkMismatch,
  mismatches: readonly (LinkMismatch | undefined)[],
): RepairOrAdvice {
  if (!('nodes' in remedy)) return remedy;
  const withoutNodes = (repair: Repair): string => JSON.stringify({ ...repair, nodes: [] });
  const nodes = mismatches.flatMap((mismatch) =>
    mismatch && 'nodes' in mismatch.remedy && withoutNodes(mismatch.remedy) === withoutNodes(remedy)
      ? mismatch.remedy.nodes
      : [],
  );
  return { ...remedy, nodes: [...new Set(nodes)] };
}
