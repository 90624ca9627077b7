import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { BUNDLED_EXERCISES } from '../../../../src/learn/exercises/course';
import { EXERCISE_FILE_FORMAT, parseExerciseFile } from '../../../../src/learn/exercises/file/exercise-file';
import { SETUP_EXERCISE_BY_SHAPE } from '../../../../src/learn/exercises/plan-of';
import { findProblemsInJsonFile } from '../../../../src/topologies/topology-file/topology-file';
import { readText } from '../../../fixtures/offline/project-files';
import { chineseStyleProblems } from '../../../lab/chinese-style';
import { projectDir } from '../../../lab/paths';

const PATH = '/work/mine.redis-exercise.json';
const parse = (content: string) => parseExerciseFile(content, PATH);

/** Each problem after the text that is underlined for it. */
function underlined(file: object): string[] {
  const content = JSON.stringify(file);
  return findProblemsInJsonFile(content, PATH, EXERCISE_FILE_FORMAT).map(
    ({ offset, length, message: what }) => `${content.slice(offset, offset + length)} ${render(what)}`,
  );
}

const PING = { on: 'data-nodes', run: 'PING' };
const CLUSTER = { topology: { shape: 'cluster' } };

const withStep = (step: object, more: object = {}) => ({
  title: 'Mine',
  topology: { shape: 'replication', replicas: 1 },
  steps: [{ title: 'One', text: 'Do it.', actions: [PING], ...step }],
  ...more,
});
const withFields = (more: object) => withStep({}, more);
const withTopology = (fields: object) => withFields({ topology: { shape: 'replication', ...fields } });
const withAction = (action: unknown, more?: object) => withStep({ actions: [action] }, more);
const withCommand = (run: unknown, more?: object) => withAction({ ...PING, run }, more);
const withCheck = (check: object, more?: object) => withStep({ check: [check] }, more);
const withQuestion = (more: object) => withStep({ question: { text: 'Why?', choices: ['1', '0'], ...more } });

describe.each(readdirSync(join(projectDir, 'media/exercises')))('%s', (file) => {
  const content = readText(`media/exercises/${file}`);

  test('is read as exactly its JSON, and is in the course', () => {
    expect(parse(content)).toStrictEqual(JSON.parse(content));
    expect(BUNDLED_EXERCISES[file.replace('.redis-exercise.json', '')]).toEqual(JSON.parse(content));
  });

  test('has every text in Chinese, in our style', () => {
    const texts: (string | Record<string, string>)[] = [];
    JSON.parse(content, (name, value) => {
      if (/^(title|summary|text|choices|explanation|hint|missing)$/.test(name)) texts.push(...[value].flat());
      return value;
    });
    // A choice may be a number, a node or a server's reply, which are the same in both languages.
    expect(
      texts.filter((one) =>
        typeof one === 'string' ? /[a-z]{2}/.test(one.replace(/<\w+>|\(nil\)/g, '')) : !one['zh-cn'],
      ),
    ).toEqual([]);
    const chinese = texts.flatMap((one) => (typeof one === 'string' ? [] : (one['zh-cn'] ?? [])));
    expect(chinese.flatMap(chineseStyleProblems)).toEqual([]);
  });
});

test('lenient spellings, such as numbers in quotes or another case, are read in their standard form', () => {
  const content = `\uFEFF// Mine
    { "$schema": "x", "title": { "en": "Mine", "zh-CN": "我的" },\u00a0"kind": "Repair", "help": "false", "summary": null,
      "topology": { "shape": "Cluster", "replicas": "0" },
      "steps": { "title": "One", "text": "Do it.",
        "question": { "text": "How many?", "choices": [1, 2] },
        "check": { "on": "master1", "info": "connected_clients", "atLeast": "2" }, }, }`;
  expect(parse(content)).toStrictEqual({
    title: { en: 'Mine', 'zh-cn': '我的' },
    kind: 'repair',
    help: false,
    topology: { shape: 'cluster', replicasPerMaster: 0 },
    steps: [
      {
        title: 'One',
        text: 'Do it.',
        question: { text: 'How many?', choices: ['1', '2'] },
        check: [{ on: 'master1', info: 'connected_clients', atLeast: 2 }],
      },
    ],
  });
});

