import { someNames } from '../../../core/model/node-names';
import { adviseRestart } from '../../../core/model/rules/restart-advice';
import { evidenceLine, idsOf } from '../../../core/model/rules/rule';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { defineRule } from '../define-rule';

const refusalOf = ({ answer }: NodeSnapshot): string => ('cause' in answer && answer.cause?.trim()) || '';

export const hasRenamedSentinel = (node: NodeSnapshot): boolean =>
  /unknown command .?sentinel\b/i.test(refusalOf(node));

export const renamedSentinel = defineRule({
  id: 'renamed-sentinel',
  needs: [],
  summary: 'Sentinels do not know the command SENTINEL',
  severities: ['error'],
  find: ({ nodes }) => {
    const renamed = nodes.filter(hasRenamedSentinel);
    if (renamed.length === 0) return [];
    return {
      about: 'sentinels',
      what: text('The command SENTINEL is renamed or disabled on {0}', someNames(renamed)),
      why: text(
        'Clients need this command to look up the master, and sentinels need it to ask each other for votes.',
      ),
      nodes: idsOf(renamed),
      evidence: renamed.map((node) => evidenceLine(node, refusalOf(node))),
      remedy: adviseRestart(
        text('Remove “{0}” from the configuration of {1}.', 'rename-command SENTINEL', someNames(renamed)),
        renamed,
      ),
    };
  },
});
