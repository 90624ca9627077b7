import { homedir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { ActivityLogs } from '../../../src/core/activity/activity-logs';
import { resolveEngineEndpoint } from '../../../src/core/docker/endpoint';
import { silentLog } from '../../../src/core/model/log';
import { ReplicationHistory } from '../../../src/core/monitor/history/history-recorder';
import { Diagnostics } from '../../../src/diagnosis/evidence/diagnostics';
import { createEngineMonitor } from '../../../src/features';
import { DashboardMessageFeed } from '../../../src/ui/dashboard/page-feed';
import { NO_RECORDS } from '../../fixtures/offline/no-records';

/** What the bench tells this process. */
export interface Order {
  /** As in the extension's settings; by default, the engine of the docker command. */
  readonly engine?: string;
  readonly topologyId: string;
  readonly settleMs: number;
  readonly measureMs: number;
}

/** What it answers: its share of one core, %, and how much it would have sent to the page. */
export interface Cost {
  readonly percent: number;
  readonly bytesPerSecond: number;
  /** What the engine told meanwhile: each makes us list everything anew, so a busy engine measures itself. */
  readonly engineEvents: number;
}

/**
 * A process that does what the extension host does for one open dashboard, and nothing else: watches, examines,
 * keeps history and activity, and makes the page's messages. It measures itself.
 */
async function watch({ engine, topologyId, settleMs, measureMs }: Order): Promise<Cost> {
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ setting: engine, env: process.env, home: homedir() }),
    log: silentLog,
  });
  const history = new ReplicationHistory(monitor.store, monitor.now);
  const activity = new ActivityLogs(monitor);
  const findings = new Diagnostics(monitor, () => false);
  const feed = new DashboardMessageFeed(() => ({}), {
    ...NO_RECORDS,
    history,
    activity,
    diagnoser: findings,
  });
  let bytes = 0;
  let engineEvents = 0;
  monitor.onEvent(() => engineEvents++);
  const send = () => {
    const topology = monitor.store.get(topologyId);
    const seen = {
      topology,
      areContainersListed: monitor.store.hasBeenListed,
      engineStatus: monitor.store.engineStatus,
      now: monitor.now(),
    };
    for (const message of feed.nextMessages(seen)) bytes += JSON.stringify(message).length;
  };
  // As the panel does: what comes within 100 ms travels together.
  let waiting = false;
  monitor.store.subscribe(() => {
    if (waiting) return;
    waiting = true;
    setTimeout(() => {
      waiting = false;
      send();
    }, 100);
  });
  await monitor.connect();
  monitor.setViewing('bench', topologyId);
  // Connecting to a hundred nodes through their engines takes a while, and happens only once.
  while (monitor.store.get(topologyId)?.nodes.some(({ pollResult }) => pollResult.kind === 'pending') ?? true)
    await sleep(200);
  await sleep(settleMs);
  bytes = 0;
  engineEvents = 0;
  const before = process.cpuUsage();
  const began = performance.now();
  await sleep(measureMs);
  const used = process.cpuUsage(before);
  const ms = performance.now() - began;
  return {
    percent: ((used.user + used.system) / 1000 / ms) * 100,
    bytesPerSecond: (bytes / ms) * 1000,
    engineEvents,
  };
}

process.on('message', (order: Order) => {
  watch(order).then(
    (cost) => process.send?.(cost, undefined, {}, () => process.exit(0)),
    (error: unknown) => {
      console.error(error);
      process.exit(1);
    },
  );
});
