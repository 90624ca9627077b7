import type { ProgramEvidence, ProgramWorkState, WorkEvidence } from './evidence';

/** Marks work as having come back and since finished, which the report lists as not judged. */
const FINISHED_WORK_FIELDS = {
  servedAgain: 'regularly',
  quietMs: Number.POSITIVE_INFINITY,
  hasFailedSinceServed: false,
} as const;

const keysInLabel = (label: string): string => label.replace(/^\S+ /, '');

/**
 * Peers that elect a leader may swap roles in a failover. Work that another program has taken up is not missing, as long as
 * the client that carried it works too.
 */
export const excuseWorkTakenOverByPeers = (programs: readonly ProgramEvidence[]): ProgramEvidence[] =>
  programs.map((program) => {
    const workTakenOverByOthers = new Set(
      programs.flatMap((otherProgram) => (otherProgram === program ? [] : otherProgram.newWork)),
    );
    // Say B kept trying `SET leader … NX`, and now renews that key in place of A.
    // Its SET is not missing work, even if no other program sends it now.
    const hasTakenOver = programs.some(
      (otherProgram) =>
        otherProgram !== program &&
        otherProgram.work.some(
          ({ label = '', baseline, servedAgain }) =>
            baseline && servedAgain !== 'regularly' && program.newWork.includes(label),
        ),
    );
    const newKeys = hasTakenOver ? program.newWork.map(keysInLabel) : [];
    const isHandedOver = ({ label = '', baseline, error, hasClientMoved }: WorkEvidence): boolean =>
      (workTakenOverByOthers.has(label) || newKeys.includes(keysInLabel(label))) &&
      baseline !== undefined &&
      !error &&
      (hasClientMoved || program.newWork.length > 0);
    if (!program.work.some((one) => isHandedOver(one) && one.servedAgain !== 'regularly')) return program;
    const excuseWork = ({ work }: ProgramWorkState): WorkEvidence[] =>
      work.map((item) => {
        if (isHandedOver(item)) return { ...item, ...FINISHED_WORK_FIELDS };
        // The program no longer gets the lock.
        return item.change === 'empty' ? { ...item, change: undefined } : item;
      });
    const { stateAtFaultEnd } = program;
    return {
      ...program,
      work: excuseWork(program),
      stateAtFaultEnd: stateAtFaultEnd && { ...stateAtFaultEnd, work: excuseWork(stateAtFaultEnd) },
    };
  });
