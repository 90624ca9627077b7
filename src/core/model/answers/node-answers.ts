import type { Answer, ContainerFacts, NodeSnapshot } from '../snapshot';
import { text } from '../text';

/** Whether a node's server is asked at all. One that nobody else can reach is not, although it would answer us. */
export const isAsked = (container: ContainerFacts | undefined): boolean =>
  container?.state === 'running' && container.cutOffFrom === undefined && !container.machineIsAway;

/** The answer of a node that is not asked; undefined if it is. @param now ms since 1970 */
export function unaskedAnswer(
  container: ContainerFacts,
  before: Answer | undefined,
  now: number,
): Answer | undefined {
  if (isAsked(container)) return undefined;
  if (container.state !== 'running')
    return before?.kind === 'notRunning' ? before : { kind: 'notRunning', since: now };
  if (container.machineIsAway) return silentMachine(container.machine ?? '', before, now);
  const isKnown = before?.kind === 'unreachable' && before.reason === 'cutOff';
  const cause = `disconnected from network ${container.cutOffFrom}`;
  return isKnown ? before : { kind: 'unreachable', since: now, reason: 'cutOff', cause };
}

function silentMachine(machine: string, before: Answer | undefined, now: number): Answer {
  const cause = `${machine} is not responding`;
  if (before?.kind === 'unreachable' && before.cause === cause) return before;
  const failure = {
    what: text('{0} is not responding', machine),
    why: undefined,
    next: undefined,
  };
  return { kind: 'unreachable', since: now, reason: 'timeout', cause, failure };
}

/** A sentinel's answer, limited to the masters of this topology. It may monitor others as well. */
export function ownViews(answer: Answer, monitors: readonly string[] | undefined): Answer {
  if (answer.kind !== 'sentinel' || !monitors) return answer;
  return { ...answer, views: answer.views.filter((view) => monitors.includes(view.masterName)) };
}

/** Whether a server is loading its data. A replica that replies MASTERDOWN has the same reason, but may do so for ever. */
export const isLoadingData = ({ answer }: NodeSnapshot): boolean =>
  answer.kind === 'unreachable' && answer.reason === 'loading' && !answer.cause.includes('MASTERDOWN');
