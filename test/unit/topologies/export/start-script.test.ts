// @module-tag posix
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { buildExportBlueprint } from '../../../../src/topologies/export/blueprint';
import { composeExportFiles } from '../../../../src/topologies/export/compose';
import { master, observed, topology } from '../../../fixtures/offline/observed';

const server = { product: 'redis', major: 8, minor: 0, full: '8.0.2' } as const;

test('an exported node starts with its configuration, also if its image has no entry point', () => {
  const made = buildExportBlueprint(topology('replication', [observed(0, master())]), {
    serverVersion: server,
    requiresPassword: false,
  });
  const files = composeExportFiles(made, undefined, () => '', undefined);
  const script = files.find(({ path }) => path === 'start.sh')?.content ?? '';
  const folder = mkdtempSync(join(tmpdir(), 'start-'));
  const [data, seed, programs] = ['data', 'seed', 'programs'].map((name) => join(folder, name));
  if (!data || !seed || !programs) throw new Error('no folders');
  try {
    for (const path of [data, seed, programs]) mkdirSync(path);
    writeFileSync(join(seed, 'redis.conf'), 'port 1\n');
    const here = script.replaceAll('/data', data).replaceAll('/seed', seed);
    const start = () =>
      execFileSync('sh', ['-c', here, 'start.sh', 'printf', '%s', 'the server'], {
        encoding: 'utf8',
        env: { PATH: `${programs}:${process.env.PATH}` },
      });
    expect(start()).toBe('the server');
    expect(readFileSync(join(data, 'redis.conf'), 'utf8')).toBe('port 1\n');
    const entryPoint = '#!/bin/sh\nprintf "entry point, "\nexec "$@"\n';
    writeFileSync(join(programs, 'docker-entrypoint.sh'), entryPoint, { mode: 0o755 });
    expect(start()).toBe('entry point, the server');
  } finally {
    rmSync(folder, { recursive: true });
  }
});
