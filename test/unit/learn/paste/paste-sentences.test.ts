// Lines for a shell that stand as code inside a sentence.
import { expect, test } from 'vitest';
import { parsePastedText } from '../../../../src/learn/paste/read-paste';
import { LIST } from '../console/surroundings';
import { rows } from './pasted';

const START = 'redis-server --port 6381 --replicaof 127.0.0.1 6379';

const TYPED = '127.0.0.1:6380> replicaof 127.0.0.1 6379';

const MONITOR = 'sentinel monitor m 127.0.0.1 6379 2';

const warnings = (text: string): string[] =>
  parsePastedText(text, LIST).skippedLines.flatMap(({ line, affectsTopology: matters }) =>
    matters ? line : [],
  );

test.each([
  [START],
  ['docker run --name a -p 7001:6379 redis', 'docker run --name b redis --replicaof 10.1.1.1 7001'],
])('a server that a sentence starts with %j is read as in a code block', (...lines) => {
  const text = `${lines.map((line) => `Bring up \`${line}\` now.`).join('\n')}\n${MONITOR}`;
  expect(rows(text)).toEqual(rows([...lines, MONITOR].join('\n')));
  expect(rows(text)[0]).toMatch(/^n[12]> replicaof 10.0.0.2 6379$/);
  expect(warnings(text)).toEqual([]);
});

test('a server that a sentence starts keeps its row next to the REPLICAOF of another server', () => {
  expect(rows(`${TYPED}\nBring up \`${START}\` too.`)[1]).toBe('n2> replicaof 10.0.0.2 6379');
});

test('a start in a sentence is not ticked if the sentence may advise against it', () => {
  expect(rows(`Never use \`${START}\`.`)).toEqual(['n2> replicaof 10.0.0.2 6379 (may be a sentence)']);
});

test('a start that names no server is asked about, or left out if a typed command does the same', () => {
  const sentence = 'One way is `redis-server --replicaof 127.0.0.1 6379`.';
  expect(rows(sentence)).toEqual([expect.stringMatching(/^\?> replicaof/)]);
  expect(warnings(sentence)).toEqual([]);
  expect(rows(`${sentence}\n${TYPED}`)).toEqual(['n1> replicaof 10.0.0.2 6379']);
});

test.each([
  ['Then send it replicaof 127.0.0.1 6379 by hand', MONITOR],
  ['Then send replicaof 127.0.0.1 6379 to 6381 too', TYPED],
  ['Then send `replicaof 127.0.0.1 6379` to 6381 too', TYPED],
  ['Then send it cluster replicate ID by hand', 'cluster meet 127.0.0.1 7001'],
])('%j is pointed out, although %j runs', (sentence, command) => {
  expect(warnings(`${command}\n${sentence}`)).toEqual([sentence]);
});

test('a sentence about what --cluster create does gets no warning', () => {
  const text = 'redis-cli --cluster create a:7000 b:7000 c:7000\nIt sends cluster meet to each node';
  expect(warnings(text)).toEqual([]);
});

test.each([
  'Open `redis-cli -p 6380`, and enter:',
  'Use `./redis-cli -c -h 127.0.0.1 -p 6380` to connect to the replica.',
  '先用`src/redis-cli -p 6380`登录，再比较：',
  'Open `docker exec -it redis-replica-1 redis-cli`:',
])('%j selects the server for the commands below', (sentence) => {
  const text = `redis-cli -p 6379\n${sentence}\n\`\`\`\n# Read\nget a\n\`\`\`\nOnce more:\nGET b`;
  expect(rows(text)).toEqual(['n1> get a', 'n1> GET b']);
});

test.each([
  'Open `redis-cli -p 6380` or `redis-cli -p 6381`:',
  'Do not open `redis-cli -p 6380` yet:',
  'Open `redis-cli -p 6380`, then on the master enter:',
  'Keep `redis-cli -p 6380` open. In the first window, enter:',
  'You could look with `redis-cli -p 6380`.\nNow for something else:',
  'Try `redis-cli -p 6380 ping` first:',
  'Open `redis-cli -p $PORT`:',
])('after %j, the user has to choose the server for the commands below', (sentence) => {
  expect(rows(`redis-cli -p 6379\n${sentence}\nset a 1`)).toEqual([expect.stringMatching(/^\?> set a 1/)]);
});

test('a prompt overrides the server that a sentence has selected', () => {
  expect(rows('Open `redis-cli -p 6380`:\n127.0.0.1:6379> get a\n127.0.0.1:6381> get a')[0]).toBe(
    'n0> get a',
  );
});
