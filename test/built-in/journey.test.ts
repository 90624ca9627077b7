// @module-tag release
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from 'vitest';
import { builtInEngineFolder, stopBuiltInEngine } from '../../src/core/docker/built-in-engine';
import { journey } from '../journey/journey';

const data = mkdtempSync(join(tmpdir(), 'built-in-'));
const env = { DOCKER_HOST: `unix://${join(data, 'none.sock')}`, XDG_DATA_HOME: data };
afterAll(async () => {
  await stopBuiltInEngine(builtInEngineFolder(env, ''), true);
  rmSync(data, { recursive: true, force: true });
});

journey(
  'where no engine runs, the built-in one is started from the view, and removed',
  'built-in-engine',
  async ({ workbench, errors, picture }) => {
    const welcome = workbench.page.locator('.part.sidebar .welcome-view-content');
    await welcome.filter({ hasText: 'Or work without Docker' }).waitFor();
    await picture('1-offered');
    errors.expect(/none\.sock|Docker/);
    await welcome.getByRole('button', { name: 'Start Built-in Engine' }).click();
    await welcome
      .filter({ hasText: 'There are no Redis or Valkey topologies on this Docker engine yet' })
      .waitFor();
    await picture('2-started');
    await workbench.chooseFromViewMenu('Remove Built-in Engine…');
    await workbench.answerDialog('Remove the built-in engine?', 'Remove');
    await welcome.filter({ hasText: 'Or work without Docker' }).waitFor();
  },
  { env },
);

journey(
  'the built-in engine is started by itself where the settings name it',
  'built-in-setting',
  async ({ workbench }) => {
    const welcome = workbench.page.locator('.part.sidebar .welcome-view-content');
    await welcome.filter({ hasText: 'There are no Redis or Valkey topologies' }).waitFor();
    await workbench.chooseFromViewMenu('Remove Built-in Engine…');
    await workbench.answerDialog('Remove the built-in engine?', 'Remove');
    await welcome.filter({ hasText: 'Or work without Docker' }).waitFor();
  },
  { env, settings: { 'redisTopologyLab.docker.context': 'built-in' } },
);
