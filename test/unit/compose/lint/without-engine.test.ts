import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { BROKEN, Folder } from './folder';

/** Records, and prevents, every connection and process. */
const WATCH = `
const attempts = [];
const refuse = (name) => () => { attempts.push(name); throw new Error(name); };
require('node:net').Socket.prototype.connect = refuse('connect');
const processes = require('node:child_process');
processes.ChildProcess.prototype.spawn = refuse('spawn');
for (const name of ['spawnSync', 'execSync', 'execFileSync']) processes[name] = refuse(name);
process.on('exit', () =>
  require('node:fs').writeFileSync('seen.json', JSON.stringify({ attempts, loaded: Object.keys(require.cache) })));
`;

test('the bundled lint opens no connection, starts no process, and loads no client of engines or servers', () => {
  const folder = new Folder({ 'p/compose.yaml': BROKEN, 'watch.cjs': WATCH });
  const main = resolve('dist/command-line.js');
  for (const options of [[], ['--diff']]) {
    const args = ['--require', './watch.cjs', main, 'lint', 'p', ...options];
    const env = { ...process.env, DOCKER_HOST: `unix://${folder.at('no-engine.sock')}` };
    const { status, stdout } = spawnSync(process.execPath, args, { cwd: folder.path, env, encoding: 'utf8' });
    expect(stdout).toContain('--replicaof master 6379');
    expect(status).toBe(1);
    const { attempts, loaded } = JSON.parse(folder.read('seen.json')) as Record<string, string[]>;
    expect(attempts).toEqual([]);
    expect(loaded).toContain(main);
    expect(loaded?.filter((file) => /(dockerode|ioredis|ws)\.js$/.test(file))).toEqual([]);
  }
});
