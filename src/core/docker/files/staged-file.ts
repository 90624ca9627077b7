import { randomUUID } from 'node:crypto';
import { causeOptionsOf, Failure } from '../../model/failure';
import type { Engine } from '../engine';
import { openExecStream } from '../exec/exec';
import { fileWriteFailedText } from './files';

/**
 * Takes one step for each line of input, and cleans up when the input ends, as it does when our process dies. The file
 * is kept open, so that no other gets its inode number. $0: its name; $1: its destination; $2: whether it stays there;
 * $3: a unique suffix.
 */
const STAGING_SCRIPT = `
trap '' PIPE
next() { echo ok && read -r word && [ "$word" = next ]; }
rm -rf "$1".staged.*
folder="$1.staged.$3"
if mkdir "$folder" && next && head -c 1 "$folder/$0" >/dev/null; then
  exec 3<"$folder/$0"
  inode=$(stat -c %i "$folder/$0")
  next && mv -f "$folder/$0" "$1" && rmdir "$folder" && next
  [ "$2" = false ] && [ "$(stat -c %i "$1" 2>/dev/null)" = "$inode" ] && rm -f "$1"
fi
rm -rf "$folder"`;

/** How long the container's shell may take for a step. */
const STEP_TIMEOUT_MS = 120_000;

/** A file that waits in a container, beside its destination. */
export interface StagedFile {
  /** Moves it to its destination in one step. @throws Failure */
  moveToDestination(): Promise<void>;
  /** Deletes the file, unless it was installed to stay. */
  release(): void;
}

/** Copies a file into a running container. It is released if this process dies. @throws Failure, Cancelled */
export async function stageFileInContainer(
  engine: Engine,
  source: { readonly name: string; copyTo(folder: string): Promise<void> },
  destination: { readonly container: string; readonly path: string; readonly keepAfterRelease: boolean },
  signal: AbortSignal,
): Promise<StagedFile> {
  const suffix = randomUUID();
  const command = [
    'sh',
    '-c',
    STAGING_SCRIPT,
    source.name,
    destination.path,
    String(destination.keepAfterRelease),
    suffix,
  ];
  const shell = await openExecStream(engine, destination.container, command, { signal });
  // An error is reported by the next step.
  const replies = shell.on('error', () => {})[Symbol.asyncIterator]();
  const runStep = async (input?: string): Promise<void> => {
    const timer = setTimeout(() => shell.destroy(new Error('its shell does not respond')), STEP_TIMEOUT_MS);
    try {
      if (input) shell.write(input);
      if ((await replies.next()).done) throw new Error(shell.stderr.trim() || 'its shell has ended');
    } catch (error) {
      throw new Failure(fileWriteFailedText(destination.path, destination.container), causeOptionsOf(error));
    } finally {
      clearTimeout(timer);
    }
  };
  // Not every connection to an engine can signal the end of the input.
  const release = (): void => void shell.write('end\n', () => shell.destroy());
  try {
    await runStep();
    await source.copyTo(`${destination.path}.staged.${suffix}`);
    await runStep('next\n');
    return { moveToDestination: () => runStep('next\n'), release };
  } catch (error) {
    release();
    throw error;
  }
}
