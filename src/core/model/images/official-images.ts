import { Failure } from '../failure';
import { type Text, text } from '../text';
import { isVersionAtLeast, type ServerVersion } from './server-version';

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
export const CHOOSE_OFFICIAL_IMAGE = text(
  'Choose an image such as {0} or {1}.',
  DEFAULT_IMAGE,
  NEWEST_VALKEY_IMAGE,
);

/** The official Redis and Valkey images among an engine's, also under a mirror's name. Higher versions come first. */
export const serverImagesAmong = (images: readonly string[]): string[] =>
  images
    .filter((image) => /(?:^|\/)(?:redis|valkey):[^/]+$/.test(image))
    .sort((a, b) => b.localeCompare(a, 'en', { numeric: true }));

type Release = Pick<ServerVersion, 'major' | 'minor'>;

/** The newest releases that the tests have run on (docs/compatibility.md). */
export const NEWEST_TESTED_RELEASES: Readonly<Record<ServerVersion['product'], Release>> = {
  redis: { major: 8, minor: 8 },
  valkey: { major: 9, minor: 1 },
};

const testedImage = ({ product }: ServerVersion): string =>
  officialImage({ product, ...NEWEST_TESTED_RELEASES[product] });

/** Says that a server is newer than any that was tested; undefined if it is not. */
export function untestedVersionRemark(server: ServerVersion): Text | undefined {
  const { major, minor } = NEWEST_TESTED_RELEASES[server.product];
  if (!isVersionAtLeast(server, major, minor + 1)) return undefined;
  return text(
    '{0} {1} is newer than any version that Topology Lab was tested with, which may be the cause. The newest tested image is {2}.',
    server.product === 'valkey' ? 'Valkey' : 'Redis',
    server.full,
    testedImage(server),
  );
}

/** A server that is newer than any tested one did not start. The same request can be repeated with another image. */
export class UntestedVersion extends Failure {
  constructor(
    failure: Failure,
    remark: Text,
    readonly image: string,
    readonly testedImage: string,
  ) {
    super(failure.what, {
      ...(failure.why !== undefined && { why: failure.why }),
      next: failure.next ? text('{0} {1}', failure.next, remark) : remark,
      remedies: ['chooseImage', ...failure.remedies],
      cause: failure,
    });
  }
}

/** The failure of a server to start from an image, with the advice to use a tested one if the server is newer. */
export function withUntestedVersionAdvice(failure: Failure, image: string, server: ServerVersion): Failure {
  const remark = untestedVersionRemark(server);
  return remark ? new UntestedVersion(failure, remark, image, testedImage(server)) : failure;
}
