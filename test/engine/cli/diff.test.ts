import { afterAll, expect, onTestFinished, test } from 'vitest';
import { createHeadlessApplication } from '../../../src/features';
import { deleteBackupsOf } from '../../fixtures/backups';
import { COMMAND, cli, succeed } from '../../fixtures/command-line';
import { Fixture, node } from '../../fixtures/fixture';

const fixture = new Fixture();
const app = createHeadlessApplication(fixture.monitor, 'test', '0.0.0');
afterAll(async () => {
  await fixture.dispose();
  await app.close();
}, 60_000);

const json = async (...args: string[]) => JSON.parse(await succeed(...args, '--json'));

test('diff shows the keys that differ, and restore brings back only the chosen ones', {
  tags: ['core'],
  timeout: 120_000,
}, async () => {
  const topology = await fixture.create(await fixture.spec('replication', 'redis:8.8', { replicas: 0 }));
  onTestFinished(() => deleteBackupsOf(app, topology));
  const { name } = topology;
  const run = (...args: string[]) =>
    fixture.run(
      node(topology, () => true),
      ...args,
    );
  await run('MSET', 'user:1', 'saved', 'user:\n', '\x1b[2J', 'order:1', 'saved');
  await succeed('backup', name, name);
  await run('DEL', 'user:\n', 'order:1');
  await run('MSET', 'user:1', 'later', 'new', 'later');

  const shown = await succeed('diff', name, name);
  expect(shown).toContain('Only in the backup (2):\n  order:1  "saved"\n  user:\\n  "\\x1b[2J"\n');
  expect(shown).toContain('  user:1\n    backup: "saved"\n    now:    "later"\n');
  expect(await cli('restore', name, name, '--match', 'user:*', '--missing')).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/to add: 1; to replace: 0\..*Add user:\\n\n.*add --yes/s),
  });
  expect(await json('restore', name, name, '--match', 'user:*', '--yes')).toMatchObject({
    added: 1,
    replaced: 1,
    safetyBackup: expect.stringContaining(`${name} before `),
  });
  expect((await json('diff', name, name)).keys).toEqual([
    { kind: 'onlyInBackup', db: 0, key: 'order:1', backup: { type: 'string', size: 5, preview: 'saved' } },
    { kind: 'onlyInTopology', db: 0, key: 'new', topology: { type: 'string', size: 5, preview: 'later' } },
  ]);
});

test('a restore within a run leaves no backup behind', { tags: ['posix'], timeout: 120_000 }, async () => {
  const { name, firstPort } = await fixture.spec('replication', 'redis:8.8');
  const steps = [
    `cli ${name} SET k v`,
    `backup ${name} ${name}`,
    `restore ${name} ${name} --yes`,
    `remove-backup ${name}`,
  ];
  const options = `--image redis:8.8 --replicas 0 --port ${firstPort} --set name=${name}`.split(' ');
  const script = steps.map((step) => `${COMMAND} ${step}`).join(' && ');
  expect(await succeed('run', ...options, '--', 'sh', '-c', script)).toContain(`Restored "${name}": 1 key\n`);
  expect(await succeed('backups')).not.toContain(name);
});
