import type { EngineEvent } from '../docker/events';
import type { NodeSnapshot } from '../model/snapshot';
import { type EventId, eventWords } from '../stored/event-texts';
import type { EngineAction, FailoverPart, TimelineEvent } from './timeline-event';

/** The subject (`about`) of events about a node's container. */
export const aboutContainer = (nodeId: string) => `container ${nodeId}`;

interface Meaning extends Pick<TimelineEvent, 'state' | 'severity' | 'insteadOf'> {
  readonly happening: EngineAction;
  readonly words: EventId;
  readonly role?: 'cause' | 'recovery';
}

/** By the engine's name for an action. */
const MEANINGS: Readonly<Record<string, Meaning>> = {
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
    insteadOf: ['signalled', 'oom'],
  },
  stop: {
    state: 'stopped',
    happening: 'end',
    words: 'stopped',
    severity: 'warning',
    role: 'cause',
    insteadOf: ['signalled', 'died'],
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
 * Turns an engine event into a timeline event; undefined if another event covers it better.
 * @param before the state in the last event about the same container
 */
export function engineTimelineEvent(
  { action, exitCode = 0, at }: Pick<EngineEvent, 'action' | 'exitCode' | 'at'>,
  node: Pick<NodeSnapshot, 'id' | 'name' | 'shard'>,
  before: string | undefined,
): TimelineEvent | undefined {
  // Containers are also disconnected whenever they stop, and connected whenever they start.
  if (action === 'network disconnect' && (isOver(before) || before === 'signalled')) return undefined;
  if (action === 'network connect' && before !== 'cut') return undefined;
  const meaning = MEANINGS[action];
  if (!meaning) return undefined;
  const { role, words, ...rest } =
    action === 'die' ? { ...meaning, ...deathAfter(before, exitCode) } : meaning;
  const what = action === 'die' ? eventWords(words, node.name, exitCode) : eventWords(words, node.name);
  const part: FailoverPart | undefined =
    role && node.shard !== undefined ? { role, shard: node.shard, node: node.id } : undefined;
  const note = { at, kind: 'engine', what, nodes: [node.id], about: aboutContainer(node.id) } as const;
  return { ...note, ...rest, ...(part && { part }) };
}

function deathAfter(before: string | undefined, exitCode: number): Partial<Meaning> {
  if (before === 'signalled')
    return { words: exitCode === 137 ? 'killed' : 'terminated', severity: 'warning' };
  return before === 'oom' ? { words: 'killedByKernel' } : {};
}

/** Whether the last known state of a container is that it ended. */
export const isOver = (state: string | undefined): boolean =>
  state !== undefined && ['died', 'stopped', 'oom', 'destroyed'].includes(state);
