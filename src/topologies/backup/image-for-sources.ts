import {
  DEFAULT_IMAGE,
  NEWEST_REDIS,
  OFFICIAL_IMAGES,
  officialImage,
} from '../../core/model/images/official-images';
import { atLeast, versionOf } from '../../core/model/images/server-version';
import { NEWEST_TESTED } from '../../core/model/images/untested-version';
import { snapshotField } from '../../core/model/rdb/snapshot-fields';
import { readText, VERSION_WITHIN_BYTES } from './data-file';
import type { DataSource } from './data-sources';

/** The default image, unless a newer Redis wrote one of the snapshots: a server cannot load a newer format than its own. */
export async function imageForSources(sources: readonly DataSource[]): Promise<string> {
  const snapshots = sources.flatMap(({ parts }) => parts).filter(({ content }) => content === 'snapshot');
  const beginnings = await Promise.all(snapshots.map((file) => readText(file, VERSION_WITHIN_BYTES)));
  const [newest] = beginnings
    .flatMap((beginning) => snapshotField(Buffer.from(beginning, 'latin1'), 'redis-ver') ?? [])
    .flatMap((version) => versionOf({ product: 'redis', version }) ?? [])
    .sort((a, b) => b.major - a.major || b.minor - a.minor);
  const { major, minor } = NEWEST_TESTED.redis;
  if (!newest || !atLeast(newest, major, minor + 1)) return DEFAULT_IMAGE;
  // Release candidates and builds from the sources have versions of which there is no image.
  return OFFICIAL_IMAGES.find((image) => image === officialImage(newest)) ?? NEWEST_REDIS;
}
