import { expect, test } from 'vitest';
import { repairFindingCommand } from '../../../../src/ui/diagnosis/repair';
import { notices } from '../../../fixtures/offline/fake-vscode';
import { contextWith } from './context';

test('having nothing to repair gives a notice, not an error', async () => {
  notices.length = 0;
  await repairFindingCommand(contextWith(), ['t']);
  await repairFindingCommand(contextWith(), ['t', 'two-masters/t']);
  expect(notices.map(({ message }) => message)).toEqual([
    'There is nothing to repair in t.',
    'This problem no longer exists.',
  ]);
});
