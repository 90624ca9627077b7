import { ANNOUNCED_LOOPBACK } from '../../../core/model/addresses/addresses';
import { selfPeer } from '../../../core/model/cluster-facts';
import { joinFirstNames } from '../../../core/model/node-names';
import { observationLine } from '../../../core/model/rules/rule';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { SEARCH_ADVICE, SEARCH_HANGS } from '../../../topologies/create/announced-search';
import { defineRule, onNodesWhere } from '../define-rule';

/** The evidence can be a minute older than a change of what the nodes announce. */
const cannotSearchOtherMasters = (node: NodeSnapshot) =>
  node.evidence?.searchMisses?.length && selfPeer(node)?.hostname === ANNOUNCED_LOOPBACK;

export const searchCutOff = defineRule({
  id: 'search-cut-off',
  needs: ['cluster', 'container'],
  summary: 'The search module cannot reach the other masters at 127.0.0.1',
  // Most clusters with the module never use it, and “status” must not fail for those.
  severities: ['info'],
  find: onNodesWhere(cannotSearchOtherMasters, (nodes) => ({
    about: 'cluster',
    what: text('Search commands hang on {0}', joinFirstNames(nodes)),
    brief: text('Search commands hang'),
    why: SEARCH_HANGS,
    evidence: nodes.slice(0, 5).map((node) => {
      const { searchVersion, searchMisses = [] } = node.evidence ?? {};
      const missed = searchMisses.map((port) => `${ANNOUNCED_LOOPBACK}:${port}`).join(', ');
      return observationLine(node, `module search ${searchVersion}; nothing listens at ${missed}`);
    }),
    remedy: SEARCH_ADVICE,
  })),
});
