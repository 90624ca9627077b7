import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  addModulesScript,
  bundledModuleLines,
  handlesDuplicateModules,
  loadModuleLinesOf,
  moduleCleanupEntryPoint,
  modulePathsIn,
  parseScriptedServerCommand,
  withoutBundledModules,
} from '../../../../src/core/model/config/bundled-modules';

const FROM = ['/usr/local/lib/redis/modules'];

test.each<[string, string[], string | undefined]>([
  ['the official image', ['docker-entrypoint.sh', 'redis-server', '/data/redis.conf'], '/data/redis.conf'],
  ['a file alone', ['docker-entrypoint.sh', 'my.conf', '--port', '7000'], 'my.conf'],
  ['a script of its own', ['sh', '/start.sh', '/usr/bin/valkey-server', 'a.conf'], 'a.conf'],
  ['options alone', ['docker-entrypoint.sh', 'redis-server', '--port', '7000'], undefined],
  ['nothing but the server', ['docker-entrypoint.sh', 'redis-server'], undefined],
  ['a sentinel', ['docker-entrypoint.sh', 'redis-sentinel', '/data/sentinel.conf'], undefined],
  ['a sentinel by option', ['docker-entrypoint.sh', 'redis-server', 's.conf', '--sentinel'], undefined],
  [
    'a shell, which entry points leave alone',
    ['docker-entrypoint.sh', 'sh', '-c', 'redis-server x'],
    undefined,
  ],
  ['no script', ['redis-server', '/data/redis.conf'], undefined],
])('the configuration file is found only in a start through a script: %s', (_, command, file) => {
  expect(parseScriptedServerCommand(command)?.configFile).toBe(file);
});

test.each<[string, string, string[]]>([
  [
    'from a folder',
    'modules_dir="/usr/local/lib/redis/modules/"\nfor m in "$modules_dir"/*.so; do set -- "$@" --loadmodule "$m"; done',
    FROM,
  ],
  ['one by one', 'exec "$@" --loadmodule /opt/a.so --loadmodule "/opt/b.so"', ['/opt/a.so', '/opt/b.so']],
  ['none', 'exec "$@"', []],
])('a script loads modules %s', (_, script, from) => {
  expect(modulePathsIn(script)).toEqual(from);
});

test('the modules that a command loads are turned into loadmodule lines of a configuration file', () => {
  const script = `server \\
--loadmodule /opt/lib/search.so MAXSEARCHRESULTS 10000 \${SEARCH_ARGS} \\
--loadmodule /opt/lib/json.so --loadmodule /opt/lib/gears.so v8-plugin-path /opt/lib/v8.so  \${GEARS_ARGS} \\
--port 1`;
  expect(loadModuleLinesOf(script)).toBe(`loadmodule /opt/lib/search.so MAXSEARCHRESULTS 10000
loadmodule /opt/lib/json.so
loadmodule /opt/lib/gears.so v8-plugin-path /opt/lib/v8.so
`);
  expect(loadModuleLinesOf('redis-server')).toBe('');
});

test('some entry points avoid duplicates by themselves: ours, and that of newer Valkey images', () => {
  const ours = moduleCleanupEntryPoint(['docker-entrypoint.sh'], {
    modulePaths: FROM,
    configFile: '/data/redis.conf',
  });
  expect(
    parseScriptedServerCommand([...ours, 'redis-server', '/data/redis.conf'])?.scripts.some(
      handlesDuplicateModules,
    ),
  ).toBe(true);
  expect(handlesDuplicateModules('grep "loadmodule $m" "$CONFIG" || ARGS="$ARGS --loadmodule $m"')).toBe(
    true,
  );
  expect(handlesDuplicateModules('grep x "$1"\nexec "$@" --loadmodule /a.so')).toBe(false);
});

test('only the lines of bundled modules are removed from a configuration file, by our code and by the shell', {
  tags: ['linux'],
}, () => {
  const own = 'port 1\nloadmodule /usr/local/lib/redis/modules-mine/a.so x\nuser a on >loadmodule\n';
  const bundled = ['loadmodule /usr/local/lib/redis/modules//search.so', 'loadmodule /opt/a.so 1 2'];
  const conf = `${own}${bundled.join('\n')}\nmaxmemory 5\n`;
  const from = [...FROM, '/opt/a.so'];
  expect(bundledModuleLines(conf, from)).toEqual(bundled);
  expect(withoutBundledModules(conf, from)).toBe(`${own}maxmemory 5\n`);

  const folder = mkdtempSync(join(tmpdir(), 'bundled modules '));
  try {
    const configFile = join(folder, 'redis.conf');
    writeFileSync(configFile, conf, { mode: 0o600 });
    const [program = '', ...args] = moduleCleanupEntryPoint(['printf', '%s|'], {
      modulePaths: from,
      configFile,
    });
    expect(execFileSync(program, [...args, 'the server', '"$1"'], { encoding: 'utf8' })).toBe(
      'the server|"$1"|',
    );
    expect(readFileSync(configFile, 'utf8')).toBe(`${own}maxmemory 5\n`);
    expect(statSync(configFile).mode & 0o777).toBe(0o600);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('a file gets each module of a script once, with its arguments, unless it cannot be loaded', {
  tags: ['linux'],
}, () => {
  const folder = mkdtempSync(join(tmpdir(), 'modules-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'all'));
  for (const name of ['gears', 'json', 'plugin', 'all/bloom', 'all/search'])
    writeFileSync(join(folder, `${name}.so`), '', { mode: 0o755 });
  writeFileSync(join(folder, 'all/off.so'), '', { mode: 0o644 });
  const own = `loadmodule ${folder}/json.so 1\nloadmodule ${folder}/all//search.so\n`;
  writeFileSync(join(folder, 'a.conf'), own);
  const script = `MODULE_DIR="${folder}/all"
server --loadmodule ${folder}/gears.so plugin ${folder}/plugin.so $ARGS --loadmodule ${folder}/json.so \\
  --loadmodule ${folder}/mounted.so`;
  execFileSync('sh', ['-c', addModulesScript(script, 'a.conf')], { cwd: folder });
  expect(readFileSync(join(folder, 'a.conf'), 'utf8')).toBe(
    `${own}loadmodule ${folder}/gears.so plugin ${folder}/plugin.so\nloadmodule ${folder}/all/bloom.so\n`,
  );
});
