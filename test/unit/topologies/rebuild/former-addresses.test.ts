import { expect, test } from 'vitest';
import { couldBeNodeAddress } from '../../../../src/topologies/rebuild/assign-addresses';

test.each<[address: string, subnet: string, known: string[], isNode: boolean]>([
  ['172.19.0.2', '172.19.0.0/16', [], true],
  ['172.18.0.2', '172.19.0.0/16', [], true],
  ['172.31.0.101', '192.168.16.0/20', [], true],
  ['192.168.32.3', '172.19.0.0/16', [], true],
  ['10.89.3.2', '10.89.4.0/24', [], true],
  ['127.23.0.2', '127.24.0.0/16', [], true],
  ['10.5.0.2', '172.19.0.0/16', ['10.5.0.3'], true],
  ['172.18.224.1', '172.19.0.0/16', ['172.18.224.1'], true],
  ['10.9.9.9', '172.19.0.0/16', [], false],
  ['192.168.1.50', '172.19.0.0/16', [], false],
  // The engine's host, and a container of the user's in the topology's network.
  ['172.17.0.1', '172.19.0.0/16', [], false],
  ['172.19.224.2', '172.19.0.0/16', ['172.19.0.3'], false],
  ['172.17.0.2', '172.19.0.0/16', ['172.18.0.3'], false],
])(
  '%s, with the network now in %s and nodes known at %j, can be a node: %s',
  (address, subnet, known, isNode) => {
    expect(couldBeNodeAddress(address, subnet, known)).toBe(isNode);
  },
);
