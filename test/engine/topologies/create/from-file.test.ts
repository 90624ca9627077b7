import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, test, vi } from 'vitest';
import { ActivityLogs } from '../../../../src/core/activity/activity-logs';
import { Cancelled } from '../../../../src/core/model/failure';
import { observedRole } from '../../../../src/core/model/topology';
import { findCreatedTopology } from '../../../../src/core/monitor/known-topologies';
import { EngineSession, EngineSessions } from '../../../../src/core/sessions/engine-sessions';
import { TopologyLocks } from '../../../../src/core/sessions/topology-locks';
import { FEATURES } from '../../../../src/features';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { formatTopologyFile } from '../../../../src/topologies/topology-file/topology-file';
import type { CommandContext } from '../../../../src/ui/core/command-context';
import { runTopologyFileTask } from '../../../../src/ui/topologies/topology-file-commands';
import { Fixture, work } from '../../../fixtures/fixture';
import { answers, asked, Uri } from '../../../fixtures/offline/fake-vscode';
import { testLog } from '../../../lab/test-log';
import { createAndDie } from './create-and-die';

// Files share their modules, but not what the editor has shown.
vi.hoisted(() => vi.resetModules());
vi.mock('vscode', () => import('../../../fixtures/offline/fake-vscode'));

const fixture = new Fixture();
const folder = mkdtempSync(join(tmpdir(), 'from-file-'));
afterAll(async () => {
  rmSync(folder, { recursive: true });
  await fixture.dispose();
}, 60_000);
beforeEach(() => {
  asked.length = 0;
});

const remembered = new Map<string, unknown>();
const context: CommandContext = {
  monitor: fixture.monitor,
  log: testLog,
  locks: new TopologyLocks(() => 'this test'),
  activity: new ActivityLogs(fixture.monitor),
  contextForEngineOf: () => context,
  engineSessions: new EngineSessions(
    (name) =>
      new EngineSession(
        {
          requestedEngine: name,
          monitor: fixture.monitor,
          intervalMs: () => 1000,
          isMovingSlots: () => false,
        },
        FEATURES,
      ),
  ),
  workspaceState: {
    get: (key: string) => remembered.get(key),
    update: async (key: string, value: unknown) => void remembered.set(key, value),
  },
  featureHooks: FEATURES,
} as unknown as CommandContext;

test('a file’s task removes what the file made, and asks about another topology of its name', {
  tags: ['core'],
}, async () => {
  const spec = await fixture.spec('replication', 'redis:8.8', { replicas: 1 });
  const file = `${spec.name}.redis-topology.json`;
  writeFileSync(join(folder, file), formatTopologyFile(spec));
  const perform = (action: 'up' | 'down') =>
    runTopologyFileTask(context, { type: 'redisTopology', action, file }, Uri.file(folder) as never, work());

  const byHand = await fixture.create(spec);
  await expect(perform('down')).rejects.toBeInstanceOf(Cancelled);
  expect(asked).toHaveLength(1);
  await fixture.monitor.relistTopologies();
  expect(fixture.get(byHand.id).nodes).toHaveLength(2);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, byHand.id);

  answers.push('Create');
  await perform('up');
  const made = findCreatedTopology(fixture.monitor, spec.name);
  if (!made) throw new Error('it was not made');
  fixture.adopt(made.id);
  await perform('down');
  expect(asked).toHaveLength(2);
  expect(await fixture.leftovers(made.id)).toEqual([]);
});

test('a file’s task finishes a creation that was interrupted', async () => {
  const spec = await fixture.spec('replication', 'redis:8.0', { replicas: 1 });
  const file = `${spec.name}.redis-topology.json`;
  writeFileSync(join(folder, file), formatTopologyFile(spec));
  await createAndDie(spec, 'Connecting');
  await fixture.monitor.refresh();
  const { id = '', state } = findCreatedTopology(fixture.monitor, spec.name) ?? {};
  fixture.adopt(id);
  expect(state).toBe('incomplete');
  await runTopologyFileTask(
    context,
    { type: 'redisTopology', action: 'up', file },
    Uri.file(folder) as never,
    work(),
  );
  const finished = await fixture.monitor.queryNodesOrThrow(id);
  expect([finished.state, ...finished.nodes.map(observedRole)]).toEqual(['complete', 'master', 'replica']);
});
