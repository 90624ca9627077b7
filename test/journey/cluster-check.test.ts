// @module-tag release
import { Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { journey } from './journey';
import { renderedDocument } from './text';
import { rowOf, seeRow } from './tree';

journey(
  'check a program for Cluster: start, use it, stop, and read the report',
  'cluster-check',
  async ({ workbench, testbed, picture }) => {
    const { name, nodes } = await testbed.make('replication', { replicas: 1 });
    await seeRow(workbench, name, 'healthy');
    await workbench.chooseFromMenu(rowOf(workbench, name), 'Check', 'Check Cluster Readiness…');
    await workbench.notification(`Recording what programs send to ${name}`).waitFor();

    const client = new Redis(`redis://127.0.0.1:${nodes[0]?.container?.publishedPort}`, {
      connectionName: 'shop',
      retryStrategy: () => null,
    });
    onTestFinished(() => client.disconnect());
    for (const id of [1, 2, 3]) await client.mget(`user:${id}:name`, `user:${id}:cart`);
    await client.keys('session:*');
    const counter = workbench.statusBarItem(`Recording ${name}: 4 commands`);
    await counter.waitFor();
    await picture('1-recording');
    expect(await workbench.offersCommand('Stop Cluster Check and Show Report')).toBe(true);

    await counter.click();
    const report = await renderedDocument(workbench, 'Not ready for a cluster');
    expect(await report.textContent()).toMatch(
      /MGET user:\*:cart user:\*:name +\(3×, shop.*user:\{1\}:name.*KEYS session:\*/s,
    );
    await counter.waitFor({ state: 'hidden' });
    await picture('2-report');
    expect(await workbench.offersCommand('Stop Cluster Check and Show Report')).toBe(false);
  },
);
