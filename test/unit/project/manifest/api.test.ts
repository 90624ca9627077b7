import { describe, expect, it } from 'vitest';
import { readText } from '../../../fixtures/offline/project-files';

describe('the API for other extensions', () => {
  const types = readText('src/api/types.ts');
  const told = readText('docs/api.md');

  it('has types that can be copied: they import nothing', () => {
    expect(types).not.toMatch(/^\s*import\b|\brequire\(|\bimport\(/m);
  });

  it('has every call documented in docs/api.md, which uses no call that does not exist', () => {
    const [, body = ''] = /export interface TopologyLabApi \{([\s\S]*?)\n\}/.exec(types) ?? [];
    const calls = [...body.matchAll(/^ {2}(\w+)\(/gm)].map(([, name]) => name ?? '');
    expect(calls.length).toBeGreaterThan(5);
    for (const call of calls) expect(told).toContain(`\`${call}\``);
    for (const [, call = ''] of told.matchAll(/\blab\.(\w+)\(/g)) expect(calls).toContain(call);
  });
});
