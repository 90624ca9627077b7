import type { NodeSnapshot } from '../model/snapshot';
import type { Text } from '../model/text';
import { eventWords } from '../stored/event-texts';
import type { Severity } from './entry';
import type { EngineAction, FailoverPart, TimelineEvent } from './timeline-event';

/** A container event from the engine. */
interface EngineHappening {
  /** The engine's name for it: `start`, `die`, `pause`, `network disconnect` … */
  readonly action: string;
  readonly exitCode?: number;
  /** ms since 1970. */
  readonly at: number;
}

/** The subject (`about`) of events about a node's container. */
export const aboutContainer = (nodeId: string) => `container ${nodeId}`;

interface EventDescription {
  readonly state: string;
  readonly happening: EngineAction;
  readonly what: Text;
  readonly severity: Severity;
  readonly role?: 'cause' | 'recovery';
  readonly insteadOf?: readonly string[];
}

/**
 * Turns an engine event into a timeline event; undefined if another event covers it better.
 * @param before the state in the last event about the same container
 */
export function engineTimelineEvent(
  event: EngineHappening,
  node: Pick<NodeSnapshot, 'id' | 'name' | 'shard'>,
  before: string | undefined,
): TimelineEvent | undefined {
  const said = inWords(event, node.name, before);
  if (!said) return undefined;
  const { role, ...rest } = said;
  const part: FailoverPart | undefined =
    role && node.shard !== undefined ? { role, shard: node.shard, node: node.id } : undefined;
  const note = { at: event.at, kind: 'engine', nodes: [node.id], about: aboutContainer(node.id) } as const;
  return { ...note, ...rest, ...(part && { part }) };
}

function inWords(
  { action, exitCode = 0 }: EngineHappening,
  name: string,
  before: string | undefined,
): EventDescription | undefined {
  switch (action) {
    case 'create':
      return {
        state: 'created',
        happening: 'making',
        what: eventWords('containerCreated', name),
        severity: 'info',
      };
    case 'start':
      return {
        state: 'started',
        happening: 'start',
        what: eventWords('started', name),
        severity: 'good',
        role: 'recovery',
      };
    case 'kill':
      // This can be any signal. If it ended the server, `die` and `stop` follow.
      return {
        state: 'signalled',
        happening: 'end',
        what: eventWords('signaled', name),
        severity: 'info',
      };
    case 'die':
      return {
        state: 'died',
        happening: 'end',
        what: died(name, exitCode, before),
        severity: before === 'signalled' ? 'warning' : 'error',
        role: 'cause',
        insteadOf: ['signalled', 'oom'],
      };
    case 'stop':
      return {
        state: 'stopped',
        happening: 'end',
        what: eventWords('stopped', name),
        severity: 'warning',
        role: 'cause',
        insteadOf: ['signalled', 'died'],
      };
    case 'oom':
      return {
        state: 'oom',
        happening: 'end',
        what: eventWords('outOfMemory', name),
        severity: 'error',
        role: 'cause',
      };
    case 'pause':
      return {
        state: 'paused',
        happening: 'pause',
        what: eventWords('paused', name),
        severity: 'warning',
        role: 'cause',
      };
    case 'unpause':
      return {
        state: 'unpaused',
        happening: 'unpause',
        what: eventWords('unpaused', name),
        severity: 'good',
        role: 'recovery',
      };
    case 'destroy':
      return {
        state: 'destroyed',
        happening: 'removal',
        what: eventWords('containerRemoved', name),
        severity: 'info',
      };
    case 'network disconnect':
      // Containers are also disconnected whenever they stop.
      return isOver(before) || before === 'signalled'
        ? undefined
        : {
            state: 'cut',
            happening: 'cut',
            what: eventWords('disconnected', name),
            severity: 'warning',
            role: 'cause',
          };
    case 'network connect':
      // Containers are also connected whenever they start.
      return before === 'cut'
        ? {
            state: 'connected',
            happening: 'connection',
            what: eventWords('reconnected', name),
            severity: 'good',
            role: 'recovery',
          }
        : undefined;
    default:
      return undefined;
  }
}

function died(name: string, exitCode: number, before: string | undefined): Text {
  if (before === 'oom') return eventWords('killedByKernel', name, exitCode);
  if (before === 'signalled')
    return exitCode === 137 ? eventWords('killed', name, exitCode) : eventWords('terminated', name, exitCode);
  return eventWords('exited', name, exitCode);
}

/** Whether the last known state of a container is that it ended. */
export const isOver = (state: string | undefined): boolean =>
  state !== undefined && ['died', 'stopped', 'oom', 'destroyed'].includes(state);
