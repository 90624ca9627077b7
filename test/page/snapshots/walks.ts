import { ActivityLog } from '../../../src/core/activity/activity-log';
import { lossToActivityEntry } from '../../../src/core/activity/loss-entry';
import type { ActivityEntry } from '../../../src/core/model/activity-entry';
import type { ClientAccess } from '../../../src/core/model/observed/client-access';
import { text } from '../../../src/core/model/text';
import { toSharedActivityEntry } from '../../../src/core/stored/activity';
import { evaluateRulesWithoutDelay } from '../../../src/diagnosis/findings/evaluate-rules';
import type { PageSnapshot } from '../../../src/protocol';
import type { Opened } from '../open-page';
import { takeover } from './activity';
import { fiveMinutes } from './history';
import { NOW } from './nodes';
import { splitBrain } from './partition';
import { withNode } from './replication';
import { withRoles } from './roles';
import { midFailover, sentinel } from './sentinel';
import { stopped } from './states';

/** What editor windows leave to the page beside the side bar and below the tabs. */
export const EDITOR_AREAS = {
  '900×600': { width: 542, height: 500 },
  'a new 900×600': { width: 617, height: 500 },
  '1280×800': { width: 922, height: 700 },
  '1440×900': { width: 1082, height: 796 },
};

/** A topology that was created here, with default settings. */
export const USUAL_ACCESS: ClientAccess = {
  localHostName: 'laptop',
  host: {
    canConnect: 'yes',
    wasConnectionTried: true,
    howToConnect: text('if it asks the sentinels for the master'),
  },
  container: { canConnect: 'yes', wasConnectionTried: false },
  remote: {
    canConnect: 'no',
    wasConnectionTried: false,
    isIntentionallyClosed: true,
    reason: text('the ports are published on {0} only', '127.0.0.1'),
  },
};

function discardedWrites(): ActivityEntry[] {
  const activity = new ActivityLog();
  const entry = lossToActivityEntry(
    {
      kind: 'discarded',
      node: 'sessions/sessions-6379',
      heir: 'sessions/sessions-6380',
      stream: 'a',
      at: NOW - 2000,
      writes: { least: 1, most: 1 },
      backup: 'kept',
      listedAfter: 0,
    },
    'sentinel',
  );
  activity.merge([toSharedActivityEntry(entry)]);
  return [...activity.latestEntries(1)];
}

export interface WalkStep {
  readonly snapshot: PageSnapshot;
  readonly activity?: readonly ActivityEntry[];
}

/** What the dashboard shows in the README's two walks: a failover and a split brain. */
export const WALK_STEPS = {
  healthy: { snapshot: sentinel() },
  killed: { snapshot: withNode(sentinel(), 'sessions-6379', stopped) },
  'failing-over': { snapshot: midFailover() },
  promoted: { snapshot: withRoles('stopped', 'master', 1), activity: [takeover] },
  'split-brain': { snapshot: splitBrain(1), activity: [takeover] },
  healed: { snapshot: withRoles(1, 'master', 1), activity: [takeover, ...discardedWrites()] },
} satisfies Record<string, WalkStep>;

export const withSampleTraffic = (snapshot: PageSnapshot): PageSnapshot => ({
  ...snapshot,
  nodes: snapshot.nodes.map((node) =>
    node.pollResult.kind === 'data'
      ? {
          ...node,
          pollResult: {
            ...node.pollResult,
            server: { ...node.pollResult.server, sampleTraffic: { rate: 200, hotKey: false } },
          },
        }
      : node,
  ),
});

export async function showWalkStep(
  o: Opened,
  { snapshot, activity = [] }: WalkStep,
  { translations = {}, hasTraffic = false } = {},
): Promise<void> {
  await o.show(hasTraffic ? withSampleTraffic(snapshot) : snapshot, translations, {
    activity,
    history: hasTraffic ? fiveMinutes(snapshot) : {},
  });
  await o.send({
    kind: 'findings',
    findings: evaluateRulesWithoutDelay({ ...snapshot, spec: undefined }, NOW),
  });
  await o.send({ kind: 'access', access: USUAL_ACCESS });
}
