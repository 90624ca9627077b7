import { engineOf, writeAfterBackups } from '../../compose/projects/keep-data';
import { plainNextStart } from '../../compose/projects/plain-next-start';
import { assertUnchanged, writePatch } from '../../compose/projects/write-patch';
import { Cancelled, Failure, failureSentence } from '../../core/model/failure';
import type { NextStart, Patch } from '../../core/model/observed/next-start';
import { render, type Text, text } from '../../core/model/text';
import type { RepairResult } from '../../diagnosis/repair/repair';
import { inCommands } from '../core/advice';
import type { Invocation } from '../core/invocation';
import type { StopOptions } from './stop-option';

/** The part of a repair's result that is about the user's files. */
export interface FileOutcome {
  readonly data: object;
  /** Whether they were to be changed. */
  readonly writes: boolean;
  /** From the files as they were. Undefined unless Compose has started the topology. */
  readonly next: NextStart | undefined;
  /** The patch, if it has been applied. */
  readonly written?: Patch;
  /** Why it could not be. */
  readonly failure?: Failure;
  /** False if they were to be changed, and a problem is left in them. */
  readonly isDone: boolean;
}

/** Applies the patch for a Compose project if asked to, after a backup of the data that it could cost. */
export async function fileOutcome(
  { app, command, operation }: Invocation,
  next: NextStart | undefined,
  writes: boolean,
): Promise<FileOutcome> {
  if (!next) return { data: {}, writes, next, isDone: true };
  const { patch } = next;
  const unchanged = { data: { nextStart: plainNextStart(next, inCommands), written: [] }, writes, next };
  if (!writes) return { ...unchanged, isDone: true };
  if (!patch) return { ...unchanged, isDone: next.isRead && next.problems.length === 0 };
  let backups: Text[];
  try {
    backups = await writeAfterBackups(
      engineOf(app),
      patch.atStake ?? [],
      operation,
      () => writePatch(patch),
      { stopsServers: command.opts<StopOptions>().stopServers, check: () => assertUnchanged(patch) },
    );
  } catch (error) {
    // What was done to the servers must still be reported.
    const failure = error instanceof Cancelled ? new Failure(text('No file was changed.')) : error;
    if (!(failure instanceof Failure)) throw failure;
    const data = { ...unchanged.data, writeFailure: failureSentence(failure, inCommands) };
    return { ...unchanged, data, failure, isDone: false };
  }
  const data = {
    nextStart: plainNextStart({ ...next, ...patch.result }, inCommands),
    written: patch.files.map(({ path }) => path),
    ...(backups.length > 0 && { backups: backups.map((one) => render(one, inCommands)) }),
  };
  return { data, writes, next, written: { ...patch, backups }, isDone: patch.result.problems.length === 0 };
}

/** Whether no problem is left, in the files too if they were to be changed. Decides the exit code and the first sign. */
export const hasSucceeded = (
  { resolved, needsEdits }: RepairResult,
  { isDone, writes }: FileOutcome,
): boolean => resolved && isDone && !(writes && needsEdits);
