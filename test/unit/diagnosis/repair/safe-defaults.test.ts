import { describe, expect, test } from 'vitest';
import { Failure, formatFailure } from '../../../../src/core/model/failure';
import type { Repair } from '../../../../src/core/model/rules/remedy';
import type { TopologySnapshot, UnreachableReason } from '../../../../src/core/model/snapshot';
import { render, text } from '../../../../src/core/model/text';
import type { ServerConfigSource } from '../../../../src/core/startup/container';
import { recheckAfterRepair } from '../../../../src/diagnosis/findings/repairs/recheck';
import { planPermanentEdits } from '../../../../src/diagnosis/repair-plans/lasting-edits';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import type { RepairPlan } from '../../../../src/diagnosis/repair-plans/repair-plan';
import { formatStepCommands } from '../../../../src/diagnosis/repair-plans/repair-step';
import {
  type RepairStrategyChoice,
  StrategyNeededFailure,
  selectPlanByStrategy,
} from '../../../../src/diagnosis/repair-plans/strategy';
import {
  answering,
  changed,
  findingsOf,
  inContainer,
  replication,
  replicaWith,
  sentinelSays,
  stopped,
  watched,
} from '../../../fixtures/offline/broken';
import { replica } from '../../../fixtures/offline/observed';

function planOf(repair: Repair, snapshot: TopologySnapshot, strategy?: RepairStrategyChoice): RepairPlan {
  const plan = selectPlanByStrategy(planRepair(repair, snapshot, new Map()), strategy);
  if (plan instanceof Failure) throw plan;
  return plan;
}

const commandsOf = (...args: Parameters<typeof planOf>): string[] =>
  planOf(...args).steps.flatMap(formatStepCommands);

describe('strategies', () => {
  const setQuorum = (quorum: number): Repair => ({
    kind: 'setQuorum',
    sentinels: ['t/n3'],
    masterName: 't',
    quorum,
  });
  const takeOver: Repair = { kind: 'takeOver', replicas: ['t/n1', 't/n2'] };
  const silentMaster = (reason: UnreachableReason, link: 'up' | 'down') =>
    changed(replication(), {
      n0: answering({ kind: 'unreachable', since: 1, cause: '', reason }),
      n1: answering(replica(0, link, undefined, 100)),
      n2: answering(replica(0, link, undefined, 100)),
    });

  test('a quorum is raised by default, but lowered only when asked for by name or position', () => {
    expect(commandsOf(setQuorum(3), watched())).toEqual(['SENTINEL SET t quorum 3']);
    expect(() => planOf(setQuorum(1), watched())).toThrow(StrategyNeededFailure);
    for (const choice of ['lower-quorum', 1])
      expect(commandsOf(setQuorum(1), watched(), choice)).toEqual(['SENTINEL SET t quorum 1']);
  });

  test('a misspelled name is an error, even if there is nothing to choose', () => {
    expect(() => planOf(setQuorum(3), watched(), 'lower')).toThrow('There is no strategy lower');
  });

  test('a master that feeds its replicas or replies with an error is never killed', () => {
    for (const snapshot of [silentMaster('refused', 'up'), silentMaster('auth', 'down')])
      expect(() => planOf(takeOver, snapshot, 'kill-master')).toThrow('n0 is still running');
  });

  test('a master without a sign of life is killed only when asked for', () => {
    expect(() => planOf(takeOver, silentMaster('timeout', 'down'))).toThrow(StrategyNeededFailure);
    expect(commandsOf(takeOver, silentMaster('timeout', 'down'), 'kill-master')).toContain(
      'n0: docker kill n0',
    );
  });
});

test('a sentinel monitors the master by name if the others do', () => {
  const byName = (n: number) => answering(sentinelSays(n, { masterIp: 'n0' }));
  const snapshot = changed(watched(), { n4: byName(4), n5: byName(5) });
  expect(
    commandsOf({ kind: 'monitorMaster', sentinels: ['t/n3'], masterName: 't' }, snapshot).slice(1, 4),
  ).toEqual([
    'SENTINEL CONFIG SET resolve-hostnames yes',
    'SENTINEL CONFIG SET announce-hostnames yes',
    'SENTINEL MONITOR t n0 6379 2',
  ]);
});

describe('the check after a repair', () => {
  const check = (after: TopologySnapshot) => recheckAfterRepair(replication(), after, findingsOf(after), []);

  test('passes if all nodes are healthy', () => expect(check(replication()).isResolved).toBe(true));

  test('fails on a new problem', () => {
    const after = changed(replication(), { n1: answering(replicaWith(0, { readOnly: false })) });
    expect(check(after)).toMatchObject({
      isResolved: false,
      remainingProblems: [{ rule: 'writable-replica' }],
    });
  });

  test('fails if a node has stopped or left the topology', () => {
    const after = changed({ ...replication(), nodes: replication().nodes.slice(0, 2) }, { n1: stopped });
    const { isResolved: resolved, problemsWithoutFinding: unchecked } = check(after);
    expect(resolved).toBe(false);
    expect(unchecked.map((one) => render(one))).toEqual([
      'n1 could not be checked: stopped',
      'n2 is no longer part of the topology',
    ]);
  });
});

describe('the line to change', () => {
  const mounts = [{ type: 'bind', source: '/home/me/conf', destination: '/conf', writable: false }];
  const snapshot = changed(replication(), { n1: inContainer({ mounts }) });
  const repoint: Repair = { kind: 'repoint', replicas: ['t/n1'], master: 't/n0' };

  function editsOf(repair: Repair, options: string, content: string): string[] {
    const source: ServerConfigSource = {
      composeService: 'copy',
      optionsAsConfigLines: options,
      configFile: { path: '/conf/redis.conf', content },
    };
    return planPermanentEdits(planOf(repair, snapshot), snapshot, new Map([['t/n1', source]])).map(
      ({ instruction: what }) => render(what),
    );
  }

  test('is given by its path on the host and its number', () => {
    expect(editsOf(repoint, '', '# slaveof a 1\r\nSLAVEOF localhost 6379\r\n')).toEqual([
      'copy: in /home/me/conf/redis.conf:2, change “SLAVEOF localhost 6379” to “replicaof 10.0.0.2 6379”',
    ]);
  });

  test('is the option that overrides the file, and never shows a password', () => {
    expect(
      editsOf({ kind: 'setMasterPassword', nodes: ['t/n1'] }, 'masterauth secret', 'masterauth other'),
    ).toEqual(['copy: in the command, change “--masterauth …” to “--masterauth <password>”']);
  });

  test('is omitted if the file is right', () => {
    expect(editsOf(repoint, '', 'replicaof 10.0.0.2 6379')).toEqual([]);
  });
});

test('the strategies follow a question without a colon', () => {
  const needed = new StrategyNeededFailure(text('Finish or undo?'), [
    { name: 'finish', label: text('Finish') },
  ]);
  expect(formatFailure(needed)).toBe('Finish or undo? finish (Finish)');
});
