import { expect, test } from 'vitest';
import type { Finding } from '../../../../src/core/model/rules/rule';
import { findingShortName, resolveFindingId } from '../../../../src/diagnosis/repair-plans/finding-name';

const finding = (id: string, ...nodes: string[]) =>
  ({ id, nodes }) as Pick<Finding, 'id' | 'nodes'> as Finding;

const [first, second] = [finding('bus-unreachable/t/n1', 't/n1'), finding('bus-unreachable/t/n2', 't/n2')];

test('a name needs no quotes, and does not depend on the order of the nodes', () => {
  const name = findingShortName(finding('bus-unreachable/t/a t/b', 't/a', 't/b'));
  expect(name).toMatch(/^bus-unreachable-[0-9a-f]{6}$/);
  expect(findingShortName(finding('bus-unreachable/t/a t/b', 't/b', 't/a'))).toBe(name);
});

test('a name and an id lead to the same finding', () => {
  for (const given of [findingShortName(second), second.id])
    expect(resolveFindingId([first, second], given)).toBe(second.id);
});

test('the name of a finding that is gone means no other, even one with the same id on other nodes', () => {
  expect(resolveFindingId([second], findingShortName(first))).toBe(findingShortName(first));
  const name = findingShortName(finding('no-volume/nodes', 't/a', 't/b'));
  expect(resolveFindingId([finding('no-volume/nodes', 't/a', 't/c')], name)).toBe(name);
});

test('the nodes of the largest topology all get different names', () => {
  const names = Array.from({ length: 100 }, (_, i) => findingShortName(finding(`exited/t/n${i}`, `t/n${i}`)));
  expect(new Set(names).size).toBe(100);
});
