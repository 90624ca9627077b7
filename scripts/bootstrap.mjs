// Runs a script of this project in a fresh clone, with nothing but Node 20 and npm. It installs node_modules if they are
// missing or out of date, and a newer Node if the script needs one.
import { spawn } from 'node:child_process';
import { delimiter, dirname } from 'node:path';
import { bin, installDependencies, project } from './bootstrap/dependencies.mjs';
import { reportMissing } from './bootstrap/missing.mjs';
import { nodeForTools } from './bootstrap/node.mjs';

const [script, ...args] = process.argv.slice(2);
if (!script) {
  console.error('usage: node scripts/bootstrap.mjs SCRIPT [arguments…]');
  process.exit(2);
}

reportMissing(script, args);
installDependencies();
// Builds are plain JavaScript, so that installing the package from git never downloads another Node.
const [node, ...options] = script.endsWith('.mjs') ? [process.execPath] : [nodeForTools(), '--import', 'tsx'];
// Set in place: on Windows, a copy of the environment would have both Path and PATH.
process.env.PATH = [bin, ...(node === process.execPath ? [] : [dirname(node)]), process.env.PATH].join(
  delimiter,
);
const child = spawn(node, [...options, script, ...args], { cwd: project, stdio: 'inherit' });

// The child cleans up and then exits by itself; wait for that. On Windows it gets Ctrl+C from the console, and a
// forwarded signal would terminate it at once.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
  process.on(signal, () => process.platform === 'win32' || child.kill(signal));
// A signal sent to npm alone ends npm and its shell but does not reach this process. A new parent process gives it
// away.
const parent = process.ppid;
const orphaned = setInterval(() => {
  if (process.ppid === parent) return;
  clearInterval(orphaned);
  child.kill('SIGTERM');
}, 500).unref();
child.once('error', (error) => {
  console.error(`${node}: ${error.message}`);
  process.exitCode = 1;
});
child.once('exit', (code) => {
  process.exitCode = code ?? 1;
});
