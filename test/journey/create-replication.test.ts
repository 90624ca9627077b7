// @module-tag prefer-docker
import { expect } from 'vitest';
import { recordTopology } from '../lab/run-record';
import { Dashboard } from './dashboard';
import { journey } from './journey';
import { assertHealthyRows, rowsOf, seeRow } from './tree';
import { Wizard } from './wizard';

journey(
  'Enter all the way makes a replication group, and the dashboard shows it',
  'replication',
  async (me) => {
    const { workbench, testbed, picture } = me;
    const wizard = await Wizard.open(workbench);
    await picture('1-shape');
    await wizard.enter('shape');
    // The default name is part of what is tried here, so it is whatever is free.
    const name = await testbed.claim(await wizard.proposedName());
    expect(await wizard.focused().textContent()).toContain(`Create ${name}`);
    await picture('2-create');
    await wizard.box.accept();

    await workbench.notification(`Creating ${name}`).waitFor();
    await picture('4-creating');
    await workbench.notification(`${name} is ready.`).waitFor();
    recordTopology((await testbed.look(name)).id);
    await seeRow(
      workbench,
      name,
      /Replication: 1 master, 2 replicas, healthy, .* is master; 2 of 2 replicas in sync/,
    );
    await assertHealthyRows(workbench, name, 3);
    const [, master, ...replicas] = await rowsOf(workbench, name);
    expect(master).toMatch(/, healthy, master$/);
    for (const replica of replicas) expect(replica).toMatch(/, healthy, replica of \S+$/);
    await picture('5-ready');

    await workbench.answerNotification(`${name} is ready.`, 'Open Dashboard');
    const dashboard = await Dashboard.shown(workbench, name);
    await dashboard.health('2 of 2 replicas in sync').waitFor();
    for (const node of (await testbed.look(name)).nodes) {
      const card = dashboard.row(node.name, node.intendedRole === 'master' ? 'master' : 'in sync');
      // While the console is open, the first click on another node only chooses it for the console.
      await card.click();
      const heading = dashboard.frame.locator('.side-panel .node-name', { hasText: node.name });
      await card.locator('.console-mark').or(heading).first().waitFor();
      await card.click();
      await heading.waitFor();
      const details = dashboard.frame.locator('.side-panel').filter({ hasText: node.name });
      await details.filter({ hasText: `127.0.0.1:${node.container?.publishedPort}` }).waitFor();
      await details.filter({ hasText: `${node.container?.ip}:${node.port}` }).waitFor();
    }
    await picture('6-dashboard');
  },
);
