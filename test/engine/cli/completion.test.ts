// @module-tag linux
// The scripts run in the real shells, against a real topology.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { TopologySnapshot } from '../../../src/core/model/snapshot';
import { Fixture } from '../../fixtures/fixture';
import { condaPackages } from '../../lab/conda';
import { programOf } from '../../lab/engines/program';
import { projectDir } from '../../lab/paths';
import { run } from '../../lab/run';

const fixture = new Fixture();
const bin = mkdtempSync(join(tmpdir(), 'completion-'));
let shop: TopologySnapshot;

beforeAll(async () => {
  const command = `#!/bin/sh\nexec "${process.execPath}" "${join(projectDir, 'dist/command-line.js')}" "$@"\n`;
  writeFileSync(join(bin, 'redis-topology-lab'), command, { mode: 0o755 });
  shop = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
});
afterAll(async () => {
  rmSync(bin, { recursive: true });
  await fixture.dispose();
});

/** Runs a script that completes the line in the variable LINE. */
async function expectNodes(shell: string, args: string[], more = {}): Promise<void> {
  const LINE = `redis-topology-lab stop ${shop.name} `;
  const env = { ...process.env, ...more, LINE, PATH: `${bin}${delimiter}${process.env.PATH}` };
  const printed = await run(shell, args, { env, timeoutMs: 60_000 });
  for (const { name } of shop.nodes) expect(printed).toContain(name);
}

test('bash completes the nodes of a topology', () =>
  expectNodes('bash', [
    '-c',
    `eval "$(redis-topology-lab completion bash)"
    COMP_LINE=$LINE COMP_POINT=\${#LINE} _redis_topology_lab; echo "\${COMPREPLY[@]}"`,
  ]));

test('zsh completes the nodes of a topology', { tags: ['release'] }, async () =>
  expectNodes(await programOf('zsh', ['zsh']), [
    '-fc',
    `zmodload zsh/zpty; zpty shell "HOME=${bin} zsh -fi"
    zpty -w shell 'eval "$(redis-topology-lab completion zsh)"; PS1=re\${:-}ady'
    zpty -r shell seen '*ready*'
    zpty -wn shell "$LINE"$'\\x04'
    zpty -r shell seen '*${shop.nodes.map(({ name }) => name).join('*')}*'; print -r -- $seen`,
  ]),
);

test('PowerShell completes the nodes of a topology', { tags: ['release'] }, async () => {
  const prefix = await condaPackages('powershell', ['powershell']);
  const script = `redis-topology-lab completion powershell | Out-String | iex
    (TabExpansion2 $env:LINE $env:LINE.Length).CompletionMatches.CompletionText`;
  const dotnet = { DOTNET_ROOT: join(prefix, 'lib/dotnet'), DOTNET_SYSTEM_GLOBALIZATION_INVARIANT: '1' };
  await expectNodes(join(prefix, 'bin/pwsh'), ['-NoProfile', '-Command', script], dotnet);
});
