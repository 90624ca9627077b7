import { joinFirstThreeNames } from '../../../core/model/node-names';
import type { PodFacts, PodService } from '../../../core/model/observed/pod-facts';
import { inferredEvidenceLine, nodeIdsOf, quotedEvidenceLine } from '../../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { dataNodes, observedRole } from '../../../core/model/topology';
import { findFailingOverSentinel } from '../../../topologies/nodes/shard-roles';
import { kubectlLabelLine, kubectlPatchServiceLine } from '../../kubernetes/kubectl-lines';
import { isSelectedByService, POD_NAME_LABEL } from '../../kubernetes/services';
import { soleMasterOf } from '../../roles';
import { defineRule, type RuleMatchDraft, type RuleMatchRemedy } from '../define-rule';

const nodesSelectedBy = (serviceName: string, nodes: readonly PodNode[]): PodNode[] =>
  nodes.filter(({ pod }) => pod.services.some((one) => one.name === serviceName && isSelectedByService(one)));

const formatSelector = ({ selector }: PodService): string =>
  Object.entries(selector)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');

/** A Service that is called after a release selects all of its servers. */
const isWriteService = ({ name, purpose }: PodService, dataPods: readonly PodNode[]): boolean =>
  purpose === 'writes' ||
  (purpose === 'writesByServiceName' && nodesSelectedBy(name, dataPods).length < dataPods.length);

function moveLabelRemedy(
  service: PodService,
  master: PodNode,
  replicas: readonly PodNode[],
): RuleMatchRemedy | undefined {
  const { roleLabel: label, differing, selector, isEmpty } = service;
  if (label === undefined || Object.keys(differing).join() !== label) return undefined;
  const value = differing[label];
  // Removing a label that a StatefulSet selects by would orphan the pod.
  // A label that differs among its pods, such as role=master, cannot be in its selector, and so is safe to move.
  if (isEmpty ? value !== undefined : replicas.some(({ pod }) => pod.owner !== master.pod.owner))
    return undefined;
  return {
    remedy: text(
      'Move the label {0} to the master. An operator or script should do that after each failover, so look at its log too.',
      label,
    ),
    shellCommands: [
      ...replicas.map(({ pod }) => kubectlLabelLine(pod, label, value)),
      kubectlLabelLine(master.pod, label, selector[label]),
    ],
  };
}

function changeSelectorRemedy({ name, differing }: PodService, master: PodNode): RuleMatchRemedy {
  if (!master.pod.hasPodNameLabel)
    return {
      remedy: text(
        'Change the Service’s selector so that it selects only {0}, or fail over to the pod that it is meant for.',
        master.name,
      ),
    };
  const selector = {
    ...Object.fromEntries(Object.keys(differing).map((key) => [key, null])),
    [POD_NAME_LABEL]: master.pod.name,
  };
  return {
    remedy: text(
      'Let the Service select {0} by its name. It then follows no failover, and a chart may give the pods their old roles when they restart, so check again after that.',
      master.name,
    ),
    shellCommands: [kubectlPatchServiceLine(master.pod, name, { spec: { selector } })],
  };
}

function matchWrongPods(service: PodService, master: PodNode, replicas: readonly PodNode[]): RuleMatchDraft {
  const { name, isEmpty } = service;
  return {
    subjectKey: name,
    what: isEmpty
      ? text('The Service {0} selects no pod, although {1} is master', name, master.name)
      : text(
          'The Service {0} selects {1}, although {2} is master',
          name,
          joinPodNames(replicas),
          master.name,
        ),
    why: text('Clients that use this Service cannot write.'),
    nodes: nodeIdsOf(isEmpty ? [master] : replicas),
    evidence: [
      { node: name, content: `selector ${formatSelector(service)}` },
      ...replicas.map((node) => quotedEvidenceLine(node, 'role:slave')),
      quotedEvidenceLine(master, 'role:master'),
    ],
    ...(moveLabelRemedy(service, master, replicas) ?? changeSelectorRemedy(service, master)),
  };
}

function matchWrongPort({ name, targets }: PodService, master: PodNode): RuleMatchDraft {
  const patch = [{ op: 'replace', path: '/spec/ports/0/targetPort', value: master.port }];
  return {
    subjectKey: name,
    what: text(
      'The Service {0} leads to port {1}, but {2} listens on {3}',
      name,
      targets.join(', '),
      master.name,
      String(master.port),
    ),
    why: text('Clients that use this Service cannot write.'),
    nodes: [master.id],
    evidence: [
      { node: name, content: `targetPort ${targets.join(', ')}` },
      inferredEvidenceLine(master, `answers on port ${master.port}`),
    ],
    remedy: text('Correct its targetPort, and make the same change in the manifest or the chart’s values.'),
    shellCommands: [kubectlPatchServiceLine(master.pod, name, patch)],
  };
}

/**
 * Whether a Service's port leads to no container. Any other port may be that of a proxy or an exporter beside the
 * server.
 */
const targetsUnusedPort = ({ targets, isHeadless }: PodService, master: PodNode): boolean =>
  !isHeadless &&
  targets.length === 1 &&
  targets[0] !== master.port &&
  !master.pod.ports.some((port) => port === targets[0]) &&
  String(targets[0]) !== master.evidence?.settings?.['tls-port'] &&
  String(targets[0]) !== master.evidence?.settings?.port;

export const serviceMissesMasterRule = defineRule({
  id: 'service-misses-master',
  summary: 'A Service for writes selects a replica or no pod, or has the wrong port',
  severities: ['error'],
  // Operators move the label some seconds after a failover.
  reportAfterMs: 15_000,
  find: (snapshot) => {
    const [master] = podNodesOf([soleMasterOf(snapshot) ?? []].flat());
    if (!master || snapshot.shape === 'cluster' || findFailingOverSentinel(snapshot) !== undefined) return [];
    const dataPods = podNodesOf(dataNodes(snapshot));
    return master.pod.services
      .filter((service) => isWriteService(service, dataPods))
      .flatMap((service): RuleMatchDraft | [] => {
        const replicas = nodesSelectedBy(service.name, dataPods).filter(
          (node) => observedRole(node) === 'replica',
        );
        const targetsServerPort = service.targets.length === 0 || service.targets.includes(master.port);
        if (targetsServerPort && (replicas.length > 0 || service.isEmpty))
          return matchWrongPods(service, master, replicas);
        return isSelectedByService(service) && targetsUnusedPort(service, master)
          ? matchWrongPort(service, master)
          : [];
      });
  },
});

/** The Services that lead to a replica, of which nothing shows whether clients write through them. */
export function ambiguousServicesLeadingToReplica(snapshot: TopologySnapshot): string[] {
  const dataPods = snapshot.shape === 'cluster' ? [] : podNodesOf(dataNodes(snapshot));
  const names = dataPods
    .filter((node) => observedRole(node) === 'replica')
    .flatMap(({ pod, port }) =>
      pod.services.filter((one) => isSelectedByService(one) && !one.isHeadless && one.targets.includes(port)),
    )
    .filter((service) => service.purpose !== 'reads' && !isWriteService(service, dataPods))
    .map(({ name }) => name);
  return [...new Set(names)];
}

export type PodNode = NodeSnapshot & { readonly pod: PodFacts };

export const podNodesOf = (nodes: readonly NodeSnapshot[]): PodNode[] =>
  nodes.filter((node): node is PodNode => node.pod !== undefined);

export const joinPodNames = (nodes: readonly PodNode[]): string =>
  joinFirstThreeNames([...new Set(nodes.map(({ pod }) => pod.name))].map((name) => ({ name })));
