import { expect, test } from 'vitest';
import { buildConnectionInfo, type ConnectionInfo } from '../../../../src/core/model/connection-info';
import { springBootCode } from '../../../../src/topologies/connection-code/spring-boot';
import { topology } from '../../../fixtures/offline/observed';
import { HOSTILE } from '../../core/model/quoting/hostile-values';

const [a, b] = [
  { host: 'a', port: 1 },
  { host: 'b', port: 2 },
] as const;

const codeFor = (changes: Partial<ConnectionInfo>): string =>
  springBootCode({
    ...buildConnectionInfo(topology('replication', []), 'host', false),
    ...{ nodes: [a, b], sentinels: [b], masterName: 'shop' },
    ...changes,
  });

const propertiesFor = (changes: Partial<ConnectionInfo>): string[] =>
  codeFor(changes).match(/(?<=^spring\.data\.redis\.)(?!client-name=my-app).*/gm) ?? [];

const PASSWORD = `password=\${REDIS_PASSWORD}`;
const SENTINELS = ['sentinel.master=shop', 'sentinel.nodes=b:2'];
const FOLLOWING = ['lettuce.read-from=upstream', 'timeout=2s'];

test.each<[Partial<ConnectionInfo>, string[]]>([
  [{}, ['host=a', 'port=1']],
  [{ isMasterEndpoint: true, tls: true }, ['host=a', 'port=1', 'ssl.bundle=redis', 'timeout=2s']],
  [{ shape: 'cluster' }, ['cluster.nodes=a:1,b:2', 'lettuce.cluster.refresh.period=5s', 'timeout=2s']],
  [{ shape: 'sentinel', requiresPassword: true }, [...SENTINELS, PASSWORD, ...FOLLOWING]],
  [
    { shape: 'sentinel', requiresPassword: true, user: 'app' },
    [...SENTINELS, 'username=app', PASSWORD, 'sentinel.username=app', `sentinel.${PASSWORD}`, ...FOLLOWING],
  ],
])('a connection with %j gets the matching Spring Boot properties', (changes, expected) => {
  expect(propertiesFor(changes)).toEqual(expected);
});

test.each<[Partial<ConnectionInfo>, string]>([
  [{ tls: true }, `\nspring.ssl.bundle.pem.redis.truststore.certificate=file:\${REDIS_CA_FILE}\n`],
  [{ isMasterEndpoint: true }, '# AutoCloseable redisWatchdog('],
  [{ natMap: [{ announced: a, reachable: b }] }, 'no property maps them'],
])('only %j adds %j', (changes, words) => {
  expect(codeFor(changes)).toContain(words);
  expect(codeFor({})).not.toContain(words);
});

test.each(HOSTILE)('the name %j stays one value, without a placeholder', (masterName) => {
  const [line = ''] = propertiesFor({ shape: 'sentinel', masterName });
  expect(line).toMatch(/^[!-~]+$/);
  const read = line.replace(
    /\\(?:u(\w{4})|(.))/g,
    (_, hex, char) => char ?? String.fromCharCode(Number.parseInt(hex, 16)),
  );
  expect(read).toBe(`sentinel.master=${masterName.replaceAll('${', '\\${')}`);
});
