import type { Application } from '../../core/application';
import {
  type Address,
  buildConnectionInfo,
  type ClientLocation,
  type ConnectionInfo,
  connectionThroughEndpoint,
} from '../../core/model/connection-info';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { goRedisCode } from './go-redis';
import { ioredisCode } from './ioredis';
import { jedisCode } from './jedis';
import { lettuceCode } from './lettuce';
import { nodeRedisCode } from './node-redis';
import { connectionUrls, redisCliCode, redisCliPowerShellCode } from './redis-cli';
import { redisPyCode } from './redis-py';
import { redissonCode } from './redisson';
import { springBootCode } from './spring-boot';
import { stackExchangeCode } from './stack-exchange';

export interface ConnectionCodeGenerator {
  readonly name: string;
  /** Language id for the editor. */
  readonly language: string;
  readonly code: (info: ConnectionInfo) => string;
}

/** The supported clients, most popular first. */
export const CONNECTION_CODE_GENERATORS: readonly ConnectionCodeGenerator[] = [
  { name: 'ioredis (Node.js)', language: 'javascript', code: ioredisCode },
  { name: 'node-redis (Node.js)', language: 'javascript', code: nodeRedisCode },
  { name: 'redis-py (Python)', language: 'python', code: redisPyCode },
  { name: 'Jedis (Java)', language: 'java', code: jedisCode },
  { name: 'Lettuce (Java)', language: 'java', code: lettuceCode },
  { name: 'Redisson (Java)', language: 'java', code: redissonCode },
  { name: 'Spring Boot (application.properties)', language: 'properties', code: springBootCode },
  { name: 'go-redis (Go)', language: 'go', code: goRedisCode },
  { name: 'StackExchange.Redis (C#)', language: 'csharp', code: stackExchangeCode },
  { name: 'redis-cli', language: 'shellscript', code: redisCliCode },
  { name: 'redis-cli (PowerShell)', language: 'powershell', code: redisCliPowerShellCode },
  { name: 'URL', language: 'plaintext', code: connectionUrls },
];

/** The generators by their client's name without the language, such as `ioredis`. */
export const CONNECTION_CODE_GENERATORS_BY_ID: ReadonlyMap<string, ConnectionCodeGenerator> = new Map(
  CONNECTION_CODE_GENERATORS.map((client) => [
    client.name.replace(' (PowerShell)', '-powershell').replace(/ .*/, '').toLowerCase(),
    client,
  ]),
);

export interface ConnectionCode {
  /** Reads the password from the environment instead of containing it. */
  readonly code: string;
  readonly info: ConnectionInfo;
}

/**
 * Writes the code that connects a client to a topology.
 * @param endpoint the address of an open endpoint that it is to use
 * @throws Failure if clients cannot reach it from there
 */
export async function generateConnectionCode(
  { monitor }: Application,
  topology: TopologySnapshot,
  client: ConnectionCodeGenerator,
  location: ClientLocation,
  endpoint?: Address,
): Promise<ConnectionCode> {
  const hasPassword = (await monitor.credentials.loginOf(topology.id, 'app')) !== undefined;
  const directInfo = buildConnectionInfo(topology, location, hasPassword);
  const info = endpoint ? connectionThroughEndpoint(directInfo, endpoint) : directInfo;
  if ((info.shape === 'sentinel' ? info.sentinels : info.nodes).length > 0)
    return { code: client.code(info), info };
  throw new Failure(text('{0} has no node that clients can reach', topology.name), {
    next:
      location === 'host'
        ? text('None of its ports is published, so only clients in a container on its network can connect.')
        : text('None of its containers has an IP address. Start the topology first.'),
  });
}
