// @module-tag posix
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { parse as parseYaml } from 'yaml';
import { splitConfigLine } from '../../../../../src/core/model/quoting';
import { defaultSpec } from '../../../../../src/core/model/spec';
import { render } from '../../../../../src/core/model/text';
import { buildExportBlueprint } from '../../../../../src/topologies/export/blueprint';
import { composeExportFiles } from '../../../../../src/topologies/export/compose';
import { generateShellScript } from '../../../../../src/topologies/export/shell-script';
import { master, observed, replica, sentinel, topology } from '../../../../fixtures/offline/observed';
import { HOSTILE } from './hostile-values';

const server = { product: 'redis', major: 8, minor: 0, full: '8.0.2' } as const;

/** A line that a user may add to the configuration, and that a shell must not read. */
const EXTRA = 'proc-title-template $(touch pwned)`touch pwned`\\';

/** Whatever has a name has this one. */
function blueprint(name: string) {
  const container = { name, image: name };
  const nodes = [
    observed(0, master(), { container }),
    observed(1, replica(0), { container: { ...container, name: `${name}2` } }),
    observed(2, sentinel({ masterName: name }), {
      intendedRole: 'sentinel',
      container: { name: `${name}3` },
    }),
  ];
  const spec = { ...defaultSpec('sentinel', 't', 'redis:8'), extraConfig: [EXTRA] };
  const snapshot = { ...topology('sentinel', nodes), name, spec };
  return buildExportBlueprint(snapshot, {
    serverVersion: server,
    requiresPassword: true,
    entryPoint: ['sh', '-c', name],
  });
}

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hostile-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Stands for `docker` and `redis-cli`: writes down its words, runs what it is to run by a shell, and is content. */
const STAND_IN = `#!/bin/sh
for word; do printf '%s\\0' "$word"; done >>"$WORDS"
[ "$1" != run ] || cat >>"$CONFIGURATION"
case "$1 $*" in exec*" sh -c "*) shift $(($# - 1)); sh -c "$1" ;; esac
printf 'PONG\\nmaster_link_status:up\\nOK 1 usable\\n'
`;

test.each(HOSTILE)('the exported script passes the name %j on unchanged', (name) => {
  const programs = join(folder, 'programs');
  const work = join(folder, 'work');
  for (const path of [programs, work]) mkdirSync(path);
  for (const program of ['docker', 'redis-cli']) {
    writeFileSync(join(programs, program), STAND_IN);
    chmodSync(join(programs, program), 0o755);
  }
  const [words, configuration] = [join(folder, 'words'), join(folder, 'configuration')];
  execFileSync('sh', ['-c', generateShellScript(blueprint(name), render)], {
    cwd: work,
    env: {
      PATH: `${programs}:${process.env.PATH}`,
      WORDS: words,
      CONFIGURATION: configuration,
      REDIS_PASSWORD: 'x',
    },
    stdio: 'pipe',
    timeout: 20_000,
  });
  expect(readdirSync(work)).toEqual([]);
  const said = readFileSync(words, 'utf8').split('\0');
  const after = (...before: string[]) =>
    said.filter((_, i) => before.every((word, j) => said[i - before.length + j] === word));
  expect(after('SENTINEL', 'CKQUORUM')).toEqual([name]);
  const lines = readFileSync(configuration, 'utf8').split('\n').map(splitConfigLine);
  const aboutMaster = lines.filter(
    ([first, setting]) => first === 'sentinel' && !setting?.startsWith('sentinel-'),
  );
  expect(aboutMaster.map((line) => line.slice(1, 3))).toEqual(
    ['monitor', 'down-after-milliseconds', 'failover-timeout', 'parallel-syncs', 'auth-pass'].map(
      (setting) => [setting, name],
    ),
  );
  expect(after('--entrypoint', 'sh')).toContain(name);
  expect(readFileSync(configuration, 'utf8').split('\n')).toContain(EXTRA);
});

test.each(HOSTILE)('exported Compose and configuration files keep the name %j unchanged', (name) => {
  const files = composeExportFiles(blueprint(name), undefined, () => 'f'.repeat(40), undefined);
  for (const { path } of files) expect(path).toMatch(/^(?!.*\.\.)[\w-][\w./-]*$/);
  const content = (end: string) => files.find(({ path }) => path.endsWith(end))?.content ?? '';
  const compose = parseYaml(content('compose.yaml')) as Record<string, Record<string, { image: string }>>;
  expect(Object.keys(compose)).toEqual(['services', 'networks', 'volumes', 'secrets']);
  const services = Object.entries(compose.services ?? {});
  expect(services).toHaveLength(3);
  for (const [service] of services) expect(service).toMatch(/^[a-z0-9][\w.-]*$/i);
  expect(services[0]?.[1].image.replaceAll('$$', '$')).toBe(name);
  const lines = content('/sentinel.conf').trim().split('\n').map(splitConfigLine);
  const named = lines.filter(([directive]) => directive === 'sentinel');
  expect(named.map(([, what, whose]) => [what, whose])).toEqual(
    ['monitor', 'down-after-milliseconds', 'failover-timeout', 'parallel-syncs'].map((what) => [what, name]),
  );
  const secret = content('secrets/sentinel.conf').trim().split('\n').map(splitConfigLine);
  expect(secret.at(-1)).toEqual(['sentinel', 'auth-pass', name, '@PASSWORD@']);
});

test('a container name that looks like a number stays a string in the YAML', () => {
  const nodes = [observed(0, master(), { container: { name: '0x10' } })];
  const made = buildExportBlueprint(topology('replication', nodes), {
    serverVersion: server,
    requiresPassword: false,
  });
  const [compose] = composeExportFiles(made, undefined, () => '', undefined);
  expect(parseYaml(compose?.content ?? '')).toMatchObject({
    services: { '0x10': {} },
    volumes: { '0x10': {} },
  });
});
