import { copyFileSync } from 'node:fs';
import { expect } from 'vitest';
import { Dashboard } from '../journey/dashboard';
import { journey } from '../journey/journey';
import { rowOf, seeRow } from '../journey/tree';
import { withSidecars } from './manifests';
import { Namespace } from './namespace';

const env: NodeJS.ProcessEnv = {
  KUBECONFIG: `${process.env.TMPDIR ?? '/tmp'}/viewer-${process.pid}.kubeconfig`,
};

journey(
  'a namespace is added, the master’s pod is deleted, and the failover is shown',
  'kubernetes',
  async ({ workbench, picture }) => {
    const { quickInput, page } = workbench;
    const ns = await Namespace.with(...withSidecars('cache'));
    await ns.healthy('--read-secrets');
    copyFileSync(ns.env.KUBECONFIG, env.KUBECONFIG ?? '');
    await workbench.chooseFromViewMenu('Add from Kubernetes…');
    await quickInput.choose((await ns.kubectl('config', 'current-context')).trim());
    // The Role cannot list namespaces.
    await quickInput.widget.getByText('The name of the namespace').waitFor();
    await quickInput.answer(ns.name);
    await workbench.dialog('Log in with the pods’ Secrets?').getByText('(cache)').waitFor();
    await picture('1-consent');
    await workbench.answerDialog('Log in with the pods’ Secrets?', 'Read Secrets');
    const dashboard = await Dashboard.shown(workbench, 'cache');
    await dashboard.health('3 of 3 sentinels agree').waitFor();
    await picture('2-healthy');
    const offered = await workbench.offeredOn(rowOf(workbench, 'cache-0'));
    expect(offered).toEqual(['Inspect Node', 'Show Node Logs']);

    // Without a node to run on, the new pod cannot take the master's place before the sentinels have noticed.
    const node = await ns.kubectl('get', 'nodes', '-o', 'jsonpath={.items[0].metadata.name}');
    await ns.kubectl('cordon', node);
    try {
      await ns.kubectl('delete', 'pod', 'cache-0', '--wait=false');
      await dashboard.happened(/(?<!\/)cache-0 → cache-[12]: a new master after/).waitFor();
      await seeRow(workbench, 'cache-0', 'Pending');
      await picture('3-failed-over');
    } finally {
      await ns.kubectl('uncordon', node);
    }
    await seeRow(workbench, 'cache-0', /healthy, replica of cache-[12]/);
    await dashboard.health('3 of 3 sentinels agree').waitFor();
    await page.setViewportSize({ width: 1024, height: 700 });
    await picture('4-back-small');
    await workbench.chooseFromMenu(rowOf(workbench, 'cache-0'), 'Show Node Logs');
    await page
      .locator('.output-view')
      .getByText(/AOF|sync/)
      .first()
      .waitFor();

    await page.reload();
    await seeRow(workbench, 'cache', 'healthy');
    await workbench.chooseFromMenu(rowOf(workbench, ns.name), 'Stop Watching');
    await rowOf(workbench, ns.name).waitFor({ state: 'detached' });
  },
  { env, viewport: { width: 1440, height: 900 }, timeout: 300_000 },
);
