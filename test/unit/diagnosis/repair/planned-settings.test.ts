import { expect, test } from 'vitest';
import { text } from '../../../../src/core/model/text';
import { plannedSettings } from '../../../../src/diagnosis/repair-plans/planned-settings';
import { createRepairPlan } from '../../../../src/diagnosis/repair-plans/repair-plan';
import { PASSWORD_PLACEHOLDER } from '../../../../src/diagnosis/repair-plans/repair-step';
import { toNodeRef } from '../../../../src/topologies/failover/failover-plan';
import { CONFIG_REWRITE_COMMAND, type RedisCommand } from '../../../../src/topologies/nodes/commands';
import { observed, replica } from '../../../fixtures/offline/observed';

function settingsOf(...commands: RedisCommand[]) {
  const node = toNodeRef(observed(1, replica(0)));
  return plannedSettings(
    createRepairPlan({ kind: 'rebuild' }, [{ kind: 'command', what: text('n1'), node, commands }]),
  );
}

test.each<[RedisCommand, string, string[] | undefined]>([
  [['CONFIG', 'SET', 'replica-read-only', 'yes'], 'replica-read-only', ['yes']],
  [['CONFIG', 'SET', 'cluster-announce-ip', ''], 'cluster-announce-ip', undefined],
  [
    ['CONFIG', 'SET', 'client-output-buffer-limit', 'replica 4 2 60'],
    'client-output-buffer-limit replica',
    ['4', '2', '60'],
  ],
  [['REPLICAOF', 'a', '6379'], 'replicaof', ['a', '6379']],
  [['REPLICAOF', 'NO', 'ONE'], 'replicaof', undefined],
  [['SENTINEL', 'SET', 'shop', 'failover-timeout', '9'], 'sentinel failover-timeout shop', ['9']],
  [['SENTINEL', 'CONFIG', 'SET', 'announce-ip', ''], 'sentinel announce-ip', undefined],
])('%j changes the line %s', (command, name, values) => {
  expect(settingsOf(command, CONFIG_REWRITE_COMMAND)).toEqual([
    { nodeId: 't/n1', name, values, isPassword: false },
  ]);
});

test('a password is only marked as one', () => {
  expect(settingsOf(['CONFIG', 'SET', 'masterauth', PASSWORD_PLACEHOLDER])).toEqual([
    { nodeId: 't/n1', name: 'masterauth', values: [], isPassword: true },
  ]);
});

test('what a sentinel gets back after monitoring anew is no change', () => {
  const settings = settingsOf(
    ['SENTINEL', 'MONITOR', 'shop', '10.0.0.2', '6379', '2'],
    ['SENTINEL', 'SET', 'shop', 'down-after-milliseconds', '4500'],
  );
  expect(settings.map(({ name }) => name)).toEqual(['sentinel monitor shop']);
});
