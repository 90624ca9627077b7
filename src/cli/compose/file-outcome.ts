import { projectEngineOf, writeAfterBackups } from '../../compose/projects/keep-data';
import { nextStartToJson } from '../../compose/projects/next-start-json';
import { assertFilesUnchanged, writePatch } from '../../compose/projects/write-patch';
import { Cancelled, Failure, formatFailure } from '../../core/model/failure';
import type { ComposePatch, NextStart } from '../../core/model/observed/next-start';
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
  readonly nextStart: NextStart | undefined;
  /** The patch, if it has been applied. */
  readonly writtenPatch?: ComposePatch;
  /** Why the patch could not be applied. */
  readonly failure?: Failure;
  /** False if the files were to be changed, and a problem is left in them. */
  readonly isDone: boolean;
}

/** Applies the patch for a Compose project if asked to, after a backup of the data that it could cost. */
export async function applyRepairToFiles(
  { app, command, operation }: CliInvocation,
  nextStart: NextStart | undefined,
  shouldWrite: boolean,
): Promise<RepairFileOutcome> {
  if (!nextStart) return { data: {}, shouldWrite, nextStart, isDone: true };
  const { patch } = nextStart;
  const unchanged = {
    data: { nextStart: nextStartToJson(nextStart, translateForCli), written: [] },
    shouldWrite,
    nextStart,
  };
  if (!shouldWrite) return { ...unchanged, isDone: true };
  if (!patch) return { ...unchanged, isDone: nextStart.isRead && nextStart.problems.length === 0 };
  let backups: Text[];
  try {
    backups = await writeAfterBackups(
      projectEngineOf(app),
      patch.atStake ?? [],
      operation,
      () => writePatch(patch),
      {
        stopsServers: command.opts<StopServersOptions>().stopServers,
        check: () => assertFilesUnchanged(patch),
      },
    );
  } catch (error) {
    // What was done to the servers must still be reported.
    const failure = error instanceof Cancelled ? new Failure(text('No file was changed.')) : error;
    if (!(failure instanceof Failure)) throw failure;
    const data = { ...unchanged.data, writeFailure: formatFailure(failure, translateForCli) };
    return { ...unchanged, data, failure, isDone: false };
  }
  const data = {
    nextStart: nextStartToJson({ ...nextStart, ...patch.result }, translateForCli),
    written: patch.files.map(({ path }) => path),
    ...(backups.length > 0 && { backups: backups.map((one) => render(one, translateForCli)) }),
  };
  return {
    data,
    shouldWrite,
    nextStart,
    writtenPatch: { ...patch, backups },
    isDone: patch.result.problems.length === 0,
  };
}

/** Whether no problem is left, in the files too if they were to be changed. Decides the exit code and the first sign. */
export const hasSucceeded = (
  { resolved, needsEdits }: RepairOutcome,
  { isDone, shouldWrite }: RepairFileOutcome,
): boolean => resolved && isDone && !(shouldWrite && needsEdits);
