import type { ProgramImpact } from '../../core/model/observed/program-impact';
import { KNOWN_WAITING } from '../../core/model/parse/command-flags';
import { NOTICED_MS } from './program-impact';

/** Consumers and subscribers wait whether or not there are requests. */
const needsNoRequest = (work: string): boolean =>
  /^[PS]?SUBSCRIBE\b/.test(work) || KNOWN_WAITING.has(work.replace(/ .*/, '').toLowerCase());

/**
 * A server that turns our requests away has no reason to do their work, so its absence proves nothing. Errors, hangs and
 * lost writes still count.
 * @param outageMs for how long the requests were not answered
 */
export function withRateLimit(program: ProgramImpact, outageMs: number): ProgramImpact {
  const { ending, missingWork = [], hasExited, hung, stuckLocks } = program;
  const hasOtherCause = ending === 'refused' || ending === 'silent' || hasExited || hung || stuckLocks;
  if (hasOtherCause || missingWork.length === 0 || missingWork.some(needsNoRequest)) return program;
  const silentMs = outageMs >= NOTICED_MS ? outageMs : 0;
  return {
    ...program,
    ...(program.outcome === 'gone' && { outcome: silentMs > 0 ? 'back' : 'unaffected', silentMs, fromMs: 0 }),
    ending: undefined,
    missingWork: undefined,
    stoppedWork: undefined,
    changedWork: undefined,
    limitedWork: missingWork,
  };
}
