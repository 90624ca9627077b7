import { expect, test } from 'vitest';
import { classifyAddress, mayRunOutsideEngine } from '../../../../src/core/model/rules/address-kind';
import { answering, changed, replication, replicaWith } from '../../../fixtures/offline/broken';
import { found, outside } from '../../../fixtures/offline/machines';

const together = found(replication());
const followingFrom = (masterHost: string, link: 'up' | 'down') =>
  changed(together, {
    n0: outside(masterHost),
    n1: answering(replicaWith(0, { masterHost, linkStatus: link })),
    n2: answering(replicaWith(0, { masterHost, linkStatus: link })),
  });

test.each([
  ['10.0.0.2', 'container'],
  ['n1', 'container'],
  ['10.0.0.77', 'container'],
  ['10.0.0.1', 'host'],
  ['192.168.1.10', 'host'],
  ['host.docker.internal', 'host'],
  ['127.0.0.1', 'loopback'],
  ['localhost', 'loopback'],
  ['203.0.113.9', 'elsewhere'],
  ['192.168.1.20', 'unknown'],
  ['10.0.1.2', 'unknown'],
  ['redis-old', 'unknown'],
])('the address %s is classified as %s', (host, place) => {
  expect(classifyAddress(host, together)).toBe(place);
});

test('a private address is another machine’s once a node is connected to a server there', () => {
  expect(classifyAddress('192.168.1.20', followingFrom('192.168.1.20', 'up'))).toBe('elsewhere');
  expect(classifyAddress('192.168.1.20', followingFrom('192.168.1.20', 'down'))).toBe('unknown');
});

test.each([
  ['an unused address of their network', '10.0.0.77', together, false],
  ['an address of a network that they had', '172.19.0.4', together, false],
  ['this machine', '192.168.1.10', together, true],
  ['their subnet, if they span machines', '10.0.0.77', followingFrom('192.168.1.20', 'up'), true],
  [
    'the address of a master that nobody reaches',
    '192.168.1.20',
    followingFrom('192.168.1.20', 'down'),
    true,
  ],
  ['the name of a removed container', 'redis-old', followingFrom('redis-old', 'down'), false],
])(
  'a silent server at %s may run outside the engine only if the address can be another machine’s',
  (_, host, topology, expected) => {
    expect(mayRunOutsideEngine(host, topology)).toBe(expected);
  },
);
