// Replies of real pods and servers. `LAB_RECORD=1 npm test -- kubernetes` records them anew.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { nodeHealth } from '../../../../src/core/model/health/node-health';
import { topologyHealthWithFindings } from '../../../../src/core/model/health/topology-health';
import { rootCausesIn } from '../../../../src/core/model/rules/rule';
import { render } from '../../../../src/core/model/text';
import { toAddressTopology } from '../../../../src/diagnosis/discovery/grouping/addressed-topology';
import { ALL_RULES, evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import { findUncheckedInputs } from '../../../../src/diagnosis/findings/inputs';
import { evaluateFailoverConditions } from '../../../../src/diagnosis/findings/outlook/failover-conditions';
import { withRepairAsCommands } from '../../../../src/diagnosis/findings/repairs/repair-commands';
import type { NamespaceListing } from '../../../../src/diagnosis/kubernetes/api-types';
import { serverCandidatesIn } from '../../../../src/diagnosis/kubernetes/candidates';
import { groupPodServers } from '../../../../src/diagnosis/kubernetes/group-pods';

export const recording = (name: string) =>
  JSON.parse(readFileSync(join(__dirname, 'recorded', `${name}.json`), 'utf8'));

export function diagnose(from: string | object, change = (listing: NamespaceListing) => listing) {
  const { answers, evidence, ...recorded } = typeof from === 'string' ? recording(from) : from;
  const listing = change(recorded.listing);
  const asked = serverCandidatesIn(listing).map((candidate) => {
    const answer = answers[candidate.name];
    return { candidate, pollResult: answer, lastReply: answer.server && answer, usesTls: false };
  });
  return groupPodServers(asked, listing).map((group) => {
    const found = toAddressTopology(group, { id: 't', name: 't', origin: 'kubernetes', tls: undefined });
    const topology = {
      ...found,
      nodes: found.nodes.map((node) => ({ ...node, evidence: evidence[node.name] })),
    };
    const findings = evaluateRulesWithoutDelay(topology, 0).map((finding) =>
      withRepairAsCommands(finding, topology, () => []),
    );
    const problems = rootCausesIn(findings).filter(({ severity }) => severity !== 'info');
    return {
      level: topologyHealthWithFindings(topology, findings).level,
      nodes: topology.nodes.map((node) => node.name),
      states: Object.fromEntries(
        topology.nodes.map((node) => [node.name, render(nodeHealth(node, topology).sentence)]),
      ),
      said: problems.map(({ what, why }) => `${render(what)}\n${render(why)}`).join('\n'),
      violated: evaluateFailoverConditions(topology, findings).flatMap(({ id, outcome }) =>
        outcome === 'violated' ? id : [],
      ),
      rules: [...new Set(problems.map(({ rule }) => rule))],
      advice: problems
        .map(({ remedy }) => (remedy.kind === 'advice' ? render(remedy.text) : 'a repair'))
        .join('\n'),
      commands: problems.flatMap(({ shellCommands: commands = [] }) => commands).join('\n'),
      notChecked: findUncheckedInputs(topology, ALL_RULES)
        .map(({ reason }) => render(reason))
        .join('\n'),
      ipOf: (pod: string) => topology.nodes.find((node) => node.name === pod)?.host,
    };
  });
}
