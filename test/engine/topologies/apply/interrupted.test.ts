import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { build } from 'esbuild';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { listLeaseVolumes, removeVolume } from '../../../../src/core/docker/volumes/volumes';
import { Cancelled } from '../../../../src/core/model/failure';
import { countRoles } from '../../../../src/core/model/sizes';
import { countSlots } from '../../../../src/core/model/slot-ranges';
import type { ApplyRequest } from '../../../../src/topologies/apply/wanted-spec';
import { slotsByMaster } from '../../../../src/topologies/slots/plans/moves';
import { ApplyFixture, only } from '../../../fixtures/apply-fixture';
import { deleteBackupsOf } from '../../../fixtures/backups';
import { projectDir } from '../../../lab/paths';
import { atNewPoint, EVERY_STEP } from './interrupt';

const fixture = new ApplyFixture();
const folder = mkdtempSync(join(tmpdir(), 'apply-'));
const script = join(folder, 'apply-until-killed.cjs');

// It is started dozens of times, which takes seconds each from the sources.
beforeAll(async () => {
  symlinkSync(join(projectDir, 'node_modules'), join(folder, 'node_modules'), 'junction');
  const entryPoints = [join(__dirname, 'apply-until-killed.ts')];
  await build({
    entryPoints,
    outfile: script,
    bundle: true,
    platform: 'node',
    external: ['ssh2'],
    mainFields: ['module', 'main'],
  });
  return () => rmSync(folder, { recursive: true });
}, 60_000);

/** @returns the point at which it was interrupted; empty if there was none left */
type Attempt = (request: ApplyRequest, passed: readonly string[], steps: RegExp) => Promise<string>;

const killed: Attempt = async (request, passed, steps) => {
  const child = spawn(process.execPath, [
    script,
    JSON.stringify({ id: fixture.id, request, passed, steps: steps.source }),
  ]);
  const [point, errors, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit'),
  ]);
  if (!point && code !== 0) throw new Error(errors);
  // Spares the next run the 8 s after which it would take over the lock.
  const engine = await fixture.engine();
  for (const { name } of await listLeaseVolumes(engine, fixture.id)) await removeVolume(engine, name);
  return point;
};

const canceled: Attempt = async (request, passed, steps) => {
  const controller = new AbortController();
  let point = '';
  const step = atNewPoint(
    passed,
    (reached) => {
      point = reached;
      controller.abort();
    },
    steps,
  );
  await (await fixture.propose(request))
    .run({ signal: controller.signal, reportStep: step })
    .catch((error: unknown) => {
      if (!(error instanceof Cancelled)) throw error;
    });
  return point;
};

/** Applies a request again and again, and interrupts each run at a new one of these steps. */
const persisting =
  (attempt: Attempt, steps: RegExp, leastRuns: number) =>
  async (request: ApplyRequest): Promise<void> => {
    const passed: string[] = [];
    do {
      passed.push(
        await attempt(request, passed, steps).catch((cause: unknown) => {
          throw new Error(`failed after:\n${passed.join('\n')}`, { cause });
        }),
      );
    } while (passed.at(-1));
    expect(passed.length).toBeGreaterThanOrEqual(leastRuns);
    expect(await fixture.propose(request)).toMatchObject({ hasChanges: false });
    const volumes = (await fixture.leftovers(fixture.id)).filter((one) => one.startsWith('volume'));
    expect(volumes, 'one per node, and the spec').toHaveLength(fixture.get(fixture.id).nodes.length + 1);
  };

type Persist = ReturnType<typeof persisting>;

async function growAndShrink(image: string, persist: Persist): Promise<void> {
  await fixture.begin('cluster', image, { masters: 1, replicasPerMaster: 1 });
  const expectKept = await fixture.fill(6);
  await persist(only({ masters: 2, persistence: 'rdb' }));
  expect(slotsByMaster(fixture.get(fixture.id)).map(({ slots }) => countSlots(slots) > 8000)).toEqual([
    true,
    true,
  ]);
  expect(await fixture.setting('appendonly')).toEqual(Array(4).fill('no'));
  await expectKept();
  await persist(only({ masters: 1 }));
  expect(countRoles(fixture.get(fixture.id))).toMatchObject({ masters: 1, replicas: 1 });
  await expectKept();
}

async function upgradeAndShrink(persist: Persist): Promise<void> {
  await fixture.begin('sentinel', 'redis:7.0', { replicas: 2, sentinels: 2 });
  const created = fixture.get(fixture.id);
  onTestFinished(() => deleteBackupsOf(fixture.app, created));
  const expectKept = await fixture.fill(7);
  await persist(
    only({ image: 'redis:8.0', replicas: 1, sentinels: 1, extraConfig: ['databases 20', 'hz 20'] }),
  );
  expect(fixture.get(fixture.id).nodes.map(({ container }) => container?.image)).toEqual(
    Array(3).fill('redis:8.0'),
  );
  expect([await fixture.setting('databases'), await fixture.setting('hz')].flat()).toEqual(
    Array(4).fill('20'),
  );
  await expectKept();
}

describe('interrupted at the riskiest steps, applying again finishes', { timeout: 300_000 }, () => {
  test('killed while growing and shrinking a cluster', () =>
    growAndShrink(
      'valkey/valkey:9.1',
      persisting(killed, /^(Joining the cluster|The other nodes forget)/, 2),
    ));
  test('canceled while it fails over to a new version', () =>
    upgradeAndShrink(persisting(canceled, /^Failing over/, 2)));
});

describe.each([
  ['killed', killed, 'redis:7.0'],
  ['canceled', canceled, 'valkey/valkey:9.1'],
])(
  '%s at every step, applying again finishes',
  { tags: ['release'], timeout: 900_000 },
  (_, attempt, image) => {
    const persist = persisting(attempt, EVERY_STEP, 5);
    test('growing and shrinking a cluster', () => growAndShrink(image, persist));
    test('a new version, new settings and fewer nodes under sentinels', () => upgradeAndShrink(persist));
  },
);
