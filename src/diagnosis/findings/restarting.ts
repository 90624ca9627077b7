import type { NodeSnapshot } from '../../core/model/snapshot';
import { containerStatusOf, processFactsOf } from '../../core/model/sources';

/** Whether a container waits for its next restart, or has been up for less than 30 s after several. */
export const isInRestartLoop = (node: NodeSnapshot): boolean =>
  containerStatusOf(node)?.state === 'restarting' ||
  ((processFactsOf(node)?.restartCount ?? 0) >= 3 &&
    ('server' in node.answer
      ? (node.answer.server.uptimeSeconds ?? Infinity) < 30
      : isNotListening(node.answer)));

export const isNotListening = (answer: NodeSnapshot['answer']): boolean =>
  answer.kind === 'unreachable' && (answer.reason === 'refused' || answer.reason === 'route');
