// @module-tag linux
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  builtInEngineSocket,
  startBuiltInEngine,
  stopBuiltInEngine,
} from '../../../../src/core/docker/built-in-engine';

test('an engine that cannot be started says why in its own words', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'engine-'));
  const command = ['sh', '-c', 'echo \'install "proot"\' >&2; exit 1'];
  await expect(startBuiltInEngine(command, folder)).rejects.toMatchObject({ why: 'install "proot"' });
  rmSync(folder, { recursive: true });
});

test('an engine is ended although it has closed the connection over which it was found', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'engine-'));
  const asked: string[] = [];
  const server = createServer(({ method, url }, response) => {
    asked.push(`${method} ${url}`);
    response.writeHead(method === 'DELETE' ? 204 : 200).end();
  });
  await new Promise<void>((resolve) => server.listen(builtInEngineSocket(folder), resolve));
  try {
    expect(await startBuiltInEngine([], folder)).toBe(false);
    // As after 5 s without a request; who has stood still meanwhile has not heard of it.
    server.closeAllConnections();
    await stopBuiltInEngine(folder, false);
    expect(asked).toContain('DELETE /engine?everything=false');
  } finally {
    server.close();
    rmSync(folder, { recursive: true });
  }
});
