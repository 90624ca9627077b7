import type { TopologySnapshot } from '../../core/model/snapshot';
import {
  loginMismatch,
  modeMismatch,
  protectionMismatch,
  purposeMismatch,
  recordedLoginFailure,
  tlsMismatch,
  trustMismatch,
} from './handshake';
import type { Link, Mismatch } from './link';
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
