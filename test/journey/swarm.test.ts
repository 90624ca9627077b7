// @module-tag release
// @module-tag docker

import { Dashboard } from './dashboard';
import { journey } from './journey';
import { threeMachines } from './three-machines';
import { rowOf } from './tree';
import { Wizard } from './wizard';

const NAME = 'orders';

const { config, swarm } = threeMachines();

journey(
  'a cluster on three machines survives the death of one, which then takes part again',
  'swarm',
  async ({ workbench, picture }) => {
    const { quickInput } = workbench;
    await workbench.chooseFromViewMenu('Use Docker Context…');
    await quickInput.row('Swarm of machine-1').waitFor();
    await workbench.page.locator('.quick-input-list .monaco-list-row.focused').waitFor();
    await picture('1-choose');
    await quickInput.choose('Swarm of machine-1');
    await workbench.page.locator('.part.sidebar .title-label', { hasText: 'Swarm' }).waitFor();

    const wizard = await Wizard.open(workbench);
    await wizard.box.choose('Cluster');
    await wizard.nameIt(NAME);
    await wizard.box.row('machine-1, machine-2, machine-3: 1 master, 1 replica each').waitFor();
    await picture('2-placement');
    await wizard.enter('create');
    await workbench.answerNotification(`${NAME} is ready.`, 'Open Dashboard');
    const dashboard = await Dashboard.shown(workbench, NAME);
    await dashboard.health('every master has a replica in sync').waitFor();
    const [, , third] = swarm().machines;
    if (!third) throw new Error('no third machine');
    await dashboard.row(third.name).first().waitFor();
    await picture('3-dashboard');

    await third.fail();
    await dashboard.happened(`${third.name} is not responding: 1 master, 1 replica`).waitFor();
    await picture('4-lost');
    await dashboard.happened(/a new master after/).waitFor();
    await picture('5-taken-over');

    await third.recover();
    await dashboard.openFindings();
    const repair = async (finding: RegExp) => {
      const found = dashboard.frame.locator('.finding', { hasText: finding });
      await found.getByRole('button', { name: 'Repair…' }).click();
      await workbench.answerDialog(/./, 'Repair');
    };
    await repair(/All nodes on machine-3 are stopped/);
    await picture('6-back');
    // Its former master is a replica now, so another machine has two masters.
    await repair(/If machine-\d fails, the cluster stops/);
    await dashboard.health('every master has a replica in sync').waitFor();
    await picture('7-whole');

    await workbench.chooseFromMenu(rowOf(workbench, NAME), 'Remove Topology…');
    await workbench.answerDialog(`Remove ${NAME}?`, 'Remove');
    await rowOf(workbench, NAME).waitFor({ state: 'detached' });
  },
  { env: { DOCKER_CONFIG: config, DOCKER_HOST: '' } },
);
