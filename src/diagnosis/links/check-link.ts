import { someNames } from '../../core/model/node-names';
import type { Repair, RepairOrAdvice } from '../../core/model/rules/remedy';
import type { EvidenceLine, Match } from '../../core/model/rules/rule';
import { recordLines } from '../../core/model/rules/server-records';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import type { Link, Mismatch } from './ends';
import {
  loginMismatch,
  modeMismatch,
  protectionMismatch,
  purposeMismatch,
  recordedLoginFailure,
  tlsMismatch,
  trustMismatch,
} from './handshake';
import {
  announcementMismatch,
  bindMismatch,
  foreignAnnouncement,
  namesMismatch,
  networkMismatch,
  portMismatch,
  publicationMismatch,
  sourceMismatch,
} from './route';

type Check = (link: Link, snapshot: TopologySnapshot) => Mismatch | undefined;

/** After adding a check, run `npm run search -- --faults`. */
const CERTAIN: readonly Check[] = [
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

const CHECKS: readonly Check[] = [...CERTAIN, recordedLoginFailure, foreignAnnouncement];

/**
 * Why a link is down: compares what its target announces and how it listens with what the other end dials and logs in
 * with. It goes by settings, which stay the same between attempts to connect. Undefined if they agree or are unknown.
 */
export function checkLink(link: Link, snapshot: TopologySnapshot): Mismatch | undefined {
  for (const check of CHECKS) {
    const mismatch = check(link, snapshot);
    if (mismatch) return mismatch;
  }
  return undefined;
}

/** Whether the settings of its two ends keep a link down, so that waiting for it is of no use. */
export const cannotComeUp = ({ kind, from, to }: Link, snapshot: TopologySnapshot): boolean =>
  CERTAIN.some((check) => check({ kind, from, to }, snapshot));

export interface DownLink extends Link {
  /** How `from` lists its target. */
  readonly line: EvidenceLine;
}

/** The links to one node that are down. If the settings show why, only those that are down for that reason. */
export interface Unreached {
  readonly to: NodeSnapshot;
  readonly links: readonly [DownLink, ...DownLink[]];
  readonly mismatch: Mismatch | undefined;
}

/** Whether a node's server is up. What keeps us out, such as its TLS settings, may be what keeps the others out. */
export const isRunning = ({ answer, evidence }: NodeSnapshot): boolean =>
  'server' in answer ||
  (answer.kind === 'unreachable' &&
    answer.reason !== 'cutOff' &&
    evidence?.settings !== undefined &&
    evidence.fatalLine === undefined);

/** Groups links by their target. Those with a known cause come first, and of those the one that most nodes miss. */
export function unreachedNodes(down: readonly DownLink[], snapshot: TopologySnapshot): Unreached[] {
  const weight = ({ links, mismatch }: Unreached): number => (mismatch ? links.length : 0);
  return groupBy(down, ({ to }) => to)
    .flatMap((all): Unreached[] => {
      const [{ to }] = all;
      const mismatches = all.map((link) => checkLink(link, snapshot));
      const mismatch = mismatches.find(Boolean);
      const [first = all[0], ...more] = all.filter((_, i) => mismatches[i]?.aspect === mismatch?.aspect);
      const links = [first, ...more] as const;
      return mismatch || 'server' in to.answer
        ? [{ to, links, mismatch: mismatch && { ...mismatch, remedy: sharedRemedy(mismatch, mismatches) } }]
        : [];
    })
    .sort((a, b) => weight(b) - weight(a));
}

/** The ids of the nodes that are unreached for the same kind of reason, or for no known one. */
export const alsoUnreached = ({ aspect }: Mismatch, all: readonly Unreached[]): string[] =>
  all.filter(({ mismatch }) => !mismatch || mismatch.aspect === aspect).map(({ to }) => to.id);

export function describeUnreached({
  to,
  links,
  mismatch,
}: Unreached): Pick<Match, 'about' | 'what' | 'nodes' | 'evidence'> {
  const names = someNames(links.map(({ from }) => from));
  const isUntried = !mismatch && links.every(({ dialed }) => dialed === undefined);
  const what = isUntried
    ? text('{1} is not known to {0}', names, to.name)
    : text('{0} cannot reach {1}', names, to.name);
  return {
    about: to.id,
    what: mismatch ? text('{0}: {1}', what, mismatch.cause) : what,
    nodes: [to.id],
    evidence: [...(mismatch?.evidence ?? recordLines(to)), ...links.slice(0, 6).map(({ line }) => line)],
  };
}

/** The remedy of a mismatch, for all the nodes that need the same repair. */
export function sharedRemedy({ remedy }: Mismatch, all: readonly (Mismatch | undefined)[]): RepairOrAdvice {
  if (!('nodes' in remedy)) return remedy;
  const withoutNodes = (repair: Repair): string => JSON.stringify({ ...repair, nodes: [] });
  const nodes = all.flatMap((one) =>
    one && 'nodes' in one.remedy && withoutNodes(one.remedy) === withoutNodes(remedy) ? one.remedy.nodes : [],
  );
  return { ...remedy, nodes: [...new Set(nodes)] };
}
