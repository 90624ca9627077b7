import { expect, test } from 'vitest';
import { composeOverrideHint } from '../../../../src/cli/drills/compose-hint';
import { withSpringVariables } from '../../../../src/cli/user-program/spring-variables';
import { silentLog } from '../../../../src/core/model/log';
import { render } from '../../../../src/core/model/text';
import { describeWhereToConnect } from '../../../../src/drills/drill/with-programs/connection-hint';

const ONE = {
  REDIS_URL: 'redis://default:secret@127.0.0.1:7000',
  REDIS_HOST: '127.0.0.1',
  REDIS_PORT: '7000',
  REDIS_PASSWORD: 'secret',
};

test.each<[string, Record<string, string>, RegExp]>([
  ['node app.js', {}, /127\.0\.0\.1:7000, the address in the variable REDIS_URL\.$/],
  ['node', { REDIS_SENTINELS: 'a:1,b:2', REDIS_SENTINEL_MASTER: 'shop' }, /at a:1,b:2 .* master shop /],
  ['node', { REDIS_CLUSTER_NODES: '127.0.0.1:7000' }, /:7000, .* REDIS_CLUSTER_NODES/],
  ['java', {}, /--spring/],
  ['gradlew.bat bootRun', {}, /--spring/],
  ['mvnw', withSpringVariables(ONE, { spring: true }), /REDIS_URL\.$/],
  ['docker', {}, /--endpoint-host 0\.0\.0\.0/],
  [
    'docker',
    { REDIS_CONTAINER_URL: 'redis://:secret@host.docker.internal:7000' },
    /is host\.docker\.internal:7000/,
  ],
])('%s is told where to connect, without the password (%#)', (command, variables, expected) => {
  const hint = render(describeWhereToConnect(command, { ...ONE, ...variables }));
  expect(hint).toMatch(expected);
  expect(hint).not.toContain('secret');
});

async function hintFor(options: string, program: string, variables: Record<string, string> = ONE) {
  const words = program.split(' ');
  const hint = await composeOverrideHint([...options.split(' '), ...words], words, variables, silentLog);
  return hint && render(hint);
}

test('the command for Compose keeps what was given, but for a query, and adds only what is missing', async () => {
  const hint = await hintFor(
    'run --spring --endpoint --drill kill --request http://localhost/?token=secret --',
    'missing/docker compose -f a.yaml up --build web',
    withSpringVariables(ONE, { spring: true }),
  );
  expect(hint).toMatch(/in place of “app”.*SPRING_DATA_REDIS_URL: "\$\{REDIS_CONTAINER_URL\}"/s);
  expect(hint?.split('\n').at(-1)?.trim()).toBe(
    "redis-topology-lab run --spring --endpoint --drill kill --request 'http://localhost/?…' --endpoint-host 0.0.0.0 -- missing/docker compose -f a.yaml -f drill.yaml up --build web",
  );
});

test.each(['make up', 'missing/docker run app', 'missing/docker-compose -f a.yaml -f drill.yaml up'])(
  '%s gets no override',
  async (program) => expect(await hintFor('run --', program)).toBeUndefined(),
);
