import { nextStartMarkdown } from '../../compose/projects/next-start-json';
import { patchNeedsBackup } from '../../compose/projects/write-after-backups';
import type { Application } from '../../core/application';
import { SECRET_MASK } from '../../core/model/mask';
import type { NextStartPrediction } from '../../core/model/observed/next-start';
import { quoteShellArg } from '../../core/model/quoting';
import type { ToolCallContext } from '../core/tool';

const cliCommandLine = (args: readonly string[]): string =>
  `redis-topology-lab ${args.map(quoteShellArg).join(' ')}`;

/** An assistant would otherwise apply the patch itself, without a backup. @param args of the command that applies it */
export const withheldPatchNote = (args: readonly string[]): string =>
  `A patch is left out, because the next “up” could then delete data that the project may have on the engine. Do not make its edits yourself. This command backs that data up, and then applies it: ${cliCommandLine(args)}`;

/** An assistant would otherwise write the mask into the files. @param args of the command that applies the patch */
export const maskedPatchNote = (diff: string, args: readonly string[]): string | undefined =>
  diff.includes(SECRET_MASK)
    ? `This patch cannot be applied as it is, because ${SECRET_MASK} stands for passwords. To apply it: ${cliCommandLine(args)}`
    : undefined;

/** @throws Cancelled */
export async function describeNextStartForAssistant(
  app: Application,
  nextStart: NextStartPrediction,
  topologyName: string,
  { operation, translate }: Omit<ToolCallContext, 'resolveKeyConflict'>,
): Promise<string[]> {
  const args = ['repair', topologyName, '--write'];
  if (await patchNeedsBackup(app, nextStart.patch?.serversToBackUp ?? [], operation))
    return [...nextStartMarkdown({ ...nextStart, patch: undefined }, translate), withheldPatchNote(args), ''];
  const note = nextStart.patch && maskedPatchNote(nextStart.patch.diff, args);
  return [...nextStartMarkdown(nextStart, translate), ...(note ? [note, ''] : [])];
}
