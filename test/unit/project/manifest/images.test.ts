import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DEFAULT_IMAGE, OFFICIAL_IMAGES } from '../../../../src/core/model/images/official-images';
import { NEWEST_TESTED_RELEASES } from '../../../../src/core/model/images/untested-version';
import { readJson, readText, root } from '../../../fixtures/offline/project-files';
import { CORE_IMAGES } from '../../../lab/images';

const SCHEMA = 'media/redis-topology.schema.json';

it('topology files complete the images that the wizard offers', () => {
  const { properties } = readJson<{ properties: { image: { examples: string[] } } }>(SCHEMA);
  expect(properties.image.examples).toEqual(OFFICIAL_IMAGES);
});

it('the setting proposes the default image', () => {
  expect(readText('docs/reference.md')).toContain(
    `\`redisTopologyLab.defaultImage\`¹ | \`"${DEFAULT_IMAGE}"\``,
  );
});

it('the default image is the newest release that is tested, and the core tests run on it', () => {
  expect(DEFAULT_IMAGE).toBe(
    `redis:${NEWEST_TESTED_RELEASES.redis.major}.${NEWEST_TESTED_RELEASES.redis.minor}`,
  );
  expect(CORE_IMAGES).toContain(DEFAULT_IMAGE);
});

it.each([
  SCHEMA,
  'package.json',
  'package.nls.json',
  'package.nls.zh-cn.json',
  'docs/api.md',
  'docs/ci.md',
  'src/api/types.ts',
  'src/cli/library-types.ts',
  'src/cli/run/run.ts',
  'src/cli/topologies/lifecycle.ts',
])('%s names images as examples that the wizard offers', (file) => {
  const named = readText(file).match(/\b(redis|valkey\/valkey):\d[\d.]*\b/g) ?? [];
  expect(OFFICIAL_IMAGES).toEqual(expect.arrayContaining(named));
  expect(named).not.toEqual([]);
});

it('no example names an image that cannot be pulled', () => {
  const files = ['.', 'docs', 'media', 'l10n', 'src', 'webview-ui'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: folder !== '.', encoding: 'utf8' })
      .filter((name) => /\.(md|json|ya?ml|[jt]sx?|code-snippets)$/.test(name) && name !== 'package-lock.json')
      .map((name) => `${folder}/${name.replaceAll('\\', '/')}`),
  );
  /** The files to move away from, and the wrong side of the warning's example. */
  const exceptions: Record<string, RegExp> = {
    'docs/bitnami.md': /^```yaml\n.*?^```/gms,
    'docs/lint.md': /(?<=^### withdrawn-image\n[^#]*)^-.*/gm,
  };
  // Not a path such as /opt/bitnami/redis.
  const bitnami = /(?:(?<![\w/])|\.io\/)bitnami\/(?:redis|valkey)[\w:.-]*/g;
  const official = /(?<![\w/.-])(?:redis|valkey\/valkey):\d{1,2}(?:\.\d+)?\b/g;
  const named = files.flatMap((file) => {
    const content = readText(file).replace(exceptions[file] ?? '', '');
    const unknown = content
      .match(official)
      ?.filter((image) => !OFFICIAL_IMAGES.some((known) => `${known}.`.startsWith(`${image}.`)));
    return [...(content.match(bitnami) ?? []), ...(unknown ?? [])].map((image) => `${file}: ${image}`);
  });
  expect(files).toEqual(expect.arrayContaining(['./README.md', SCHEMA, ...Object.keys(exceptions)]));
  expect(named).toEqual([]);
});
