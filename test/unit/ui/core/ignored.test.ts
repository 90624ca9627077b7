import { beforeEach, expect, test } from 'vitest';
import { settings } from '../../../../src/ui/core/settings';
import { configured } from '../../../fixtures/offline/fake-vscode';

const IGNORE = 'redisTopologyLab.discovery.ignore';

beforeEach(() => {
  configured.user.clear();
  configured.workspace.clear();
});

test('a container is ignored in the user’s settings, and no trace is left when it is no longer', async () => {
  await settings.ignoreContainers(['cache']);
  expect(configured.user.get(IGNORE)).toEqual(['cache']);
  await settings.unignoreContainers(['cache']);
  expect(configured.user.has(IGNORE)).toBe(false);
});

test('where the workspace has a list of its own, that is the one which is changed', async () => {
  configured.user.set(IGNORE, ['mine']);
  configured.workspace.set(IGNORE, []);
  await settings.ignoreContainers(['cache']);
  expect(settings.discovery().ignorePatterns).toEqual(['cache']);
  await settings.unignoreContainers(['cache']);
  expect(settings.discovery().ignorePatterns).toEqual([]);
  expect(configured.user.get(IGNORE)).toEqual(['mine']);
});
