import { describe, expect, test } from 'vitest';
import { ProjectLint } from '../../../../src/compose/lint/lint-project';
import { silentLog } from '../../../../src/core/model/log';
import { render, text } from '../../../../src/core/model/text';
import { RunningComposeProject } from '../../../../src/ui/compose/running-project';
import {
  changedLineNear,
  computeTextChanges,
  type TextPosition,
} from '../../../../src/ui/compose/text-changes';
import { nextStart } from '../project';
import { Folder } from './folder';
import { compose, linterOf, SENTINEL, server } from './project';

describe('the edits of a fix', () => {
  test('replace only the words that differ, counted without a byte order mark', () => {
    const [before, after] = ['\uFEFFa 127.0.0.1 b\r\nc\r\n', '\uFEFFa master b\r\nc\r\nd\r\n'];
    expect(computeTextChanges({ before, after })).toEqual([
      { start: { line: 0, character: 2 }, end: { line: 0, character: 11 }, text: 'master' },
      { start: { line: 2, character: 0 }, end: { line: 2, character: 0 }, text: 'd\n' },
    ]);
  });

  const TEXTS = ['', 'a', 'a\n', 'a b\nc 😀 d\n', 'a x b\nc 😁\ne', '\n\nc\na b\n', "a 'b'\n  c: [d]\n"];
  test('turn any text into any other', () => {
    for (const before of TEXTS)
      for (const after of TEXTS) {
        const offset = ({ line, character }: TextPosition): number =>
          before.split('\n', line).reduce((sum, { length }) => sum + length + 1, character);
        const edited = computeTextChanges({ before, after }).reduceRight(
          (content, { start, end, text }) =>
            content.slice(0, offset(start)) + text + content.slice(offset(end)),
          before,
        );
        expect(edited, JSON.stringify(before)).toBe(after);
      }
  });

  test('get their reasons on the lines that they have afterwards', () => {
    const file = { before: 'a\nb\nc\nd\n', after: 'a\nx\ny\nb\nc\nd e\n' };
    expect([0, 3].map((line) => changedLineNear(file, line))).toEqual([2, 5]);
  });
});

describe('a fix from the files, for a project that runs', () => {
  const saving = (name: string, args: string) => [`volumes: [./${name}:/data]`, server(args)];
  const LOST = compose({ master: saving('master', ''), r1: saving('r1', '--replicaof localhost 6379') });
  const isAllowed = (saved: string, nodes: Parameters<typeof nextStart>[1], typed = saved): boolean => {
    const next = nextStart({ 'compose.yaml': saved }, nodes);
    const fix = linterOf(typed).planFix('all').fix;
    if (!fix) throw new Error('there is no fix');
    return new RunningComposeProject('t', { prediction: next, findings: [] }).allowsFix(fix);
  };

  test('is offered if the patch has it too, also on unsaved text', () => {
    const nodes = { master: 'master', r1: { role: 'unlinked', keys: 0 } } as const;
    expect(isAllowed(LOST, nodes)).toBe(true);
    expect(isAllowed(LOST, nodes, `# unsaved\n${LOST}`)).toBe(true);
  });

  test('is withheld from a replica with keys of its own', () => {
    expect(isAllowed(LOST, { master: 'master', r1: 'unlinked' })).toBe(false);
  });

  test('is withheld from such a replica also if the files have changed since the start', () => {
    const next = nextStart({ 'compose.yaml': LOST }, { master: 'master', r1: 'unlinked' });
    const changed = { ...next, obstacle: text('changed') };
    const fix = linterOf(LOST).planFix('all').fix;
    expect(fix && new RunningComposeProject('t', { prediction: changed, findings: [] }).allowsFix(fix)).toBe(
      false,
    );
  });

  test('is withheld if the servers have another master than the files', () => {
    const three = compose({
      master: saving('master', ''),
      r1: saving('r1', '--replicaof master 6379'),
      r2: saving('r2', '--replicaof localhost 6379'),
    });
    expect(isAllowed(three, { master: 'stopped', r1: 'master', r2: 'replica' })).toBe(false);
  });

  test('says why it is withheld', () => {
    const next = nextStart({ 'compose.yaml': LOST }, { master: 'master', r1: 'unlinked' });
    const fix = linterOf(LOST).planFix('all').fix;
    const why =
      fix && new RunningComposeProject('t', { prediction: next, findings: [] }).whyFixIsRefused(fix);
    expect(why && render(why)).toMatch(/not fixed.*containers.*data of its own/);
  });

  test('may name the present master, to which the patch gives a fixed address', () => {
    const files = {
      'compose.yaml': compose({
        master: server(''),
        r1: server('--replicaof localhost 6379'),
        s1: SENTINEL,
        s2: SENTINEL,
        s3: SENTINEL,
      }),
      's.conf': 'sentinel monitor main 127.0.0.1 6379 2\n',
    };
    const next = nextStart(
      files,
      {
        master: 'master',
        r1: { role: 'unlinked', keys: 0 },
        s1: 'sentinel',
        s2: 'sentinel',
        s3: 'sentinel',
      },
      { doLookupsBlock: 'unknown' },
    );
    const fix = linterOf(files, { ignore: ['hostname-lookup'] }).planFix('all').fix;
    expect(next.patch?.diff).toMatch(/^\+.*replicaof \d/m);
    expect(fix?.diff).toContain('replicaof master');
    expect(fix && new RunningComposeProject('t', { prediction: next, findings: [] }).allowsFix(fix)).toBe(
      true,
    );
  });

  test('is explained by the patch’s edits', () => {
    const { problems } = nextStart(
      { 'compose.yaml': LOST },
      { master: 'master', r1: { role: 'unlinked', keys: 0 } },
    );
    expect(problems.flatMap(({ edits = [] }) => edits.map((one) => render(one))).join()).toContain(
      'replicaof master 6379',
    );
  });
});

describe('the comment that accepts a problem', () => {
  const accepted = (content: string): string | undefined => {
    const folder = new Folder({ 'compose.yaml': content });
    const choice = { folder: folder.path, files: [folder.at('compose.yaml')], envFiles: [] };
    const lint = new ProjectLint(choice, { log: silentLog });
    const [problem] = lint.result.problems;
    if (!problem) throw new Error('there is no problem');
    return lint.filesWithProblemIgnored(problem)?.[0]?.after;
  };

  test('stands above each service that has it, and not in the command that they share', () => {
    const shared =
      'x-r: &r\n  image: redis:8.0\n  command: >\n    redis-server\n    --replicaof localhost 6379\n';
    const content = `${shared}services:\n  master:\n    image: redis:8.0\n  r1: *r\n  r2: *r\n`.replaceAll(
      '\n',
      '\r\n',
    );
    expect(accepted(content)).toBe(
      content.replace(/ {2}r\d:/g, '  # topology-lab-ignore master-address\r\n$&'),
    );
  });
});
