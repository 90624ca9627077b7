// Runs a start script in a real shell, with a stand-in for the server that records how it was started.
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { programOf } from '../../../lab/engines/program';

export type ShellName = 'dash' | 'bash' | 'busybox';

export interface Started {
  readonly args: readonly string[];
  readonly file: string;
  readonly isBehindShell: boolean;
}

const TOOLS = 'cat chmod cp env grep head ln mkdir mv rm sed sleep sort tee touch tr awk'.split(' ');

const standIns = (shell: string, cat: string): Record<string, string> => ({
  'redis-server': `#!${shell}
{ printf '%s\\0' "$PPID"; if [ -f "$1" ]; then ${cat} "$1"; fi; printf '\\0%s' "$@"; printf '\\1'; } >> "$RECORD"`,
  // It answers every other time, so that each loop ends.
  'redis-cli': `#!${shell}
if [ -s "$RECORD.up" ]; then : > "$RECORD.up"; echo PONG; else echo up > "$RECORD.up"; exit 1; fi`,
  getent: `#!${shell}\necho 10.0.0.9`,
});

export class RealShells {
  private constructor(readonly root: string) {}

  /** Each shell gets a search path of its own, on which it is `sh`. BusyBox brings its own tools. */
  static async install(): Promise<RealShells> {
    const root = mkdtempSync(join(tmpdir(), 'start-scripts-'));
    const shells = {
      dash: await programOf('dash', ['dash']),
      bash: await programOf('bash', ['bash']),
      busybox: await programOf('busybox', ['busybox']),
    };
    for (const [name, shell] of Object.entries(shells)) {
      const bin = join(root, name);
      mkdirSync(bin);
      symlinkSync(shell, join(bin, 'sh'));
      symlinkSync(shells.bash, join(bin, 'bash'));
      symlinkSync(await programOf('envsubst', ['gettext-base']), join(bin, 'envsubst'));
      for (const tool of TOOLS)
        symlinkSync(
          name === 'busybox' ? shell : await programOf(tool, ['coreutils', 'mawk']),
          join(bin, tool),
        );
      for (const [program, script] of Object.entries(standIns(shells.dash, join(bin, 'cat'))))
        writeFileSync(join(bin, program), script, { mode: 0o755 });
    }
    return new RealShells(root);
  }

  /** @param isUp whether redis-cli succeeds the first time @returns each start of the server, and the shell's exit code */
  run(
    name: ShellName,
    [program = '', ...args]: readonly string[],
    environment: Readonly<Record<string, string>>,
    files: Readonly<Record<string, string>>,
    isUp: boolean,
  ): { readonly starts: readonly Started[]; readonly status: number | null } {
    const base = mkdtempSync(join(this.root, 'run-'));
    const cwd = join(base, 'work');
    const record = join(base, 'record');
    const bin = join(this.root, name);
    mkdirSync(cwd);
    writeFileSync(`${record}.up`, isUp ? 'up' : '');
    for (const [file, content] of Object.entries(files))
      writeFileSync(join(cwd, file), content.replace('#!/bin/sh', `#!${join(bin, 'sh')}`), { mode: 0o755 });
    const env = { ...environment, PATH: bin, HOME: cwd, RECORD: record };
    const { status, error } = spawnSync(join(bin, program), args, {
      cwd,
      env,
      stdio: 'ignore',
      timeout: 20_000,
    });
    if (error) throw error;
    const records = existsSync(record) ? readFileSync(record, 'utf8').split('\x01').slice(0, -1) : [];
    rmSync(base, { recursive: true });
    const starts = records.map((one): Started => {
      const [parent, file = '', ...given] = one.split('\0');
      // printf prints its format once even without arguments.
      const own = given.length === 1 && given[0] === '' ? [] : given;
      return { args: own, file, isBehindShell: Number(parent) !== process.pid };
    });
    return { starts, status };
  }

  dispose(): void {
    rmSync(this.root, { recursive: true });
  }
}
