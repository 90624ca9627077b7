import { expect, test } from 'vitest';
import type { ContainerEvidence } from '../../../../src/core/model/observed/evidence/container';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render, text } from '../../../../src/core/model/text';
import { ALL_RULES } from '../../../../src/diagnosis/findings/evaluate-rules';
import { planPermanentEdits } from '../../../../src/diagnosis/repair-plans/lasting-edits';
import { createRepairPlan } from '../../../../src/diagnosis/repair-plans/repair-plan';
import { toNodeRef } from '../../../../src/topologies/failover/failover-plan';
import { LEFT_OUT, SETUPS } from '../../../engine/diagnosis/repair/lasting/setups';
import { inContainer, watched } from '../../../fixtures/offline/broken';

test('the advice of each kind of repair is followed to the next start, or a reason says why not', () => {
  const offered = new Set(ALL_RULES.flatMap(({ repairKinds: repairs }) => repairs));
  const followed = new Set(SETUPS.flatMap(({ repairs }) => repairs.map(({ kind }) => kind)));
  expect([...offered].filter((kind) => !followed.has(kind) && !LEFT_OUT[kind])).toEqual([]);
  expect([...followed].filter((kind) => LEFT_OUT[kind])).toEqual([]);
});

interface Circumstances {
  readonly version?: string;
  readonly isFixed?: boolean;
  readonly service?: (node: NodeSnapshot) => string;
  readonly sentinel?: Partial<ContainerEvidence>;
}

/** The advice for the sentinel n3, which is told to monitor n0 at 10.0.0.2. */
function adviceFor({ version = '8.0.0', isFixed = false, service, sentinel }: Circumstances): string {
  const nodes = watched().nodes.map((node): NodeSnapshot => {
    const networks = [{ name: 't', address: node.container?.ip ?? '', isStatic: isFixed }];
    const { pollResult } = node;
    if (pollResult.kind !== 'sentinel') return inContainer({ networks })(node);
    const running = { ...node, pollResult: { ...pollResult, server: { ...pollResult.server, version } } };
    return inContainer({ networks, ...sentinel })(running);
  });
  const commands = [['SENTINEL', 'MONITOR', 't', '10.0.0.2', '6379', '2']] as const;
  const planned = createRepairPlan({ kind: 'monitorMaster', sentinels: ['t/n3'], masterName: 't' }, [
    {
      kind: 'command',
      what: text('{0}', 'step'),
      node: toNodeRef(nodes[3] as NodeSnapshot),
      commands,
      configSaveObstacle: 'uncertain',
    },
  ]);
  const file = { path: '/conf/s.conf', content: 'sentinel monitor t 127.0.0.1 6379 2\n' };
  const sources = nodes.map(
    (node) =>
      [
        node.id,
        {
          composeService: service?.(node),
          optionsAsConfigLines: '',
          configFile: node.name === 'n3' ? file : undefined,
        },
      ] as const,
  );
  return planPermanentEdits(planned, { ...watched(), nodes }, new Map(sources))
    .map(({ instruction: what }) => render(what))
    .join('\n');
}

test.each<[string, Circumstances, string]>([
  ['its container', {}, 'n0'],
  ['its service', { service: ({ name }) => `service-${name}` }, 'service-n0'],
  ['its container, if the service is scaled', { service: () => 'all' }, 'n0'],
])('a sentinel gets the master by the name of %s', (_, circumstances, name) => {
  const advice = adviceFor(circumstances);
  expect(advice).toContain(`to “sentinel monitor t ${name} 6379 2”`);
  expect(advice).toContain('add “sentinel resolve-hostnames yes”');
});

test.each<[string, Circumstances]>([
  ['is older than 6.2', { version: '6.0.16' }],
  ['is on the host’s network', { sentinel: { networks: [{ name: 'host', address: '', isStatic: false }] } }],
])('a sentinel that %s gets an address, which is then fixed', (_, circumstances) => {
  const advice = adviceFor(circumstances);
  expect(advice).toContain('to “sentinel monitor t 10.0.0.2 6379 2”');
  expect(advice).toContain('n0: start its container with “--ip 10.0.0.2”');
  expect(advice).not.toContain('resolve-hostnames');
});

test('an address that is fixed stays', () => {
  expect(adviceFor({ isFixed: true })).toMatch(/^n3: .* to “sentinel monitor t 10.0.0.2 6379 2”$/);
});

test('a copy in a volume outlasts a new image, and the advice says so', () => {
  const mounts = [{ type: 'volume', source: 'kept', destination: '/conf', writable: true }];
  const advice = adviceFor({ isFixed: true, sentinel: { image: 'shop/watch', mounts } });
  expect(advice).toContain('“docker build -t shop/watch .”');
  expect(advice).toContain('the volume kept keeps its own /conf/s.conf');
});
