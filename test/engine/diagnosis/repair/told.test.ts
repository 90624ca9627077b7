import { afterAll, expect, test } from 'vitest';
import { existing } from '../../../../src/core/model/failure';
import { repairText } from '../../../../src/core/model/rules/repair-text';
import { render } from '../../../../src/core/model/text';
import { evaluateNow } from '../../../../src/diagnosis/findings/evaluate-rules';
import { planRepairs } from '../../../../src/diagnosis/repair/preview-repairs';
import { applicationOn } from '../../../../src/features';
import { stopNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { Fixture, work } from '../../../fixtures/fixture';
import { applyRepair } from '../../../fixtures/repairer';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

test('a repair says which nodes it will start, and afterwards what it did, in the activity too', async () => {
  const { id, nodes } = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  const master = nodes[0]?.name ?? '';
  const app = applicationOn(fixture.monitor, 'here', '1.1.0');
  await stopNodes(fixture.monitor, [nodes[0]?.id ?? ''], work());
  const lost = evaluateNow((await fixture.monitor.askAll(id)) ?? fixture.get(id), fixture.monitor.now()).find(
    ({ what }) => render(what) === 'No master is responding',
  );
  const { examined, finding, plan } = await planRepairs(app, id, { finding: lost?.id ?? '' }).then(
    ({ plans }) => existing(plans[0]),
  );
  expect(render(repairText(finding.remedy.repair, examined.nodes))).toBe(`Start ${master}.`);
  const { summary: done } = await applyRepair(app, examined, finding, plan);
  expect(render(done)).toBe(`Started ${master}`);
  expect(app.timeline.latest(id, 10).map(({ what }) => render(what))).toContain(`Started ${master}`);
  app.sessions.dispose();
}, 60_000);
