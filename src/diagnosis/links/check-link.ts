import { joinFirstNames } from '../../core/model/node-names';
import type { Repair, RepairOrAdvice } from '../../core/model/rules/remedy';
import type { EvidenceLine, RuleMatch } from '../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import { recentRefusalLines } from '../server-records';
import {
  loginMismatch,
  modeMismatch,
  protectionMismatch,
  purposeMismatch,
  recordedLoginFailure,
  tlsMismatch,
  trustMismatch,
} from './handshake';
import type { LinkMismatch, NodeLink } from './link-ends';
import {
  announcementMismatch,
  bindMismatch,
  foreignAnnouncementMismatch,
  namesMismatch,
  networkMismatch,
  portMismatch,
  publicationMismatch,
  sourceMismatch,
} from './route';

type LinkCheck = (link: NodeLink, snapshot: TopologySnapshot) => LinkMismatch | undefined;

/** After adding a check, run `npm run search -- --faults`. */
const CONCLUSIVE_CHECKS: readonly LinkCheck[] = [
  networkMismatch,
  modeMismatch,
  sourceMismatch,
  namesMismatch,
  announcementMismatch,
  // Before the port, which for the cluster bus depends on whether it uses TLS.
  tlsMismatch,
  portMismatch,
  publicationMismatch,
  bindMismatch,
  purposeMismatch,
  protectionMismatch,
  loginMismatch,
  trustMismatch,
];

const ALL_CHECKS: readonly LinkCheck[] = [
  ...CONCLUSIVE_CHECKS,
  recordedLoginFailure,
  foreignAnnouncementMismatch,
];

/**
 * Why a link is down: compares what its target announces and how it listens with what the other end dials and logs in
 * with. It goes by settings, which stay the same between attempts to connect. Undefined if they agree or are unknown.
 */
export function checkLink(link: NodeLink, snapshot: TopologySnapshot): LinkMismatch | undefined {
  for (const check of ALL_CHECKS) {
    const mismatch = check(link, snapshot);
    if (mismatch) return mismatch;
  }
  return undefined;
}

/** Whether the settings of its two ends keep a link down, so that waiting for it is of no use. */
export const cannotComeUp = ({ kind, from, to }: NodeLink, snapshot: TopologySnapshot): boolean =>
  CONCLUSIVE_CHECKS.some((check) => check({ kind, from, to }, snapshot));

export interface DownLink extends NodeLink {
  /** How `from` lists its target. */
  readonly line: EvidenceLine;
}

/** The links to one node that are down. If the settings show why, only those that are down for that reason. */
export interface UnreachedNode {
  readonly to: NodeSnapshot;
  readonly links: readonly [DownLink, ...DownLink[]];
  readonly mismatch: LinkMismatch | undefined;
}

/**
 * Whether a node's server is up. A setting that blocks our connection, such as TLS, may also be what blocks the other
 * nodes.
 */
export const isServerUp = ({ answer, evidence }: NodeSnapshot): boolean =>
  'server' in answer ||
  (answer.kind === 'unreachable' &&
    answer.reason !== 'cutOff' &&
    evidence?.settings !== undefined &&
    evidence.fatalLine === undefined);

/** Groups links by their target. Targets with a known cause come first, ordered by how many nodes miss them. */
export function unreachedNodes(downLinks: readonly DownLink[], snapshot: TopologySnapshot): UnreachedNode[] {
  const weight = ({ links, mismatch }: UnreachedNode): number => (mismatch ? links.length : 0);
  return groupBy(downLinks, ({ to }) => to)
    .flatMap((targetLinks): UnreachedNode[] => {
      const [{ to }] = targetLinks;
      const mismatches = targetLinks.map((link) => checkLink(link, snapshot));
      const mismatch = mismatches.find(Boolean);
      const [first = targetLinks[0], ...otherLinks] = targetLinks.filter(
        (_, i) => mismatches[i]?.aspect === mismatch?.aspect,
      );
      const links = [first, ...otherLinks] as const;
      return mismatch || 'server' in to.answer
        ? [{ to, links, mismatch: mismatch && { ...mismatch, remedy: sharedRemedy(mismatch, mismatches) } }]
        : [];
    })
    .sort((a, b) => weight(b) - weight(a));
}

/** The ids of the nodes that are unreached for the same kind of reason, or for no known one. */
export const idsUnreachedAlike = ({ aspect }: LinkMismatch, unreached: readonly UnreachedNode[]): string[] =>
  unreached.filter(({ mismatch }) => !mismatch || mismatch.aspect === aspect).map(({ to }) => to.id);

export function describeUnreached({
  to,
  links,
  mismatch,
}: UnreachedNode): Pick<RuleMatch, 'about' | 'what' | 'nodes' | 'evidence'> {
  const names = joinFirstNames(links.map(({ from }) => from));
  const isUntried = !mismatch && links.every(({ dialed }) => dialed === undefined);
  const what = isUntried
    ? text('{1} is not known to {0}', names, to.name)
    : text('{0} cannot reach {1}', names, to.name);
  return {
    about: to.id,
    what: mismatch ? text('{0}: {1}', what, mismatch.cause) : what,
    nodes: [to.id],
    evidence: [
      ...(mismatch?.evidence ?? recentRefusalLines(to)),
      ...links.slice(0, 6).map(({ line }) => line),
    ],
  };
}

/** The remedy of a mismatch, for all the nodes that need the same repair. */
export function sharedRemedy(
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
