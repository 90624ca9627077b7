import type { ContainerFacts, NodeSnapshot, PollResult } from '../snapshot';
import { text } from '../text';

/**
 * Whether we poll a node's server at all. A server that nobody else can reach is not polled, although it would answer
 * us.
 */
export const shouldPoll = (container: ContainerFacts | undefined): boolean =>
  container?.state === 'running' &&
  container.disconnectedFromNetwork === undefined &&
  !container.isMachineUnreachable;

/** The poll result of a node that is not polled; undefined if it is. @param now ms since 1970 */
export function pollResultFromContainer(
  container: ContainerFacts,
  previous: PollResult | undefined,
  now: number,
): PollResult | undefined {
  if (shouldPoll(container)) return undefined;
  if (container.state !== 'running')
    return previous?.kind === 'notRunning' ? previous : { kind: 'notRunning', since: now };
  if (container.isMachineUnreachable)
    return unresponsiveMachinePollResult(container.machine ?? '', previous, now);
  const wasCutOff = previous?.kind === 'unreachable' && previous.reason === 'cutOff';
  const cause = `disconnected from network ${container.disconnectedFromNetwork}`;
  return wasCutOff ? previous : { kind: 'unreachable', since: now, reason: 'cutOff', cause };
}

function unresponsiveMachinePollResult(
  machine: string,
  previous: PollResult | undefined,
  now: number,
): PollResult {
  const cause = `${machine} is not responding`;
  if (previous?.kind === 'unreachable' && previous.cause === cause) return previous;
  const failure = {
    what: text('{0} is not responding', machine),
    why: undefined,
    next: undefined,
  };
  return { kind: 'unreachable', since: now, reason: 'timeout', cause, failure };
}

/** A sentinel's poll result, limited to the masters of this topology. It may monitor others as well. */
export function withViewsOfMasters(
  pollResult: PollResult,
  masterNames: readonly string[] | undefined,
): PollResult {
  if (pollResult.kind !== 'sentinel' || !masterNames) return pollResult;
  return {
    ...pollResult,
    masterViews: pollResult.masterViews.filter((view) => masterNames.includes(view.masterName)),
  };
}

/** Whether a server is loading its data. A replica that replies MASTERDOWN has the same reason, but may do so for ever. */
export const isLoadingData = ({ pollResult }: NodeSnapshot): boolean =>
  pollResult.kind === 'unreachable' &&
  pollResult.reason === 'loading' &&
  !pollResult.cause.includes('MASTERDOWN');
