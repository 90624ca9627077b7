import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { findProblemsInJsonFile } from '../../../../src/topologies/topology-file/topology-file';

const underlined = (content: string): string[] =>
  findProblemsInJsonFile(content, '/work/shop.redis-topology.json').map(
    ({ offset, length, message: what }) => `${content.slice(offset, offset + length)} ${render(what)}`,
  );

test.each([
  ['// é\r\n{ "shape": "cluster",\r\n "maxmemory": 64 }', /^"maxmemory" .*Did you mean “maxmemoryMb”/],
  ['{ "shape": "cluster", "quorum": 2 }', /^"quorum" /],
  ['{ "shape": "sentinel", "quorum": 9 }', /^9 /],
  ['{}', /^\{ .*shape/],
])('the problem in %j is underlined at the wrong field or value', (content, expected) => {
  expect(underlined(content)).toEqual([expect.stringMatching(expected)]);
});

test.each(['', '[]', '{ "shape": ', '{ "shape": "cluster", }'])('%j has no wrong field', (content) => {
  expect(underlined(content)).toEqual([]);
});
