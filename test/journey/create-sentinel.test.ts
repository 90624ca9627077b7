// @module-tag release
import { expect } from 'vitest';
import { Dashboard } from './dashboard';
import { journey } from './journey';
import { assertHealthyRows, openSentinels, rowsOf, seeRow } from './tree';
import { Wizard } from './wizard';

journey(
  'the wizard creates a Sentinel topology with custom choices, and Back returns to earlier steps',
  'sentinel',
  async (me) => {
    const { workbench, testbed, picture } = me;
    const wizard = await Wizard.open(workbench);
    await wizard.box.choose('Cluster');
    await wizard.at('create');
    // Back shows what was chosen, and another choice changes what follows.
    await wizard.box.back();
    await wizard.at('shape');
    expect(await wizard.focused().textContent()).toContain('Cluster');
    await wizard.box.choose('Sentinel');
    const name = await testbed.claim(testbed.name('sent'));
    await wizard.nameIt(name);
    await wizard.edit('size');
    await picture('1-size');
    await wizard.box.choose('Other…');
    await wizard.asked('How many replicas');
    await wizard.box.answer('1');
    await wizard.asked('How many sentinels?');
    await wizard.box.fill('4');
    await wizard.refusal('Use an odd number of sentinels');
    await picture('2-even-sentinels');
    await wizard.box.answer('3');
    await wizard.asked('Quorum:');
    await wizard.box.fill('4');
    await wizard.refusal('The quorum must be between 1 and');
    await picture('3-quorum-too-large');
    await wizard.box.answer('2');
    await wizard.edit('size');
    expect(await wizard.focused().textContent()).toContain('1 master, 1 replica, 3 sentinels');
    await wizard.box.accept();
    await wizard.edit('image');
    await wizard.box.choose('valkey/valkey:9.1');
    await wizard.moreOptions();
    await picture('4-options');
    await wizard.box.choose(/^Persistence/);
    await wizard.box.row('RDB snapshots').waitFor();
    // Leaves the one option, not the wizard.
    await wizard.box.escape();
    await wizard.box.choose(/^Persistence/);
    await wizard.box.choose('RDB snapshots');
    await wizard.box.step('Options');
    await wizard.box.choose(`Create ${name}`);

    await workbench.notification(`${name} is ready.`).waitFor();
    await seeRow(
      workbench,
      name,
      /Sentinel: 1 master, 1 replica, 3 sentinels, healthy, .* 1 of 1 replicas in sync; 3 of 3 sentinels agree/,
    );
    await openSentinels(workbench, name);
    await assertHealthyRows(workbench, name, 5);
    expect(await rowsOf(workbench, name)).toContainEqual(expect.stringMatching(/^sentinels, 3 of 3 agree/));
    const { spec } = await testbed.look(name);
    expect(spec).toMatchObject({ image: 'valkey/valkey:9.1', persistence: 'rdb', sentinels: 3, quorum: 2 });

    const dashboard = await Dashboard.open(workbench, name);
    await dashboard.health('3 of 3 sentinels agree').waitFor();
    await dashboard.drawn('sentinel-3', 'ok').waitFor();
    await dashboard.drawn('sentinel-1').waitFor();
    await workbench.clearNotifications();
    await picture('5-dashboard');
  },
);
