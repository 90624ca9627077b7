import { expect } from 'vitest';
import { buildConnectionInfo } from '../../../../src/core/model/connection-info';
import { ioredisCode } from '../../../../src/topologies/connection-code/ioredis';
import { nodeRedisCode } from '../../../../src/topologies/connection-code/node-redis';
import { redisCliCode } from '../../../../src/topologies/connection-code/redis-cli';
import { redisPyCode } from '../../../../src/topologies/connection-code/redis-py';
import { setAnnouncedEndpoints } from '../../../../src/topologies/nodes/announce-endpoints';
import { PYTHON, runProgram } from '../../../fixtures/client-programs';
import { work } from '../../../fixtures/fixture';
import type { ClientFixture } from './client-fixture';

/** A password that neither a shell nor a string literal of a program may ever interpret. */
export const AWKWARD = 'only in the "environment" \\ $HOME';

/**
 * Runs the connection code that a user copies for a client on this machine (Node, Python and shell) and asserts that it
 * works. @returns the code
 * @param env the values, such as passwords, that the code must not contain
 */
export async function runCopiedCode(
  { fixture, scratch }: ClientFixture,
  topologyId: string,
  env: Readonly<Record<string, string>>,
): Promise<string[]> {
  const { shape } = fixture.get(topologyId);
  const first = buildConnectionInfo(fixture.get(topologyId), 'host', true);
  const forNode = [ioredisCode(first), nodeRedisCode(first)];
  for (const js of forNode)
    expect(await runProgram('node', [scratch.file(`${shape}.mjs`, js)], { env })).toBe('hello\n');

  // Debian's redis-py is too old for address maps, so a cluster's nodes announce themselves with this machine's
  // address.
  if (shape === 'cluster')
    await setAnnouncedEndpoints({ monitor: fixture.monitor, operation: work() }, topologyId, 'host');
  const info = buildConnectionInfo(fixture.get(topologyId), 'host', true);
  const py = redisPyCode(info);
  expect(await runProgram(PYTHON, [scratch.file(`${shape}.py`, py)], { env })).toBe('hello\n');

  const sh = redisCliCode(info);
  const cli = scratch.file(`${shape}.sh`, sh);
  expect(await runProgram('sh', [cli], { env, input: 'GET greeting\n' })).toContain('hello');
  return [...forNode, py, sh];
}
