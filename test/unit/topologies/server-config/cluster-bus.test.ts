import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { commandLineWithTestedImage } from '../../../../src/cli/core/advice';
import { Failure } from '../../../../src/core/model/failure';
import { type ServerVersion, serverVersionOf } from '../../../../src/core/model/images/server-version';
import {
  NEWEST_TESTED_RELEASES,
  UntestedVersionFailure,
  withUntestedVersionAdvice,
} from '../../../../src/core/model/images/untested-version';
import { text } from '../../../../src/core/model/text';
import { withBusProtectedModeAdapted } from '../../../../src/topologies/server-config/cluster-bus';

const LINE = 'cluster-bus-port-protected-mode no\n';
const CLUSTER = 'cluster-enabled yes\n';

function server(name: string): ServerVersion {
  const [product, version] = name.split(' ') as [ServerVersion['product'], string];
  return serverVersionOf({ product, version }) as ServerVersion;
}

test.each([
  ['redis 8.12.0', CLUSTER, CLUSTER + LINE],
  ['redis 8.11.224', CLUSTER, CLUSTER + LINE],
  ['redis 9.0.0', `${CLUSTER}port 7000\n`, `${CLUSTER}${LINE}port 7000\n`],
  ['redis 8.12.0', LINE + CLUSTER, LINE + CLUSTER],
  ['redis 8.12.0', `${CLUSTER}# ${LINE}`, `${CLUSTER}${LINE}# ${LINE}`],
  ['redis 8.12.0', `${CLUSTER}tls-cluster yes\n`, `${CLUSTER}tls-cluster yes\n`],
  ['redis 8.12.0', 'port 6379\n', 'port 6379\n'],
  ['redis 8.10.2', CLUSTER, CLUSTER],
  ['redis 8.8.0', `${CLUSTER}Cluster-Bus-Port-Protected-Mode "no"\n`, CLUSTER],
  ['valkey 9.2.0', CLUSTER + LINE, CLUSTER],
])(
  'the configuration for %s has the bus protection setting only if it needs it: %j',
  (name, given, wanted) => {
    expect(withBusProtectedModeAdapted(given, server(name))).toBe(wanted);
  },
);

test.each(['redis 8.10.2', 'redis 8.12.0'])('a user’s own protection is not turned off for %s', (name) => {
  const conf = `${CLUSTER}cluster-bus-port-protected-mode yes\n`;
  expect(withBusProtectedModeAdapted(conf, server(name))).toBe(conf);
});

const exited = new Failure(text('{0}: its server exited', 'a'));

test.each([
  ['redis 8.8.3', undefined],
  ['redis 7.4.11', undefined],
  ['valkey 9.1.5', undefined],
  ['redis 8.10.0', 'redis:8.8'],
  ['redis 9.0.0', 'redis:8.8'],
  ['valkey 9.2.2', 'valkey/valkey:9.1'],
])('after %s did not start, the advised image is %s', (name, image) => {
  const failure = withUntestedVersionAdvice(exited, 'any', server(name));
  expect(failure instanceof UntestedVersionFailure ? failure.testedImage : undefined).toBe(image);
});

test.each([
  ['up shop --shape cluster', 'up --image redis:8.8 shop --shape cluster'],
  ['up shop --image redis:8', 'up shop --image redis:8.8'],
  ['apply shop --image=redis:8', "apply shop '--image=redis:8.8'"],
  ['up --set image=redis:8', "up --set 'image=redis:8.8'"],
  ['--verbose run -- npm run up', '--verbose run --image redis:8.8 -- npm run up'],
])('the command %s is suggested again with a tested image, as %s', (given, wanted) => {
  const failure = withUntestedVersionAdvice(
    exited,
    'redis:8',
    server('redis 8.12.0'),
  ) as UntestedVersionFailure;
  expect(commandLineWithTestedImage(given.split(' '), failure)).toBe(`redis-topology-lab ${wanted}`);
});

test('the README names the newest tested versions', () => {
  const { redis, valkey } = NEWEST_TESTED_RELEASES;
  const limits = /## Limits.*?\n## /s.exec(readFileSync('README.md', 'utf8'))?.[0].replace(/\s+/g, ' ');
  expect(limits).toContain(
    `to ${redis.major}.${redis.minor} and Valkey 8.1 to ${valkey.major}.${valkey.minor}`,
  );
});
