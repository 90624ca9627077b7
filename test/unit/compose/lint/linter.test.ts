import { describe, expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { compose, fixed, found, linterOf, server } from './project';

const LOST = server('--replicaof 127.0.0.1 6379');

const TWO_FAULTS = compose({ master: server('--requirepass s3cret-word'), replica: LOST });

test('a problem has its place, a sentence and its cure', () => {
  const [problem] = linterOf(compose({ master: '', replica: LOST })).result.problems;
  expect(problem?.position).toEqual({ file: '/p/compose.yaml', line: 6, column: 29, endColumn: 53 });
  expect([problem?.message ?? [], problem?.fixInstructions ?? []].flat(2).map((one) => render(one))).toEqual([
    'replica would look for the master at 127.0.0.1:6379, which does not lead to the service master',
    'replica: in compose.yaml:6, change “--replicaof 127.0.0.1 6379” to “--replicaof master 6379”',
    expect.stringContaining('loses the keys that only it has'),
  ]);
});

test.each(['\r\n', '\r'])('lines that end in %j are counted', (end) => {
  const [problem] = linterOf(compose({ master: '', replica: LOST }).replaceAll('\n', end)).result.problems;
  expect(problem?.position).toMatchObject({ line: 6, column: 29 });
});

test('each problem has a fix of its own, which names the change', () => {
  const linter = linterOf(TWO_FAULTS);
  const fixes = linter.result.problems.map((one) => linter.planFix(one).fix);
  expect(
    fixes.map(
      (fix) =>
        fix && [
          render(fix.title),
          fix.fixedProblems.length,
          fix.resultAfterFix.problems.map(({ rule }) => rule),
        ],
    ),
  ).toEqual([
    ['Set “replicaof master 6379”', 1, ['masterauth']],
    ['Set “masterauth <password>”', 1, ['master-address']],
  ]);
});

test('no result and no diff shows a password, also where it stands for a host', () => {
  const linter = linterOf(TWO_FAULTS.replace('127.0.0.1', 's3cret-word'));
  const { patchedFiles: files, ...fix } = linter.planFix('all').fix ?? {};
  expect(files?.[0]?.after).toContain('--masterauth s3cret-word');
  expect(JSON.stringify([linter.result, fix])).not.toContain('s3cret-word');
});

test('a fix gives its reason also for an edit that only another one has shown to be needed', () => {
  const files = {
    'compose.yaml': compose({ master: '', replica: ['volumes: [./old/r.conf:/r.conf]', server('/r.conf')] }),
    'new/r.conf': 'replicaof 127.0.0.1 6379\n',
  };
  expect(
    linterOf(files)
      .planFix('all')
      .fix?.fixedProblems.map(({ rule }) => rule),
  ).toEqual(['missing-file', 'master-address']);
});

test('a fix that connects a replica with a volume warns of its keys', () => {
  const files = compose({ master: 'volumes: [./m:/data]', replica: [LOST, 'volumes: [./r:/data]'] });
  expect(
    linterOf(files)
      .planFix('all')
      .fix?.cautions.map((one) => render(one)),
  ).toEqual([expect.stringMatching(/^If replica has saved keys of its own, it loses them/)]);
});

test('a fix that replaces the address which sentinels give to clients says so', () => {
  const monitor =
    'command: sh -c "echo sentinel monitor main 192.168.1.20 6379 1 >/tmp/s.conf; redis-sentinel /tmp/s.conf"';
  const files = compose({ master: 'network_mode: host', watch: ['network_mode: host', monitor] });
  const cautions = linterOf(files).planFix('all').fix?.cautions ?? [];
  expect(cautions.map((one) => render(one))).toContainEqual(
    expect.stringMatching(/^This replaces 192.168.1.20. If clients/),
  );
});

describe('a problem is accepted', () => {
  const files = compose({ master: '', a: LOST, b: LOST });
  const comment = '# topology-lab-ignore bind, master-address';

  test.each([
    ['at the end of its line', files.replace(LOST, `${LOST} ${comment}`), ['b']],
    ['on the line above', files.replace(LOST, `${comment}\n    ${LOST}`), ['b']],
    ['above its service', files.replace('  b:', `  ${comment}\n  # why\n  b:`), ['a']],
    ['at the top of the file, for all services', `${comment}\n${files}`, []],
    ['but not by the name of another rule', `# topology-lab-ignore bind\n${files}`, ['a', 'b']],
  ])('by a comment %s', (_, commented, left) => {
    expect(found(commented)).toEqual(left.map((name) => `error master-address ${name}`));
    expect(linterOf(commented).result.ignoredCount).toBe(2 - left.length);
    expect(fixed(commented)['compose.yaml']?.split('--replicaof master')).toHaveLength(left.length + 1);
  });

  test('by a comment in its configuration file', () => {
    const project = compose({ master: '', a: ['volumes: [./r.conf:/r.conf]', server('/r.conf')], b: LOST });
    const conf = `${comment}\nreplicaof 127.0.0.1 6379\n`;
    expect(found({ 'compose.yaml': project, 'r.conf': conf })).toEqual(['error master-address b']);
  });

  test('by an option', () => {
    expect(found(TWO_FAULTS, { ignore: ['masterauth'] })).toEqual(['error master-address replica']);
    expect(fixed(TWO_FAULTS, { ignore: ['masterauth'] })['compose.yaml']).not.toContain('masterauth');
  });
});

test('a problem keeps its id when its sentence changes', () => {
  const [first, second] = ['localhost', '127.0.0.1'].map(
    (host) => linterOf(compose({ a: '', b: server(`--replicaof ${host} 6379`) })).result.problems[0],
  );
  expect(first?.message).not.toEqual(second?.message);
  expect([first?.id, second?.id]).toEqual(Array(2).fill('master-address p b replicaof'));
});
