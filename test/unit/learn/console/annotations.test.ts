import { expect, test } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { render } from '../../../../src/core/model/text';
import { explainWrongAddress, nodeCompletions } from '../../../../src/learn/console/addresses';
import { annotateReply, nodeNamesById } from '../../../../src/learn/console/annotate';
import { maskMonitorLine, StreamTail } from '../../../../src/learn/console/stream';
import { idOf, unmet } from './surroundings';

const cluster = unmet();
const first = requireTopologyExists(cluster.nodes[0]);

test.each([
  [`${idOf(1)} 10.0.0.3:7001 slave ${idOf(0)} 0`, ['n1', 'n0']],
  [`1) "${idOf(2)}"\n2) "${idOf(9)}"`, ['n2']],
  ['-> Redirected to slot [1] located at 10.0.0.4:7002\nOK', ['n2']],
  [
    [String.raw`1) "\xe4\xbd\xa0\"\xe5\xa5\xbd"`, '2) "plain"', String.raw`3) "\xd0\xb4"`].join('\n'),
    ['你"好', 'д'],
  ],
  [String.raw`1) "\xff\xfe" "\\xe4" "\xe2\x80\xaeabc"`, []],
])('%s is annotated with %j, and stays as it is', (reply, notes) => {
  const parts = annotateReply(reply, new Map(nodeNamesById(cluster)));
  expect(parts.flatMap(({ node, decodedText }) => node ?? decodedText ?? [])).toEqual(notes);
  expect(parts.map(({ text }) => text).join('')).toBe(reply);
});

test.each([
  ['cluster replicate 33', [`cluster replicate ${idOf(3)}`]],
  ['cluster forget 7004', [`cluster forget ${idOf(4)}`]],
  ['cluster setslot 1 node n0', [`cluster setslot 1 node ${idOf(0)}`]],
  ['cluster meet 10.0.0.3', ['cluster meet 10.0.0.3 7001']],
  ['cluster meet n0', []],
  ['get n1', []],
])('%s is completed to %j', (line, lines) => {
  expect(nodeCompletions(line, first, cluster).map((one) => one.line)).toEqual(lines);
});

test('full-width dots in an address are named', () => {
  const wrong = requireTopologyExists(explainWrongAddress(cluster, first, '10。0。0。3', 6379));
  expect([render(wrong.why), wrong.intendedNode?.name]).toEqual([
    'the address has full-width characters',
    'n1',
  ]);
});

test('a stream keeps its latest messages, whole', () => {
  const tail = new StreamTail();
  for (let i = 1; i <= 1000; i++) tail.add(['message', 'channel', `${i}`]);
  expect([tail.droppedCount, tail.lines.length, tail.lines[0], tail.lines.at(-1)]).toEqual([
    900,
    300,
    'message',
    '1000',
  ]);
  tail.add(['x'.repeat(40_000)]);
  expect(tail.lines).toHaveLength(1);
});

test.each([
  ['"auth" "other"', '"auth" •••'],
  ['"set" "a" "known"', '"set" "a" "•••"'],
  ['"set" "auth" "1"', '"set" "auth" "1"'],
])('MONITOR shows %s as %s', (sent, shown) => {
  expect(maskMonitorLine(`1.5 [0 10.0.0.1:5] ${sent}`, new Set(['known']))).toBe(
    `1.5 [0 10.0.0.1:5] ${shown}`,
  );
});
