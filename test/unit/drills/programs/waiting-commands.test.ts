import { expect, test } from 'vitest';
import { parseClientList } from '../../../../src/core/model/parse/client-list';
import { parseBlockingCommands, parseWriteCommands } from '../../../../src/core/model/parse/command-flags';
import { CommandScanner } from '../../../../src/drills/forwarder/command-scanner';
import { CommandClassifier } from '../../../../src/drills/programs/workloads/command-kinds';
import { isConsumerClient } from '../../../../src/drills/programs/workloads/connection-activity';
import type { NodeSample } from '../../../../src/drills/programs/workloads/node-sample';

const REPLY = [
  ['Q.POP', 2, ['write', 'blocking'], 1, 1, 1, []],
  ['q.take', 2, ['write'], 1, 1, 1, ['@blocking']],
  ['xread', -4, ['readonly', 'blocking'], 0, 0, 0, ['@blocking']],
  ['wait', 3, ['blocking'], 0, 0, 0, ['@blocking']],
  ['ts.read', -3, ['readonly', 'module'], 1, 1, 1, ['@read']],
  ['set', -3, ['write'], 1, 1, 1, ['@write']],
];

test.each([
  ['Q.POP jobs', true],
  ['Q.TAKE jobs', true],
  ['BZMOVE a b', true],
  ['XREAD BLOCK 0 STREAMS a $', true],
  ['XREAD STREAMS a 0', false],
  ['TS.READ a 0 BLOCK 0 1', true],
  ['TS.READ a 0 MAX_COUNT 5 block 0 1', true],
  ['TS.READ block 0 MAX_COUNT 5', false],
  ['WAIT 1 0', false],
  ['SET a b', false],
])('a forwarded %s waits for data: %s', (line, waits) => {
  const kinds = new CommandClassifier(parseWriteCommands(REPLY), parseBlockingCommands(REPLY));
  const seen: boolean[] = [];
  new CommandScanner((command) => seen.push(kinds.isBlockingCommand(command))).push(
    Buffer.from(`${line}\r\n`),
  );
  expect(seen).toEqual([waits]);
});

test('a sampled connection is a consumer if the server says that its command waits, but not if a write is held back', () => {
  const clients = parseClientList(
    'id=1 addr=h:1 idle=9 flags=b cmd=q.pop\nid=2 addr=h:2 idle=9 flags=b cmd=set',
  );
  const sample = {
    isMaster: true,
    blockingCommands: parseBlockingCommands(REPLY),
  } as Partial<NodeSample> as NodeSample;
  expect(clients.map((client) => isConsumerClient(client, sample))).toEqual([true, false]);
  expect([...parseWriteCommands(REPLY)]).toEqual(['set']);
});
