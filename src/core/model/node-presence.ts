import type { NodeSnapshot } from './snapshot';

/** Whether a node's container has a process, even a frozen one. */
export const isRunningOrPaused = ({ container }: NodeSnapshot): boolean =>
  container?.state === 'running' || container?.state === 'paused';

export const isPaused = ({ container }: NodeSnapshot): boolean => container?.state === 'paused';

/** Whether a node still has its memory, but is paused or cut off from its network. */
export const isPausedOrCutOff = (node: NodeSnapshot): boolean =>
  isPaused(node) || node.container?.disconnectedFromNetwork !== undefined;

/** Whether a node's container runs, where clients and other nodes can reach it. */
export const isRunningAndConnected = (node: NodeSnapshot): boolean =>
  isRunningOrPaused(node) && !isPausedOrCutOff(node);
