/**
 * In 2025, Bitnami moved its versioned images on Docker Hub to `bitnamilegacy`, where they get no updates:
 * https://github.com/bitnami/containers/issues/83267
 */

import { isVersionAtLeast, versionInImageTag } from '../../core/model/images/server-version';
import { text } from '../../core/model/text';
import { editableSpansOf, withoutEmptyValuePlaceholders } from '../../core/startup/traced';
import type { ComposeProblem } from '../problem';
import type { ComposeMember } from '../setup';

/**
 * Matches the withdrawn images. Some of them still have `latest`. Nothing is known of a mirror, a digest, or a tag from
 * a variable that is not set.
 */
const WITHDRAWN_IMAGE_PATTERN =
  /^(?:(?:index\.|registry-1\.)?docker\.io\/)?bitnami\/(?:(?:redis|valkey)(?:-cluster|-sentinel)?|redis-exporter):\d[\w.-]*$/;

/** The copy ends with Redis 8.2 and Valkey 8.1. */
function hasBitnamiLegacyCopy(image: string): boolean {
  const version = versionInImageTag(image);
  if (!version || image.includes('exporter')) return true;
  return !isVersionAtLeast(version, 8, version.product === 'redis' ? 3 : 2);
}

/** This is only a warning, because the engine may still have the image. */
export function withdrawnImageProblem(member: ComposeMember): ComposeProblem | undefined {
  const { service, baseImage } = member;
  if (!WITHDRAWN_IMAGE_PATTERN.test(baseImage)) return undefined;
  const legacyImage = hasBitnamiLegacyCopy(baseImage)
    ? baseImage.replace('bitnami/', 'bitnamilegacy/')
    : undefined;
  const namespaceIndex = baseImage.indexOf('bitnami/');
  const namespaceChars = withoutEmptyValuePlaceholders(service.imageChars).slice(
    namespaceIndex,
    namespaceIndex + 'bitnami'.length,
  );
  const isInComposeFile = !service.build;
  return {
    rule: 'withdrawn-image',
    member,
    isUncertain: true,
    span: isInComposeFile ? editableSpansOf(namespaceChars).at(-1) : undefined,
    describeForServices: (names) =>
      legacyImage
        ? text(
            '{0} cannot pull {1}: Bitnami has withdrawn it, and its frozen copy gets no updates (for the official image, see bitnami.md in the manual)',
            names,
            baseImage,
          )
        : text(
            '{0} cannot pull {1}: Bitnami has withdrawn its versioned images (for the official image, see bitnami.md in the manual)',
            names,
            baseImage,
          ),
    changes:
      legacyImage && isInComposeFile
        ? [{ kind: 'image', service, value: legacyImage, chars: namespaceChars, text: 'bitnamilegacy' }]
        : [],
    advice:
      legacyImage && !isInComposeFile ? text('In its Dockerfile, build on {0}.', legacyImage) : undefined,
  };
}