test.each([
  withCommand('CONFIG SET masterauth <password>', { topology: { shape: 'replication', auth: 'password' } }),
  withCommand('CLUSTER FORGET <replica3.id>', CLUSTER),
  withAction({ on: 'current-master', traffic: 20_000, valueBytes: 2000 }, CLUSTER),
  withAction({ on: 'sentinels', do: 'stop' }, { topology: { shape: 'sentinel' } }),
  withAction({ do: 'heal' }),
  withCheck({ on: 'master', reply: 'GET a', is: '' }),
  withCheck({ finding: 'any', present: false }),
  withStep({ text: 'Type SET <key> <value> on <master>.' }),
  withStep({ actions: undefined, check: { on: 'replica1', role: 'master' } }),
  withTopology({ extraConfig: ['# small', 'MaxMemory 5mb'] }),
  {
    ...SETUP_EXERCISE_BY_SHAPE.cluster,
    help: false,
    topology: { shape: 'cluster', image: 'valkey/valkey:9' },
  },
])('file %# is valid', (file) => expect(underlined(file)).toEqual([]));

const { replication: wiring } = SETUP_EXERCISE_BY_SHAPE;

test.each<[object, RegExp]>([
  [withFields({ title: undefined }), /^\{ “title” is missing/],
  [withFields({ title: undefined, titel: 'x' }), /^"titel" .*Did you mean “title”/],
  [withFields({ constructor: 1 }), /^"constructor" .*The fields are title, /],
  [withFields({ title: '' }), /^"" .*not empty/],
  [withFields({ title: { 'zh-cn': '我的' } }), /^\{ “en” is missing/],
  [withFields({ kind: 'repiar' }), /^"repiar" .*Did you mean “repair”/],
  [withFields({ steps: [] }), /^\[\] .*1 to 50 items/],
  [withFields({ prepare: Array(101).fill(PING) }), /“prepare” must be a list of 1 to 100 items/],
  [withFields({ topology: 'cluster' }), /^"cluster" “topology” must be an object/],
  // It would fit into a label, but its result would not.
  [withFields({ summary: randomBytes(170_000).toString('base64') }), /^\{ .*too large to be stored/],
  [withTopology({ replcas: 1 }), /^"replcas" .*Did you mean “replicas”/],
  [withTopology({ name: 'a' }), /^"name" /],
  [withTopology({ seed: 'a.rdb' }), /^"seed" /],
  [withTopology({ extraConfig: ['timeout 1', 'dbfilename a'] }), /^"dbfilename a" .*may not set/],
  [withAction('PING'), /^"PING" Each item of “actions” .* run, do, traffic, wait\.$/],
  [withAction({ on: 'master', trafic: 1 }), /^"trafic" .*Did you mean “traffic”/],
  [withAction({ ...PING, do: 'kill' }), /^"do" .*exactly one of/],
  [withAction({ ...PING, contain: 'x' }), /^"contain" .*Did you mean “contains”/],
  [withAction({ on: 'master', do: 'kil' }), /^"kil" .*Did you mean “kill”/],
  [withAction({ do: 'kill' }), /^\{ “on” is missing/],
  [withAction({ on: 'master', do: 'heal' }), /^"master" .*has no “on”/],
  [withAction({ on: 'master', traffic: 20_001 }), /^20001 .*from 1 to 20000/],
  [withAction({ on: 'master', traffic: 1, valueBytes: 0 }), /^0 .*from 1 to 2000/],
  [withAction({ ...PING, on: ['master', 'replica2'] }), /^"replica2" .*Did you mean “replica1”/],
  [withAction({ ...PING, on: 'sentinels' }), /^"sentinels" This topology has no node/],
  [withAction({ on: 'current-master', do: 'kill' }, CLUSTER), /^"current-master" In a cluster/],
  [withAction({ wait: { builtIn: 'write' } }), /exactly one of reply, info, role, finding\./],
  [withAction({ wait: { on: 'master', reply: 'DEL a', is: 1 } }), /^"DEL a" A check may only read/],
  [withAction({ ...PING, is: '<master.id>' }), /^"<master.id>" .*Only the nodes of a cluster/],
  [withAction({ ...PING, is: null }), /^null .*"\(nil\)"/],
  [withCommand(['PING', 'EVAL x 0']), /^"EVAL x 0" .*may not send/],
  [withCommand('SET a "1'), /quote/],
  [withCommand('PING\nPING'), /one line/],
  [withCommand('SET a <password>'), /no password unless/],
  [withCommand('SET a <master.ports>'), /Did you mean “port”/],
  [withCommand('SET a <replika1.host>'), /Did you mean “replica1”/],
  [withCommand('SET a <current-master.host>', CLUSTER), /In a cluster/],
  [withCheck({ on: 'master', info: 'role' }), /^\{ .*compares nothing/],
  [withCheck({ on: 'master', reply: 'GET a', field: 'x' }), /compares nothing/],
  [withCheck({ on: 'current-master', role: 'master' }, CLUSTER), /In a cluster/],
  [withCheck({ finding: 'open-slot', present: true }), /^"open-slot" .*Did you mean “open-slots”/],
  [withStep({ check: { on: 'mastr', role: 'master' } }), /^"mastr" .*Did you mean “master”/],
  [withStep({ hint: { en: 'x', 'zh-cn': '<master.host>' } }), /^"<master.host>" .*only in commands/],
  [withStep({ text: '<replica2>' }), /no node “replica2”/],
  [withStep({ actions: undefined }), /A step needs/],
  [withStep({ solution: [PING] }), /needs a “check”/],
  [withQuestion({ answer: 0 }), /^0 .*from 1 to 2/],
  [withQuestion({ answer: 3 }), /^3 .*from 1 to 2/],
  [withQuestion({ answer: '1' }), /^"1" .*a whole number/],
  [withQuestion({ choices: ['a'] }), /2 to 8 items/],
  [{ ...wiring, kind: 'repair' }, /^"repair" .*must be "wiring"/],
  [{ ...wiring, topology: { shape: 'replication', replicas: 1 } }, /Only “image” may be added/],
  [{ ...wiring, prepare: [PING] }, /no “prepare”/],
  [{ ...wiring, steps: wiring.steps.toReversed() }, /in this order: firstReplica, /],
  [{ ...wiring, steps: wiring.steps.slice(0, -1) }, /in this order/],
  [
    { ...wiring, steps: wiring.steps.map((one, i) => (i ? one : { ...one, actions: [PING] })) },
    /no “actions”/,
  ],
])('mistake %# is reported at its place', (file, expected) => {
  expect(underlined(file)).toEqual([expect.stringMatching(expected)]);
});

test('an error has the file, line and column of each problem', () => {
  const content = JSON.stringify(withAction({ on: 'mastr', run: 'DEBUG' }), null, 2);
  const error = (() => {
    try {
      return parse(content);
    } catch (thrown) {
      return thrown;
    }
  })();
  expect(error).toMatchObject({ message: 'mine.redis-exercise.json does not describe a valid exercise' });
  expect(JSON.stringify(error).match(/mine\.redis-exercise\.json:\d+:\d+/g)).toEqual([
    'mine.redis-exercise.json:13:17',
    'mine.redis-exercise.json:14:18',
  ]);
});

test('some other large file gets only the first few problems', () => {
  expect(underlined(Object.fromEntries(Array.from({ length: 50_000 }, (_, i) => [`k${i}`, i])))).toHaveLength(
    5,
  );
});
