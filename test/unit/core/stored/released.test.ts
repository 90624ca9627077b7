// A program that follows the manual of 2.0.0 must keep working. Exit codes and JSON are tested in test/engine/core/stored.
import { describe, expect, expectTypeOf, test } from 'vitest';
import type * as Api from '../../../../src/api/types';
import type * as Library from '../../../../src/cli/library-types';
import { createCliProgram } from '../../../../src/cli/program';
import { LINT_RULES } from '../../../../src/compose/rules';
import { ALL_RULES } from '../../../../src/diagnosis/findings/evaluate-rules';
import { readJson, readText } from '../../../fixtures/offline/project-files';
import type * as Api200 from './api-of-2.0.0';
import type * as Library200 from './library-of-2.0.0';
import { type Manifest, surfaceOf } from './surface';

const current = surfaceOf(
  readJson<Manifest>('package.json'),
  await createCliProgram(),
  ALL_RULES,
  LINT_RULES,
);
const isRequirement = (line: string): boolean => line.startsWith('requires ');

const released = readText('test/unit/core/stored/surface-of-2.0.0.txt').trim().split('\n');

describe('since 2.0.0', () => {
  test('every released command, setting, task, tool, flag, finding and lint rule still exists', () => {
    expect(released.filter((line) => !isRequirement(line) && !current.includes(line))).toEqual([]);
  });

  test('nothing that was released requires more input than it did', () => {
    const added = current.filter((line) => isRequirement(line) && !released.includes(line));
    expect(added.filter((line) => released.includes(line.split(' ').slice(1, 3).join(' ')))).toEqual([]);
  });

  test.each([
    ['api', 'src/api/types.ts'],
    ['library', 'src/cli/library-types.ts'],
  ])('every released type of the %s is still exported', (name, file) => {
    const exported = (path: string): string[] =>
      readText(path).match(/(?<=^export (?:interface|type) )\w+/gm) ?? [path];
    expect(exported(file)).toEqual(
      expect.arrayContaining(exported(`test/unit/core/stored/${name}-of-2.0.0.ts`)),
    );
  });
});

/** TypeScript compares the parameters of methods loosely, and those of functions strictly. */
type Strict<T> = { [K in keyof T]: T[K] extends (...args: infer A) => infer R ? (...args: A) => R : T[K] };

// The tier `types` checks these.
expectTypeOf<Strict<Api.TopologyLabApi>>().toExtend<Strict<Api200.TopologyLabApi>>();
expectTypeOf<Strict<Library.TestTopology>>().toExtend<Strict<Library200.TestTopology>>();
// TypeScript cannot compare conditional types of open parameters, so these are filled in.
expectTypeOf<typeof Library.startTopology<string, 'AOF', 'ReadOnly'>>().toExtend<
  typeof Library200.startTopology<string, 'AOF', 'ReadOnly'>
>();
