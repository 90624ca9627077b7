import type { OperationContext } from '../core/model/operation-context';
import { LossNotAcceptedFailure } from '../core/model/refuse-loss';
import type { Text } from '../core/model/text';

/** The text that a user reads before agreeing to a change. */
export interface Confirmation {
  readonly title: Text;
  /** The consequences, one sentence each. */
  readonly remarks: readonly Text[];
  /** The steps that will be done, line by line. */
  readonly stepLines: readonly Text[];
  /**
   * The text that a dialog shows until the user asks for details: a sentence or two, and every loss. By default, the
   * remarks.
   */
  readonly disruptionSummary?: readonly Text[];
}

/** Leaves out the remarks that have the template of a routine one. Whatever a plan adds later thus stays visible. */
export const withoutRoutineRemarks = (remarks: readonly Text[], ...routine: readonly Text[]): Text[] =>
  remarks.filter(({ key }) => !routine.some((one) => one.key === key));

/**
 * A use case that has been planned, but has not changed anything. A dry run prints it, the editor and the tools have it
 * confirmed, and the API and the library run it at once.
 */
export interface Proposal<Result> extends Confirmation {
  /**
   * The checks of the servers with which `run` begins. They change nothing, but take too long for every plan.
   * @throws LossNotAcceptedFailure, Failure, Cancelled
   */
  runPreflightChecks?(operation: OperationContext): Promise<unknown>;
  /** @param reportProgress gets updates that are too frequent for a log. @throws Failure, Cancelled */
  run(operation: OperationContext, reportProgress?: (line: Text) => void): Promise<Result>;
}

/** The loss for which a proposal's checks would refuse it now. @throws Failure if it cannot run at all; Cancelled */
export async function predictLoss(
  proposal: Proposal<unknown>,
  operation: OperationContext,
): Promise<Text | undefined> {
  try {
    await proposal.runPreflightChecks?.({ ...operation, acceptLoss: false });
    return undefined;
  } catch (error) {
    if (error instanceof LossNotAcceptedFailure) return error.what;
    throw error;
  }
}
