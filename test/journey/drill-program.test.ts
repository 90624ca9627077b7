// @module-tag release
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { Spec } from '../../src/core/model/spec';
import { quickFailover } from '../fixtures/fixture';
import { projectDir } from '../lab/paths';
import { Dashboard } from './dashboard';
import { DrillSummary } from './drill-summary';
import { firstShard } from './handover';
import { type JourneyContext, journey } from './journey';
import { clipboard, readableTerminal, renderedDocument, seeTerminal } from './text';
import { rowOf, seeRow } from './tree';

const OPTIONS = { settings: readableTerminal, viewport: { width: 1440, height: 900 } };

const NOTE_PID = "(await import('node:fs')).writeFileSync('pid', String(process.pid));";

/** A healthy Sentinel topology with its dashboard, and a workspace in which ioredis is installed. */
async function begin({ workbench, testbed, editor }: JourneyContext, changes: Partial<Spec> = {}) {
  const folder = editor.server.profile.workspaceDir;
  symlinkSync(join(import.meta.dirname, '../../node_modules'), join(folder, 'node_modules'));
  const topology = await testbed.make('sentinel', { ...quickFailover(2000), ...changes } as Partial<Spec>);
  await seeRow(workbench, topology.name, /healthy, .*3 of 3 sentinels agree/);
  const dashboard = await Dashboard.open(workbench, topology.name);
  await dashboard.health('3 of 3 sentinels agree').waitFor();
  const pidFile = join(folder, 'pid');
  return {
    name: topology.name,
    dashboard,
    master: firstShard(topology)[0].name,
    write: (name: string, content: string) => writeFileSync(join(folder, name), content),
    summary: new DrillSummary(workbench, topology.name),
    card: (says: string | RegExp) => dashboard.frame.locator('.program-card').filter({ hasText: says }),
    /** Whether the program that was started last has ended. */
    hasEnded: (): boolean => existsSync(pidFile) && !isRunning(Number(readFileSync(pidFile, 'utf8'))),
  };
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

journey(
  'code that is copied from Connect… passes a drill',
  'drill-copied',
  async (me) => {
    const { workbench, picture } = me;
    const { quickInput } = workbench;
    const { dashboard, master, write, summary, card, hasEnded } = await begin(me, { clients: 'host' });
    await dashboard.button('Connect…').click();
    await quickInput.choose('ioredis');
    await quickInput.choose('On this machine');
    await workbench.notification('Copied code for ioredis').waitFor();
    // Only the line that closes the client gives way to the program's work.
    const work = `${NOTE_PID}\nsetInterval(() => redis.incr('visits').catch(() => {}), 100);`;
    write('app.mjs', (await clipboard(workbench)).replace('redis.disconnect();', work));
    write('package.json', JSON.stringify({ scripts: { test: 'exit 1', start: 'node app.mjs' } }));
    await workbench.clearNotifications();

    await summary.open();
    await summary.row('Program', 'npm start').waitFor();
    await summary.choose('Connects to', 'It asks the sentinels');
    await picture('1-summary');
    await summary.start();
    await seeTerminal(workbench, 'hello');
    await card(`still on ${master}`).waitFor();
    await dashboard.health(`Failure drill: ${master} was frozen`).waitFor();
    await picture('3-frozen');
    await card('uses ').filter({ hasNotText: master }).waitFor();
    await picture('4-moved');

    await dashboard.report
      .getByRole('heading', { name: /^my-app came back after .+ and lost no writes/ })
      .waitFor();
    expect(await dashboard.report.locator('.grade').textContent()).toContain('Passed');
    expect(hasEnded()).toBe(true);
    await picture('5-passed');

    // Canceling undoes the fault, stops the program, and leaves no report.
    await dashboard.inReport('Run Again').click();
    await workbench.answerDialog(/Freeze .+ for about/, 'Start');
    await dashboard.health('was frozen').waitFor();
    expect(hasEnded()).toBe(false);
    await dashboard.inHeader('Cancel').click();
    await dashboard.health('3 of 3 sentinels agree').waitFor();
    expect(hasEnded()).toBe(true);
    expect(await dashboard.inSidePanel('Open Report').count()).toBe(1);
  },
  OPTIONS,
);

/** Counts visits, and takes the topology from its variables. */
const webServer = (port: number, fix: string): string => `import { createServer } from 'node:http';
import { Redis } from 'ioredis';
${NOTE_PID}
const sentinels = process.env.REDIS_SENTINELS.split(',').map((address) => {
  const [host, port] = address.split(':');
  return { host, port: Number(port) };
});
const redis = new Redis({ sentinels, name: process.env.REDIS_SENTINEL_MASTER, ${fix} });
redis.on('error', () => {});
createServer((_, response) =>
  redis.incr('visits').then((count) => response.end(String(count)), () => response.writeHead(500).end()),
).listen(${port}, '127.0.0.1', () => console.log('listening'));
`;

journey(
  'a naive web server fails a drill, gets the advised line, and sees its improvement in Compare',
  'drill-naive',
  async (me) => {
    const { workbench, testbed, picture } = me;
    const { page } = workbench;
    const { dashboard, master, write, summary, card } = await begin(me);
    const port = testbed.ports().firstPort;
    write('server.mjs', webServer(port, ''));
    await summary.open();
    await summary.enterCommand('node server.mjs');
    await summary.choose('Connects to', 'It asks the sentinels');
    await summary.row('URL to request').click();
    await summary.answer('A web server only uses Redis', `http://127.0.0.1:${port}/`);
    await summary.start();
    await card(`still on ${master}`).filter({ hasText: 'node server.mjs' }).waitFor();
    await page.setViewportSize({ width: 1024, height: 700 });
    await dashboard.frame.getByText('Waiting for your programs to move').waitFor();
    await picture('1-hanging');

    const headline = (name: RegExp) => dashboard.report.getByRole('heading', { name });
    await headline(/^node server\.mjs hung, was interrupted for \d+ s, and .*lost/).waitFor();
    await picture('2-failed');
    await page.setViewportSize(OPTIONS.viewport);
    const fix = (await dashboard.report.locator('.fix code').first().textContent()) ?? '';
    expect(fix).toBe('failoverDetector: true');
    await picture('3-failed-wide');

    write('server.mjs', webServer(port, fix));
    await dashboard.inReport('Run Again').click();
    await workbench.answerDialog('“node server.mjs” is started', 'Start');
    await headline(/^node server\.mjs came back after .+ and lost no writes/).waitFor();
    await dashboard.inReport('Compare').click();
    await headline(
      /server\.mjs was interrupted for [\d.]+ s instead of \d\d s\. Lost writes: 0 instead of (?:possibly up to )?\d/,
    ).waitFor();
    await picture('4-compare');
  },
  { ...OPTIONS, settings: { ...readableTerminal, 'workbench.colorTheme': 'Dark Modern' } },
);

journey(
  'the tutorial’s server fails a drill by Enter alone, passes with the advised line, and is checked for a cluster',
  'tutorial',
  async (me) => {
    const { editor, workbench, testbed, picture } = me;
    const { quickInput } = workbench;
    const { name, dashboard, write, summary } = await begin(me);
    const port = String(testbed.ports().firstPort);
    const server = readFileSync(join(projectDir, 'docs/examples/server.js'), 'utf8').replaceAll('3000', port);
    write('server.js', server);
    // As `npm init --yes` leaves it in an empty folder.
    write('package.json', JSON.stringify({ scripts: { test: 'exit 1' } }));

    // From here to the verdict, Enter is the only key, and it goes to whatever has the focus.
    await summary.open();
    await summary.row('Program', 'node server.js').waitFor();
    await picture('0-summary');
    await quickInput.accept();
    await quickInput.message().filter({ hasText: 'node server.js is idle' }).waitFor({ timeout: 30_000 });
    expect(await quickInput.input.inputValue()).toBe(`http://localhost:${port}/`);
    await picture('0-offer');
    await quickInput.accept();
    const headline = (says: RegExp) => dashboard.report.getByRole('heading', { name: says });
    await headline(/hung, was interrupted for \d+ s, and .*lost/).waitFor({ timeout: 120_000 });
    expect(await dashboard.report.locator('.grade').textContent()).toContain('Failed');
    await picture('1-failed');
    const fix = await dashboard.report.locator('.fix code').first().textContent();
    expect(fix).toBe('socketTimeout: 2000');

    write('server.js', server.replace("'counter',", `'counter', ${fix},`));
    await dashboard.inReport('Run Again').click();
    await workbench.answerDialog('“node server.js” is started', 'Start');
    await headline(/came back after .+ and lost no writes/).waitFor();
    expect(await dashboard.report.locator('.grade').textContent()).toContain('Passed');
    await picture('2-passed');

    await workbench.chooseFromMenu(rowOf(workbench, name), 'Connect', 'Open Endpoint');
    const opened = await workbench.notification('forwards connections to the current master').textContent();
    const env = { ...process.env, REDIS_URL: `redis://${/127\.0\.0\.1:\d+/.exec(opened ?? '')}` };
    await workbench.chooseFromMenu(rowOf(workbench, name), 'Check', 'Check Cluster Readiness…');
    await workbench.notification(`Recording what programs send to ${name}`).waitFor();
    const program = spawn(process.execPath, ['server.js'], { cwd: editor.server.profile.workspaceDir, env });
    onTestFinished(() => void program.kill());
    await once(program.stdout, 'data');
    expect(await (await fetch(`http://localhost:${port}/`)).text()).toContain('You are visitor');
    await workbench.statusBarItem(`Recording ${name}: 4 commands`).click();
    const report = await renderedDocument(workbench, 'Not ready for a cluster');
    expect(await report.textContent()).toContain('{visits}:total');
    await picture('3-cluster-check');
  },
  { ...OPTIONS, timeout: 360_000 },
);

/** Has no page at the URL that it prints. */
const api = (port: number): string => `const redis = new (require('ioredis'))(process.env.REDIS_URL);
require('node:http').createServer((request, response) =>
  request.url === '/visits' ? redis.incr('visits').then(() => response.end()) : response.writeHead(404).end(),
).listen(${port}, 'localhost', () => console.log('On http://localhost:${port}'));
`;

journey(
  'Try Again leads to the answer that did not work, and lists keep the keyboard',
  'drill-again',
  async (me) => {
    const { workbench, testbed, errors, picture } = me;
    const { quickInput, page } = workbench;
    const { dashboard, write, summary } = await begin(me);
    const port = testbed.ports().firstPort;
    write('server.js', 'process.exit(3);');
    write('api.js', api(port));
    errors.expect(/exited with code 3/);
    errors.expect(/did not answer within/);
    await dashboard.frame.locator('header h1').click();
    await summary.open();
    // The closing notification sends the focus to the dashboard with a delay, which races with the next list.
    for (let round = 0; round < 20; round++) {
      await (round === 0 ? summary.start() : summary.row('Start the drill').click());
      await workbench.answerNotification('exited with code 3', 'Try Again');
      await summary.row('Program', 'This command did not work').waitFor();
      await summary.row('Connects to', 'REDIS_SENTINELS').and(page.locator('.focused')).waitFor();
      await page.waitForTimeout(500);
      expect(await page.evaluate(() => document.activeElement?.tagName), `round ${round}`).toBe('INPUT');
    }
    await picture('1-command');

    const departures = await quickInput.widget.evaluateHandle((widget: HTMLElement) => {
      const seen = { count: 0 };
      const observer = new MutationObserver(() => {
        if (widget.style.display === 'none' || !widget.contains(document.activeElement)) seen.count++;
      });
      observer.observe(widget, { attributeFilter: ['style', 'class'] });
      return seen;
    });
    await summary.enterCommand('node api.js');
    await summary.row('Program', 'node api.js').waitFor();
    expect(await departures.evaluate(({ count }) => count)).toBe(0);
    await summary.start();
    await quickInput.message().filter({ hasText: 'node api.js is idle' }).waitFor();
    await quickInput.accept();
    await workbench.answerNotification('status 404', 'Try Again');
    await summary.row('URL to request', `${port}/ did not work`).and(page.locator('.focused')).waitFor();
    await picture('2-url');
    await quickInput.accept();
    await summary.answer('A web server only uses Redis', `http://localhost:${port}/visits`);
    await summary.start();
    await dashboard.health('was frozen').waitFor();
    await dashboard.inHeader('Cancel').click();
    await dashboard.health('3 of 3 sentinels agree').waitFor();
  },
  OPTIONS,
);

/** Connects once the file `go` exists. The client of its orders never reconnects. */
const SHOP = `import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
while (!existsSync('go')) await sleep(100);
const connect = (options) =>
  new Redis(process.env.REDIS_URL, { connectionName: 'shop', socketTimeout: 2000, ...options }).on('error', () => {});
const [orders, beat] = [connect({ retryStrategy: null }), connect()];
await beat.get('settings');
setInterval(() => orders.rpush('orders', 1).catch(() => {}), 1000);
setInterval(() => beat.set('heartbeat', 1).catch(() => {}), 200);
`;

journey(
  'a program is told where to connect, and its dead writer is named in each of two runs',
  'drill-dead-writer',
  async (me) => {
    const { workbench, picture } = me;
    const { name, dashboard, write, summary } = await begin(me);
    write('shop.mjs', SHOP);
    await workbench.chooseFromMenu(rowOf(workbench, name), 'Connect', 'Open Endpoint');
    await workbench.notification('forwards connections to the current master').waitFor();
    await workbench.clearNotifications();
    await summary.open();
    await summary.enterCommand('node shop.mjs');
    await summary.start();
    await workbench.notification('the address in the variable REDIS_URL').waitFor();
    await picture('1-waiting');
    write('go', '');

    const headline = dashboard.report.getByRole('heading', {
      name: /RPUSH orders ran every 1\.0 s, and never again/,
    });
    await headline.waitFor({ timeout: 120_000 });
    await picture('2-failed');
    await dashboard.report.getByText('too rare, or finished: GET settings').scrollIntoViewIfNeeded();
    await picture('3-not-judged');

    // The endpoint has seen the first run, which must not count as this one's usual work.
    await dashboard.inReport('Run Again').click();
    await workbench.answerDialog('“node shop.mjs” is started', 'Start');
    await dashboard.health('was frozen').waitFor();
    await expect.poll(() => dashboard.inReport('Compare').count(), { timeout: 120_000 }).toBe(1);
    await headline.waitFor();
  },
  { ...OPTIONS, timeout: 360_000 },
);

journey(
  'rehearse a runbook that loses writes, and find it again from the report',
  'drill-script',
  async (me) => {
    const { dashboard, summary, write } = await begin(me, { clients: 'host', replicas: 1 });
    write(
      'my runbook.mjs',
      `import { Redis } from 'ioredis';
      const sentinel = new Redis('redis://' + process.env.REDIS_SENTINELS.split(',')[0]);
      console.log(await sentinel.call('SENTINEL', 'FAILOVER', process.env.REDIS_SENTINEL_MASTER));
      process.exit(0);`,
    );
    await summary.open();
    await summary.choose('Script to rehearse', 'Select a File…');
    await me.workbench.quickInput.row('my runbook.mjs').click();
    await summary.row('Fault', 'No fault').waitFor();
    await me.picture('1-summary');
    await summary.start();
    await dashboard.report.getByRole('heading', { name: /acknowledged writes were lost/ }).waitFor();
    await dashboard.report.getByText('my runbook.mjs succeeded').waitFor();
    await me.picture('2-report');
    await dashboard.inReport('Run Again').click();
    await summary.row('Script to rehearse', 'my runbook.mjs').waitFor();
    await me.workbench.page.keyboard.press('Escape');
  },
  OPTIONS,
);
