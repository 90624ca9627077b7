import type { NodeSnapshot } from '../../core/model/snapshot';
import { containerStatusOf, processFactsOf } from '../../core/model/sources';

/** Whether a container waits for its next restart, or has been up for less than 30 s after several. */
export const isInRestartLoop = (node: NodeSnapshot): boolean =>
  containerStatusOf(node)?.state === 'restarting' ||
  ((processFactsOf(node)?.restartCount ?? 0) >= 3 &&
    ('server' in node.pollResult
      ? (node.pollResult.server.uptimeSeconds ?? Infinity) < 30
      : isNotListening(node.pollResult)));

export const isNotListening = (pollResult: NodeSnapshot['pollResult']): boolean =>
  pollResult.kind === 'unreachable' && (pollResult.reason === 'refused' || pollResult.reason === 'route');
