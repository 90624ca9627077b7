// @module-tag long
import { InvalidArgumentError } from 'commander';
import { describe, expect, test } from 'vitest';
import { parseToolInput } from '../../../src/api/core/tool-inputs';
import { failureMessageForApiCallers } from '../../../src/cli/core/advice';
import { createCliProgram } from '../../../src/cli/program';
import { Failure } from '../../../src/core/model/failure';
import { defaultSpec, type TopologyShape } from '../../../src/core/model/spec';
import { clampToInteger } from '../../../src/core/model/util/whole-number';
import { specProblems } from '../../../src/core/model/validate-spec';
import { specForApplyRequest } from '../../../src/topologies/apply/wanted-spec';
import { toLogLineCount } from '../../../src/topologies/nodes/node-logs';
import { specFromFields } from '../../../src/topologies/topology-file/topology-fields';
import { parseSpecFromFile } from '../../../src/topologies/topology-file/topology-file';
import { SHAPE_NAMES, SHAPE_SCHEMAS } from '../../../src/topologies/topology-file/topology-schema';

/** The message of a refusal; undefined if there was none. Any other error fails the test. */
function refusalOf(act: () => unknown): string | undefined {
  try {
    act();
    return undefined;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const message = failureMessageForApiCallers(error);
    expect(message.length).toBeLessThan(1500);
    return message;
  }
}

const WAYS_IN: Readonly<Record<string, (shape: TopologyShape, fields: object) => unknown>> = {
  'options, the library and the API': (shape, fields) => specFromFields({ shape, ...fields }, 'a'),
  'a file': (shape, fields) =>
    parseSpecFromFile(JSON.stringify({ shape, ...fields }), '/a.redis-topology.json'),
  'a tool': (shape, fields) => specFromFields(parseToolInput('create', { name: 'a', shape, ...fields }), 'a'),
  apply: (shape, fields) =>
    specForApplyRequest(defaultSpec(shape, 'a', 'redis:8'), { fields: { ...fields }, omitted: 'keep' }),
};

/** The largest value of each field, beside the defaults of the others. */
const LARGEST: Readonly<Record<TopologyShape, Readonly<Record<string, number>>>> = {
  replication: { replicas: 99, firstPort: 65_533, maxmemoryMb: 2 ** 33 - 1 },
  sentinel: {
    ...{ replicas: 96, firstPort: 65_533, maxmemoryMb: 2 ** 33 - 1, sentinels: 97, quorum: 3 },
    ...{ firstSentinelPort: 65_533, downAfterMs: 2 ** 31 - 1, failoverTimeoutMs: 2 ** 31 - 1 },
    parallelSyncs: 2 ** 31 - 1,
  },
  cluster: {
    ...{ replicas: 32, firstPort: 55_530, maxmemoryMb: 2 ** 33 - 1, masters: 50, replicasPerMaster: 32 },
    nodeTimeoutMs: 400_000_000_000,
  },
};

const NO_COUNTS = [-1, 1.5, 1e21, 1e308, '1e3', '0x10', 'Infinity', '9'.repeat(400), '1,5', [1], {}, true];

test.each(SHAPE_NAMES)('the table has every number of a %s topology', (shape) => {
  const numbers = Object.entries(SHAPE_SCHEMAS[shape].shape).flatMap(([name, schema]) =>
    schema.type === 'optional' && schema.def.innerType.type === 'number' ? [name] : [],
  );
  expect(Object.keys(LARGEST[shape]).sort()).toEqual(numbers.sort());
});

describe.each(Object.entries(WAYS_IN))('through %s', (way, read) => {
  const rows = SHAPE_NAMES.flatMap((shape) =>
    Object.entries(LARGEST[shape])
      // The ports of an existing topology stay.
      .filter(([field]) => way !== 'apply' || !field.endsWith('Port'))
      .map(([field, largest]) => ({ shape, field, largest })),
  );

  test.each(rows)(
    '$field of a $shape topology is a whole number up to $largest',
    ({ shape, field, largest }) => {
      expect(refusalOf(() => read(shape, { [field]: largest }))).toBeUndefined();
      for (const value of [largest + 1, ...NO_COUNTS])
        expect(
          refusalOf(() => read(shape, { [field]: value })),
          String(value),
        ).toMatch(new RegExp(`${field}|size`));
    },
  );

  test.each(
    [
      ['extraConfig', { extraConfig: Array(200_000).fill(1) }],
      ['extraConfig', { extraConfig: Array(10_000).fill('?') }],
      ['extraConfig', { extraConfig: ['?'.repeat(900_000)] }],
      ['extraConfig', { extraConfig: [`requirepass x ${'ab '.repeat(10_000)}`] }],
      ['seed', { seed: Array(200_000).fill(1) }],
      ['k0', Object.fromEntries(Array.from({ length: 10_000 }, (_, i) => [`k${i}`, 1]))],
      ['kkk', { ['k'.repeat(900_000)]: 1 }],
    ].filter(([field]) => way !== 'apply' || field !== 'seed') as [string, object][],
  )('a huge wrong %s is refused briefly (%#)', (field, fields) => {
    expect(refusalOf(() => read('replication', fields))).toContain(field);
  });
});

test('the input boxes of the editor have the same limits', () => {
  const spec = { ...defaultSpec('sentinel', 'a', 'redis:8'), downAfterMs: 2 ** 31, maxmemoryMb: 2 ** 33 };
  expect(specProblems(spec, []).map(({ field }) => field)).toEqual(['maxmemoryMb', 'downAfterMs']);
});

test('a tool refuses a huge list of wrong names briefly', () => {
  const input = { topology: 'a', how: 'drain', from: Array(200_000).fill(1) };
  expect(refusalOf(() => parseToolInput('reshard', input))).toContain('from');
});

test('every option that takes a number or a duration refuses what is none', async () => {
  const program = await createCliProgram();
  const options = [program, ...program.commands].flatMap((command) =>
    command.options.filter(({ flags }) => /<(n|port|duration)>/.test(flags)),
  );
  expect(options.length).toBeGreaterThan(15);
  for (const { flags, parseArg } of options)
    for (const typed of ['', '-1', 'ten', '1,5', '1.5.1', 'NaN', 'Infinity', '1e400', '5 apples'])
      expect(() => parseArg?.(typed, undefined), `${flags} ${typed}`).toThrow(InvalidArgumentError);
});

test('any whole number of log lines can be asked for', () => {
  const all = 2 ** 31 - 1;
  expect([0, 10, -1, 1e30, Number.POSITIVE_INFINITY].map(toLogLineCount)).toEqual([0, 10, all, all, all]);
  for (const tail of [1.5, Number.NaN]) expect(refusalOf(() => toLogLineCount(tail))).toContain('tail');
});

test.each<[unknown, number]>([
  [500, 500],
  ['500', 500],
  [500.4, 500],
  [-1, 250],
  [1e30, 60_000],
  ...['fast', '', null, undefined, true, [], {}].map((value): [unknown, number] => [value, 1000]),
])('the setting %j is read as %d', (value, read) => {
  expect(clampToInteger(value, 1000, 250, 60_000)).toBe(read);
});
