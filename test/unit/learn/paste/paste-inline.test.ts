import { expect, test } from 'vitest';
import { withSentinels } from '../console/surroundings';
import { plan, rows } from './pasted';

const SENTENCE = '- Add `replicaof 10.1.1.1 6379` at its end';

test('a REPLICAOF in a sentence goes to the chosen node, and is offered to the other', () => {
  const [alias = ''] = plan(SENTENCE, withSentinels()).commands[0]?.unmatchedAliases ?? [];
  expect(rows(SENTENCE, withSentinels(), { chosenNodeNames: { [alias]: 'n1' } })).toEqual([
    'n1> replicaof 10.0.0.2 6379',
    'n2> replicaof 10.0.0.2 6379 (the text does not say whether this node gets the line too)',
  ]);
});

test('the user is asked for the node of a REPLICAOF in a sentence if the text names no server', () => {
  expect(rows(SENTENCE)).toEqual([expect.stringMatching(/^\?> replicaof .*choose the node/)]);
});

test('a REPLICAOF in a sentence is not ticked if the sentence may advise against it', () => {
  const text = 'Remove `replicaof 10.1.1.1 6379` again';
  const [alias = ''] = plan(text, withSentinels()).commands[0]?.unmatchedAliases ?? [];
  expect(rows(text, withSentinels(), { chosenNodeNames: { [alias]: 'n1' } })).toEqual(
    ['n1', 'n2'].map((node) => `${node}> replicaof 10.0.0.2 6379 (may be a sentence)`),
  );
});

test('a REPLICAOF in a sentence has no row if the sentence only explains a command', () => {
  expect(rows(`${SENTENCE}\n127.0.0.1:6380> replicaof 10.1.1.1 6379`)).toHaveLength(1);
});
