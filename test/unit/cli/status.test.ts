import { expect, test } from 'vitest';
import { findingLines } from '../../../src/cli/finding-lines';
import { evaluateNow } from '../../../src/domain/findings/evaluate-rules';
import { master, observed, topology, view } from '../../fixtures/offline/observed';

test('the command that repairs a finding can be pasted into a shell, whatever its topology is called', () => {
  const open = [{ slot: 5, kind: 'migrating', peerId: 'gone' }] as const;
  const seen = view('a', { a: [[0, 16383]] });
  const node = observed(0, master(1, [], seen && { ...seen, open }));
  const found = { ...topology('cluster', [node]), name: 'shop; (cache)' };
  const printed = findingLines(evaluateNow(found, 1), found);
  expect(printed).toContainEqual(
    expect.stringMatching(/redis-topology-lab repair 'shop; \(cache\)' open-slots-[0-9a-f]{6}$/),
  );
});
