import { type Dirent, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';

/** Folders of other people's code, and of tools. */
const SKIPPED_FOLDERS =
  /^(?:node_modules|vendor|bower_components|venv|__pycache__|\.(?!(?:devcontainer|docker|github|gitlab|ci|circleci|buildkite)$).*)$/;

/**
 * The files in a folder and below it, the nearest first. Links to folders are not followed.
 * @returns also whether the limit on entries has ended the search
 */
export function listFilesBelow(
  root: string,
  log: Log,
  limits: { readonly depth: number; readonly entries: number },
): { readonly files: string[]; readonly isTruncated: boolean } {
  const files: string[] = [];
  const queue = [{ folder: root, depth: 0 }];
  let entryCount = 0;
  for (const { folder, depth } of queue) {
    if (entryCount > limits.entries) return { files, isTruncated: true };
    for (const entry of entriesOf(folder, log)) {
      entryCount++;
      const path = join(folder, entry.name);
      if (!entry.isDirectory()) files.push(path);
      else if (depth < limits.depth && !SKIPPED_FOLDERS.test(entry.name))
        queue.push({ folder: path, depth: depth + 1 });
    }
  }
  return { files, isTruncated: false };
}

/** The data folders of containers often belong to another user. */
function entriesOf(folder: string, log: Log): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch (error) {
    log.debug(`${folder}: ${errorMessage(error)}`);
    return [];
  }
}
