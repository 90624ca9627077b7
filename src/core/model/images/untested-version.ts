import { Failure } from '../failure';
import { type Text, text } from '../text';
import { officialImage } from './official-images';
import { isVersionAtLeast, type ServerVersion } from './server-version';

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
export class UntestedVersionFailure extends Failure {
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
  return remark ? new UntestedVersionFailure(failure, remark, image, testedImage(server)) : failure;
}
