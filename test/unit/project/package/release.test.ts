import { expect, test } from 'vitest';
import { publishedAt, releaseManifest, releaseNotes } from '../../../../scripts/build/release.mjs';

const CHANGELOG =
  '# Changelog\n\n## 2.1.0 (unreleased)\n\n- Next\n\n## 2.0.0\n\n### Added\n\n- Two\n\n## 1.0.0\n\n- One\n';

test('the notes of a release are its section of the changelog', () => {
  expect(releaseNotes(CHANGELOG, '2.0.0')).toBe('### Added\n\n- Two');
});

test('a version that the changelog lacks, or calls unreleased, is not released', () => {
  expect(() => releaseNotes(CHANGELOG, '2.0')).toThrow('no section for 2.0.');
  expect(() => releaseNotes(CHANGELOG, '2.1.0')).toThrow('still calls 2.1.0 unreleased');
});

test('only the tag of the manifest’s version gives it a repository', () => {
  const [manifest, url] = [{ version: '2.0.0' }, 'https://example.com/owner/lab'];
  expect(() => releaseManifest(manifest, 'v2.0.1', url)).toThrow('package.json has version 2.0.0');
  const released = releaseManifest(manifest, 'v2.0.0', url);
  expect(released.repository.url).toBe('git+https://example.com/owner/lab.git');
  expect([publishedAt(manifest), publishedAt(released)]).toEqual([undefined, { url, tag: 'v2.0.0' }]);
});
