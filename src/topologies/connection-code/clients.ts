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
  readonly languageId: string;
  readonly generateCode: (info: ConnectionInfo) => string;
}

/** The supported clients, most popular first. */
export const CONNECTION_CODE_GENERATORS: readonly ConnectionCodeGenerator[] = [
  { name: 'ioredis (Node.js)', languageId: 'javascript', generateCode: ioredisCode },
  { name: 'node-redis (Node.js)', languageId: 'javascript', generateCode: nodeRedisCode },
  { name: 'redis-py (Python)', languageId: 'python', generateCode: redisPyCode },
  { name: 'Jedis (Java)', languageId: 'java', generateCode: jedisCode },
  { name: 'Lettuce (Java)', languageId: 'java', generateCode: lettuceCode },
  { name: 'Redisson (Java)', languageId: 'java', generateCode: redissonCode },
  { name: 'Spring Boot (application.properties)', languageId: 'properties', generateCode: springBootCode },
  { name: 'go-redis (Go)', languageId: 'go', generateCode: goRedisCode },
  { name: 'StackExchange.Redis (C#)', languageId: 'csharp', generateCode: stackExchangeCode },
  { name: 'redis-cli', languageId: 'shellscript', generateCode: redisCliCode },
  { name: 'redis-cli (PowerShell)', languageId: 'powershell', generateCode: redisCliPowerShellCode },
  { name: 'URL', languageId: 'plaintext', generateCode: connectionUrls },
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
    return { code: client.generateCode(info), info };
  throw new Failure(text('{0} has no node that clients can reach', topology.name), {
    next:
      location === 'host'
        ? text('None of its ports is published, so only clients in a container on its network can connect.')
        : text('None of its containers has an IP address. Start the topology first.'),
  });
}
