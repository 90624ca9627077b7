import { needsBackup } from '../../compose/projects/keep-data';
import { nextStartMarkdown } from '../../compose/projects/next-start-json';
import type { Application } from '../../core/application';
import { MASK } from '../../core/model/mask';
import type { NextStart } from '../../core/model/observed/next-start';
import { quoteShellArg } from '../../core/model/quoting';
import type { ToolCallContext } from '../core/tool';

const cliCommandLine = (args: readonly string[]): string =>
  `redis-topology-lab ${args.map(quoteShellArg).join(' ')}`;

/** An assistant would otherwise apply the patch itself, without a backup. @param args of the command that applies it */
export const withheldPatchNote = (args: readonly string[]): string =>
  `A patch is left out, because the next “up” could then delete data that the project may have on the engine. Do not make its edits yourself. This command backs that data up, and then applies it: ${cliCommandLine(args)}`;

/** An assistant would otherwise write the mask into the files. @param args of the command that applies the patch */
export const maskedPatchNote = (diff: string, args: readonly string[]): string | undefined =>
  diff.includes(MASK)
    ? `This patch cannot be applied as it is, because ${MASK} stands for passwords. To apply it: ${cliCommandLine(args)}`
    : undefined;

/** @throws Cancelled */
export async function nextStartToolLines(
  app: Application,
  nextStart: NextStart,
  topology: string,
  { operation, translate }: Omit<ToolCallContext, 'decide'>,
): Promise<string[]> {
  const args = ['repair', topology, '--write'];
  if (await needsBackup(app, nextStart.patch?.atStake ?? [], operation))
    return [...nextStartMarkdown({ ...nextStart, patch: undefined }, translate), withheldPatchNote(args), ''];
  const note = nextStart.patch && maskedPatchNote(nextStart.patch.diff, args);
  return [...nextStartMarkdown(nextStart, translate), ...(note ? [note, ''] : [])];
}
