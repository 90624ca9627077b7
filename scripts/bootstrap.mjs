// Runs a script of this project in a fresh clone, with nothing but Node and npm. It installs node_modules if they are
// missing or out of date.
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { bin, installDependencies, project } from './bootstrap/dependencies.mjs';
import { reportMissing } from './bootstrap/missing.mjs';

const [script, ...args] = process.argv.slice(2);
if (!script) {
  console.error('usage: node scripts/bootstrap.mjs SCRIPT [arguments…]');
  process.exit(2);
}

// npm only warns of `engines`, and the tools would fail later, with errors that do not name the cause.
const { engines } = JSON.parse(readFileSync(join(project, 'package.json'), 'utf8'));
const required = Number(engines.node.replace('>=', ''));
if (Number.parseInt(process.versions.node, 10) < required) {
  console.error(
    `This project needs Node ${required} or later, but this is Node ${process.versions.node}. Install it from https://nodejs.org, and try again.`,
  );
  process.exit(1);
}

reportMissing(script, args);
installDependencies();
const options = script.endsWith('.mjs') ? [] : ['--import', 'tsx'];
// Set in place: on Windows, a copy of the environment would have both Path and PATH.
process.env.PATH = [bin, process.env.PATH].join(delimiter);
const child = spawn(process.execPath, [...options, script, ...args], { cwd: project, stdio: 'inherit' });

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
  console.error(`${process.execPath}: ${error.message}`);
  process.exitCode = 1;
});
child.once('exit', (code) => {
  process.exitCode = code ?? 1;
});
