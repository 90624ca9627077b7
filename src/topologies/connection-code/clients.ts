import type { ConnectionInfo } from '../../core/model/connection-info';
import { goRedisCode } from './go-redis';
import { ioredisCode } from './ioredis';
import { jedisCode } from './jedis';
import { lettuceCode } from './lettuce';
import { nodeRedisCode } from './node-redis';
import { redisCliCode, redisCliPowerShellCode, urls } from './redis-cli';
import { redisPyCode } from './redis-py';
import { redissonCode } from './redisson';
import { springBootCode } from './spring-boot';
import { stackExchangeCode } from './stack-exchange';

export interface Client {
  readonly name: string;
  /** Language id for the editor. */
  readonly language: string;
  readonly code: (info: ConnectionInfo) => string;
}

/** The supported clients, most popular first. */
export const CLIENTS: readonly Client[] = [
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
  { name: 'URL', language: 'plaintext', code: urls },
];

/** By their names without the language, such as `ioredis`. */
export const CLIENTS_BY_ID: ReadonlyMap<string, Client> = new Map(
  CLIENTS.map((client) => [
    client.name.replace(' (PowerShell)', '-powershell').replace(/ .*/, '').toLowerCase(),
    client,
  ]),
);
