import type { NodeSnapshot, ServerFacts } from '../snapshot';

/** Why a running server answers every new client with an error; undefined if it does not. */
export function whyServerRejectsClients({ pollResult }: NodeSnapshot): 'maxclients' | 'busy' | undefined {
  if (pollResult.kind !== 'unreachable') return undefined;
  if (pollResult.cause.includes('max number of clients')) return 'maxclients';
  return pollResult.cause.startsWith('BUSY ') ? 'busy' : undefined;
}

/** The share of maxmemory in use, if the server has nothing to evict; otherwise 0. Above 1 it rejects writes. */
export const unevictableMemoryRatio = ({
  maxMemory,
  unevictableBytes: unevictableMemory = 0,
}: ServerFacts): number => (maxMemory > 0 ? unevictableMemory / maxMemory : 0);

/** The code of the error with which a master answers writes, as far as its regular replies show. */
export function writeErrorCode(server: ServerFacts): 'MISCONF' | 'OOM' | undefined {
  if (server.diskError !== undefined) return 'MISCONF';
  return unevictableMemoryRatio(server) > 1 ? 'OOM' : undefined;
}

/** Whether a server is up and may be serving its clients, but does not let us in. */
export const deniesUsAccess = (node: NodeSnapshot | undefined): boolean =>
  node?.pollResult.kind === 'notAsked'
    ? ['noConsent', 'noLogin'].includes(node.pollResult.reason)
    : node?.pollResult.kind === 'unreachable' &&
      (node.pollResult.reason === 'auth' || whyServerRejectsClients(node) === 'maxclients');

/**
 * The Secret whose password a pod's server rejects, because it was changed after the pod had started. Pods that have
 * restarted since are locked out as we are, so what they report about this one says nothing.
 */
export const secretChangedSincePodStartOf = ({ pollResult }: NodeSnapshot): string | undefined =>
  pollResult.kind === 'notAsked' ? pollResult.changedSecret : undefined;
