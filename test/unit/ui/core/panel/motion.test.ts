import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readText } from '../../../../fixtures/offline/project-files';

const styles = readdirSync('webview-ui/css').map(
  (name) => [name, readText(`webview-ui/css/${name}`)] as const,
);

test('the dashboard animates only transform and opacity, so the page does no work between updates', () => {
  const animated = styles.flatMap(([path, css]) =>
    [...css.matchAll(/@keyframes \S+ \{(.*?)\n\}/gs)].flatMap(([, steps = '']) =>
      [...steps.matchAll(/([\w-]+):/g)].map(([, property]) => `${path}: ${property}`),
    ),
  );
  expect(animated.length).toBeGreaterThan(3);
  expect(animated.filter((line) => !/: (transform|opacity)$/.test(line))).toEqual([]);
  expect(styles.filter(([, css]) => /\btransition\b/.test(css)).map(([path]) => path)).toEqual([]);
});
