import { needsBackup } from '../../compose/projects/keep-data';
import { nextStartMarkdown } from '../../compose/projects/plain-next-start';
import type { Application } from '../../core/application';
import { MASK } from '../../core/model/mask';
import type { NextStart } from '../../core/model/observed/next-start';
import { shellWord } from '../../core/model/quoting';
import type { ToolCall } from '../core/tool';

const commandOf = (args: readonly string[]): string => `redis-topology-lab ${args.map(shellWord).join(' ')}`;

/** An assistant would otherwise apply the patch itself, without a backup. @param args of the command that applies it */
export const withheldPatchNote = (args: readonly string[]): string =>
  `A patch is left out, because the next “up” could then delete data that the project may have on the engine. Do not make its edits yourself. This command backs that data up, and then applies it: ${commandOf(args)}`;

/** An assistant would otherwise write the mask into the files. @param args of the command that applies the patch */
export const maskedPatchNote = (diff: string, args: readonly string[]): string | undefined =>
  diff.includes(MASK)
    ? `This patch cannot be applied as it is, because ${MASK} stands for passwords. To apply it: ${commandOf(args)}`
    : undefined;

/** @throws Cancelled */
export async function nextStartLines(
  app: Application,
  next: NextStart,
  topology: string,
  { operation, translate }: Omit<ToolCall, 'decide'>,
): Promise<string[]> {
  const args = ['repair', topology, '--write'];
  if (await needsBackup(app, next.patch?.atStake ?? [], operation))
    return [...nextStartMarkdown({ ...next, patch: undefined }, translate), withheldPatchNote(args), ''];
  const note = next.patch && maskedPatchNote(next.patch.diff, args);
  return [...nextStartMarkdown(next, translate), ...(note ? [note, ''] : [])];
}
