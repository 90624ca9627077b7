import { expect, test } from 'vitest';
import { findServersToBackUp } from '../../../../src/compose/servers-to-back-up';
import { render } from '../../../../src/core/model/text';
import { compose, type Files, fixed, found, linterOf } from './project';

const OPEN = 'environment: [ALLOW_EMPTY_PASSWORD=yes]';
const using = (image: string): string => compose({ a: [`image: ${image}`, OPEN] });
const warnings = (files: Files | string) =>
  linterOf(files).result.problems.filter(({ rule }) => rule === 'withdrawn-image');

test.each([
  'bitnami/redis:7.4',
  'bitnami/redis:8.2.1-debian-12-r0',
  'docker.io/bitnami/redis-cluster:8.0',
  'registry-1.docker.io/bitnami/redis-sentinel:7.2',
  'bitnami/valkey:8.1',
  'bitnami/valkey-cluster:8.0',
  'bitnami/valkey-sentinel:7.2.7',
  'bitnami/redis-exporter:1.62.0',
])('%s gets a warning, and the frozen copy with the same tag as an offered fix', (image) => {
  const [warning, other] = warnings(using(image));
  expect([warning, other]).toMatchObject([{ severity: 'warning', fixIsSafe: false }, undefined]);
  expect(warning && render(warning.message)).toMatch(/gets no updates.*bitnami\.md/);
  const copy = image.replace('bitnami/', 'bitnamilegacy/');
  const fix = warning && linterOf(using(image)).planFix('all').fix;
  expect(fix?.patchedFiles[0]?.after).toContain(`image: ${copy}\n`);
  expect(linterOf(using(image)).planFix('safe').fix).toBeUndefined();
});

test.each([
  'bitnami/redis',
  'bitnami/redis:latest',
  'bitnamilegacy/redis:7.4',
  'mirror.example.com/bitnami/redis:7.4',
  `bitnami/redis:7.4@sha256:${'0'.repeat(64)}`,
  'bitnami/redis:$TAG',
  'bitnami/redis:7.$MINOR',
  'bitnami/postgresql:16',
])('nothing is claimed of %s', (image) => {
  expect(warnings(using(image))).toEqual([]);
});

test.each(['bitnami/redis:8.4', 'bitnami/valkey:9.0'])('%s is newer than the frozen copy', (image) => {
  expect(warnings(using(image))).toMatchObject([{ mayBeFixed: false }]);
});

const both = (...lines: string[]): string => compose({ a: [...lines, OPEN], b: [...lines, OPEN] });

test.each<[string, Files, string]>([
  ['a line in each service', { 'compose.yaml': both('image: bitnami/redis:7.4') }, 'compose.yaml:3'],
  [
    'an anchor',
    {
      'compose.yaml': `x-node: &node\n  image: "bitnami/redis:7.4"\n  ${OPEN}\nservices:\n  a: *node\n  b: {<<: *node}\n`,
    },
    'compose.yaml:2',
  ],
  ['a variable', { 'compose.yaml': both('image: $IMAGE'), '.env': 'IMAGE=bitnami/redis:7.4\n' }, '.env:1'],
  ['a default', { 'compose.yaml': both(`image: \${IMAGE:-bitnami/redis:7.4}`) }, 'compose.yaml:3'],
  [
    'a name between variables',
    { 'compose.yaml': both(`image: \${HUB}bitnami/redis:$TAG`), '.env': 'HUB=\nTAG=7.4\n' },
    'compose.yaml:3',
  ],
])('an image from %s gets one warning, and is changed where it is written', (_, files, place) => {
  const linter = linterOf(files);
  const [warning] = linter.result.problems;
  expect(found(files)).toEqual(['warning withdrawn-image a,b']);
  expect(`${warning?.position.file}:${warning?.position.line}`).toBe(`/p/${place}`);
  expect(fixed(files)).toEqual(JSON.parse(JSON.stringify(files).replaceAll('bitnami/', 'bitnamilegacy/')));

  const quickFix = warning && linter.planFix(warning).fix;
  expect(quickFix?.resultAfterFix.problems).toEqual([]);
  expect(quickFix && render(quickFix.title)).toBe('Change “bitnami/redis:7.4” to “bitnamilegacy/redis:7.4”');
  const atStake = quickFix && findServersToBackUp(linter.setup, linter.setupAfter(quickFix));
  expect(atStake?.map(({ service }) => service)).toEqual(['a', 'b']);
});

test('a variable that another image uses too keeps its value', () => {
  const project = (owner: string): Files => ({
    'compose.yaml': compose({ a: [`image: ${owner}/redis:7.4`, OPEN], db: 'image: $OWNER/postgresql' }),
    '.env': 'OWNER=bitnami\n',
  });
  expect(fixed(project('$OWNER'))).toEqual(project('bitnamilegacy'));
});

test('an image from the shell is reported, but no file is changed', () => {
  const linter = linterOf(using('$IMAGE'), { variables: { IMAGE: 'bitnami/redis:7.4' } });
  expect(linter.result.problems).toMatchObject([{ rule: 'withdrawn-image' }]);
  expect(linter.planFix('all').fix).toBeUndefined();
});

test('of a service that is built, the base image counts', () => {
  const built = (base: string): Files => ({
    'compose.yaml': compose({ a: ['build: .', 'image: bitnami/redis:7.0', OPEN] }),
    Dockerfile: `FROM ${base}\n`,
  });
  expect(warnings(built('redis:7.4'))).toEqual([]);
  expect(
    warnings(built('bitnami/redis:7.4')).flatMap(({ fixInstructions: cure }) =>
      cure.map((one) => render(one)),
    ),
  ).toEqual(['In its Dockerfile, build on bitnamilegacy/redis:7.4.']);
});

test('the warning can be accepted', () => {
  const { result } = linterOf(using('bitnami/redis:7.4'), { ignore: ['withdrawn-image'] });
  expect(result).toMatchObject({ problems: [], ignoredCount: 1 });
});
