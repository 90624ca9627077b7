// @module-tag release
import { expect } from 'vitest';
import { observedRole } from '../../src/core/model/topology';
import { expectEvidence } from '../lab/report-evidence';
import { journey } from './journey';
import { Learner, settings } from './learner';
import { seeTerminal } from './text';
import { rowsOf, seeRow } from './tree';

journey(
  'the replication exercise explains why 127.0.0.1 is the wrong master address, and can be finished',
  'learn-replication',
  async (me) => {
    const { workbench } = me;
    const learner = await Learner.start(me, /Replication/);
    await me.picture('start');
    await learner.type(1, `REPLICAOF 127.0.0.1 ${learner.node(0).port}`);
    await learner.seeMistake('there is no master at that address');
    await learner.typeMore(`REPLICAOF ${await learner.address(0)}`);
    await learner.reach('Connect a second replica');
    await learner.dashboard.drawn(learner.node(1).name, 'replica of').waitFor();
    await learner.part('button', 'Do It for Me').click();
    await learner.reach('Write a key on the master');
    await learner.part('[aria-current]', 'GET on a replica returns your value').waitFor();
    await learner.type(0, 'SET course redis');
    await learner.finish();
    expect(await me.testbed.run(learner.node(2), 'GET', 'course')).toBe('redis');

    await learner.typeMore('HELLO 3');
    await learner.said('needs a terminal').getByRole('button', { name: 'Send to Terminal' }).click();
    await seeTerminal(workbench, 'HELLO 3');
    const flushing = learner.type(0, 'FLUSHALL');
    await workbench.answerDialog('FLUSHALL', 'Cancel');
    await flushing;
    expect(await me.testbed.run(learner.node(0), 'GET', 'course')).toBe('redis');

    const next = await learner.next();
    await next.part('button', 'Do It for Me').click();
    await next.reach('Monitor the master');
    await workbench.runCommand('Redis Topologies: Start Exercise…');
    await workbench.quickInput.input.fill('Save Report');
    await workbench.quickInput.choose('Save Report…');
    await workbench.quickInput.row(`${next.name} · 1/6`).waitFor();
    const report = await learner.saveReport(next);
    for (const saved of [report, learner.htmlReport]) expectEvidence(saved, ['replication']);
    expect(report).toContain(`${learner.node(0).name}> SET course redis\n    OK`);
    expect(report).toMatch(
      /## Exercise 1: Replication.*second replica \(the “Do It for Me” button was used\).*## Exercise 2: Sentinel.*is not done/s,
    );
  },
  { settings },
);

journey(
  'the Sentinel exercise points out a mistyped master name, and survives a reload',
  'learn-sentinel',
  async (me) => {
    const { workbench, testbed } = me;
    const learner = await Learner.start(me, /Sentinel/);
    await me.picture('start');
    const master = await learner.address(0);
    for (const i of [1, 2]) await learner.type(i, `SLAVEOF ${master}`);
    await learner.reach('Monitor the master');
    await learner.type(3, `SENTINEL MONITOR master ${master} 2`);
    await learner.seeMistake('sentinel-1 uses the name “master” instead of mymaster');
    await learner.typeMore('SENTINEL REMOVE master');
    await learner.typeMore(`SENTINEL MONITOR mymaster ${master} 2`);
    for (const i of [4, 5]) await learner.type(i, `SENTINEL MONITOR mymaster ${master} 2`);
    await learner.reach('Detect failures sooner');
    for (const i of [3, 4, 5])
      await learner.type(i, 'SENTINEL SET mymaster down-after-milliseconds 5000 failover-timeout 10000');
    await learner.reach('Cause a failover');
    await learner.type(0, 'SHUTDOWN');
    await learner.reach('Bring the old master back');
    await me.picture('failed-over');

    // With a node stopped, the servers alone no longer show that the first step was done.
    await Promise.all([
      workbench.page.waitForEvent('load'),
      workbench.runCommand('Developer: Reload Window'),
    ]);
    await workbench.openContainer('Redis Topologies');
    await learner.findDashboard();
    await learner.said('SHUTDOWN').waitFor();
    await learner.reach('Bring the old master back');
    await learner.dashboard.button(`Start ${learner.node(0).name}`).click();
    await learner.reach('Verify the new master');
    const { nodes } = await testbed.look(learner.name);
    await learner.type(
      nodes.findIndex((node) => observedRole(node) === 'master'),
      'SET course redis',
    );
    await learner.finish();
    expect(await testbed.run(learner.node(0), 'GET', 'course')).toBe('redis');
    await learner.part('button', 'Save Report…').click();
    expectEvidence(await learner.saveReport(), ['sentinel']);
  },
  { settings },
);

journey(
  'the cluster exercise points out slots that were left unassigned, and can be finished',
  'learn-cluster',
  async (me) => {
    const { workbench } = me;
    const learner = await Learner.start(me, /Cluster/);
    await seeRow(workbench, learner.node(5).name, 'knows 0 of 5 other nodes');
    expect((await rowsOf(workbench, learner.name)).join()).not.toMatch(/has errors|needs attention|healthy/);
    await me.picture('start');
    const others = await Promise.all([1, 2, 3, 4, 5].map((i) => learner.address(i)));
    await learner.type(0, ...others.map((address) => `CLUSTER MEET ${address}`));
    await learner.reach('Give each master a replica');
    await learner.part('button', 'Show Commands').click();
    await me.picture('commands');
    for (const i of [1, 3, 5])
      await learner.type(
        i,
        String(await learner.part('.commands li', learner.node(i).name).locator('code').textContent()),
      );
    await learner.reach('Assign all slots');
    await learner.type(0, 'CLUSTER ADDSLOTSRANGE 0 5460');
    await learner.type(2, 'CLUSTER ADDSLOTSRANGE 5461 10920');
    await learner.type(4, 'CLUSTER ADDSLOTSRANGE 10923 16383');
    await learner.seeMistake('2 slots are unassigned: 10921–10922');
    await learner.typeMore('CLUSTER ADDSLOTS 10921 10922');
    await learner.reach('Verify that keys are spread');
    for (const key of ['a', 'b', 'c']) await learner.typeMore(`SET ${key} 1`);
    await learner.said('Redirected').waitFor();
    // After a dialog, typing goes on without a click.
    await Promise.all([learner.typeMore('FLUSHALL'), workbench.answerDialog('FLUSHALL', 'Cancel')]);
    await learner.dashboard.frame.locator('#console-input:focus').waitFor();
    expect(await learner.typeMore('DBSIZE')).toBe('(integer) 1');
    await learner.finish();
    await learner.dashboard.inSidePanel('End Exercise').click();
    await learner.part('h2').waitFor({ state: 'detached' });
  },
  { settings },
);
