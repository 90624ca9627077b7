import { evaluateRulesWithoutDelay } from '../../../src/diagnosis/findings/evaluate-rules';
import type { PageSnapshot } from '../../../src/protocol';
import type { Opened } from '../open-page';
import { calls } from '../parts';
import { takeover } from './activity';
import { cluster } from './cluster';
import { connected } from './drill';
import { crowdedSlot } from './heat';
import { fiveMinutes } from './history';
import { measured, running, withEmptyMaster } from './migration';
import { NOW } from './nodes';
import { withNode } from './replication';
import { midFailover, sentinel } from './sentinel';
import { stopped } from './states';

export const LONG_NAME = 'customer-session-cache-staging-eu-west-1';

/** The same data for a topology whose name has 40 characters. */
export const renamed = <T>(data: T): T =>
  JSON.parse(JSON.stringify(data).replace(/\b(sessions|orders)\b/g, LONG_NAME));

type Translations = Record<string, string>;
type Story = (o: Opened, translations: Translations) => Promise<void>;

const showing =
  (make: () => PageSnapshot, { hasTraffic = false, hasFailedOver = false } = {}): Story =>
  async (o, translations) => {
    const snapshot = renamed(make());
    await o.show(snapshot, translations, {
      history: hasTraffic ? fiveMinutes(snapshot) : {},
      activity: hasFailedOver ? [renamed(takeover)] : [],
    });
    await o.send({
      kind: 'findings',
      findings: evaluateRulesWithoutDelay({ ...snapshot, spec: undefined }, NOW),
    });
    const asked = (await o.sent()).findLast((m) => m.kind === 'call' && m.call.name === 'slotStats');
    if (asked?.kind === 'call')
      await o.send({ kind: 'reply', id: asked.id, result: { ok: true, value: renamed(crowdedSlot) } });
  };

/** Fills the console with so many commands, each with a reply of one line. */
export const type = (o: Opened, count: number): Promise<void> =>
  o.send({
    kind: 'console',
    promptSuffixByNode: {},
    entries: Array.from({ length: count }, (_, i) => ({
      id: `${i}`,
      revision: 1,
      at: i,
      by: 'user',
      node: `${LONG_NAME}-6379`,
      line: `SET key:${i} 1`,
      state: 'done',
      reply: ['OK'],
    })),
  });

/** The states of a failover, a slot move and a lesson, under a long name. */
export const STORIES = {
  healthy: showing(sentinel),
  killed: showing(() => withNode(sentinel(), 'sessions-6379', stopped)),
  'failing over': showing(midFailover, { hasTraffic: true }),
  'failed over': showing(sentinel, { hasFailedOver: true, hasTraffic: true }),
  stopped: showing(() => ({ ...sentinel(), nodes: sentinel().nodes.map(stopped) })),
  'stopped cluster': showing(() => ({ ...cluster(), nodes: cluster().nodes.map(stopped) })),
  'four shards': showing(() => cluster({ masters: 4 }), { hasTraffic: true }),
  form: async (o, translations) => {
    await showing(withEmptyMaster)(o, translations);
    await o.send({ kind: 'open', form: 'reshard' });
    await o.page.waitForFunction(() =>
      window.sent.some((m) => m.kind === 'call' && m.call.name === 'estimateMigration'),
    );
    const asked = (await calls(o)).findLast(({ name }) => name === 'estimateMigration');
    await o.send({ kind: 'reply', id: asked?.id, result: { ok: true, value: measured() } });
  },
  moving: async (o, translations) => {
    await showing(withEmptyMaster)(o, translations);
    await o.send({ kind: 'migration', progress: renamed(running()) });
  },
  lesson: async (o, translations) => {
    const lesson = (): PageSnapshot => ({
      ...JSON.parse(
        JSON.stringify(sentinel()).replaceAll('"masterName":"sessions"', '"masterName":"mymaster"'),
      ),
      exercise: { shape: 'sentinel', done: 2 },
    });
    await showing(lesson, { hasTraffic: true })(o, translations);
    await o.send({ kind: 'programs', programs: renamed(connected) });
    await o.page.locator('#console-input').focus();
    await type(o, 12);
  },
} satisfies Record<string, Story>;
