import { expect, test } from 'vitest';
import type { JoiningNode } from '../../src/core/model/snapshot';
import { text } from '../../src/core/model/text';
import { requireContainer } from '../../src/core/model/topology';
import { type Opened, pages } from './open-page';
import { bar, button, calls, header, headerWords, shape, sidePanel } from './parts';
import { cluster, clusterFailover, clusterWithHole, movingSlots } from './snapshots/cluster';
import { fiveMinutes } from './snapshots/history';
import { running } from './snapshots/migration';
import { replication, withNode } from './snapshots/replication';
import { midFailover, sentinel } from './snapshots/sentinel';
import { cutOff, linkDown, locked, notAsked, stopped, unreachable } from './snapshots/states';

const { open } = pages();

/** What one click on the copy icon puts on the clipboard. */
async function copiedAddress(o: Opened): Promise<string | undefined> {
  await o.page.evaluate(() => {
    const clipboard = { writeText: async (words: string) => void Object.assign(window, { copied: words }) };
    Object.defineProperty(navigator, 'clipboard', { configurable: true, value: clipboard });
  });
  await button(header(o), 'Copy Address').click();
  await header(o).getByRole('status').getByText('Copied').waitFor();
  return o.page.evaluate(() => (window as { copied?: string }).copied);
}

