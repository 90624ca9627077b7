// Programs written for a release must keep working. Exit codes, JSON and stored data are tested in test/engine/update.
import { describe, expect, expectTypeOf, test } from 'vitest';
import type * as Api from '../../../src/api/types';
import type * as Library from '../../../src/cli/library-types';
import { createProgram } from '../../../src/cli/program';
import { LINT_RULES } from '../../../src/domain/compose/rules';
import { ALL_RULES } from '../../../src/domain/diagnosis/findings/evaluate-rules';
import { readJson, readText } from '../../fixtures/offline/project-files';
import type * as Api110 from './api-of-1.1.0';
import type * as Api120 from './api-of-1.2.0';
import type * as Api130 from './api-of-1.3.0';
import type * as Api140 from './api-of-1.4.0';
import type * as Api150 from './api-of-1.5.0';
import type * as Api160 from './api-of-1.6.0';
import type * as Api170 from './api-of-1.7.0';
import type * as Api180 from './api-of-1.8.0';
import type * as Library110 from './library-of-1.1.0';
import type * as Library120 from './library-of-1.2.0';
import type * as Library130 from './library-of-1.3.0';
import type * as Library140 from './library-of-1.4.0';
import type * as Library150 from './library-of-1.5.0';
import type * as Library160 from './library-of-1.6.0';
import type * as Library170 from './library-of-1.7.0';
import type * as Library180 from './library-of-1.8.0';
import { type Manifest, surfaceOf } from './surface';

const current = surfaceOf(readJson<Manifest>('package.json'), await createProgram(), ALL_RULES, LINT_RULES);
const isRequirement = (line: string): boolean => line.startsWith('requires ');

const linesOf = (file: string): string[] => readText(`test/unit/released/${file}.txt`).trim().split('\n');

/** A surface after a release has added (`+`) and dropped (`-`) lines. */
function changedBy(version: string, before: readonly string[]): string[] {
  const changes = linesOf(`surface-changes-in-${version}`);
  const added = changes.filter((line) => line.startsWith('+ ')).map((line) => line.slice(2));
  return [...before.filter((line) => !changes.includes(`- ${line}`)), ...added];
}

const of140 = changedBy('1.4.0', linesOf('surface-of-1.3.0'));
const of150 = changedBy('1.5.0', of140);
const of160 = changedBy('1.6.0', of150);
const of170 = changedBy('1.7.0', of160);

describe.each([
  ['1.1.0', linesOf('surface-of-1.1.0')],
  ['1.2.0', linesOf('surface-of-1.2.0')],
  ['1.3.0', linesOf('surface-of-1.3.0')],
  ['1.4.0', of140],
  ['1.5.0', of150],
  ['1.6.0', of160],
  ['1.7.0', of170],
  ['1.8.0', changedBy('1.8.0', of170)],
])('since %s', (version, released) => {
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
      expect.arrayContaining(exported(`test/unit/released/${name}-of-${version}.ts`)),
    );
  });
});

/** TypeScript compares the parameters of methods loosely, and those of functions strictly. */
type Strict<T> = { [K in keyof T]: T[K] extends (...args: infer A) => infer R ? (...args: A) => R : T[K] };

// The tier `types` checks these.
expectTypeOf<Strict<Api.TopologyLabApi>>().toExtend<Strict<Api110.TopologyLabApi>>();
expectTypeOf<Strict<Api.TopologyLabApi>>().toExtend<Strict<Api120.TopologyLabApi>>();
expectTypeOf<Strict<Api.TopologyLabApi>>().toExtend<Strict<Api130.TopologyLabApi>>();
expectTypeOf<Strict<Api.TopologyLabApi>>().toExtend<Strict<Api140.TopologyLabApi>>();
expectTypeOf<Strict<Api.TopologyLabApi>>().toExtend<Strict<Api150.TopologyLabApi>>();
expectTypeOf<Strict<Api.TopologyLabApi>>().toExtend<Strict<Api160.TopologyLabApi>>();
expectTypeOf<Strict<Api.TopologyLabApi>>().toExtend<Strict<Api170.TopologyLabApi>>();
expectTypeOf<Strict<Api.TopologyLabApi>>().toExtend<Strict<Api180.TopologyLabApi>>();
expectTypeOf<Strict<Library.TestTopology>>().toExtend<Strict<Library110.TestTopology>>();
expectTypeOf<Strict<Library.TestTopology>>().toExtend<Strict<Library120.TestTopology>>();
expectTypeOf<Strict<Library.TestTopology>>().toExtend<Strict<Library130.TestTopology>>();
expectTypeOf<Strict<Library.TestTopology>>().toExtend<Strict<Library140.TestTopology>>();
expectTypeOf<Strict<Library.TestTopology>>().toExtend<Strict<Library150.TestTopology>>();
expectTypeOf<Strict<Library.TestTopology>>().toExtend<Strict<Library160.TestTopology>>();
expectTypeOf<Strict<Library.TestTopology>>().toExtend<Strict<Library170.TestTopology>>();
expectTypeOf<Strict<Library.TestTopology>>().toExtend<Strict<Library180.TestTopology>>();
expectTypeOf<typeof Library.startTopology>().toExtend<typeof Library110.startTopology>();
expectTypeOf<typeof Library.startTopology>().toExtend<typeof Library120.startTopology>();
expectTypeOf<typeof Library.startTopology>().toExtend<typeof Library130.startTopology>();
expectTypeOf<typeof Library.startTopology>().toExtend<typeof Library140.startTopology>();
expectTypeOf<typeof Library.startTopology>().toExtend<typeof Library150.startTopology>();
expectTypeOf<typeof Library.startTopology>().toExtend<typeof Library160.startTopology>();
expectTypeOf<typeof Library.startTopology>().toExtend<typeof Library170.startTopology>();
// TypeScript cannot compare conditional types of open parameters, so these are filled in.
expectTypeOf<typeof Library.startTopology<string, 'AOF', 'ReadOnly'>>().toExtend<
  typeof Library180.startTopology<string, 'AOF', 'ReadOnly'>
>();
