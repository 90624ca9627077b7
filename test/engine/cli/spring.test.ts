import { expect, test } from 'vitest';
import { COMMAND, cli } from '../../fixtures/command-line';

const PROGRAM = ['node', 'test/engine/cli/spring-stand-in.mjs'];

async function expectToConnect(options: string, mode: string, program = PROGRAM): Promise<void> {
  const { code, stderr } = await cli('run', '--image', 'redis:8.0', ...options.split(' '), '--', ...program);
  expect([code, stderr]).toEqual([0, expect.stringContaining(`${mode} 1 true\n`)]);
}

test('run --spring leads a client to the sentinels, with users and TLS', () =>
  expectToConnect('--spring --shape sentinel --replicas 1 --auth users --tls', 'sentinel'));

test.each([
  ['--shape sentinel --replicas 1 --auth password', 'sentinel'],
  ['--shape cluster --replicas 0 --auth password --tls', 'cluster'],
  ['--endpoint --replicas 1 --auth users --tls', 'standalone'],
  ['--check-cluster', 'standalone'],
])('run --spring %s leads to a %s client', { tags: ['release'] }, (options, mode) =>
  expectToConnect(`--spring ${options}`, mode),
);

test('in a drill, --spring names the forwarder', { tags: ['release'] }, () =>
  expectToConnect('--spring --replicas 0 --drill freeze', 'standalone', [...PROGRAM, 'keep writing']),
);

test('env --spring prints the variables, and run sets none unasked', { tags: ['release', 'posix'] }, () => {
  const script = `[ -z "$SPRING_DATA_REDIS_URL" ] && eval "$(${COMMAND} env $REDIS_TOPOLOGY --spring)" && ${PROGRAM.join(' ')}`;
  return expectToConnect('--replicas 0 --auth password', 'standalone', ['sh', '-c', script]);
});
