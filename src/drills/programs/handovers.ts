import type { ProgramEvidence, ProgramWorkloadState, WorkloadEvidence } from './evidence';

/** Marks work as having come back and since finished, which the report lists as not judged. */
const FINISHED_WORKLOAD_FIELDS = {
  servedSinceRecovery: 'regularly',
  unservedMs: Number.POSITIVE_INFINITY,
  hasFailedSinceServed: false,
} as const;

const keysInLabel = (label: string): string => label.replace(/^\S+ /, '');

/**
 * Peers that elect a leader may swap roles in a failover. Work that another program has taken up is not missing, as long as
 * the client that carried it works too.
 */
export const excuseWorkloadsTakenOver = (programs: readonly ProgramEvidence[]): ProgramEvidence[] =>
  programs.map((program) => {
    const workloadsTakenOver = new Set(
      programs.flatMap((otherProgram) => (otherProgram === program ? [] : otherProgram.newCommandLabels)),
    );
    // Say B kept trying `SET leader … NX`, and now renews that key in place of A.
    // Its SET is not missing work, even if no other program sends it now.
    const hasTakenOver = programs.some(
      (otherProgram) =>
        otherProgram !== program &&
        otherProgram.workloadEvidence.some(
          ({ label = '', baseline, servedSinceRecovery: servedAgain }) =>
            baseline && servedAgain !== 'regularly' && program.newCommandLabels.includes(label),
        ),
    );
    const newKeys = hasTakenOver ? program.newCommandLabels.map(keysInLabel) : [];
    const isHandedOver = ({ label = '', baseline, error, hasClientMoved }: WorkloadEvidence): boolean =>
      (workloadsTakenOver.has(label) || newKeys.includes(keysInLabel(label))) &&
      baseline !== undefined &&
      !error &&
      (hasClientMoved || program.newCommandLabels.length > 0);
    if (!program.workloadEvidence.some((one) => isHandedOver(one) && one.servedSinceRecovery !== 'regularly'))
      return program;
    const excuseWorkloads = ({ workloadEvidence }: ProgramWorkloadState): WorkloadEvidence[] =>
      workloadEvidence.map((item) => {
        if (isHandedOver(item)) return { ...item, ...FINISHED_WORKLOAD_FIELDS };
        // The program no longer gets the lock.
        return item.degradation === 'empty' ? { ...item, degradation: undefined } : item;
      });
    const { stateAtFaultEnd } = program;
    return {
      ...program,
      workloadEvidence: excuseWorkloads(program),
      stateAtFaultEnd: stateAtFaultEnd && {
        ...stateAtFaultEnd,
        workloadEvidence: excuseWorkloads(stateAtFaultEnd),
      },
    };
  });
