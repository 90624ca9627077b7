import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import type { Uri } from 'vscode';
import { URI } from 'vscode-uri';
import type { Application } from '../../../src/app/application';
import { fileMark } from '../../../src/app/file-mark';
import { loadTopologyFile } from '../../../src/app/load-topology-file';
import { down } from '../../../src/cli/commands/lifecycle';
import { Output } from '../../../src/cli/output';
import { master, observed, topology } from '../domain/observed';

const folder = mkdtempSync(join(tmpdir(), 'down-'));
afterAll(() => rmSync(folder, { recursive: true }));

const file = join(folder, 'orders.redis-topology.json');
writeFileSync(file, JSON.stringify({ shape: 'replication', image: 'redis:8' }));

/** Tries to remove what is named, on an engine that has one topology and goes away when something is to be removed. */
async function remove(wanted: string, madeFrom: string | undefined): Promise<void> {
  const made = { ...topology('replication', [observed(0, master())]), name: 'orders', file: madeFrom };
  const monitor = {
    relist: async () => {},
    query: async () => made,
    discovery: { settle: async () => false },
  };
  const session = { monitor };
  const app: Application = {
    at: () => app,
    monitor,
    sessions: { all: [session], topologies: [{ session, topology: made }] },
    locks: { hold: () => Promise.reject(new Error('the engine went away')) },
  } as unknown as Application;
  const operation = { signal: new AbortController().signal, step() {} };
  await down(
    {
      app,
      out: new Output({ json: true, verbose: false }),
      operation,
      options: {},
      login: undefined,
      deadline: undefined,
    },
    [wanted],
    false,
  );
}

test('a file removes what was created from it, and nothing else of the same name', async () => {
  const { mark } = await loadTopologyFile(file);
  for (const other of [undefined, 'another'])
    await expect(remove(file, other)).rejects.toMatchObject({
      message: `There is no record that orders was created from ${file}`,
    });
  await expect(remove(file, mark)).rejects.toThrow('the engine went away');
  await expect(remove('orders', undefined)).rejects.toThrow('the engine went away');
});

test('a file has the same mark in the editor, whatever its path contains', async () => {
  const odd = join(folder, 'a@b+c=(d) é,[1]', 'orders.redis-topology.json');
  mkdirSync(dirname(odd));
  copyFileSync(file, odd);
  expect((await loadTopologyFile(odd)).mark).toBe(fileMark(URI.file(odd) as Uri));
  expect((await loadTopologyFile(relative(process.cwd(), odd))).mark).toBe(fileMark(URI.file(odd) as Uri));
});
