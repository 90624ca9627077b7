#!/usr/bin/env node
// Stands in for kubectl with the context `lab` and the namespace `shop`, which `shop.json` beside it describes.
const { readFileSync } = require('node:fs');
const { join } = require('node:path');

const { replies, ports } = JSON.parse(readFileSync(join(__dirname, 'shop.json'), 'utf8'));
const line = process.argv.slice(2).join(' ');
const [, namespace, path] = /get --raw \/api\/v1\/namespaces\/([^/]+)\/(\S+)/.exec(line) ?? [];
const [, pod] = /port-forward pod\/(\S+)/.exec(line) ?? [];
const keepRunning = () => setInterval(() => {}, 60_000);

function fail(message) {
  process.stderr.write(`${message}\n`);
  process.exitCode = 1;
}

if (line.startsWith('config view')) process.stdout.write('lab\nshop');
// Without a proxy, each request is a command of its own, as on Windows.
else if (line.includes(' proxy ')) fail('error: listen unix: operation not supported');
else if (pod) {
  process.stdout.write(`Forwarding from 127.0.0.1:${ports[pod]} -> 6379\n`);
  keepRunning();
} else if (!path) fail(`the stand-in does not know: kubectl ${line}`);
else if (namespace !== 'shop') fail(`Error from server (Forbidden): ${path} is forbidden`);
else if (path.includes('watch=')) keepRunning();
else {
  const reply = replies[path.replace(/\?.*/, '')];
  if (reply === undefined) fail(`Error from server (NotFound): ${path} not found`);
  else process.stdout.write(typeof reply === 'string' ? reply : JSON.stringify(reply));
}
