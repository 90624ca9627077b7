import { ANNOUNCED_LOOPBACK } from '../../../core/model/addresses/addresses';
import { myselfEntryOf } from '../../../core/model/cluster-facts';
import { joinFirstThreeNames } from '../../../core/model/node-names';
import { inferredEvidenceLine } from '../../../core/model/rules/rule';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import {
  SEARCH_MODULE_HANGS_ADVICE,
  SEARCH_MODULE_HANGS_MESSAGE,
} from '../../../topologies/create/announced-search';
import { defineRule, matchNodesWhere } from '../define-rule';

/** The evidence can be a minute older than a change of what the nodes announce. */
const cannotSearchOtherMasters = (node: NodeSnapshot) =>
  node.evidence?.portsUnreachableBySearch?.length && myselfEntryOf(node)?.hostname === ANNOUNCED_LOOPBACK;

export const searchCannotReachMastersRule = defineRule({
  id: 'search-cut-off',
  requiredInputs: ['cluster', 'container'],
  summary: 'The search module cannot reach the other masters at 127.0.0.1',
  // Most clusters with the module never use it, and “status” must not fail for those.
  severities: ['info'],
  find: matchNodesWhere(cannotSearchOtherMasters, (nodes) => ({
    subjectKey: 'cluster',
    what: text('Search commands hang on {0}', joinFirstThreeNames(nodes)),
    messageWithoutNodes: text('Search commands hang'),
    why: SEARCH_MODULE_HANGS_MESSAGE,
    evidence: nodes.slice(0, 5).map((node) => {
      const { searchVersion, portsUnreachableBySearch: searchMisses = [] } = node.evidence ?? {};
      const unreachableAddresses = searchMisses.map((port) => `${ANNOUNCED_LOOPBACK}:${port}`).join(', ');
      return inferredEvidenceLine(
        node,
        `module search ${searchVersion}; nothing listens at ${unreachableAddresses}`,
      );
    }),
    remedy: SEARCH_MODULE_HANGS_ADVICE,
  })),
});
