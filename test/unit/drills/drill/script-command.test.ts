// @module-tag posix
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { resolveScriptCommand } from '../../../../src/drills/drill/runbook';

const folder = mkdtempSync(join(tmpdir(), 'my "scripts" $-'));
afterAll(() => rmSync(folder, { recursive: true }));

function saved(name: string, content: string | Buffer): string {
  const file = join(folder, name);
  writeFileSync(file, content, { mode: 0o644 });
  return file;
}

test.each([
  ['plain.sh', '#!/bin/sh\necho ok'],
  ['no first line.sh', '[[ 1 ]] && echo ok\n'],
  ['runbook', 'echo ok\n'],
  ['options.txt', '#! /bin/sh -u \ncase $- in *u*) echo ok; esac\n'],
  ['env.sh', '#!/usr/bin/env -S sh -u\ncase $- in *u*) echo ok; esac\n'],
  ['windows.js', '\uFEFFconsole.log("ok")\r\n'],
  ['windows', '#!/usr/bin/env node\r\nconsole.log("ok")\r\n'],
  ['chinese.sh', Buffer.from('# \xd6\xf7\necho ok\n', 'latin1')],
])('%s runs without being executable', async (name, content) => {
  const [program, ...args] = await resolveScriptCommand(saved(name, content));
  expect(execFileSync(program, args, { encoding: 'utf8' })).toBe('ok\n');
});

test('a compiled program is started itself', async () => {
  expect(await resolveScriptCommand('/bin/sh')).toEqual(['/bin/sh']);
});

test.each([
  ['crlf.sh', '#!/bin/sh\r\necho ok\r\n', 'CRLF'],
  ['bom.sh', '\uFEFF#!/bin/sh\necho ok\n', 'byte order mark'],
  ['utf-16.sh', Buffer.from('\uFEFFecho ok\n', 'utf16le'), 'UTF-16'],
  ['empty.sh', '\n', 'it is empty'],
  ['runbook.md', '# Failover\nFLUSHALL\n', 'does not say which program'],
  ['runbook.cmd', 'echo ok', 'only Windows'],
  ['fish.sh', '#!/usr/bin/env no-such-shell\n', 'needs no-such-shell'],
  ['moved.sh', '#!/no/bash\n', 'needs /no/bash'],
  ['runbook.docx', 'PK\x03\x04\0', 'neither text nor'],
])('%s is refused with the cause', async (name, content, cause) => {
  await expect(resolveScriptCommand(saved(name, content))).rejects.toThrow(cause);
});

test('a missing file and a folder are refused with the cause', async () => {
  await expect(resolveScriptCommand(join(folder, 'missing.sh'))).rejects.toThrow('no such file');
  await expect(resolveScriptCommand(folder)).rejects.toThrow('folder');
});
