import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { failureMessageForApiCallers } from '../../../../src/cli/core/advice';
import { parseAcceptedFindings } from '../../../../src/cli/diagnosis/accepted-findings';
import { renderMarkdown } from '../../../../src/core/document';
import type { Failure } from '../../../../src/core/model/failure';
import { printableKey } from '../../../../src/core/model/slots/key-names';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import { render } from '../../../../src/core/model/text';
import { describeClusterFixes, exampleKeysWithHashTag } from '../../../../src/drills/cluster-check/advice';
import { clusterCheckReport } from '../../../../src/drills/cluster-check/cluster-check-report';
import { clusterFindingId } from '../../../../src/drills/cluster-check/finding';
import { ClusterFindingTally } from '../../../../src/drills/cluster-check/finding-tally';

function findingsOf(uses: readonly (readonly string[])[], accepted: readonly string[] = []) {
  const tally = new ClusterFindingTally(accepted);
  for (const keys of uses)
    tally.add({ rule: 'cross-slot', command: 'SINTER', keys, sender: { name: '', library: '' } });
  return tally.findings;
}

const anyKey = fc
  .tuple(
    fc.string({ unit: fc.constantFrom(...'ab1:{}_* \\\n\xff\xc3\xa9'), maxLength: 12 }),
    fc.constantFrom(1, 1, 1, 1, 20),
  )
  .map(([part, times]) => part.repeat(times));
const anyUses = fc.array(fc.array(anyKey, { minLength: 2, maxLength: 6 }), { maxLength: 30, size: 'max' });

test.for([
  ['user:42:name user:42:cart', 'user:{42}:name, user:{42}:cart', false],
  ['{cart}:7 {order}:7', 'cart:{7}, order:{7}', false],
  ['v1:user:1:name v1:user:2:name', 'v1:{user}:1:name, v1:{user}:2:name', true],
  ['s3:user:1 s3:user:2', 's3:{user}:1, s3:{user}:2', true],
  ['draft published', '{app}:draft, {app}:published', true],
] as const)('%s become %s; warns of one slot: %s', ([keys, tagged, warns]) => {
  const fix = findingsOf([keys.split(' ')])
    .flatMap(describeClusterFixes)
    .map((one) => render(one))
    .join();
  expect(fix).toContain(tagged);
  expect(fix.includes('in one slot')).toBe(warns);
});

test('an id is not suggested if keys of different ids are used together too', () => {
  expect(
    findingsOf([
      ['u:1:a', 'u:1:b'],
      ['u:1:a', 'u:2:b'],
    ]),
  ).toMatchObject([{ count: 2, hashTag: { tag: 'u', spreads: false } }]);
});

test('an id that never changes, such as that of a test run, gets the warning', () => {
  const uses = [1, 3].map((n) => [`test:77:user:${n}`, `test:77:user:${n + 1}`]);
  expect(findingsOf(uses)[0]?.hashTag?.spreads).toBe(false);
});

test('the suggested keys always share a slot', async () => {
  await fc.assert(
    fc.property(anyUses, (uses) =>
      findingsOf(uses).every((one) => new Set(exampleKeysWithHashTag(one).map(keySlot)).size <= 1),
    ),
  );
});

test('accepting the ids of a report accepts all of its findings', async () => {
  await fc.assert(
    fc.property(anyUses, (uses) =>
      findingsOf(uses, findingsOf(uses).map(clusterFindingId)).every(({ isAccepted: accepted }) => accepted),
    ),
  );
});

test('an entry does not accept a command that also has other keys', () => {
  expect(findingsOf([['user:1', 'order:1']], ['SINTER user:*', 'MGET'])).toMatchObject([
    { isAccepted: false },
  ]);
});

test('keys without a pattern give few findings, and all are counted', () => {
  const words = Array.from({ length: 2000 }, (_, i) =>
    `${i}`.replace(/\d/g, (digit) => 'abcdefghij'.charAt(Number(digit))),
  );
  expect(findingsOf(words.map((word) => [`user:${word}`, `cart:${word}`]))).toMatchObject([
    { keyPatterns: ['cart:*', 'user:*'], count: 2000 },
  ]);
  const findings = findingsOf(words.map((word) => [word, 'x']));
  expect([findings.length, findings[0]?.count]).toEqual([21, 1980]);
});

test('key names stay text, also in Markdown, and hide nothing that follows them', () => {
  expect(printableKey(`${Buffer.from('用户\u202e').toString('latin1')} \x1b\xff`)).toBe(
    '用户\\xe2\\x80\\xae\\x20\\x1b\\xff',
  );
  const findings = findingsOf([['csrf_token', '<b>[x](y)']]);
  const report = renderMarkdown(
    clusterCheckReport(
      '',
      {
        commandCount: 1,
        findings,
        unusedAcceptedEntries: [],
        unrecordedNodes: [],
        nodesRunUnrecorded: [],
        forwardedShare: 'all',
        refusedCommands: [],
      },
      '',
    ),
    render,
  );
  expect(report).toContain('“\\<b>\\[x](y)”');
  expect(report).not.toContain('•••');
});

test.for([
  ['["KEYS"\n "SCAN"]', 'a.json:2:2'],
  ['["KEYS",\n "user:*"]', 'a.json:2:2'],
  ['{ "accept": [] }', 'a.json:1:1'],
] as const)('a wrong list of accepted findings is refused with its place: %j', ([content, place]) => {
  expect.assertions(1);
  try {
    parseAcceptedFindings(content, 'a.json');
  } catch (error) {
    expect(failureMessageForApiCallers(error as Failure)).toContain(place);
  }
});

test('findings that share a key agree on its new name, and name all their keys', () => {
  expect(
    findingsOf([
      ['jobs:high', 'jobs:low'],
      ['jobs:high', 'working', 'done'],
    ]).map(exampleKeysWithHashTag),
  ).toEqual([
    ['{app}:jobs:high', '{app}:working', '{app}:done'],
    ['{app}:jobs:high', '{app}:jobs:low'],
  ]);
});

test('accepted findings agree on a new name too, but do not change that of the others', () => {
  const uses = [
    ['cart:7', 'order:7'],
    ['cart:7', 'stock'],
  ];
  const tagsWith = (entry: string) => findingsOf(uses, [entry]).map(({ hashTag }) => hashTag?.tag);
  expect([tagsWith('SINTER'), tagsWith('SINTER cart:* stock')]).toEqual([
    ['app', 'app'],
    ['7', 'app'],
  ]);
});

test('a command that can be split leaves the tag of a transaction alone', () => {
  const [tally, sender] = [new ClusterFindingTally([]), { name: '', library: 'ioredis' }];
  tally.add({ rule: 'cross-slot', command: 'MGET', keys: ['cart:1', 'cart:2'], sender });
  tally.add({ rule: 'transaction', command: 'MULTI', keys: ['cart:7', 'order:7'], sender });
  expect(tally.findings.map(exampleKeysWithHashTag)).toEqual([[], ['cart:{7}', 'order:{7}']]);
});
