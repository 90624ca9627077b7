import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { COMMAND, cli, start, succeed } from '../../../fixtures/command-line';
import { quickFailover } from '../../../fixtures/fixture';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { onServers } from '../../../fixtures/variants';
import { ledgerOf } from './write-ledger';

const { fixture, create } = topologiesPerTest();

const folder = mkdtempSync(join(tmpdir(), 'run book-'));
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs());

/** A script that is neither executable nor has a #! line. */
function saved(source: string): string {
  const file = join(folder, 'runbook.sh');
  writeFileSync(file, source);
  return file;
}

async function rehearse({ name }: TopologySnapshot, script: string, ...options: string[]) {
  const { code, stdout, stderr } = await cli(
    'drill',
    name,
    '--max-lost',
    '0',
    '--script',
    script,
    '--json',
    ...options,
  );
  expect(stdout, stderr).toContain('"outcome"');
  return { code, stderr, ...JSON.parse(stdout) };
}

async function failOver(image: string, runbook: string, ...options: string[]) {
  const t = await create('sentinel', image, { ...quickFailover(20_000), clients: 'host', replicas: 1 });
  const heir = requireTopologyExists(replicasOf(t)[0]);
  const expectLost = await ledgerOf(headOf(t), heir);
  vi.stubEnv('RUNBOOK', runbook);
  const result = await rehearse(t, join(__dirname, 'runbook.mjs'), ...options);
  expect(result).toMatchObject({
    recovered: true,
    script: { name: 'runbook.mjs', ending: 'exited', exitCode: 0 },
    health: expect.stringContaining(`${heir.name} is master; 1 of 1 replicas in sync`),
  });
  expectLost(result.lostWrites);
  expect(JSON.stringify(result.events)).toContain(heir.name);
  return result;
}

onServers('redis:8.0', (image) => {
  test('a plain SENTINEL FAILOVER fails, although its loss comes long after the script', async () => {
    const [junit, markdown] = [join(folder, 'drill.xml'), join(folder, 'drill.md')];
    const { code, lostWrites } = await failOver(image, 'plain', '--junit', junit, '--markdown', markdown);
    expect(code).toBe(1);
    expect(lostWrites).toBeGreaterThan(100);
    expect(readFileSync(junit, 'utf8')).toMatch(
      /runbook.mjs succeeds[^>]*\/>.* were lost.*Health at the end/s,
    );
    expect(readFileSync(markdown, 'utf8')).toMatch(/drill failed.*Health at the end.*CLIENT PAUSE.*Events/s);
  }, 120_000);

  test('the lossless recipe passes', async () => {
    expect(await failOver(image, 'lossless')).toMatchObject({ code: 0, lostWrites: 0 });
  }, 120_000);
});

test('a pause that ends before the old master is demoted does not help', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  expect((await failOver('redis:8.0', 'only pause')).lostWrites).toBeGreaterThan(100);
});

describe('a shell script', { tags: ['posix'], timeout: 120_000 }, () => {
  const pidFile = join(folder, 'child');
  /** Leaves a child behind, and says so. */
  const withChild = (rest: string): string =>
    saved(`sleep 600 &\necho $! > '${pidFile}'\necho begun\n${rest}\n`);
  const expectChildGone = (): void =>
    expect(() => process.kill(Number(readFileSync(pidFile, 'utf8')), 0)).toThrow('ESRCH');

  test('may call our command line, and gets the password only in its environment', async () => {
    const t = await create('replication', 'redis:8.0', { replicas: 1, auth: 'password' });
    const script = saved(
      `[ "$REDIS_PASSWORD" = 'pw of the test' ] && [ $# = 0 ] && ${COMMAND} failover "$REDIS_TOPOLOGY"\n`,
    );
    const result = await rehearse(t, script);
    expect(result, result.stderr).toMatchObject({ code: 0, lostWrites: 0 });
    expect(result.health).toContain(`${replicasOf(t)[0]?.name} is master`);
    expect(JSON.stringify(result)).not.toContain('pw of the test');
  });

  test('fails the drill if it fails, hangs or is canceled, and leaves no process or key', async () => {
    const t = await create('replication', 'redis:8.0', { replicas: 0 });
    const failed = await rehearse(t, withChild('exit 3'));
    expect([failed.code, failed.expectations[0].failure]).toEqual([
      1,
      expect.stringContaining('exited with code 3'),
    ]);
    expectChildGone();

    const hung = await rehearse(t, withChild('wait'), '--script-timeout', '1s');
    expect([hung.code, hung.expectations[0].failure]).toEqual([1, expect.stringContaining('time limit')]);
    expectChildGone();

    const { child, lines, ended } = start('drill', t.name, '--script', withChild('wait'));
    for await (const line of lines) if (line === 'begun') child.kill('SIGINT');
    expect(await ended).toMatchObject({
      code: 130,
      stdout: expect.stringContaining('runbook.sh: it was canceled'),
    });
    expectChildGone();
    expect(await fixture.run(headOf(t), 'DBSIZE')).toBe(0);
  });

  test('that cannot run is refused before the fault', async () => {
    const t = await create('replication', 'redis:8.0', { replicas: 1 });
    const runId = async () => /run_id:\w+/.exec(String(await fixture.run(headOf(t), 'INFO', 'server')))?.[0];
    const before = await runId();
    const refused = await cli('drill', t.name, '--fault', 'kill', '--script', saved('true\r\n'));
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('CRLF') });
    expect(await runId()).toBe(before);
  });

  test('runs while the fault lasts, and may repair it', { tags: ['release'] }, async () => {
    const t = await create('replication', 'redis:8.0', { replicas: 1 });
    const { name } = headOf(t);
    const script = saved(`${COMMAND} unpause "$REDIS_TOPOLOGY" ${name} --json | grep -q '"${name}"'\n`);
    const result = await rehearse(t, script, '--fault', 'freeze');
    expect(result, result.stderr).toMatchObject({
      code: 0,
      outcome: expect.stringContaining('was frozen, and runbook.sh was run'),
    });
    await succeed('verify', t.name);
  });
});
