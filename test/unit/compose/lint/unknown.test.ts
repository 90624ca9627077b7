// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose
import { describe, expect, test } from 'vitest';
import { parseDocument, visit } from 'yaml';
import { WORKING_PROJECTS } from '../../../engine/compose/working-projects';
import { BROKEN, Folder } from './folder';
import { compose, type Files, fixed, found, gaps, linterOf, server } from './project';

/** The file with a variable in the place of one word of a value, for each such word. */
function withEachWordUnset(content: string): string[] {
  const variants: string[] = [];
  visit(parseDocument(content), {
    Scalar(key, { range }) {
      if (key === 'key' || !range) return;
      for (const { 0: word, index } of content
        .slice(range[0], range[1])
        .matchAll(/(?<![\w./$\\{-])[\w./][\w./-]*/g)) {
        const at = range[0] + index;
        variants.push(`${content.slice(0, at)}$UNSET${content.slice(at + word.length)}`);
      }
    },
  });
  return variants;
}

const rulesIn = (files: Files): string[] => found(files).map((one) => one.split(' ', 2).join(' '));

test.each(Object.entries(WORKING_PROJECTS))(
  'an unset variable anywhere brings no problem and no fix: %s',
  (_, project) => {
    const files = Object.fromEntries(
      Object.entries(project.files).map(([name, content]) => [name, content.replaceAll('NET.', '10.215.0.')]),
    );
    const known = ['warning missing-value', ...rulesIn(files)];
    const hasFix = linterOf(files).planFix('all').fix !== undefined;
    const variants = withEachWordUnset(files['compose.yaml'] ?? '');
    expect(variants.length).toBeGreaterThan(0);
    const wrong = variants.flatMap((content) => {
      const changed = { ...files, 'compose.yaml': content };
      const added = rulesIn(changed).filter((one) => !known.includes(one));
      return added.length > 0 || (!hasFix && linterOf(changed).planFix('all').fix)
        ? `${added}: ${/.*UNSET.*/.exec(content)}`
        : [];
    });
    expect(wrong).toEqual([]);
  },
);

test('each variable is named once, with the sample that has it and the commands for a real check', async () => {
  const replica = [
    server('--replicaof $HOST 6379'),
    'ports: ["$HOST::6379"]',
    'volumes: ["${DATA}/x:/data"]',
  ];
  const folder = new Folder({
    'ha/compose.yaml': compose({ a: '', b: replica, c: replica }),
    'ha/.env.example': 'HOST=a\n',
  });
  const { code, stdout } = await folder.lint();
  expect([code, stdout.match(/HOST|DATA/g)]).toEqual([0, ['HOST', 'DATA']]);
  expect(stdout).toContain('Only .env.example has values');
  expect(stdout).toMatch(/\n {2}docker compose -f ha\/compose.yaml up -d\n {2}redis-topology-lab status\n$/);
});

test('an error beside an unknown value is found, but that text is not edited', () => {
  const content = compose({
    a: server('--requirepass $PW'),
    b: server('--replicaof localhost 6379 --masterauth $PW'),
  });
  expect(found(content)).toEqual(['warning missing-value a,b', 'error master-address b']);
  expect(fixed(content)).toEqual({ 'compose.yaml': content });
});

describe('an application never stops the check', () => {
  test.each(['env_file: .env', 'command: echo ${ no', 'extends: {file: gone.yaml, service: x}'])(
    'with %s',
    async (line) => {
      const web = `  web:\n    image: node\n    ${line}\n`;
      expect((await new Folder({ 'compose.yaml': compose({ cache: '' }) + web }).lint()).code).toBe(0);
      const folder = new Folder({ 'compose.yaml': BROKEN + web });
      expect((await folder.lint()).code).toBe(1);
      const { code, stdout } = await folder.lint('--fix');
      expect(stdout).toContain('Compose has not checked the changes');
      expect([code, folder.read('compose.yaml')]).toEqual([0, BROKEN.replace('127.0.0.1', 'master') + web]);
    },
  );

  test('nor does a template of one', async () => {
    const folder = new Folder({ 'template/compose.yaml': `{% if x %}\n${compose({ cache: '' })}` });
    expect(await folder.lint()).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^Not checked: template/),
    });
  });
});

test('a node whose env file is missing is not judged', () => {
  expect(found(compose({ a: '', b: ['env_file: b.env', server('--replicaof a 6379')] }))).toEqual([
    'warning missing-value b',
  ]);
});

test.each(
  Object.entries<Files>({
    'an image of a library': {
      'compose.yaml': compose({ b: ['image: x/test-server', 'command: --replicaof a 6379'] }),
    },
    'variables of such an image': {
      'compose.yaml': compose({ b: ['image: redislabs/libs-test', 'environment: [REDIS_CLUSTER=yes]'] }),
    },
    'a script': {
      'compose.yaml': compose({ b: ['volumes: [./n.sh:/n.sh]', 'command: sh /n.sh'] }),
      'n.sh': 'redis-server &\nwait\n',
    },
    'a file of another name': { 'ha.yaml': BROKEN },
  }),
)('“none found” is not said of %s', async (_, files) => {
  const { stdout } = await new Folder(files).lint();
  expect(stdout).toMatch(/^Not checked: /);
  expect(stdout).not.toMatch(/No replication|No Compose/);
});

describe('profiles', () => {
  test('a topology is judged and fixed with its profile', () => {
    const content = compose({
      a: 'profiles: [ha]',
      b: ['profiles: [ha]', server('--replicaof localhost 6379')],
    });
    expect(found(content)).toEqual(['error master-address b']);
    expect(fixed(content)['compose.yaml']).toBe(content.replace('localhost', 'a'));
  });

  test('alternatives may have the same port, and a master may be in another profile', () => {
    const content = compose({
      single: ['profiles: [one]', 'ports: ["6379:6379"]'],
      a: ['profiles: [two]', 'ports: ["6379:6379"]'],
      b: ['profiles: [three]', server('--replicaof a 6379')],
    });
    expect([found(content), gaps(content), linterOf(content).result.redisServiceNames]).toEqual([
      [],
      [],
      ['a', 'b'],
    ]);
  });

  test('a fix leaves alone a file that a server of another profile reads', () => {
    const node = (args = '') => ['volumes: [./r.conf:/r.conf]', server(`/r.conf ${args}`)];
    const content = compose({
      a: node(),
      b: node('--replicaof a 6379'),
      c: [...node(), 'profiles: [debug]', 'ports: ["6390:6379"]'],
    });
    const after = fixed({ 'compose.yaml': content, 'r.conf': 'bind 127.0.0.1\n' });
    expect([after['r.conf'], found(after)]).toEqual(['bind 127.0.0.1\n', []]);
  });
});
