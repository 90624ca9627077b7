import type { ProgramEvidence, ProgramState, WorkEvidence } from './evidence';

/** Marks work as having come back and since finished, which the report lists as not judged. */
const FINISHED = { servedAgain: 'regularly', quietMs: Number.POSITIVE_INFINITY, isInTrouble: false } as const;

const keysOf = (label: string): string => label.replace(/^\S+ /, '');

/**
 * Peers that elect a leader may swap roles in a failover. Work that another program has taken up is not missing, as long as
 * the client that carried it works too.
 */
export const withHandovers = (programs: readonly ProgramEvidence[]): ProgramEvidence[] =>
  programs.map((program) => {
    const taken = new Set(programs.flatMap((other) => (other === program ? [] : other.newWork)));
    // Say B kept trying `SET leader … NX`, and now renews that key in place of A.
    // Its SET is not missing work, even if no other program sends it now.
    const hasTakenOver = programs.some(
      (other) =>
        other !== program &&
        other.work.some(
          ({ label = '', baseline, servedAgain }) =>
            baseline && servedAgain !== 'regularly' && program.newWork.includes(label),
        ),
    );
    const newKeys = hasTakenOver ? program.newWork.map(keysOf) : [];
    const isHandedOver = ({ label = '', baseline, error, hasClientMoved }: WorkEvidence): boolean =>
      (taken.has(label) || newKeys.includes(keysOf(label))) &&
      baseline !== undefined &&
      !error &&
      (hasClientMoved || program.newWork.length > 0);
    if (!program.work.some((one) => isHandedOver(one) && one.servedAgain !== 'regularly')) return program;
    const excused = ({ work }: ProgramState): WorkEvidence[] =>
      work.map((one) => {
        if (isHandedOver(one)) return { ...one, ...FINISHED };
        // It no longer gets the lock.
        return one.change === 'empty' ? { ...one, change: undefined } : one;
      });
    const { atRelease } = program;
    return {
      ...program,
      work: excused(program),
      atRelease: atRelease && { ...atRelease, work: excused(atRelease) },
    };
  });
