import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Failure } from '../../../../src/core/model/failure';
import { defaultSpec, type TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { decodeText } from '../../../../src/core/model/util/decode-text';
import { specProblems, topologyNameProblem } from '../../../../src/core/model/validate-spec';
import {
  formatTopologyFile,
  parseJsonWithComments,
  parseSpecFromFile,
} from '../../../../src/topologies/topology-file/topology-file';
import {
  isTopologyFile,
  topologyNameFromPath,
} from '../../../../src/topologies/topology-file/topology-file-name';
import { topologySchema } from '../../../../src/topologies/topology-file/topology-schema';

const SHAPES: readonly TopologyShape[] = ['replication', 'sentinel', 'cluster'];

function refusal(content: string): string {
  try {
    parseSpecFromFile(content, '/work/orders.redis-topology.json');
  } catch (error) {
    if (error instanceof Failure) return `${render(error.what)}: ${error.next ? render(error.next) : ''}`;
    throw error;
  }
  throw new Error('was not refused');
}

test.each(SHAPES)(
  'the shortest %s takes everything else from the wizard, and its name from the file',
  (shape) => {
    const content = JSON.stringify({ shape, image: 'redis:8.0' });
    expect(parseSpecFromFile(content, '/work/orders.redis-topology.json')).toEqual(
      defaultSpec(shape, 'orders', 'redis:8.0'),
    );
  },
);

test.each(SHAPES)('what is written for a %s reads as the same again', (shape) => {
  const spec = { ...defaultSpec(shape, 'orders', 'redis:8.0'), maxmemoryMb: 64, firstPort: 9000 };
  expect(parseSpecFromFile(formatTopologyFile(spec), 'other.redis-topology.json')).toEqual(spec);
});

test('what a shape does not know is not written: the file would be refused', () => {
  const spec = { ...defaultSpec('replication', 'orders', 'redis:8.0'), firstSentinelPort: 27_000 };
  expect(formatTopologyFile(spec)).not.toContain('firstSentinelPort');
});

test.each([
  ['{', /does not describe a valid topology: .*The file is not valid JSON/],
  ['[]', /one JSON object/],
  ['{"image":"redis"}', /“shape” must be one of/],
  ['', /one JSON object/],
  ['{\r\n  "shape": "cluster"\r\n  "masters": 3\r\n}', /orders.redis-topology.json:3:3: .*“,” is missing/],
  ['{“shape”: “cluster”}', /json:1:2: .*straight double quotes/],
  ['{\n  "shape": "clsuter"\n}', /json:2:12: .*Did you mean “cluster”\?/],
  ['{\n  "shape": "sentinel",\n  "replcas": 1\n}', /json:3:3: .*Did you mean “replicas”\?/],
  ['{"shape":"sentinel","down-after":1000}', /Did you mean “downAfterMs”/],
  ['{"mode":"cluster"}', /Did you mean “shape”/],
  ['{"shape":"cluster","name":"My_App"}', /json:1:27: .*Did you mean “my-app”/],
  ['{"shape":"cluster","extraConfig":[\n"hz 20",\n"port 1"]}', /json:3:1: .*“port” is set by Topology Lab/],
  ['{"shape":"cluster","replicas":1,"replicasPerMaster":2}', /Keep one of them/],
  ['{"shape":"cluster","auth":["users"]}', /“auth” must be one of/],
  [
    '{"shape":"cluster","image":"redis","sentinels":3}',
    /“sentinels” is not supported when “shape” is “cluster”/,
  ],
  ['{"shape":"cluster","image":"redis","masters":"three"}', /“masters” must be a whole number/],
  ['{"shape":"cluster","image":"redis","masters":0}', /“masters” must be a whole number from 1 up/],
  ['{"shape":"sentinel","image":"redis","quorum":9}', /“quorum”: The quorum must be between/],
  ['{"shape":"replication","image":"redis","extraConfig":["requirepass x"]}', /“extraConfig”: .*plain text/],
  ['{"shape":"replication","image":"redis","password":"x"}', /“password” is not supported/],
  ['{"shape":"replication","image":"redis","constructor":"x"}', /“constructor” is not supported/],
  ['{"shape":"replication","image":"--privileged"}', /“image”: Not an image reference/],
  ['{"shape":"replication","image":"redis","extraConfig":["# a\\nloadmodule x"]}', /One directive per line/],
])('%s is refused with the reason', (content, why) => {
  expect(refusal(content)).toMatch(why);
});

test('an error does not repeat a password', () => {
  expect(refusal('{"shape":"cluster","password":"hunter2","auth":"hunter2"}')).not.toContain('hunter2');
});

test('a huge or deeply nested file is refused', () => {
  expect(refusal(`{"shape":"cluster"}${' '.repeat(2 ** 20)}`)).toContain('larger than 1 MB');
  expect(refusal('['.repeat(100_000))).toContain('one JSON object');
});

const CLEAN = { shape: 'cluster', image: 'redis:8.8', replicasPerMaster: 2, extraConfig: ['hz 20'] };
const SPEC = { ...defaultSpec('cluster', 'orders', 'redis:8.8'), ...CLEAN };
const written = (changes = {}) => JSON.stringify({ ...CLEAN, ...changes }, null, 2);
const read = (content: string) => parseSpecFromFile(content, '/work/orders.redis-topology.json');

test.each([
  ['comments', `// Orders\n${written().replace(',', ', /* sharded */')}`],
  ['trailing commas', written().replace('"hz 20"', '"hz 20",').replace(']', '],')],
  ['"tls": false', written({ tls: false })],
  ['a capitalized shape', written({ shape: 'Cluster' })],
  ['a number in quotes', written({ replicasPerMaster: '2' })],
  ['no image', written({ image: undefined })],
  ['null for an unused field', written({ maxmemoryMb: null })],
  ['replicas in a cluster', written({ replicasPerMaster: undefined, replicas: '2' })],
  ['one string for extraConfig', written({ extraConfig: 'hz 20' })],
])('a file with %s reads like a clean one', (_, content) => {
  expect(read(content)).toStrictEqual(SPEC);
});

test('UTF-8 and UTF-16 with a byte order mark are read alike', () => {
  const content = `\uFEFF// 订单\r\n${written()}`;
  const utf16 = () => Buffer.from(content, 'utf16le');
  for (const bytes of [Buffer.from(content.slice(1)), Buffer.from(content), utf16(), utf16().swap16()])
    expect(read(decodeText(bytes))).toStrictEqual(SPEC);
});

test.each([
  ['/work/My_App.redis-topology.json', 'my-app'],
  ['C:\\Web Shop\\redis-topology.json', 'web-shop'],
  ['/work/orders.redis-topology.JSON', 'orders'],
  ['/work/café.redis-topology.json', 'cafe'],
  ['/work/a--b.redis-topology.json', 'a--b'],
])('%s is the file of the topology %s', (path, name) => {
  expect(isTopologyFile(path)).toBe(true);
  expect(parseSpecFromFile(written(), path).name).toBe(name);
});

test('files with different Chinese names do not share a topology', () => {
  expect(topologyNameFromPath('/订单-db.redis-topology.json')).not.toBe(
    topologyNameFromPath('/用户-db.redis-topology.json'),
  );
});

const SEEDED = { seed: 6379, numRuns: 300 };

test('any file name gives a valid topology name', async () => {
  const names = fc.oneof(fc.string({ unit: 'grapheme' }), fc.string({ maxLength: 80, size: 'max' }));
  await fc.assert(
    fc.property(names, (name) => {
      expect(topologyNameProblem(topologyNameFromPath(`/${name}.redis-topology.json`), [])).toBeUndefined();
    }),
    SEEDED,
  );
});

test('any content gives a valid spec that survives saving, or an error with line and column', async () => {
  const value = fc.oneof(fc.jsonValue({ maxDepth: 1 }), fc.nat(5), fc.nat(9000).map(String));
  const fields = fc.dictionary(fc.constantFrom(...Object.keys(topologySchema.shape)), value, { maxKeys: 2 });
  const wellFormed = fc
    .tuple(fc.constantFrom(...SHAPES), fields)
    .map(([shape, rest]) => JSON.stringify({ shape, ...rest }));
  const damaged = fc
    .tuple(fc.nat(written().length), fc.nat(5), fc.string({ maxLength: 3 }))
    .map(([at, removed, added]) => written().slice(0, at) + added + written().slice(at + removed));
  let accepted = 0;
  await fc.assert(
    fc.property(fc.oneof(wellFormed, damaged), (content) => {
      try {
        read(content);
      } catch {
        expect(refusal(content)).toMatch(/\.json:\d+:\d+: /);
        return;
      }
      const spec = read(content);
      expect(specProblems(spec, []).filter(({ severity }) => severity === 'error')).toEqual([]);
      expect(read(formatTopologyFile(spec))).toEqual(spec);
      accepted++;
    }),
    SEEDED,
  );
  expect(accepted).toBeGreaterThan(30);
});

test.each(
  ['\u00a0', '\u202f', '\u3000', '\u200b', '\ufeff', '\u2028'].map((space) => [
    space.charCodeAt(0).toString(16),
    space,
  ]),
)('the space U+%s from a web page is a space between values, and stays as it is in a string', (_, s) => {
  const content = `{${s}"shape":${s}"cluster",${s}// "a${s}\n${s}"masters":${s}4${s},"extraConfig":["dbfilename a${s}b"]}${s}`;
  expect(parseJsonWithComments(content, 'a.json')).toMatchObject({
    syntaxError: undefined,
    value: { shape: 'cluster', masters: 4, extraConfig: [`dbfilename a${s}b`] },
  });
  expect(refusal(`{${s}${s}"shape" "cluster"}`)).toContain(
    ':1:12: The file is not valid JSON: “:” is missing',
  );
});

test('a file that was copied with its Markdown fence says so', () => {
  expect(refusal('```json\n{ "shape": "cluster" }\n```\n')).toContain('remove the lines with ```');
});
