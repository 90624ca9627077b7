import type { EngineEvent } from '../docker/events';
import type { NodeSnapshot } from '../model/snapshot';
import { type ActivityEventId, activityEventText } from '../stored/event-texts';
import type { ActivityEvent, ContainerAction, FailoverEventRole } from './activity-event';

/** The subject of events about a node's container. */
export const containerSubjectOf = (nodeId: string) => `container ${nodeId}`;

interface EngineActionMeaning extends Pick<ActivityEvent, 'state' | 'severity' | 'replacesStates'> {
  readonly groupingAction: ContainerAction;
  readonly messageId: ActivityEventId;
  readonly failoverRole?: 'cause' | 'recovery';
}

/** By the engine's name for an action. */
const MEANINGS_BY_ACTION: Readonly<Record<string, EngineActionMeaning>> = {
  create: { state: 'created', groupingAction: 'making', messageId: 'containerCreated', severity: 'info' },
  start: {
    state: 'started',
    groupingAction: 'start',
    messageId: 'started',
    severity: 'good',
    failoverRole: 'recovery',
  },
  // This can be any signal. If it ended the server, `die` and `stop` follow.
  kill: { state: 'signalled', groupingAction: 'end', messageId: 'signaled', severity: 'info' },
  die: {
    state: 'died',
    groupingAction: 'end',
    messageId: 'exited',
    severity: 'error',
    failoverRole: 'cause',
    replacesStates: ['signalled', 'oom'],
  },
  stop: {
    state: 'stopped',
    groupingAction: 'end',
    messageId: 'stopped',
    severity: 'warning',
    failoverRole: 'cause',
    replacesStates: ['signalled', 'died'],
  },
  oom: {
    state: 'oom',
    groupingAction: 'end',
    messageId: 'outOfMemory',
    severity: 'error',
    failoverRole: 'cause',
  },
  pause: {
    state: 'paused',
    groupingAction: 'pause',
    messageId: 'paused',
    severity: 'warning',
    failoverRole: 'cause',
  },
  unpause: {
    state: 'unpaused',
    groupingAction: 'unpause',
    messageId: 'unpaused',
    severity: 'good',
    failoverRole: 'recovery',
  },
  destroy: { state: 'destroyed', groupingAction: 'removal', messageId: 'containerRemoved', severity: 'info' },
  'network disconnect': {
    state: 'cut',
    groupingAction: 'cut',
    messageId: 'disconnected',
    severity: 'warning',
    failoverRole: 'cause',
  },
  'network connect': {
    state: 'connected',
    groupingAction: 'connection',
    messageId: 'reconnected',
    severity: 'good',
    failoverRole: 'recovery',
  },
};

/**
 * Turns an engine event into an activity event; undefined if another event covers it better.
 * @param previousState the state in the last event about the same container
 */
export function engineActivityEvent(
  { action, exitCode = 0, at }: Pick<EngineEvent, 'action' | 'exitCode' | 'at'>,
  node: Pick<NodeSnapshot, 'id' | 'name' | 'shard'>,
  previousState: string | undefined,
): ActivityEvent | undefined {
  // Containers are also disconnected whenever they stop, and connected whenever they start.
  if (
    action === 'network disconnect' &&
    (isContainerEndedState(previousState) || previousState === 'signalled')
  )
    return undefined;
  if (action === 'network connect' && previousState !== 'cut') return undefined;
  const meaning = MEANINGS_BY_ACTION[action];
  if (!meaning) return undefined;
  const {
    failoverRole: role,
    messageId: words,
    ...rest
  } = action === 'die' ? { ...meaning, ...exitMeaningAfter(previousState, exitCode) } : meaning;
  const what =
    action === 'die' ? activityEventText(words, node.name, exitCode) : activityEventText(words, node.name);
  const failoverRole: FailoverEventRole | undefined =
    role && node.shard !== undefined ? { role, shard: node.shard, node: node.id } : undefined;
  const baseEvent = {
    at,
    kind: 'engine',
    what,
    nodes: [node.id],
    subject: containerSubjectOf(node.id),
  } as const;
  return { ...baseEvent, ...rest, ...(failoverRole && { failoverRole }) };
}

function exitMeaningAfter(previousState: string | undefined, exitCode: number): Partial<EngineActionMeaning> {
  if (previousState === 'signalled')
    return { messageId: exitCode === 137 ? 'killed' : 'terminated', severity: 'warning' };
  return previousState === 'oom' ? { messageId: 'killedByKernel' } : {};
}

/** Whether the last known state of a container is that it ended. */
export const isContainerEndedState = (state: string | undefined): boolean =>
  state !== undefined && ['died', 'stopped', 'oom', 'destroyed'].includes(state);
