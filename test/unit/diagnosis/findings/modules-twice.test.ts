import { expect, test } from 'vitest';
import type { DuplicateModulesEvidence } from '../../../../src/core/model/observed/evidence/engine';
import type { Repair } from '../../../../src/core/model/rules/remedy';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { requireContainer } from '../../../../src/core/model/topology';
import { modulesLoadedTwiceRule } from '../../../../src/diagnosis/findings/containers/containers';
import { planRepair } from '../../../../src/diagnosis/repair-plans/plan-repair';
import { formatStepCommands } from '../../../../src/diagnosis/repair-plans/repair-step';
import { changed, replication, stopped, withEvidence } from '../../../fixtures/offline/broken';

const modules: DuplicateModulesEvidence = {
  modulePaths: ['/modules'],
  configFile: '/data/redis.conf',
  lines: ['loadmodule /modules/a.so'],
  exitMessage: undefined,
};
const affected = withEvidence({ duplicateModules: modules });
const ended = (n: NodeSnapshot) =>
  withEvidence({ duplicateModules: { ...modules, exitMessage: "Can't load module" } })(stopped(n));
const restarting = (n: NodeSnapshot): NodeSnapshot => ({
  ...ended(n),
  container: { ...requireContainer(n), state: 'restarting' },
});
const repairs = (changes: Parameters<typeof changed>[1]) =>
  modulesLoadedTwiceRule
    .find(changed(replication(), changes))
    .map(({ severity, remedy }) => ({ severity, remedy }));
const by = (repair: Repair) => ({ kind: 'action', repair });

test('running nodes share one warning; an exited node is started, and a restarting one gets the module repair', () => {
  expect(repairs({ n0: affected, n1: affected, n2: ended })).toEqual([
    { severity: 'error', remedy: by({ kind: 'startNodes', nodes: ['t/n2'] }) },
    { severity: 'warning', remedy: by({ kind: 'loadModulesOnce', nodes: ['t/n0', 't/n1'] }) },
  ]);
  expect(repairs({ n2: restarting })).toEqual([
    { severity: 'error', remedy: by({ kind: 'loadModulesOnce', nodes: ['t/n2'] }) },
  ]);
  // Somebody stopped it.
  expect(repairs({ n2: (n) => affected(stopped(n)) })).toEqual([]);
});

test('the repair recreates the containers that need it, with an entry point that cleans the file', () => {
  const plan = (snapshot: ReturnType<typeof replication>) =>
    planRepair({ kind: 'loadModulesOnce', nodes: ['t/n1', 't/n2'] }, snapshot, new Map());
  const planned = plan(changed(replication(), { n1: affected }));
  const shown =
    planned.kind === 'repair' ? planned.steps.map((s) => [s.node.name, ...formatStepCommands(s)]) : [];
  expect(shown).toHaveLength(1);
  expect(shown[0]?.join('\n')).toContain('sed -i "\\|^loadmodule /modules/|d" /data/redis.conf; exec "$@"');
  expect(plan(replication())).toMatchObject({ kind: 'cannot' });
});
