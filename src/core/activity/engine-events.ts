import type { EngineEvent } from '../docker/events';
import type { NodeSnapshot } from '../model/snapshot';
import { type EventId, storedEventText } from '../stored/event-texts';
import type { ActivityEvent, EngineAction, FailoverPart } from './activity-event';

/** The subject (`about`) of events about a node's container. */
export const containerSubjectOf = (nodeId: string) => `container ${nodeId}`;

interface EngineActionMeaning extends Pick<ActivityEvent, 'state' | 'severity' | 'replacesStates'> {
  readonly happening: EngineAction;
  readonly words: EventId;
  readonly role?: 'cause' | 'recovery';
}

/** By the engine's name for an action. */
const MEANINGS_BY_ACTION: Readonly<Record<string, EngineActionMeaning>> = {
  create: { state: 'created', happening: 'making', words: 'containerCreated', severity: 'info' },
  start: { state: 'started', happening: 'start', words: 'started', severity: 'good', role: 'recovery' },
  // This can be any signal. If it ended the server, `die` and `stop` follow.
  kill: { state: 'signalled', happening: 'end', words: 'signaled', severity: 'info' },
  die: {
    state: 'died',
    happening: 'end',
    words: 'exited',
    severity: 'error',
    role: 'cause',
    replacesStates: ['signalled', 'oom'],
  },
  stop: {
    state: 'stopped',
    happening: 'end',
    words: 'stopped',
    severity: 'warning',
    role: 'cause',
    replacesStates: ['signalled', 'died'],
  },
  oom: { state: 'oom', happening: 'end', words: 'outOfMemory', severity: 'error', role: 'cause' },
  pause: { state: 'paused', happening: 'pause', words: 'paused', severity: 'warning', role: 'cause' },
  unpause: { state: 'unpaused', happening: 'unpause', words: 'unpaused', severity: 'good', role: 'recovery' },
  destroy: { state: 'destroyed', happening: 'removal', words: 'containerRemoved', severity: 'info' },
  'network disconnect': {
    state: 'cut',
    happening: 'cut',
    words: 'disconnected',
    severity: 'warning',
    role: 'cause',
  },
  'network connect': {
    state: 'connected',
    happening: 'connection',
    words: 'reconnected',
    severity: 'good',
    role: 'recovery',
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
  if (action === 'network disconnect' && (isEndedState(previousState) || previousState === 'signalled'))
    return undefined;
  if (action === 'network connect' && previousState !== 'cut') return undefined;
  const meaning = MEANINGS_BY_ACTION[action];
  if (!meaning) return undefined;
  const { role, words, ...rest } =
    action === 'die' ? { ...meaning, ...exitMeaningAfter(previousState, exitCode) } : meaning;
  const what =
    action === 'die' ? storedEventText(words, node.name, exitCode) : storedEventText(words, node.name);
  const part: FailoverPart | undefined =
    role && node.shard !== undefined ? { role, shard: node.shard, node: node.id } : undefined;
  const baseEvent = {
    at,
    kind: 'engine',
    what,
    nodes: [node.id],
    about: containerSubjectOf(node.id),
  } as const;
  return { ...baseEvent, ...rest, ...(part && { part }) };
}

function exitMeaningAfter(previousState: string | undefined, exitCode: number): Partial<EngineActionMeaning> {
  if (previousState === 'signalled')
    return { words: exitCode === 137 ? 'killed' : 'terminated', severity: 'warning' };
  return previousState === 'oom' ? { words: 'killedByKernel' } : {};
}

/** Whether the last known state of a container is that it ended. */
export const isEndedState = (state: string | undefined): boolean =>
  state !== undefined && ['died', 'stopped', 'oom', 'destroyed'].includes(state);
