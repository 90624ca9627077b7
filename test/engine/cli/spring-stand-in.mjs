// Connects by nothing but the variables of Spring Boot, in its order of precedence. With an argument, it keeps writing.
import { readFileSync } from 'node:fs';
import { Cluster, Redis } from 'ioredis';

const property = (name) => process.env[`SPRING_${name.toUpperCase().replaceAll('.', '_')}`];
const setting = (name) => property(`data.redis.${name}`);
const nodes = (list) =>
  list.split(',').map((one) => ({ host: one.split(':')[0], port: Number(one.split(':')[1]) }));

const url = new URL(setting('url'));
const trusted = property(`ssl.bundle.pem.${setting('ssl.bundle')}.truststore.certificate`);
const tls = setting('ssl.enabled') === 'true' ? { ca: readFileSync(new URL(trusted)) } : undefined;
const common = { username: url.username, password: decodeURIComponent(url.password), tls };

const CLIENTS = {
  sentinel: () =>
    new Redis({
      ...common,
      name: setting('sentinel.master'),
      sentinels: nodes(setting('sentinel.nodes')),
      sentinelUsername: setting('sentinel.username'),
      sentinelPassword: setting('sentinel.password'),
      sentinelTLS: tls,
      enableTLSForSentinelMode: tls !== undefined,
    }),
  cluster: () => new Cluster(nodes(setting('cluster.nodes')), { redisOptions: common }),
  standalone: () => new Redis({ ...common, host: url.hostname, port: Number(url.port) }),
};

const mode = ['sentinel', 'cluster'].find((one) => setting(`${one}.nodes`)) ?? 'standalone';
const client = CLIENTS[mode]().on('error', (error) => {
  throw error;
});
const isSameAddress = `${setting('host')}:${setting('port')}` === new URL(process.env.REDIS_URL).host;
process.stderr.write(`${mode} ${await client.incr('n')} ${isSameAddress}\n`);
if (process.argv[2]) setInterval(() => client.incr('n'), 100);
else client.disconnect();
