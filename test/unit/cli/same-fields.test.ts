import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { afterAll, expect, test } from 'vitest';
import type { CliInvocation } from '../../../src/cli/core/invocation';
import {
  buildUpRequest,
  specWithDefaults,
  withSpecOptions,
} from '../../../src/cli/topologies/arguments/spec-options';
import { envUnsetLines } from '../../../src/cli/user-program/env-formats';
import { staleTopologyVariableNames } from '../../../src/cli/user-program/stale-variables';
import { specForApplyRequest } from '../../../src/topologies/apply/wanted-spec';
import {
  SHAPE_NAMES,
  SHAPE_SCHEMAS,
  topologySchema,
} from '../../../src/topologies/topology-file/topology-schema';
import { pickOne, randomNumbers } from '../../lab/random';

const folder = mkdtempSync(join(tmpdir(), 'same-fields-'));
afterAll(() => rmSync(folder, { recursive: true }));

type Fields = Record<string, unknown>;

/** Values other than the defaults. A seed is not part of a spec. */
const VALUES: Record<string, readonly unknown[]> = {
  name: ['shop'],
  image: ['valkey/valkey:9'],
  replicas: [1, 3],
  firstPort: [7001],
  auth: ['password', 'users'],
  appRights: ['full'],
  tls: [true],
  persistence: ['none', 'rdb'],
  maxmemoryMb: [64],
  extraConfig: [['maxmemory-policy allkeys-lru']],
  sentinels: [1, 2, 4, 5],
  quorum: [1],
  masterName: ['mymaster'],
  firstSentinelPort: [5000],
  downAfterMs: [700],
  failoverTimeoutMs: [9000],
  parallelSyncs: [2],
  clients: ['host', 'containers'],
  masters: [1, 4],
  replicasPerMaster: [0, 2],
  nodeTimeoutMs: [900],
};

const FLAGS: Record<string, string> = {
  shape: '--shape',
  image: '--image',
  masters: '--masters',
  replicas: '--replicas',
  sentinels: '--sentinels',
  masterName: '--master-name',
  clients: '--clients',
  firstPort: '--port',
  auth: '--auth',
};

const asSet = (fields: Fields): string[] =>
  Object.entries(fields).flatMap(([field, value]) => ['--set', `${field}=${JSON.stringify(value)}`]);

const asFlags = (fields: Fields): string[] =>
  Object.entries(fields).flatMap(([field, value]) => {
    const flag = FLAGS[field];
    return flag ? [flag, String(value)] : asSet({ [field]: value });
  });

async function ofRun(words: string[], inFile?: Fields) {
  const file = join(folder, 'unnamed.redis-topology.json');
  if (inFile) writeFileSync(file, JSON.stringify(inFile));
  const command = withSpecOptions(new Command('run')).parse(words, { from: 'user' });
  return buildUpRequest(command, { options: {} } as CliInvocation, inFile ? { file } : { name: 'unnamed' });
}

async function expectSameEverywhere(fields: Fields): Promise<void> {
  const { shape } = fields;
  const library = specWithDefaults(fields, 'unnamed');
  const { replicas, ...others } = fields;
  const inCluster = shape === 'cluster' && replicas !== undefined;
  expect(library).toMatchObject(inCluster ? { ...others, replicasPerMaster: replicas } : fields);
  for (const [words, file] of [
    [asFlags(fields)],
    [asSet(fields)],
    [[], fields],
    [asFlags(fields), { shape }],
    [asSet(fields), { shape }],
  ] as [string[], Fields?][])
    expect((await ofRun(words, file)).spec, JSON.stringify([words, file])).toEqual(library);
}

const allowed = (fields: Fields): Fields => {
  const { replicas: _, ...others } = fields;
  return {
    ...('replicasPerMaster' in fields ? others : fields),
    ...('appRights' in fields && { auth: 'users' }),
  };
};

test('every field has values to try', () => {
  expect([...Object.keys(VALUES), 'shape', 'seed'].sort()).toEqual(Object.keys(topologySchema.shape).sort());
});

test.each(SHAPE_NAMES)(
  'the fields of %s mean the same in flags, --set, a file and the library',
  async (shape) => {
    const own = Object.entries(VALUES).filter(([field]) => field in SHAPE_SCHEMAS[shape].shape);
    for (const [field, values] of own)
      for (const value of values) await expectSameEverywhere(allowed({ shape, [field]: value }));
    const random = randomNumbers(1);
    for (let i = 0; i < 20; i++) {
      const some = own
        .filter(() => random() < 0.5)
        .map(([field, values]) => [field, pickOne(values, random())]);
      await expectSameEverywhere(allowed({ shape, ...Object.fromEntries(some) }));
    }
  },
);

test('a named port is required, and one in a file is preferred', async () => {
  const file = { shape: 'sentinel', firstPort: 7001, firstSentinelPort: 5000 };
  expect((await ofRun(['--port', '7002'], file)).ports).toEqual({
    firstPort: 'required',
    firstSentinelPort: 'preferred',
  });
  expect((await ofRun(asSet({ shape: 'sentinel', firstSentinelPort: 5000 }))).ports).toEqual({
    firstSentinelPort: 'required',
  });
});

test.each([
  [2, 3],
  [1, 1],
])('with more sentinels than its file has, a quorum of %i becomes %i', async (quorum, expected) => {
  for (const words of [asFlags({ sentinels: 5 }), asSet({ sentinels: 5 })])
    expect((await ofRun(words, { shape: 'sentinel', sentinels: 3, quorum })).spec).toMatchObject({
      quorum: expected,
    });
});

test('a topology that 1.7 made from a file without a quorum still matches that file', () => {
  const fields = { shape: 'sentinel', sentinels: 5 };
  const current = specWithDefaults({ ...fields, quorum: 2 }, 'shop');
  expect(specForApplyRequest(current, { fields, omitted: 'default' })).toEqual(current);
});

test('only the variables of another topology are stale, and a shell is told to drop them', () => {
  const next = { REDIS_TOPOLOGY: 'inner', REDIS_URL: 'redis://127.0.0.1:7000' };
  const own = { REDIS_PASSWORD: 'secret', REDIS_DB: '2' };
  expect(staleTopologyVariableNames(next, own)).toEqual([]);
  const stale = staleTopologyVariableNames(next, { ...own, REDIS_TOPOLOGY: 'outer' });
  expect(envUnsetLines(stale, 'sh')).toEqual(['unset REDIS_PASSWORD']);
  expect(envUnsetLines(stale, 'dotenv')).toEqual([]);
});
