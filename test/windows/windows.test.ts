import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { name as packageName, version } from '../../package.json';
import { resolveEngineEndpoint } from '../../src/core/docker/endpoint';
import { Fixture } from '../fixtures/fixture';
import { removeNamed } from '../lab/engines/remove-named';
import { Wire } from '../lab/engines/wire';
import { freshClone } from '../lab/fresh-clone';
import { uniqueName } from '../lab/run-record';
import { Unavailable } from '../lab/unavailable';
import { Wine, windowsPath } from '../lab/wine';

const fixture = new Fixture();
const name = uniqueName('t-wine');
let wine: Wine;
let wire: Wire;
let clone: string;
let env: NodeJS.ProcessEnv;

beforeAll(async () => {
  const { host } = await resolveEngineEndpoint({ env: process.env, home: homedir() });
  if (!host.startsWith('unix://')) throw new Unavailable('an engine on this machine');
  wine = await Wine.start();
  // Windows programs cannot connect to a Unix socket.
  wire = await Wire.to(host.slice('unix://'.length));
  env = { DOCKER_HOST: `tcp://127.0.0.1:${wire.port}`, LAB_SAMPLE: `${name}-sample` };
  clone = await freshClone(wine.folder);
});

afterAll(async () => {
  await wine.dispose();
  wire.cut();
  await wire.refuse();
  await removeNamed(await fixture.engine(), [name]);
  await fixture.dispose();
});

async function succeeds(line: string, cwd: string): Promise<string> {
  const { code, output } = await wine.run(line, cwd, env);
  expect(code, `${line}\n${output}`).toBe(0);
  return output;
}

describe('a fresh clone', () => {
  test('npm test installs the dependencies, runs tests, and lists those that Windows cannot run', async () => {
    const output = await succeeds('npm test -- unit built-in runner/lock export/start-script', clone);
    expect(output).toContain('installing the dependencies');
    expect(output).toMatch(/unit: [1-9]\d* passed, 0 failed/);
    expect(output).toContain('start-script.test.ts: needs Linux or macOS');
    expect(output).toContain('not run: built-in: needs root');
  });

  test('npm start without VS Code says how to get it', async () => {
    expect(await wine.run('npm start', clone, env)).toEqual({
      code: 1,
      output: expect.stringContaining('Install it with "Add to PATH"'),
    });
  });

  test('npm start creates the sample and opens a development window', async () => {
    // Stand-ins for two programs that we do not have for Windows. The sample is created on the real engine.
    const calls = join(wine.folder, 'code-calls');
    writeFileSync(join(wine.folder, 'code.cmd'), `@echo %* >>"${windowsPath(calls)}"\r\n`);
    writeFileSync(join(wine.folder, 'docker.cmd'), '@echo {}\r\n');
    const started = wine.spawn('npm start', clone, env);
    const isReady = expect.poll(started.output, { timeout: 300_000 }).toContain('Press Ctrl+C');
    await Promise.race([isReady, started.code]);
    expect(
      started.output().match(/ (master|replica|sentinel) +127\.0\.0\.1/g),
      started.output(),
    ).toHaveLength(6);
    expect(readFileSync(calls, 'utf8').trim()).toBe(
      `"--new-window" "--extensionDevelopmentPath=${windowsPath(clone)}" "--extensionDevelopmentPath=${windowsPath(join(clone, '.lab', 'opener'))}"`,
    );
  });
});

describe('the command line, packed and installed on Windows', () => {
  // Not npx: npm's .cmd files continue after a goto that fails, which Wine's cmd does not do.
  const LAB = `node node_modules/${packageName}/main.js`;
  const SMALL = '--image redis:7.0 --replicas 1';
  let project: string;

  beforeAll(async () => {
    project = join(wine.folder, 'my project');
    mkdirSync(project);
    writeFileSync(join(project, 'package.json'), '{ "scripts": { "test": "node exit.js" } }');
    writeFileSync(
      join(project, 'exit.js'),
      'console.log(process.platform, process.env.REDIS_TOPOLOGY); process.exitCode = 7;',
    );
    await succeeds('npm run package:npm', clone);
    await succeeds(
      `npm install --no-audit "${windowsPath(join(clone, `${packageName}-${version}.tgz`))}"`,
      project,
    );
  });

  test('creates a topology, fails over, sets variables in cmd, and removes it', async () => {
    await succeeds(`${LAB} up ${name} ${SMALL}`, project);
    expect(await succeeds(`${LAB} failover ${name}`, project)).toContain('is now master');
    writeFileSync(join(project, 'variables.cmd'), await succeeds(`${LAB} env ${name} --format cmd`, project));
    writeFileSync(
      join(project, 'use.cmd'),
      '@echo off\r\ncall variables.cmd\r\nnode -p process.env.REDIS_TOPOLOGY\r\n',
    );
    expect((await succeeds('use.cmd', project)).trim()).toBe(name);
    await succeeds(`${LAB} down ${name}`, project);
    expect(await fixture.leftovers(name)).toEqual([]);
  });

  // PowerShell drops the dashes.
  test.each(['-- npm test', 'node --no-warnings exit.js'])(
    'run %s passes on the exit code and leaves nothing',
    async (program) => {
      const { code, output } = await wine.run(`${LAB} run ${SMALL} ${program}`, project, env);
      const [, topology = ''] = /^win32 (run-\S+)/m.exec(output) ?? [];
      expect({ code, ran: topology !== '' }, output).toEqual({ code: 7, ran: true });
      expect(await fixture.leftovers(topology)).toEqual([]);
    },
  );
});
