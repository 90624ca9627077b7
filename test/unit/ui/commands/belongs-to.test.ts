import { afterEach, expect, test } from 'vitest';
import { settings } from '../../../../src/ui/core/settings';
import { groupDiscoveredServersCommand } from '../../../../src/ui/diagnosis/group-servers-command';
import { choices } from '../../../fixtures/offline/fake-vscode';
import { master, observed, topology } from '../../../fixtures/offline/observed';
import { row } from '../../diagnosis/discovery/servers';
import { contextWith } from './context';

afterEach(() => settings.setContainerGroups([]));

/** Runs the command on one of four lone servers, of which b and c may belong to a. @returns the setting afterwards */
async function answer(id: string, choice: string) {
  const context = contextWith();
  context.monitor.store.setTopologies(
    ['a', 'b', 'c', 'd'].map((name) => ({
      ...topology('replication', [{ ...observed(0, master()), container: row(name, '10.0.0.1').facts }]),
      ...{ id: name, name, origin: 'discovered' },
      groupingUncertainty:
        name === 'a' ? { kind: 'replica', candidateContainerNames: ['b', 'c'] } : undefined,
    })),
  );
  choices.push(choice);
  await groupDiscoveredServersCommand(context, [id]);
  return settings.discovery().containerGroups;
}

test('All That May Belong to It groups all candidates, a later answer extends the list, and it can be undone', async () => {
  expect(await answer('a', 'All That May Belong to It')).toEqual([['a', 'b', 'c']]);
  expect(await answer('d', 'b')).toEqual([['a', 'b', 'c', 'd']]);
  expect(await answer('a', 'Group Automatically Again')).toEqual([]);
});

test('the answer Nothing Else stores the topology as a group of its own', async () => {
  expect(await answer('a', 'Nothing Else')).toEqual([['a']]);
});
