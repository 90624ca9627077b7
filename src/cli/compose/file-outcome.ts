import { nextStartToJson } from '../../compose/projects/next-start-json';
import { projectEngineAccessOf, writeAfterBackups } from '../../compose/projects/write-after-backups';
import { assertPatchInputsUnchanged, writeComposePatch } from '../../compose/projects/write-patch';
import { Cancelled, Failure, formatFailure } from '../../core/model/failure';
import type { ComposePatch, NextStartPrediction } from '../../core/model/observed/next-start';
import { render, type Text, text } from '../../core/model/text';
import type { RepairOutcome } from '../../diagnosis/repair/repair';
import { translateForCli } from '../core/advice';
import type { CliInvocation } from '../core/invocation';
import type { StopServersOptions } from './stop-option';

/** The part of a repair's result that is about the user's files. */
export interface RepairFileOutcome {
  readonly data: object;
  /** Whether the files were to be changed. */
  readonly shouldWrite: boolean;
  /** The next start, from the files as they were. Undefined unless Compose has started the topology. */
  readonly nextStart: NextStartPrediction | undefined;
  /** The patch, if it has been applied. */
  readonly writtenPatch?: ComposePatch;
  /** Why the patch could not be applied. */
  readonly writeFailure?: Failure;
  /** False if the files were to be changed, and a problem is left in them. */
  readonly areFilesFixed: boolean;
}

/** Applies the patch for a Compose project if asked to, after a backup of the data that it could cost. */
export async function applyRepairToComposeFiles(
  { app, command, operation }: CliInvocation,
  nextStart: NextStartPrediction | undefined,
  shouldWrite: boolean,
): Promise<RepairFileOutcome> {
  if (!nextStart) return { data: {}, shouldWrite, nextStart, areFilesFixed: true };
  const { patch } = nextStart;
  const outcomeWithoutWrite = {
    data: { nextStart: nextStartToJson(nextStart, translateForCli), written: [] },
    shouldWrite,
    nextStart,
  };
  if (!shouldWrite) return { ...outcomeWithoutWrite, areFilesFixed: true };
  if (!patch)
    return {
      ...outcomeWithoutWrite,
      areFilesFixed: nextStart.wereFilesRead && nextStart.problems.length === 0,
    };
  let backupMessages: Text[];
  try {
    backupMessages = await writeAfterBackups(
      projectEngineAccessOf(app),
      patch.serversToBackUp ?? [],
      operation,
      () => writeComposePatch(patch),
      {
        stopsServers: command.opts<StopServersOptions>().stopServers,
        checkBeforeStopping: () => assertPatchInputsUnchanged(patch),
      },
    );
  } catch (error) {
    // What was done to the servers must still be reported.
    const failure = error instanceof Cancelled ? new Failure(text('No file was changed.')) : error;
    if (!(failure instanceof Failure)) throw failure;
    const data = { ...outcomeWithoutWrite.data, writeFailure: formatFailure(failure, translateForCli) };
    return { ...outcomeWithoutWrite, data, writeFailure: failure, areFilesFixed: false };
  }
  const data = {
    nextStart: nextStartToJson({ ...nextStart, ...patch.nextStartAfterPatch }, translateForCli),
    written: patch.patchedFiles.map(({ path }) => path),
    ...(backupMessages.length > 0 && { backups: backupMessages.map((one) => render(one, translateForCli)) }),
  };
  return {
    data,
    shouldWrite,
    nextStart,
    writtenPatch: { ...patch, backupRemarks: backupMessages },
    areFilesFixed: patch.nextStartAfterPatch.problems.length === 0,
  };
}

/** Whether no problem is left, in the files too if they were to be changed. Decides the exit code and the first sign. */
export const hasRepairSucceeded = (
  { isResolved: resolved, needsManualEdits: needsEdits }: RepairOutcome,
  { areFilesFixed, shouldWrite }: RepairFileOutcome,
): boolean => resolved && areFilesFixed && !(shouldWrite && needsEdits);
