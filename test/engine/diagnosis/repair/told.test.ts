import { afterAll, expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { describeRepair } from '../../../../src/core/model/rules/repair-text';
import { render } from '../../../../src/core/model/text';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import { planRepairs } from '../../../../src/diagnosis/repair/preview-repairs';
import { createHeadlessApplication } from '../../../../src/features';
import { stopNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { Fixture, work } from '../../../fixtures/fixture';
import { applyRepair } from '../../../fixtures/repairer';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

test('a repair says which nodes it will start, and afterwards what it did, in the activity too', async () => {
  const { id, nodes } = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  const master = nodes[0]?.name ?? '';
  const app = createHeadlessApplication(fixture.monitor, 'here', '1.1.0');
  await stopNodes({ monitor: fixture.monitor, operation: work() }, [nodes[0]?.id ?? '']);
  const lost = evaluateRulesWithoutDelay(
    (await fixture.monitor.queryNodes(id)) ?? fixture.get(id),
    fixture.monitor.now(),
  ).find(({ what }) => render(what) === 'No master is responding');
  const { examinedTopology, finding, plan } = await planRepairs(app, id, {
    findingNameOrId: lost?.id ?? '',
  }).then(({ plans }) => requireTopologyExists(plans[0]));
  expect(render(describeRepair(finding.remedy.repair, examinedTopology.nodes))).toBe(`Start ${master}.`);
  const { summary: done } = await applyRepair(app, examinedTopology, finding, plan);
  expect(render(done)).toBe(`Started ${master}`);
  expect(app.activity.latestEntries(id, 10).map(({ what }) => render(what))).toContain(`Started ${master}`);
  app.engineSessions.dispose();
}, 60_000);
