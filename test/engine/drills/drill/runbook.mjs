// Planned failovers as runbooks do them. RUNBOOK says which.
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';

const { RUNBOOK, REDIS_URL, REDIS_PORT, REDIS_SENTINELS, REDIS_SENTINEL_MASTER: name } = process.env;
const master = new Redis(REDIS_URL);
const sentinel = new Redis(`redis://${REDIS_SENTINELS.split(',')[0]}`);

if (RUNBOOK !== 'plain')
  await master.call('CLIENT', 'PAUSE', RUNBOOK === 'lossless' ? 20_000 : 4000, 'WRITE');
await sentinel.call('SENTINEL', 'FAILOVER', name);
while (RUNBOOK === 'lossless') {
  const [host, port] = await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name);
  if (port !== REDIS_PORT) {
    await master.call('REPLICAOF', host, port);
    await master.call('CLIENT', 'UNPAUSE');
    break;
  }
  await sleep(50);
}
process.exit(0);
