// Needs no client but the project's own libraries, so it runs wherever the tests do.
import { afterAll, expect, test } from 'vitest';
import { PASSWORD_VARIABLE } from '../../../../src/core/model/client-environment';
import { runProgram, Scratch } from '../../../fixtures/client-programs';
import { succeed } from '../../../fixtures/command-line';
import { Fixture } from '../../../fixtures/fixture';
import { AWKWARD } from './copied-code';

const fixture = new Fixture();
const scratch = new Scratch();
afterAll(async () => {
  scratch.dispose();
  await fixture.dispose();
});

test('the code for ioredis and node-redis works as printed, and does not contain the password', {
  tags: ['core'],
}, async () => {
  const spec = await fixture.spec('replication', 'redis:8.8', { auth: 'password', replicas: 0 });
  const { name } = await fixture.create(spec, { password: AWKWARD });
  for (const library of ['ioredis', 'node-redis']) {
    const code = await succeed('code', name, '--library', library);
    expect(code).not.toContain('only in the');
    const env = { [PASSWORD_VARIABLE]: AWKWARD };
    expect(await runProgram('node', [scratch.file(`${library}.mjs`, code)], { env })).toBe('hello\n');
  }
});
