import { readFileSync } from 'node:fs';
import type { Locator } from 'playwright-core';
import { expect } from 'vitest';
import { LOG_FILE_VARIABLE } from '../../src/core/log-file';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../src/core/model/spec';
import { requireContainer, topologyStructure } from '../../src/core/model/topology';
import { quickFailover } from '../fixtures/fixture';
import { type JourneyContext, journey } from './journey';
import { clipboard } from './text';
import { rowOf, seeRow } from './tree';

const SPECS: Record<TopologyShape, Partial<Spec>> = {
  replication: { replicas: 1 },
  sentinel: { replicas: 1, ...quickFailover(3000) },
  cluster: { replicasPerMaster: 1, nodeTimeoutMs: 3000 },
};

/** The ids with which the extension has received the command so far; empty where VS Code passed no row. */
const received = (): string[] =>
  [
    ...readFileSync(process.env[LOG_FILE_VARIABLE] ?? '', 'utf8').matchAll(
      /\[info\] redisTopologyLab\.copyAddress (\S*)/g,
    ),
  ].map(([, id = '']) => id);

/**
 * Chooses the item at the worst moment, which a mouse would rarely hit: when the window has been told of a change, and
 * asks the extension host for a topology's rows. That request is slow, so it arrives together with the click.
 */
const chooseAtNextRedraw = (item: Locator): Promise<void> =>
  item.evaluate((element) => {
    const { send } = WebSocket.prototype;
    const held: (() => void)[] = [];
    WebSocket.prototype.send = function (this: WebSocket, data) {
      const says = ArrayBuffer.isView(data) ? new TextDecoder().decode(data) : '';
      if (held.length === 0 && !says.includes('$getChildren')) return send.call(this, data);
      if (held.length === 0) element.dispatchEvent(new MouseEvent('mouseup', { bubbles: true }));
      held.push(() => send.call(this, data));
      if (!says.includes('redisTopologyLab.copyAddress')) return;
      WebSocket.prototype.send = send;
      for (const go of held) go();
    };
  });

/** Kills the master, has its replica take over, and brings it back, in turn, with one click during each step. */
async function clickThroughTakeovers(
  { workbench, testbed }: JourneyContext,
  shape: TopologyShape,
  clicks: number,
): Promise<void> {
  const { name } = await testbed.make(shape, SPECS[shape]);
  const [shard] = topologyStructure(await testbed.look(name)).shards;
  let [master, replica] = [shard?.master, shard?.replicas[0]];
  const before = received().length;
  const { page, quickInput } = workbench;
  const clicked: { readonly when: 'during' | 'after'; readonly hasAsked: boolean }[] = [];

  /** A click is never repeated. It reaches its node, or asks for it if VS Code was loading the row just then. */
  async function click(node: NodeSnapshot, when: 'during' | 'after', change: () => Promise<unknown>) {
    await page.evaluate(() => navigator.clipboard.writeText('nothing'));
    const label = await workbench.openMenuAt(rowOf(workbench, node.name), ['More', 'Copy Node Address']);
    const item = workbench.menuItem(label);
    if (when === 'during') {
      // A menu ignores clicks in its first 100 ms.
      await page.waitForTimeout(150);
      await chooseAtNextRedraw(item);
    }
    await change();
    if (when === 'after') await workbench.chooseInOpenMenu(label);
    await item.waitFor({ state: 'hidden' });
    await expect.poll(() => received().length - before, { timeout: 60_000 }).toBe(clicked.length + 1);
    const id = received().at(-1);
    expect([node.id, '']).toContain(id);
    const hasAsked = id === '';
    if (hasAsked) {
      await quickInput.fill(node.name);
      // Other rows name the node too, as their master.
      await quickInput.widget.locator('.label-name', { hasText: new RegExp(`^${node.name}$`) }).click();
      await quickInput.closed();
    }
    await expect.poll(() => clipboard(workbench), { timeout: 30_000 }).toMatch(new RegExp(`:${node.port}$`));
    clicked.push({ when, hasAsked });
  }

  // Each menu opens while the rows stand still, and stays open across the change.
  for (let round = 0; clicked.length < clicks; round++) {
    if (!master || !replica) throw new Error('no shard');
    const [old, heir] = [master, replica];
    const [early, late] = round % 2 === 0 ? (['during', 'after'] as const) : (['after', 'during'] as const);
    const isManual = shape === 'replication';
    const tookOver = () => seeRow(workbench, heir.name, /, master/);
    const rejoined = () => seeRow(workbench, old.name, 'healthy, replica of');
    await seeRow(workbench, heir.name, 'healthy, replica of');
    await seeRow(workbench, name, /, healthy, /);
    await click(heir, early, async () => {
      await testbed.order(old, 'kill');
      await seeRow(workbench, old.name, 'stopped');
      await (isManual ? seeRow(workbench, heir.name, 'no master') : tookOver());
    });
    if (isManual) await click(heir, late, () => testbed.run(heir, 'REPLICAOF', 'NO', 'ONE').then(tookOver));
    await click(old, early, async () => {
      await testbed.order(old, 'start');
      await (isManual ? seeRow(workbench, old.name, /(, master|healthy, replica of)/) : rejoined());
    });
    if (isManual) {
      const address = [requireContainer(heir).ip ?? '', String(heir.port)];
      await click(heir, 'after', () => testbed.run(old, 'REPLICAOF', ...address).then(rejoined));
    }
    [master, replica] = [heir, old];
  }
  expect(received()).toHaveLength(before + clicked.length);
  // These meet a redraw only by chance, such as that for a finding.
  const afterChange = clicked.filter(({ when }) => when === 'after');
  expect(afterChange.filter(({ hasAsked }) => hasAsked).length).toBeLessThanOrEqual(afterChange.length / 2);
}

journey('a command reaches its node although the tree changes under the menu', 'open-menu', (me) =>
  clickThroughTakeovers(me, 'replication', 4),
);

journey(
  'no click of 52 is lost during kills and takeovers',
  'open-menu-often',
  async (me) => {
    await clickThroughTakeovers(me, 'replication', 40);
    await clickThroughTakeovers(me, 'sentinel', 6);
    await clickThroughTakeovers(me, 'cluster', 6);
  },
  { tags: ['release'], timeout: 1_200_000 },
);
