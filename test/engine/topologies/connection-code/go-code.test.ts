// @module-tag linux
// @module-tag release
import { expect, test } from 'vitest';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { runProgram } from '../../../fixtures/client-programs';
import { succeed } from '../../../fixtures/command-line';
import { buildGoProgram } from '../../../fixtures/go-programs';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';

const { create } = topologiesPerTest();

test.for<[TopologyShape, Partial<Spec>]>([
  ['replication', {}],
  ['replication', { auth: 'password', tls: true }],
  ['sentinel', { auth: 'users', tls: true, clients: 'containers' }],
  ['cluster', { auth: 'password', clients: 'containers' }],
])('the code for go-redis compiles and works: %s, %j', { timeout: 600_000 }, async ([shape, changes]) => {
  const { name } = await create(shape, 'redis:8.6', changes);
  const program = await buildGoProgram(await succeed('code', name, '--library', 'go-redis'));
  const env = JSON.parse(await succeed('env', name, '--json'));
  expect(await runProgram(program, [], { env })).toBe('hello\n');
});
