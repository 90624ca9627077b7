// @module-tag release
// @module-tag docker

import { afterAll, beforeAll, expect } from 'vitest';
import { resolveEngineEndpoint } from '../../src/core/docker/endpoint';
import { requireTopologyExists } from '../../src/core/model/failure';
import { silentLog } from '../../src/core/model/log';
import { createEngineMonitor } from '../../src/features';
import { copyImage } from '../lab/engines/docker-at';
import { LocalRegistry } from '../lab/engines/registry';
import { STALE_MIRROR, startWithStaleMirror } from '../lab/engines/stale-mirror';
import { HANDOUT } from '../lab/handout';
import { chinese } from './chinese';
import { journey } from './journey';
import { Learner } from './learner';

let engine: Awaited<ReturnType<typeof startWithStaleMirror>>;
let registry: LocalRegistry;
const settings: Record<string, string> = { 'redisTopologyLab.defaultImage': 'redis:8' };

beforeAll(async () => {
  engine = await startWithStaleMirror();
  await copyImage('redis:8.0', engine.host);
  registry = await LocalRegistry.start(engine);
  await registry.push('redis:8.0', 'library/redis:8');
  settings['redisTopologyLab.docker.context'] = engine.host;
}, 600_000);
afterAll(async () => {
  await registry?.stop();
  await engine?.dispose();
}, 60_000);

async function look(name: string) {
  const endpoint = () => resolveEngineEndpoint({ setting: engine.host, env: {}, home: '' });
  const monitor = createEngineMonitor({ endpoint, log: silentLog });
  try {
    await monitor.connect();
    return requireTopologyExists(monitor.store.topologies.find((one) => one.name === name));
  } finally {
    monitor.dispose();
  }
}

journey(
  'the Chinese introduction leads past a stale mirror to a finished exercise',
  'stale-mirror',
  async (me) => {
    const { workbench, errors, picture } = me;
    const { quickInput } = workbench;
    errors.expect(new RegExp(STALE_MIRROR));
    const failAt = async (button: string): Promise<void> => {
      await workbench.runCommand('Redis 拓扑: 开始练习…');
      await quickInput.choose(chinese('Replication'));
      await workbench.notification(STALE_MIRROR).waitFor();
      expect(await workbench.notification(STALE_MIRROR).textContent()).toContain(
        chinese('The name is right.'),
      );
      await picture('1-failed');
      await workbench.answerNotification(STALE_MIRROR, chinese(button));
    };
    await failAt('Choose Another Image');
    await workbench.page.locator('.quick-input-list').getByText('redis:8.0').waitFor();
    await workbench.page.keyboard.press('Escape');

    const start = async (): Promise<void> => {
      await failAt('Set Registry Prefix…');
      await quickInput.step(chinese('Registry prefix'));
      await quickInput.answer(registry.host);
    };
    const learner = await Learner.after(me, start, look);
    await learner.type(1, `REPLICAOF ${await learner.address(0)}`);
    await learner.paste(HANDOUT.replicas);
    await learner.paste(HANDOUT.write);
    await learner.part('button', chinese('Save Report…')).waitFor();
    await picture('2-finished');
  },
  {
    settings,
    locale: 'zh-cn',
    container: 'Redis 拓扑',
    viewport: { width: 1280, height: 860 },
    timeout: 300_000,
  },
);
