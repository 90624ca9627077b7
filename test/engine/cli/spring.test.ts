// @module-tag posix
// @module-tag release
import { beforeAll, expect, test } from 'vitest';
import { quoteShellArg } from '../../../src/core/model/quoting';
import { COMMAND, cli } from '../../fixtures/command-line';
import { buildSpringApplication } from '../../fixtures/spring-application';

let application: string;
beforeAll(async () => {
  application = (await buildSpringApplication()).map(quoteShellArg).join(' ');
}, 600_000);

/** Reads the key from the servers, because the application would also find it on a wrong one. */
const READ_BACK = `echo "stored: $(${COMMAND} cli $REDIS_TOPOLOGY GET greeting)"`;

/** @returns all that a script has printed, which must succeed under `run` */
async function outputOf(options: string, script: string): Promise<string> {
  const args = ['--image', 'redis:8.0', ...options.split(' '), '--', 'sh', '-c', script];
  const { code, stdout, stderr } = await cli('run', ...args);
  expect(code, stdout + stderr).toBe(0);
  return stdout + stderr;
}

const storedBy = (mode: string): RegExp =>
  new RegExp(`^hello from a ${mode} client\nstored: "?hello"?$`, 'm');

test.each([
  ['--replicas 0 --auth users --tls', 'standalone'],
  ['--shape sentinel --replicas 1 --auth users --tls', 'sentinel'],
  ['--shape sentinel --replicas 1 --auth password', 'sentinel'],
  ['--shape cluster --replicas 0 --auth users --tls', 'cluster'],
  ['--endpoint --replicas 1 --auth users --tls', 'standalone'],
  ['--check-cluster', 'standalone'],
])('run --spring %s gives Spring Boot a %s client', async (options, mode) => {
  expect(await outputOf(`--spring ${options}`, `${application} && ${READ_BACK}`)).toMatch(storedBy(mode));
});

test('in a drill, --spring names the forwarder', async () => {
  const output = await outputOf('--spring --replicas 0 --drill freeze', `exec ${application} --keep-writing`);
  expect(output).toContain('hello from a standalone client\n');
});

test('env --spring prints the variables, and run sets none unasked', async () => {
  const load = `[ -z "$SPRING_DATA_REDIS_URL" ] && eval "$(${COMMAND} env $REDIS_TOPOLOGY --spring)"`;
  const output = await outputOf('--replicas 0 --auth password', `${load} && ${application} && ${READ_BACK}`);
  expect(output).toMatch(storedBy('standalone'));
});
