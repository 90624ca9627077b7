import { mkdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { ActivityEntry } from '../../src/core/model/activity-entry';
import type { DrillReport } from '../../src/core/model/observed/drill-report';
import type { Finding } from '../../src/core/model/rules/rule';
import { text } from '../../src/core/model/text';
import { evaluateRulesWithoutDelay } from '../../src/diagnosis/findings/evaluate-rules';
import type { PageSnapshot } from '../../src/protocol';
import type { Opened, Options } from './browse';
import { cutOffTexts } from './cut-off';
import { pages } from './open-page';
import { header, shape } from './parts';
import { happened } from './snapshots/activity';
import { cluster, clusterFailover, clusterWithHole, hundredNodes, movingSlots } from './snapshots/cluster';
import {
  clusterDrill,
  connected,
  drilled,
  drills,
  hungProgram,
  programs,
  sentinelDrill,
} from './snapshots/drill';
import { fullResync, notElected, wonByPriority } from './snapshots/explained';
import { crowdedSlot, lookAtHeat } from './snapshots/heat';
import { fiveMinutes } from './snapshots/history';
import { NOW } from './snapshots/nodes';
import {
  clusterSplitBrain,
  cutOffReplica,
  cutOffSentinel,
  largePartition,
  majorityCutOff,
  splitBrain,
} from './snapshots/partition';
import { copying, replication, withNode } from './snapshots/replication';
import { midFailover, sentinel } from './snapshots/sentinel';
import { cutOff, notAsked, onMachines, paused, stopped, unreachable } from './snapshots/states';
import { THEMES } from './themes';

const { open } = pages();

/** A report that names programs, too. */
const withPrograms: DrillReport = { ...sentinelDrill, programs: [hungProgram, ...programs] };

/** As long as a topology's name may be. */
const LONG = 'orders-of-customers-in-the-north-and-their-payments-2026-eu';

/** Every other node changed, beginning with the first. */
const halfOf = (
  snapshot: PageSnapshot,
  change: (n: PageSnapshot['nodes'][number]) => typeof n,
): PageSnapshot => ({
  ...snapshot,
  nodes: snapshot.nodes.map((n, i) => (i % 2 === 0 ? change(n) : n)),
});

const allStopped = (): PageSnapshot => ({ ...sentinel(), nodes: sentinel().nodes.map(stopped) });

const bareMasters = (count: number): readonly Finding[] =>
  hundredNodes()
    .nodes.filter(({ intendedRole: intended }) => intended === 'master')
    .slice(0, count)
    .map(({ id, name }) => ({
      id: `bare-master/${id}`,
      rule: 'bare-master',
      subjectKey: id,
      severity: 'warning',
      what: text('{0} has no replica', name),
      why: text('If it fails, no replica can take over, and its slots are not served.'),
      nodes: [id],
      evidence: [{ node: name, content: 'connected_slaves:0' }],
      remedy: { kind: 'action', repair: { kind: 'attachReplica', master: id } },
      since: NOW,
    }));

interface State {
  readonly snapshot: () => PageSnapshot;
  readonly findings?: readonly Finding[];
  /** What the user does before the picture is taken. */
  readonly pollTopology?: (o: Opened) => Promise<void>;
}

const showFindings = (o: Opened) => header(o).locator('button[aria-pressed]').click();
const showNode = (o: Opened) => shape(o).locator('[data-node]').first().click();
const showEntry = (entry: ActivityEntry) => async (o: Opened) => {
  await o.send({ kind: 'activity', changedEntries: [entry], removedIds: happened.map(({ id }) => id) });
  await o.page.locator(`[data-entry=${entry.id}]`).waitFor();
};
const showDrill = (drill: DrillReport) => (o: Opened) => o.send({ kind: 'open', drillFaultAt: drill.at });

const STATES: Readonly<Record<string, State>> = {
  replication: { snapshot: replication },
  sentinel: { snapshot: sentinel },
  'mid-failover': { snapshot: midFailover },
  'no-master': { snapshot: () => withNode(sentinel(), 'sessions-6379', stopped) },
  'cut-off': { snapshot: () => withNode(replication(), 'cache-6379', cutOff) },
  'split-brain': { snapshot: splitBrain },
  'cluster-split-brain': { snapshot: clusterSplitBrain },
  'partitioned-replica': { snapshot: cutOffReplica, pollTopology: showFindings },
  'partitioned-sentinel': { snapshot: cutOffSentinel },
  'majority-cut-off': { snapshot: majorityCutOff },
  'large-partition': { snapshot: largePartition },
  cluster: { snapshot: cluster },
  programs: { snapshot: cluster, pollTopology: (o) => o.send({ kind: 'programs', programs: connected }) },
  alone: { snapshot: () => replication(0) },
  hole: { snapshot: clusterWithHole, pollTopology: showFindings },
  moving: { snapshot: movingSlots },
  troubled: {
    snapshot: () => withNode(withNode(cluster(), 'orders-7002', unreachable()), 'orders-7005', paused),
  },
  swarm: { snapshot: () => onMachines(cluster(), 'machine-3') },
  'sentinel-swarm': { snapshot: () => onMachines(sentinel()) },
  'nine-masters': { snapshot: () => cluster({ masters: 9 }) },
  hundred: { snapshot: hundredNodes },
  'twenty-paused': {
    snapshot: () => ({
      ...hundredNodes(),
      nodes: hundredNodes().nodes.map((n, i) => (i % 2 === 1 && i < 40 ? paused(n) : n)),
    }),
    pollTopology: showFindings,
  },
  'twenty-findings': { snapshot: hundredNodes, findings: bareMasters(20), pollTopology: showFindings },
  'long-names': {
    snapshot: () => cluster({ name: LONG }),
    pollTopology: showNode,
  },
  'half-silent': { snapshot: () => halfOf(cluster(), unreachable('no reply within 1500 ms')) },
  'half-unknown': { snapshot: () => halfOf(sentinel(), notAsked) },
  stopped: { snapshot: allStopped },
  away: {
    snapshot: cluster,
    pollTopology: (o) =>
      o.send({ kind: 'engine', engineError: text('The engine {0} is not responding', 'default') }),
  },
  copying: { snapshot: copying },
  'cluster-failover': { snapshot: clusterFailover },
  resynchronized: { snapshot: sentinel, pollTopology: showEntry(fullResync) },
  'won-by-priority': { snapshot: sentinel, pollTopology: showEntry(wonByPriority) },
  'not-elected': { snapshot: sentinel, pollTopology: showEntry(notElected) },
  heat: { snapshot: cluster, pollTopology: (o) => lookAtHeat(o, crowdedSlot) },
  node: { snapshot: cluster, pollTopology: showNode },
  table: {
    snapshot: cluster,
    pollTopology: (o) => shape(o).locator('h2 button[aria-pressed]').last().click(),
  },
  drill: { snapshot: sentinel, pollTopology: showDrill(withPrograms) },
  'cluster-drill': { snapshot: cluster, pollTopology: showDrill(clusterDrill) },
};

mkdirSync('test-results/page', { recursive: true });

const chinese = (): Record<string, string> => JSON.parse(readFileSync('l10n/bundle.l10n.zh-cn.json', 'utf8'));

/** Shows a state with all that belongs to it in a page of its own. */
async function show(name: string, options: Options, translations = {}): Promise<Opened> {
  const o = await open(options);
  const { snapshot: make, findings, pollTopology } = STATES[name] as State;
  const snapshot = make();
  const report = { drill: withPrograms, 'cluster-drill': clusterDrill }[name];
  const activity = report ? [...drills.slice(0, 2), drilled(report)] : happened;
  await o.show(snapshot, translations, { history: fiveMinutes(snapshot), activity });
  await o.send({
    kind: 'findings',
    findings: findings ?? evaluateRulesWithoutDelay({ ...snapshot, spec: undefined }, NOW),
  });
  await pollTopology?.(o);
  return o;
}

/** Takes the picture of a state, and checks that it fits. */
async function take(name: string, ending: string, options: Options = {}, translations = {}): Promise<void> {
  const o = await show(name, options, translations);
  // The first failover is unfolded.
  const unfold = o.page.locator('.unfold[aria-expanded=false]');
  if ((await unfold.count()) > 0) await unfold.first().click();
  await o.page.screenshot({ path: `test-results/page/${name}-${ending}.png`, fullPage: true });
  const tooWide = await o.page.evaluate(() =>
    [...document.querySelectorAll('body *')]
      .filter((e) => e.getBoundingClientRect().right > window.innerWidth + 1 && !e.closest('.scroller'))
      .map((e) => `${e.tagName}.${e.getAttribute('class')} ${e.textContent?.slice(0, 60)}`),
  );
  expect.soft(await cutOffTexts(o), name).toEqual([]);
  expect.soft(tooWide, name).toEqual([]);
  const overflow = await o.page.evaluate(() => document.documentElement.scrollWidth - window.innerWidth);
  expect.soft(overflow, name).toBeLessThanOrEqual(0);
  expect.soft(await o.offences(), name).toEqual([]);
  await o.close();
}

for (const theme of THEMES) {
  test(`each state is drawn in ${theme}`, {
    tags: ['release'],
    timeout: 300_000,
  }, async () => {
    for (const name of Object.keys(STATES)) await take(name, theme, { theme });
  });
}

test('each state is drawn in Chinese', { tags: ['release'], timeout: 300_000 }, async () => {
  const translations = chinese();
  for (const name of Object.keys(STATES)) await take(name, 'zh-cn', { lang: 'zh-cn' }, translations);
});

// The other pictures are 1100 pixels wide. 290 is what a panel 580 wide has to offer at 200 %.
for (const width of [290, 500, 1800]) {
  test(`each state fits a page ${width} pixels wide`, {
    tags: ['release'],
    timeout: 300_000,
  }, async () => {
    for (const name of Object.keys(STATES)) await take(name, String(width), { width });
  });
}

test.each(['en', 'zh-cn'])(
  'no status is cut off at usual widths in %s',
  { tags: ['long'], timeout: 120_000 },
  async (lang) => {
    for (const name of ['mid-failover', 'cluster-failover', 'half-silent', 'troubled', 'copying', 'moving']) {
      const o = await show(name, { lang }, lang === 'en' ? {} : chinese());
      // Half a window, the narrowest page with the side panel beside it, and a laptop with the side bar open.
      for (const width of [490, 780, 1020]) {
        await o.page.setViewportSize({ width, height: 900 });
        await o.send({ kind: 'programs', programs: [] });
        expect.soft(await cutOffTexts(o), `${name} at ${width}`).toEqual([]);
      }
      await o.close();
    }
  },
);
