import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findProgram } from './debian';
import { programOf } from './engines/program';
import { removeFolder } from './engines/remove-folder';
import { withLock } from './lock';
import { cacheDir } from './paths';
import { run, tryRun } from './run';
import { Unavailable } from './unavailable';

const LIMITS = { timeoutMs: 600_000 };

/** Wine 8 fails every connection on which keep-alive is configured. */
const PRELOAD = `
process.noDeprecation = true;
process.binding('tcp_wrap').TCP.prototype.setKeepAlive = () => 0;
`;

/** Wine 8 lacks the function from which Go and Rust programs, such as esbuild, get random numbers. An older one does the same. */
const RANDOM_DLL = 'LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n';

/** A path of this machine as Windows programs see it. */
export const windowsPath = (path: string): string => `Z:${path.replaceAll('/', '\\')}`;

/** The Windows builds of Node and npm, in a Wine installation of their own. */
export class Wine {
  #scripts = 0;

  private constructor(
    readonly folder: string,
    private readonly env: NodeJS.ProcessEnv,
  ) {}

  /** @throws Unavailable */
  static async start(): Promise<Wine> {
    if (process.platform !== 'linux' || process.arch !== 'x64') throw new Unavailable('Linux on x86-64');
    const node = await windowsNode();
    await programOf('wine', ['wine', 'wine64']);
    const linker = await programOf('ld', ['binutils']);
    const folder = mkdtempSync(join(tmpdir(), 'wine-'));
    const file = (name: string): string => join(folder, name);
    // Settings of the npm that runs the tests name paths and programs of Linux.
    const inherited = Object.entries(process.env).filter(
      ([name]) => !/^(npm_|node$|xdg_|docker_|vitest|lab_engine)/i.test(name),
    );
    const env = {
      ...Object.fromEntries(inherited),
      WINEPREFIX: file('prefix'),
      WINEDEBUG: '-all',
      // No dialogs that offer .NET and a browser, and no entries in the desktop's menu.
      WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe=',
      WINEPATH: [node, folder].map(windowsPath).join(';'),
      NODE_OPTIONS: `--require ${JSON.stringify(windowsPath(file('preload.cjs')))}`,
      npm_config_registry: (await run('npm', ['config', 'get', 'registry'], LIMITS)).trim(),
      npm_config_cache: windowsPath(join(cacheDir, 'windows-npm')),
      npm_config_prefer_offline: 'true',
      npm_config_update_notifier: 'false',
    };
    writeFileSync(file('preload.cjs'), PRELOAD);
    await run('wine', ['winecfg', '-v', 'win10'], { ...LIMITS, env });
    const dll = file('prefix/drive_c/windows/system32/bcryptprimitives.dll');
    writeFileSync(file('random.def'), RANDOM_DLL);
    if (!existsSync(dll))
      await run(linker, ['-m', 'i386pep', '--shared', '-e', '0', '-o', dll, file('random.def')], LIMITS);
    return new Wine(folder, env);
  }

  /** Starts a line in cmd. Its output goes through a file, because Node cannot write to a Unix pipe. */
  spawn(
    line: string,
    cwd: string,
    env: NodeJS.ProcessEnv = {},
  ): { output(): string; code: Promise<number | undefined> } {
    const script = join(this.folder, `line-${++this.#scripts}.cmd`);
    const log = `${script}.log`;
    writeFileSync(log, '');
    writeFileSync(script, `@echo off\r\n${line} <NUL >"${windowsPath(log)}" 2>&1\r\n`);
    const options = { ...LIMITS, cwd, env: { ...this.env, ...env } };
    const ended = tryRun('wine', ['cmd', '/c', windowsPath(script)], options);
    return { output: () => readFileSync(log, 'utf8'), code: ended.then(({ code }) => code) };
  }

  async run(
    line: string,
    cwd: string,
    env?: NodeJS.ProcessEnv,
  ): Promise<{ code: number | undefined; output: string }> {
    const { code, output } = this.spawn(line, cwd, env);
    return { code: await code, output: output() };
  }

  /** Ends the programs of this installation, and removes it. */
  async dispose(): Promise<void> {
    await tryRun('wineserver', ['--kill'], { ...LIMITS, env: this.env });
    await removeFolder(this.folder);
  }
}

function windowsNode(): Promise<string> {
  const prefix = join(cacheDir, 'windows-node-26');
  return withLock('windows-node', async () => {
    if (existsSync(join(prefix, 'npx.cmd'))) return prefix;
    if (!findProgram('micromamba')) throw new Unavailable('micromamba, to get Node for Windows');
    const from = ['--override-channels', '--channel', 'conda-forge', '--platform', 'win-64'];
    // A mirror may have only some versions.
    const found = await tryRun('micromamba', ['search', ...from, 'nodejs=26'], LIMITS);
    if (found.stdout.includes('No entries matching'))
      throw new Unavailable('a conda-forge that has Node 26 for Windows');
    await run(
      'micromamba',
      ['create', '--yes', '--quiet', '--no-deps', '--prefix', prefix, ...from, 'nodejs=26'],
      LIMITS,
    );
    return prefix;
  });
}
