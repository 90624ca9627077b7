// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are Compose's variables
import { posix } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { UnreadableFileFailure } from '../../../src/compose/read/limits';
import { ProjectLoader } from '../../../src/compose/read/load';
import type { ComposeFileSystem } from '../../../src/compose/read/model';
import { readComposeProject } from '../../../src/compose/read/project';
import { readYaml } from '../../../src/compose/read/yaml-tree';
import { Failure } from '../../../src/core/model/failure';

type Files = Record<string, string>;

const LABELS = { name: 'p', folder: '/p', files: ['/p/compose.yaml'], envFiles: [] };

const machineWith = (files: Files): ComposeFileSystem => ({
  shellVariables: {},
  resolve: (folder, path) => posix.resolve(folder, path),
  read: (file) =>
    Object.hasOwn(files, posix.relative('/p', file)) ? files[posix.relative('/p', file)] : undefined,
});

/** Undefined if the files can be read. Any other exception is passed on. */
function failureOf(files: Files, machine = machineWith(files)): Failure | undefined {
  try {
    readComposeProject(LABELS, machine).resolvedValues();
    return undefined;
  } catch (error) {
    if (error instanceof Failure) return error;
    throw error;
  }
}

const lines = (count: number, line: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => `${line(i)}\n`).join('');

const textOf = (pieces: readonly string[]) =>
  fc
    .array(
      fc.oneof(
        { weight: 9, arbitrary: fc.constantFrom(...pieces) },
        fc.string({ unit: 'binary', maxLength: 2 }),
      ),
      { maxLength: 40, size: 'max' },
    )
    .map((all) => all.join(''));

const VARIABLES = ['$', '${', '${A', '$A', '}', '{', ':-', '-', ':+', ':?', '$$'];
const KEYS =
  'services include extends service file path command entrypoint environment env_file volumes volumes_from tmpfs configs secrets networks ports profiles depends_on links build context source target ipam config subnet scale deploy extra_hosts a b __proto__ <<'.split(
    ' ',
  );

const yamlText = textOf([
  ...KEYS.map((key) => `${key}: `),
  ...VARIABLES,
  ...[
    '\n',
    '\n  ',
    '\n    ',
    '\r',
    '- ',
    '? ',
    '[',
    ']',
    ', ',
    '"',
    "'",
    '\\',
    '#',
    '|',
    '>',
    '&a ',
    '*a',
    '---\n',
    '\t',
    '%YAML 1.1\n---\n',
  ],
  ...['!reset ', '!override ', '!!set ', '!!omap ', '!!pairs ', '!!binary ', '!!timestamp ', '!!int '],
]);

/** Valid YAML, in which Compose's keys have values of any shape. */
const { value: shapes } = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom(
      null,
      1,
      true,
      '',
      'a',
      'b',
      'compose.yaml',
      '.env',
      '1-9:2-3',
      '9-1',
      'a:b:c',
      'service:a',
      '0x',
      '"',
    ),
    textOf(VARIABLES).map((text) => text.slice(0, 8)),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(fc.constantFrom(...KEYS), tie('value'), { maxKeys: 6 }),
  ),
}));
const fields = fc.dictionary(fc.constantFrom(...KEYS), shapes, { maxKeys: 6 });
const document = fc
  .tuple(fields, fields, fields)
  .map(([top, a, b]) => JSON.stringify({ ...top, services: { a, b } }));

const envText = textOf([
  ...VARIABLES,
  'A=',
  'B=',
  'A',
  'export ',
  ':',
  '\n',
  '\r\n',
  ' ',
  '"',
  "'",
  '\\',
  '\\0',
  '7',
  ' #',
  '\uFEFF',
]);

const USES_ENV = 'services: {a: {command: $A $B, env_file: [.env, {path: .env, format: raw}]}}';

const RANDOM_FILES: [string, fc.Arbitrary<Files>][] = [
  ['text as YAML', yamlText.map((text) => ({ 'compose.yaml': text }))],
  [
    'shapes of values',
    fc
      .array(document, { minLength: 1, maxLength: 2 })
      .map((all) => ({ 'compose.yaml': all.join('\n---\n') })),
  ],
  ['text as an env file', envText.map((text) => ({ 'compose.yaml': USES_ENV, '.env': text }))],
];

async function expectNoCrash(files: fc.Arbitrary<Files>, numRuns: number): Promise<void> {
  const wereRead = new Set<boolean>();
  await fc.assert(
    fc.property(files, (one) => void wereRead.add(failureOf(one) === undefined)),
    { numRuns, seed: 1 },
  );
  expect(wereRead).toEqual(new Set([true, false]));
}

test.each(RANDOM_FILES)('random %s: read, or refused with a Failure', (_, files) => expectNoCrash(files, 75));

test.each(RANDOM_FILES)(
  'random %s, 10,000 times: read, or refused with a Failure',
  { tags: ['release'], timeout: 600_000 },
  (_, files) => expectNoCrash(files, 10_000),
);

