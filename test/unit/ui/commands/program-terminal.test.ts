// @module-tag posix
// @module-tag long
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { window } from 'vscode';
import { ProgramTerminal } from '../../../../src/ui/drills/program-terminal';

/** @returns reads what the terminal has shown so far */
async function run(line: string, folder: string): Promise<() => string> {
  onTestFinished(() => void vi.unstubAllEnvs());
  Object.assign(window, { createTerminal: () => ({ show() {}, dispose() {} }) });
  const terminal = new ProgramTerminal('program');
  let shown = '';
  terminal.onDidWrite((words) => {
    shown += words;
  });
  terminal.open();
  const program = await terminal.start({ line, folder }, {});
  onTestFinished(() => program.stop());
  return () => shown;
}

test('Python’s output is readable where it would use a Chinese code page', async () => {
  vi.stubEnv('PYTHONIOENCODING', 'gbk');
  const shown = await run(`python3 -c 'print(chr(0x4e3b), chr(0x1f680))'`, tmpdir());
  await expect.poll(shown, { timeout: 10_000 }).toContain('主 🚀');
});

test('Java’s output is readable too, and Java keeps the user’s options and file encoding', async () => {
  vi.stubEnv('JAVA_TOOL_OPTIONS', '-Dfile.encoding=GBK');
  const folder = mkdtempSync(join(tmpdir(), 'java-output-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(
    join(folder, 'Say.java'),
    `class Say { public static void main(String[] args) {
      System.out.println("out " + (char) 0x4e3b + " " + System.getProperty("file.encoding"));
      System.err.println("err " + (char) 0x4ece);
    } }`,
  );
  const shown = await run('java Say.java', folder);
  await expect.poll(shown, { timeout: 40_000 }).toMatch(/out .*\nerr .*\n|err .*\nout .*\n/s);
  expect(shown()).toContain('out 主 GBK');
  expect(shown()).toContain('err 从');
});
