import { expect, test } from 'vitest';
import { describeNodeInRow } from '../../../../src/core/model/health/describe';
import { outageOf } from '../../../../src/core/model/health/outage';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import { formatStepCommands } from '../../../../src/diagnosis/repair-plans/repair-step';
import {
  answering,
  changed,
  cluster,
  findingsOf,
  inContainer,
  replication,
  watched,
} from '../../../fixtures/offline/broken';
import { replica } from '../../../fixtures/offline/observed';
import { cutOff } from '../../../page/snapshots/states';

const isolated = (node: NodeSnapshot) => cutOff(inContainer({ networks: [] })(node));

test.each<[string, TopologySnapshot, string]>([
  [
    'replication',
    changed(replication(), { n0: isolated, n1: answering(replica(0, 'down')) }),
    'Reconnect n0 to its network, or use Failover…',
  ],
  [
    'sentinel',
    changed(watched(), { n0: isolated }),
    'Wait: the sentinels start a failover after 5.0 s without a reply',
  ],
  ['cluster', changed(cluster(), { n0: isolated }), 'Wait: a replica takes over after the node timeout'],
])('a master that is cut off from its network is an outage (%s)', (_, t, whatToDo) => {
  const outage = outageOf(t);
  expect(outage?.lostMaster?.name).toBe('n0');
  expect([outage?.sentence, outage?.cause, outage?.whatToDo].map((said) => said && render(said))).toEqual([
    'n0 is down',
    'Cut off from its network',
    whatToDo,
  ]);
  expect(topologyHealth(t).level).toBe('error');
  expect(render(topologyHealth(t).sentence)).toContain('n0: cut off from its network');
  expect(outage?.lostMaster && describeNodeInRow(outage.lostMaster)?.key).toBe('cut off');
  const found = findingsOf(t).find(({ rule }) => rule === 'cut-off');
  expect(found && render(found.what)).toBe('n0 is cut off from its network');
  if (found?.remedy.kind !== 'action') throw new Error('no repair');
  const planned = planRepair(found.remedy.repair, t, new Map());
  // At the address where the others look for it.
  expect(planned.kind === 'repair' && planned.steps.map(formatStepCommands)).toEqual([
    ['docker network connect --ip 10.0.0.2 t n0'],
  ]);
});
