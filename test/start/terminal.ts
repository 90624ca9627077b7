import { delimiter, dirname, join } from 'node:path';
import { cachedFolder } from '../lab/cached-folder';
import { projectDir } from '../lab/paths';
import { run, tryRun } from '../lab/run';

/** Unlike npm 11, npm 12 refuses Git dependencies and install scripts by default. */
export const NPM_VERSIONS = [11, 12] as const;

/** Runs a line in a folder. @returns its standard output @throws Error with all output if it fails */
export type Terminal = (cwd: string, line: string) => Promise<string>;

/** What the test run and the npm that started it have set. Settings for reaching the registry are the user's own. */
const OF_THE_RUN = /^(npm_(?!config_(registry|cafile|\w*proxy)$)|vitest|node_env$|init_cwd$|lab_vsix$)/i;

/** A user's shell, with the newest npm of a major version, and without the tools of this checkout. */
export async function terminalWith(npm: number, variables: NodeJS.ProcessEnv = {}): Promise<Terminal> {
  const folder = await cachedFolder(`npm-${npm}`, (prefix) =>
    run('npm', ['install', '--no-audit', '--prefix', prefix, `npm@${npm}`], {
      cwd: prefix,
      timeoutMs: 180_000,
    }),
  );
  const others = (process.env.PATH ?? '').split(delimiter).filter((one) => !one.startsWith(projectDir));
  const env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !OF_THE_RUN.test(name))),
    PATH: [join(folder, 'node_modules', '.bin'), dirname(process.execPath), ...others].join(delimiter),
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
    ...variables,
  };
  const terminal: Terminal = async (cwd, line) => {
    const { code, trouble, stdout, stderr } = await tryRun('sh', ['-c', line], {
      cwd,
      env,
      timeoutMs: 600_000,
    });
    if (code !== 0) throw new Error(`${line}: ${trouble ?? `exit status ${code}`}\n${stdout}\n${stderr}`);
    return stdout;
  };
  const version = await terminal(folder, 'npm --version');
  if (Number.parseInt(version, 10) !== npm) throw new Error(`expected npm ${npm}, but got ${version}`);
  return terminal;
}
