// Replicas that a text relies on, but does not connect.
import { expect, test } from 'vitest';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { warnOfMissingReplicas } from '../../../../src/learn/paste/missing-replicas';
import { observed, replica } from '../../../fixtures/offline/observed';
import { withSentinels } from '../console/surroundings';
import { plan, rows } from './pasted';

const IDLE = withSentinels();

const WIRED = { ...IDLE, nodes: IDLE.nodes.with(2, observed(2, replica(0), { port: 6381 })) };

const LINK = '127.0.0.1:6380> replicaof 127.0.0.1 6379';

const REFUSED = '127.0.0.1:6381> set a 1\n(error) READONLY no writes here';

const MONITOR = 'sentinel monitor m 127.0.0.1 6379 2';

function warnings(text: string, topology: TopologySnapshot = IDLE, isAllTicked = false): string[] {
  const planned = plan(text, topology);
  const commands = planned.commands.map((one) => ({ ...one, isChecked: isAllTicked || one.isChecked }));
  return warnOfMissingReplicas({ ...planned, commands }, topology).map((warning) => render(warning));
}

test.each([REFUSED, '127.0.0.1:6381> info\nrole:slave'])(
  'a server that answers %j is offered the REPLICAOF, and warned about until that is ticked',
  (shown) => {
    const text = `${LINK}\n${shown}`;
    expect(rows(text)[1]).toBe(
      'n2> replicaof 10.0.0.2 6379 (the text does not say whether this node gets the line too)',
    );
    expect(warnings(text)).toEqual([expect.stringContaining('expects n2 to be a replica')]);
    expect(warnings(text, IDLE, true)).toEqual([]);
  },
);

test('a write that a replica refuses in the text is not ticked where it would succeed', () => {
  expect(rows(REFUSED)).toEqual(['n2> set a 1 (the text expects a replica, but n2 may accept this write)']);
});

test('a node that is already a replica gets no extra REPLICAOF and no warning', () => {
  expect(rows(`${LINK}\n${REFUSED}`, WIRED)).toEqual(['n1> replicaof 10.0.0.2 6379', 'n2> set a 1']);
  expect(warnings(`${LINK}\n${REFUSED}`, WIRED)).toEqual([]);
});

test('a master that the text shows as a replica after its failover gets no warning', () => {
  expect(warnings(`${LINK}\n${MONITOR}\n$ kill 1\n127.0.0.1:6379> info\nrole:slave`)).toEqual([]);
});

test('a monitored master without a replica is warned about, if a node is left for one', () => {
  expect(warnings(MONITOR)).toEqual([expect.stringContaining('gives n0 a replica')]);
  expect(warnings(`${LINK}\n${MONITOR}`)).toEqual([]);
  expect(warnings(MONITOR, WIRED)).toEqual([]);
  expect(warnings(MONITOR, { ...IDLE, nodes: IDLE.nodes.toSpliced(1, 2) })).toEqual([]);
});

test('a text that asks sentinels which monitor nothing is warned about', () => {
  expect(warnings('sentinel masters')).toEqual([expect.stringContaining('does not show their setup')]);
});
