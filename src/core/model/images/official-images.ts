import { text } from '../text';
import type { ServerVersion } from './server-version';

/** The newest release that the tests run on. Its tag does not move to another, so classmates get the same server. */
export const DEFAULT_IMAGE = 'redis:8.8';

/** The official tags that always refer to the newest release, which reads the data of all others. */
export const NEWEST_REDIS_IMAGE = 'redis:8';

export const NEWEST_VALKEY_IMAGE = 'valkey/valkey:9';

/** The official images, which are offered even if they have not been pulled yet. */
export const OFFICIAL_IMAGES: readonly string[] = [
  DEFAULT_IMAGE,
  NEWEST_REDIS_IMAGE,
  NEWEST_VALKEY_IMAGE,
  'redis:8.12',
  'redis:8.10',
  'redis:8.6',
  'redis:8.4',
  'redis:8.2',
  'redis:8.0',
  'redis:7.4',
  'redis:7.2',
  'redis:7.0',
  'valkey/valkey:9.2',
  'valkey/valkey:9.1',
  'valkey/valkey:9.0',
  'valkey/valkey:8.1',
  'valkey/valkey:8.0',
  'valkey/valkey:7.2',
];

export const officialImage = ({ product, major, minor }: Omit<ServerVersion, 'full'>): string =>
  `${product === 'valkey' ? 'valkey/valkey' : 'redis'}:${major}.${minor}`;

/** Advice for images that cannot be used. */
export const OFFICIAL_IMAGE_ADVICE = text(
  'Choose an image such as {0} or {1}.',
  DEFAULT_IMAGE,
  NEWEST_VALKEY_IMAGE,
);

/** The official Redis and Valkey images among an engine's, also under a mirror's name. Higher versions come first. */
export const serverImagesAmong = (images: readonly string[]): string[] =>
  images
    .filter((image) => /(?:^|\/)(?:redis|valkey):[^/]+$/.test(image))
    .sort((a, b) => b.localeCompare(a, 'en', { numeric: true }));
