import { expect, test } from 'vitest';
import type { ActivityEntry } from '../../../../src/core/model/activity-entry';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { observedRole } from '../../../../src/core/model/topology';
import { failOver } from '../../../../src/topologies/failover/failover';
import { runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import { AppFixture } from '../../../fixtures/app-fixture';
import { succeed } from '../../../fixtures/command-line';
import { node, work } from '../../../fixtures/fixture';
import { describeRows, forRelease } from '../../../fixtures/variants';

const lab = new AppFixture();
const { app } = lab;

const stepsOf = ({ steps = [] }: ActivityEntry): string[] => steps.map(({ what }) => render(what));

describeRows<[TopologyShape]>([['sentinel'], forRelease(['replication']), forRelease(['cluster'])])(
  '%s',
  (shape) => {
    test('a planned failover is one entry, from its request on and with each step once, wherever it was asked for', async () => {
      const { id } = await lab.create(await lab.spec(shape, 'redis:8.0'));
      const replica = () => node(lab.get(id), (one) => observedRole(one) === 'replica');
      const entries = (): readonly ActivityEntry[] => app.activity.latestEntries(id, 200);
      await lab.expectHealthy(id);
      lab.monitor.setViewing('test', id);

      // An earlier trouble of the same shard, which is over.
      const { id: troubled } = replica();
      for (const name of ['stop', 'start'] as const) {
        const topology = lab.get(id);
        await runNodeAction(
          app,
          name,
          [{ node: node(topology, (one) => one.id === troubled), topology }],
          work(),
        );
      }
      await lab.expectHealthy(id);
      await lab.run(replica(), 'CONFIG', 'SET', 'masterauth', 'wrong');
      await lab.run(replica(), 'CONFIG', 'SET', 'masteruser', 'nobody');
      await lab.run(replica(), 'CLIENT', 'KILL', 'TYPE', 'master');
      await lab.see(id, 'the lost link', 10_000, () =>
        /connection to .* is down/.test(JSON.stringify(entries())),
      );
      await lab.run(replica(), 'CONFIG', 'SET', 'masteruser', '', 'masterauth', '');
      await lab.expectHealthy(id);

      const here = (name: string) => failOver(app, lab.get(id), `${id}/${name}`, work());
      const commandLine = (name: string) => succeed('failover', id, name);
      for (const run of [commandLine, here, here, commandLine]) {
        const { name } = replica();
        const earlier = new Set(entries().map((entry) => entry.id));
        const news = () => entries().filter((entry) => !earlier.has(entry.id));
        const requested = Date.now();
        await run(name);
        await lab.see(id, 'the result', 30_000, () =>
          news().some(({ what }) => /nothing was lost/.test(render(what))),
        );
        await lab.expectHealthy(id);
        const all = news().map((entry) => [render(entry.what), ...stepsOf(entry)].join('\n  '));
        expect.soft(all, all.join('\n')).toHaveLength(1);
        const entry = news().find(({ what }) => /nothing was lost/.test(render(what)));
        const steps = entry ? stepsOf(entry) : [];
        expect.soft(entry?.at, run.name).toBeGreaterThanOrEqual(requested);
        expect.soft(entry?.takeover, run.name).toBeUndefined();
        expect.soft(steps[0], run.name).toMatch(/^Failing over from /);
        expect
          .soft(
            steps.filter((step) => step.includes(`${name} is master`)),
            run.name,
          )
          .toHaveLength(1);
        expect.soft(steps.filter((step) => / follows /.test(step)).length, run.name).toBeLessThanOrEqual(2);
      }
      // By now, the sentinels have noticed the start.
      expect(JSON.stringify(entries())).not.toContain('was restarted');
    }, 240_000);
  },
);