test('a healthy topology is one sentence and a row of figures that its nodes reported', async () => {
  const o = await open();
  await o.show(cluster());
  expect(await headerWords(o)).toEqual({
    says: 'All slots served, all replicas in sync',
    cells: {
      Commands: '1,236/s',
      Lag: '12 B',
      Keys: '1,000,131',
      Memory: '562 MB',
      'Your programs': '24connections',
      'Connect to': '127.0.0.1:7000',
    },
  });
  await o.show(replication());
  expect((await headerWords(o)).says).toBe('cache-6379 is master, all replicas in sync');
  expect(await copiedAddress(o)).toBe('127.0.0.1:6379');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('the lag figure says how many replicas it covers if a responding one is left out', async () => {
  const o = await open();
  const whole = replication();
  const [master] = replication(1).nodes;
  const cut = withNode(whole, 'cache-6381', linkDown(30));
  await o.show(withNode(cut, 'cache-6379', (node) => master ?? node));
  expect((await headerWords(o)).cells.Lag).toBe('0 B1 of 2 replicas');
  await o.close();
});

test('under sentinels, clients are given the master’s name and the sentinels, not its address', async () => {
  const o = await open({ width: 1024, height: 700 });
  const label = 'Connect to the sentinels of “sessions”';
  await o.show(sentinel());
  expect(await headerWords(o)).toMatchObject({
    says: 'sessions-6379 is master, and all sentinels agree',
    cells: { [label]: '127.0.0.1:26379–26381' },
  });
  await o.page.screenshot({ path: 'test-results/page/sentinel-connect.png' });
  const moved = (publishedOn: string) =>
    withNode(sentinel(), 'sessions-sentinel-3', (node) => ({
      ...node,
      container: { ...requireContainer(node), publishedPort: 26400, publishedHostIp: publishedOn },
    }));
  await o.show(moved('127.0.0.1'));
  expect((await headerWords(o)).cells[label]).toBe('127.0.0.1:26379,127.0.0.1:26380,127.0.0.1:26400');
  await o.show(moved('192.168.1.5'));
  expect((await headerWords(o)).cells[label]).toContain('127.0.0.1:26380,192.168.1.5:26400');
  await o.page.screenshot({ path: 'test-results/page/sentinel-connect-long.png' });
  await o.show(sentinel());
  expect(await copiedAddress(o)).toBe('127.0.0.1:26379,127.0.0.1:26380,127.0.0.1:26381');
  expect(await calls(o)).toEqual([]);
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('when a master dies, the header says what happened, what clients see, and what to do', async () => {
  const o = await open();
  await o.show(clusterFailover());
  expect(await headerWords(o)).toEqual({
    says: 'orders-7002 is down, orders-7003 is taking over',
    cells: {
      'What happened at 12:04:24': 'Exited with code 137',
      'What clients see': 'Commands for slots 5461–10922 fail',
      'What to do': 'Wait: the other masters are electing a replica',
    },
  });
  expect(await header(o).getAttribute('class')).toContain('outage');
  expect(await header(o).locator('.count').textContent()).toMatch(/^\d\.\d s$/);
  await button(bar(o), 'Start orders-7002').click();
  expect((await calls(o)).at(-1)).toMatchObject({ node: 'orders/orders-7002', action: 'start' });
  await o.show(withNode(sentinel(), 'sessions-6379', stopped));
  expect(await headerWords(o)).toMatchObject({
    says: 'sessions-6379 is down',
    cells: {
      'What clients see': 'Writes fail; replicas can still be read',
      'What to do': 'Wait: the sentinels start a failover after 5.0 s without a reply',
    },
  });
  await o.show(withNode(replication(), 'cache-6379', stopped));
  expect((await headerWords(o)).cells['What to do']).toBe('Start cache-6379, or use Failover…');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('a master that is cut off from its network is shown as down in the header, the diagram and the side panel', async () => {
  const o = await open();
  await o.show(withNode(replication(), 'cache-6379', cutOff));
  expect(await headerWords(o)).toEqual({
    says: 'cache-6379 is down',
    cells: {
      'What happened at 12:04:24': 'Cut off from its network',
      'What clients see': 'Writes fail; replicas can still be read',
      'What to do': 'Reconnect cache-6379 to its network, or use Failover…',
    },
  });
  const row = shape(o).locator('.node', { hasText: 'cache-6379' });
  expect(await row.textContent()).toContain('cut off from its network');
  await row.click();
  expect(await sidePanel(o).textContent()).toContain('no address while disconnected');
  expect(await button(bar(o), 'Start cache-6379').count()).toBe(0);
  await o.close();
});

test('the header turns red only for an outage that affects clients, not for other problems', async () => {
  const o = await open();
  await o.show(withNode(replication(), 'cache-6380', linkDown(4)));
  expect(await header(o).getAttribute('class')).toBe('header warning');
  expect((await headerWords(o)).says).toContain('cache-6380: disconnected from its master');
  await o.show(midFailover());
  expect((await headerWords(o)).says).toBe(
    'sessions-6380 is now master; the other nodes are being reconfigured',
  );
  await o.show(clusterWithHole());
  expect(await header(o).getAttribute('class')).toBe('header outage');
  expect((await headerWords(o)).says).toBe('Slots 5461–6000 are not served');
  await o.close();
});

test('without an engine, the page says so once, confirms nothing, and offers to try again', async () => {
  const o = await open();
  const failed = { kind: 'unreachable', since: 0, reason: 'refused', cause: 'connect ENOENT' } as const;
  await o.show(withNode(replication(), 'cache-6380', (node) => ({ ...node, pollResult: failed })));
  await o.send({
    kind: 'conditions',
    conditions: [{ id: 'quorum', description: text('x'), outcome: 'confirmed' }],
  });
  await expect.poll(() => sidePanel(o).textContent()).toContain('confirmed');
  await o.send({ kind: 'engine', engineError: text('The engine {0} is not responding', 'default') });
  expect(await headerWords(o)).toMatchObject({
    says: 'The engine default is not responding',
    cells: { 'Last update': '12:04:31' },
  });
  expect(await o.page.locator('.sheet').textContent()).not.toMatch(/ENOENT|confirmed|in sync/);
  expect(await shape(o).locator('.node:not(.off)').count()).toBe(0);
  await button(header(o), 'Try Again').click();
  expect((await calls(o)).at(-1)).toMatchObject({ action: 'refreshEngine' });
  expect(await header(o).textContent()).not.toContain('Live');
  expect(await o.page.locator('.sheet').getAttribute('class')).toContain('stale');
  await o.send({ kind: 'engine', engineError: undefined });
  await expect.poll(() => header(o).textContent()).toContain('Live');
  await o.close();
});

test('the header shows a creation as running, interrupted or missing containers, with the matching buttons', async () => {
  const o = await open();
  const snapshot = replication();
  await o.show({ ...snapshot, state: 'creating', nodes: snapshot.nodes.slice(0, 1).map(notAsked) });
  expect((await headerWords(o)).says).toBe('Being created');
  expect(await button(bar(o), 'Failure Drill…').count()).toBe(0);
  const offered = () => header(o).getByRole('button').allTextContents();
  await o.show({ ...snapshot, state: 'incomplete' });
  expect((await headerWords(o)).says).toBe('Its creation was not finished');
  expect(await offered()).toEqual(['Finish Creating', 'Remove…']);
  await button(header(o), 'Finish Creating').click();
  expect((await calls(o)).at(-1)).toMatchObject({ name: 'topology', action: 'finishTopology' });
  const created = withNode(snapshot, 'cache-6380', stopped);
  await o.show({ ...created, state: 'partial' });
  expect((await headerWords(o)).says).toBe('Some of its containers are missing');
  expect(await offered()).toEqual(['Remove…']);
  expect(await button(bar(o), 'Start cache-6380').count()).toBe(0);
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('an addition that nobody finished can be finished and removed, also while there are findings', async () => {
  const o = await open();
  const snapshot = replication();
  const joining = snapshot.nodes.slice(2).map(
    (node): JoiningNode => ({
      ...node,
      container: requireContainer(node),
      additionId: 'a',
      plannedNodeCount: 1,
      state: 'abandoned',
    }),
  );
  const nodes = snapshot.nodes.slice(0, 2);
  await o.show({ ...snapshot, nodes, joiningNodes: joining.map((node) => ({ ...node, state: 'joining' })) });
  expect((await headerWords(o)).says).toBe('Being added: cache-6381');
  await o.show({ ...withNode({ ...snapshot, nodes }, 'cache-6380', linkDown(4)), joiningNodes: joining });
  expect((await headerWords(o)).says).toBe('cache-6381 was not fully added');
  await button(header(o), 'Remove Node…').click();
  await button(header(o), 'Finish Adding Node').click();
  expect(await calls(o)).toMatchObject([
    { name: 'node', node: 'cache/cache-6381', action: 'removeNode' },
    { name: 'topology', action: 'finishAddition' },
  ]);
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('the primary button is Connect when healthy, Start when all is stopped, or asks for a missing password', async () => {
  const o = await open();
  const primary = () => o.page.locator('.btn.primary').allTextContents();
  await o.show(cluster());
  expect(await primary()).toEqual(['Connect…']);
  await o.show({ ...cluster(), origin: 'discovered' });
  expect(await primary()).toEqual(['Connect…']);
  await o.show(withNode(cluster(), 'orders-7000', stopped));
  expect(await primary()).toEqual([]);
  const snapshot = replication();
  await o.show({ ...snapshot, nodes: snapshot.nodes.map(stopped) });
  expect(await headerWords(o)).toEqual({
    says: 'All 3 nodes are stopped',
    cells: { 'What clients see': 'No node accepts connections', 'What to do': 'Start all nodes' },
  });
  expect(await primary()).toEqual(['Start Topology']);
  await button(header(o), 'Start Topology').click();
  expect((await calls(o)).at(-1)).toMatchObject({ name: 'topology', action: 'startAll' });
  await o.show({ ...withNode(snapshot, 'cache-6379', locked), origin: 'discovered' });
  expect(await primary()).toEqual(['Enter Password…']);
  await o.close();
});

test('the toolbar begins with Failover and Move Slots, which keep their places, and its quiet buttons look alike', async () => {
  const o = await open({ kept: { isConsoleOpen: true } });
  const places = new Set<number | undefined>();
  for (const snapshot of [cluster(), withNode(cluster(), 'orders-7001', stopped), clusterWithHole()]) {
    await o.show(snapshot);
    const buttons = bar(o).locator('.btn:not(.primary)');
    expect((await bar(o).locator('.btn').allTextContents()).slice(0, 2)).toEqual([
      'Failover…',
      'Move Slots…',
    ]);
    const styles = await buttons.evaluateAll((all) =>
      all
        .map((one) => getComputedStyle(one))
        .map((its) => `${its.backgroundColor} ${its.border} ${its.color}`),
    );
    expect(new Set(styles).size).toBe(1);
    places.add((await buttons.first().boundingBox())?.x);
  }
  expect(places.size).toBe(1);
  await o.close();
});

test('the layout does not shift when the header’s content changes', async () => {
  const o = await open({ width: 1100 });
  const places = async () => {
    const boxes = await Promise.all(
      [bar(o), header(o), shape(o), sidePanel(o)].map((part) => part.boundingBox()),
    );
    return boxes.map((box) => box && [box.x, box.y, box.width]);
  };
  const healthy = cluster();
  await o.show(healthy, {}, { history: fiveMinutes(healthy) });
  const usual = await places();
  const states = [
    () => o.show(clusterFailover()),
    () => o.show(clusterWithHole()),
    () => o.show(movingSlots()),
    () => o.send({ kind: 'migration', progress: running() }),
    () => o.send({ kind: 'engine', engineError: text('The engine {0} is not responding', 'default') }),
    () => o.show({ ...healthy, state: 'incomplete' }),
    () => o.show({ ...healthy, state: 'partial' }),
    () => o.show({ ...healthy, nodes: healthy.nodes.map(stopped) }),
  ];
  for (const [i, reach] of states.entries()) {
    await reach();
    expect(await places(), `state ${i}`).toEqual(usual);
  }
  await o.close();
});

test('the header says what it is, on which engine, and whether its servers speak TLS', async () => {
  const o = await open();
  await o.show(cluster());
  const said = () => bar(o).locator('.facts').textContent();
  expect(await said()).toBe('Cluster · Valkey 9.1.2 · default');
  const hydrate = { kind: 'hydrate', snapshot: cluster(), translations: {}, now: 0, engineName: 'default' };
  await o.send({ ...hydrate, tls: true });
  expect(await said()).toBe('Cluster · Valkey 9.1.2 · TLS · default');
  await o.close();
});

test('a fact beside a long name is shown whole or not at all', async () => {
  const o = await open();
  const healthy = cluster({ name: 'orders-of-the-european-shops' });
  await o.show({ ...healthy, nodes: healthy.nodes.map((node, i) => (i === 1 ? stopped(node) : node)) });
  const seen = new Set<string>();
  for (let width = 700; width <= 1400; width += 20) {
    await o.page.setViewportSize({ width, height: 700 });
    const state = await bar(o)
      .locator('.facts')
      .evaluate((facts) => {
        const box = facts.getBoundingClientRect();
        const { top = 0, right = 0 } = facts.firstElementChild?.getBoundingClientRect() ?? {};
        if (top >= box.bottom || box.width === 0) return 'hidden';
        return right > box.right + 1 ? 'cut off' : 'whole';
      });
    seen.add(state);
  }
  expect([...seen].sort()).toEqual(['hidden', 'whole']);
  await o.close();
});

test('a client that cannot connect is named in the header, and the side panel opens at its cure', async () => {
  const o = await open();
  await o.show(sentinel());
  const what = (words: string) => text('{0}', words);
  const host = { canConnect: 'yes', wasConnectionTried: true } as const;
  const container = { canConnect: 'yes', wasConnectionTried: false } as const;
  const remote = {
    canConnect: 'no',
    wasConnectionTried: false,
    isIntentionallyClosed: true,
    reason: what('no port is published'),
  } as const;
  await o.send({ kind: 'access', access: { localHostName: 'laptop', host, container, remote } });
  expect(await sidePanel(o).locator('.access').innerText()).toBe('Clients can connect from here');
  const summary = sidePanel(o).locator('.access summary');
  await summary.click();
  await sidePanel(o).getByText('can connect (tried from the computer “laptop”)').waitFor();
  await summary.click();
  expect(await header(o).textContent()).not.toContain('cannot connect');
  const cure = {
    nodes: [
      { nodeId: 'a', name: '<b>main</b>', publish: ['7001:6379'], settings: ['replica-announce-port 7001'] },
    ],
    notes: [what('Save the data first.')],
    alternative: what('Or use this map:'),
    addressMap: { '172.18.0.2:6379': '127.0.0.1:7001' },
  };
  await o.send({
    kind: 'access',
    access: {
      localHostName: 'laptop',
      host: {
        canConnect: 'no',
        wasConnectionTried: true,
        reason: what('it is sent astray'),
        suggestedFix: cure,
      },
      container,
      remote: {
        ...remote,
        suggestedFix: { ...cure, nodes: [], addressMap: {}, notes: [what('Publish them.')] },
      },
    },
  });
  await header(o).getByText('Clients on this machine cannot connect').waitFor();
  expect(await header(o).getAttribute('class')).toBe('header warning');
  await sidePanel(o).getByText('it is sent astray').waitFor();
  await sidePanel(o).getByText('# <b>main</b> -p 7001:6379').waitFor();
  await sidePanel(o).getByText('172.18.0.2:6379 → 127.0.0.1:7001').waitFor();
  await o.page.screenshot({ path: 'test-results/page/client-access.png' });
  const places = sidePanel(o).getByRole('radiogroup', { name: 'Where does your client run?' });
  await places.getByRole('radio', { name: /^On this machine/, checked: true }).press('ArrowUp');
  await places.getByRole('radio', { name: /^On another machine/, checked: true }).waitFor();
  await sidePanel(o).getByText('Publish them.').waitFor();
  expect(await sidePanel(o).textContent()).not.toContain('7001:6379');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('while no sentinel responds, the header does not guess the name of their master', async () => {
  const o = await open();
  const nodes = sentinel().nodes.map((one) => (one.intendedRole === 'sentinel' ? unreachable()(one) : one));
  await o.show({ ...sentinel(), nodes });
  expect(await header(o).locator('.cell.last dt').textContent()).toBe('Connect to the sentinels');
  await o.close();
});

test('the conditions of a failover are one line that expands, with the reason for each doubt', async () => {
  const o = await open();
  await o.show(sentinel());
  const what = (words: string) => text('{0}', words);
  await o.send({
    kind: 'conditions',
    conditions: [
      { id: 'quorum', description: what('Enough sentinels'), outcome: 'confirmed', findingIds: [] },
      {
        id: 'votes',
        description: what('Votes'),
        outcome: 'notChecked',
        reason: what('<b>no ACL</b>'),
        findingIds: [],
      },
    ],
  });
  await sidePanel(o).getByText('Would an automatic failover work? Unknown: <b>no ACL</b>').click();
  await sidePanel(o).getByText('not checked: <b>no ACL</b>').waitFor();
  await o.page.screenshot({ path: 'test-results/page/conditions.png' });
  expect(await o.offences()).toEqual([]);
  await o.close();
});