describe('a small project that expands without end is refused, and the message names the limit', () => {
  const tooFar = /exceeds the limit of 4 MB/;
  const tooDeep = /deeper than the limit of 64 levels/;
  test.each<[string, Files, RegExp]>([
    [
      'aliases of aliases',
      { 'compose.yaml': `a0: &a0 x\n${lines(40, (i) => `a${i + 1}: &a${i + 1} [*a${i}, *a${i}]`)}` },
      tooFar,
    ],
    [
      'aliases of a long text',
      { 'compose.yaml': `a: &a ${'x'.repeat(10_000)}\nb: [${'*a,'.repeat(500)}]` },
      tooFar,
    ],
    ['variables that double', { 'compose.yaml': '', '.env': `A=x\n${lines(60, () => 'A=$A$A')}` }, tooFar],
    ['port ranges', { 'compose.yaml': `services: {a: {ports: [${'1-65535,'.repeat(100)}]}}` }, tooFar],
    ['volumes_from in a circle', { 'compose.yaml': 'services: {a: {volumes_from: [a, a]}}' }, tooDeep],
    ['a file that includes itself', { 'compose.yaml': 'include: [compose.yaml, compose.yaml]' }, tooDeep],
    ['a service that extends itself', { 'compose.yaml': 'services: {a: {extends: a}}' }, tooDeep],
    ['nested lists', { 'compose.yaml': `a: ${'['.repeat(20_000)}${']'.repeat(20_000)}` }, tooDeep],
    [
      'lists nested by aliases',
      { 'compose.yaml': `a0: &a0 x\n${lines(99, (i) => `a${i + 1}: &a${i + 1} [*a${i}]`)}` },
      tooDeep,
    ],
    [
      'nested defaults',
      { 'compose.yaml': '', '.env': `A=${'${B:-'.repeat(100)}${'}'.repeat(100)}` },
      tooDeep,
    ],
  ])('%s', (_, files, message) => {
    expect(failureOf(files)?.message).toMatch(message);
  });
});

test('a file beyond the size limit is not called missing', () => {
  const machine: ComposeFileSystem = {
    ...machineWith({}),
    fileProblemOf: (file) => (file.endsWith('.yaml') ? 'tooLarge' : undefined),
  };
  expect(failureOf({}, machine)?.message).toBe('/p/compose.yaml is larger than the limit of 1 MB');
});

test.each<[string, (count: number) => Files]>([
  ['aliases', (count) => ({ 'compose.yaml': `x-one: &a {a: b}\nx-many:\n${lines(count, () => '  - *a')}` })],
  [
    'variables',
    (count) => ({ 'compose.yaml': '', '.env': `A=x\n${lines(count, (i) => `B${i}=\${C:-$A}`)}` }),
  ],
  [
    'services that extend one',
    (count) => ({
      'compose.yaml': `services:\n  a: {image: x}\n${lines(count, (i) => `  s${i}: {extends: a}`)}`,
    }),
  ],
])('the work grows in proportion to the number of %s', (_, filesWith) => {
  const [few = 0, many = 0] = [200, 2000].map((count) => {
    const loader = new ProjectLoader(LABELS, machineWith(filesWith(count)));
    loader.load();
    return loader.readBudget.spentChars;
  });
  expect(many / few).toBeGreaterThan(5);
  expect(many / few).toBeLessThan(12);
});

test.each<[Files, string, number, number]>([
  [{ 'compose.yaml': 'a:\n  b: |s3cret\n' }, '/p/compose.yaml', 2, 7],
  [{ 'compose.yaml': 'a:\n  b: *s3cret\n' }, '/p/compose.yaml', 2, 6],
  [{ 'compose.yaml': 'a:\n  b: "x" s3cret\n' }, '/p/compose.yaml', 2, 10],
  [{ 'compose.yaml': 'services:\n  a: {command: "s3cret${"}\n' }, '/p/compose.yaml', 2, 23],
  [{ 'compose.yaml': '', '.env': 'A=1\nB="s3cret\n' }, '/p/.env', 2, 3],
  [{ 'compose.yaml': '', '.env': 'A=1\ns3cret!\n' }, '/p/.env', 2, 7],
])('the error for %j has its place, but not its text', (files, file, line, column) => {
  const failure = failureOf(files);
  expect(failure).toBeInstanceOf(UnreadableFileFailure);
  expect(failure).toMatchObject({ position: { file, line, column } });
  expect(failure?.message).not.toContain('s3cret');
});

test('a file is parsed again only if it has changed, or if many others were read since', () => {
  const first = readYaml('/p/a.yaml', 'a: 1');
  expect(readYaml('/p/a.yaml', 'a: 2')).not.toBe(first);
  expect(readYaml('/p/a.yaml', 'a: 1')).toBe(first);
  for (let i = 0; i < 64; i++) readYaml(`/p/b${i}.yaml`, `b: ${i}`);
  expect(readYaml('/p/a.yaml', 'a: 1')).not.toBe(first);
});
