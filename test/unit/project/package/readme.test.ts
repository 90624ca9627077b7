import { expect, test } from 'vitest';
import { forPackage } from '../../../../scripts/build/markdown.mjs';

const packaged = (markdown: string): string =>
  forPackage(markdown, 'docs/json.md', { 'docs/ci.md': 'README.md' });

test('a link to a shipped page follows it', () => {
  expect(packaged('See [`run`](ci.md#run).')).toBe('See [`run`](README.md#run).');
});

test('a link to another file names it, and a picture is left out', () => {
  expect(packaged('![Nodes](pictures/a.png)See [the\nlicense](../LICENSE#top).\n')).toBe(
    'See the\nlicense (`LICENSE`).\n\nFiles named in parentheses are in the source repository.\n',
  );
});

test('in a release, other files and pictures are those of its tag', () => {
  const published = { url: 'https://example.com/lab', tag: 'v2.0.0' };
  expect(forPackage('![Nodes](pictures/a.png) [FAQ](faq.md#top)', 'docs/json.md', {}, published)).toBe(
    '![Nodes](https://example.com/lab/raw/v2.0.0/docs/pictures/a.png) [FAQ](https://example.com/lab/blob/v2.0.0/docs/faq.md#top)',
  );
});

test.each(['[Redis](https://redis.io)', '[below](#below)', '`calls[0](x)`', '```js\ncalls[0](x);\n```'])(
  '%j is kept',
  (markdown) => {
    expect(packaged(markdown)).toBe(markdown);
  },
);
