import { ignoreFailure } from '../../model/failure';
import type { Engine } from '../engine';
import { readRegularFile, statContainerFile } from './files';

/** Times of change may be rounded to seconds, so a file that is younger than this could change again unnoticed. */
const MTIME_TOLERANCE_MS = 2000;

const MAX_CACHED_FILES = 256;

const cache = new Map<string, { readonly version: string; readonly text: string }>();

/**
 * The text of a regular file in a container. It is transferred again only if its size or time has changed: Docker starts a
 * process for each transfer, which costs several times more than asking for those.
 * @throws Failure
 */
export async function readContainerFileCached(
  engine: Engine,
  containerId: string,
  path: string,
): Promise<string | undefined> {
  const cacheableIfChangedBefore = Date.now() - MTIME_TOLERANCE_MS;
  // If this fails, the read below either finds another way to the file, or reports the failure.
  const stat = await statContainerFile(engine, containerId, path).catch(ignoreFailure);
  const key = `${containerId}:${path}`;
  const version = `${stat?.bytes} ${stat?.modifiedAt}`;
  const cached = cache.get(key);
  if (cached?.version === version) return cached.text;
  cache.delete(key);
  const text = (await readRegularFile(engine, containerId, path))?.content.toString('utf8');
  // The server writes by the engine's clock, and we write by ours.
  const changedAt = stat ? Math.max(stat.modifiedAt, engine.toLocalTime(stat.modifiedAt)) : Number.NaN;
  if (text !== undefined && changedAt < cacheableIfChangedBefore) {
    if (cache.size >= MAX_CACHED_FILES) cache.clear();
    cache.set(key, { version, text });
  }
  return text;
}
