// A test run that creates one of everything, prints what, and waits to be killed.
import { spawn } from 'node:child_process';
import { tmpdir } from 'node:os';
import { Fixture } from '../../../fixtures/fixture';
import { Run } from '../../../lab/leftovers';
import { run } from '../../../lab/run';

async function main(): Promise<void> {
  const own = new Run(() => {}, process.argv[2]);
  await own.useEngine();
  Object.assign(process.env, own.env);
  const fixture = new Fixture();
  const { name } = await fixture.create(await fixture.spec('replication', 'redis:7.0', { replicas: 1 }));
  await run('docker', ['volume', 'create', `${name}-by-hand`], { timeoutMs: 60_000 });
  const { pid } = spawn('sleep', ['600'], { detached: true, stdio: 'ignore' });
  process.send?.({ name, pid, folder: tmpdir() });
}

void main();
