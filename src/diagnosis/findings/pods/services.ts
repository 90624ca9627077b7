import { someNames } from '../../../core/model/node-names';
import type { PodFacts, PodService } from '../../../core/model/observed/pod-facts';
import { evidenceLine, idsOf, observation } from '../../../core/model/rules/rule';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { dataNodes, observedRole } from '../../../core/model/topology';
import { failingOver } from '../../../topologies/failover/plan-failover';
import { labelLine, patchServiceLine } from '../../kubernetes/kubectl-lines';
import { isSelected, POD_NAME_LABEL } from '../../kubernetes/services';
import { type Cure, defineRule, type Found } from '../define-rule';
import { onlyMaster } from '../replication/replication-links';

const selectedBy = (name: string, nodes: readonly InPod[]): InPod[] =>
  nodes.filter(({ pod }) => pod.services.some((one) => one.name === name && isSelected(one)));

const selectorWords = ({ selector }: PodService): string =>
  Object.entries(selector)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');

/** A Service that is called after a release selects all of its servers. */
const isForWrites = ({ name, purpose }: PodService, data: readonly InPod[]): boolean =>
  purpose === 'writes' || (purpose === 'named' && selectedBy(name, data).length < data.length);

function moveLabel(service: PodService, master: InPod, replicas: readonly InPod[]): Cure | undefined {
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
    commands: [
      ...replicas.map(({ pod }) => labelLine(pod, label, value)),
      labelLine(master.pod, label, selector[label]),
    ],
  };
}

function changeSelector({ name, differing }: PodService, master: InPod): Cure {
  if (!master.pod.hasNameLabel)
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
    commands: [patchServiceLine(master.pod, name, { spec: { selector } })],
  };
}

function wrongPods(service: PodService, master: InPod, replicas: readonly InPod[]): Found {
  const { name, isEmpty } = service;
  return {
    about: name,
    what: isEmpty
      ? text('The Service {0} selects no pod, although {1} is master', name, master.name)
      : text('The Service {0} selects {1}, although {2} is master', name, podNames(replicas), master.name),
    why: text('Clients that use this Service cannot write.'),
    nodes: idsOf(isEmpty ? [master] : replicas),
    evidence: [
      { node: name, words: `selector ${selectorWords(service)}` },
      ...replicas.map((node) => evidenceLine(node, 'role:slave')),
      evidenceLine(master, 'role:master'),
    ],
    ...(moveLabel(service, master, replicas) ?? changeSelector(service, master)),
  };
}

function wrongPort({ name, targets }: PodService, master: InPod): Found {
  const patch = [{ op: 'replace', path: '/spec/ports/0/targetPort', value: master.port }];
  return {
    about: name,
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
      { node: name, words: `targetPort ${targets.join(', ')}` },
      observation(master, `answers on port ${master.port}`),
    ],
    remedy: text('Correct its targetPort, and make the same change in the manifest or the chart’s values.'),
    commands: [patchServiceLine(master.pod, name, patch)],
  };
}

/** A port that leads to no container. Any other may be that of a proxy or an exporter beside the server. */
const leadsNowhere = ({ targets, isHeadless }: PodService, master: InPod): boolean =>
  !isHeadless &&
  targets.length === 1 &&
  targets[0] !== master.port &&
  !master.pod.ports.some((port) => port === targets[0]) &&
  String(targets[0]) !== master.evidence?.settings?.['tls-port'] &&
  String(targets[0]) !== master.evidence?.settings?.port;

export const serviceMissesMaster = defineRule({
  id: 'service-misses-master',
  summary: 'A Service for writes selects a replica or no pod, or has the wrong port',
  severities: ['error'],
  // Operators move the label some seconds after a failover.
  afterMs: 15_000,
  find: (snapshot) => {
    const [master] = inPods([onlyMaster(snapshot) ?? []].flat());
    if (!master || snapshot.shape === 'cluster' || failingOver(snapshot) !== undefined) return [];
    const data = inPods(dataNodes(snapshot));
    return master.pod.services
      .filter((service) => isForWrites(service, data))
      .flatMap((service): Found | [] => {
        const replicas = selectedBy(service.name, data).filter((node) => observedRole(node) === 'replica');
        const reachesData = service.targets.length === 0 || service.targets.includes(master.port);
        if (reachesData && (replicas.length > 0 || service.isEmpty))
          return wrongPods(service, master, replicas);
        return isSelected(service) && leadsNowhere(service, master) ? wrongPort(service, master) : [];
      });
  },
});

/** The Services that lead to a replica, of which nothing shows whether clients write through them. */
export function servicesOfUnknownUse(snapshot: TopologySnapshot): string[] {
  const data = snapshot.shape === 'cluster' ? [] : inPods(dataNodes(snapshot));
  const names = data
    .filter((node) => observedRole(node) === 'replica')
    .flatMap(({ pod, port }) =>
      pod.services.filter((one) => isSelected(one) && !one.isHeadless && one.targets.includes(port)),
    )
    .filter((service) => service.purpose !== 'reads' && !isForWrites(service, data))
    .map(({ name }) => name);
  return [...new Set(names)];
}

export type InPod = NodeSnapshot & { readonly pod: PodFacts };

export const inPods = (nodes: readonly NodeSnapshot[]): InPod[] =>
  nodes.filter((node): node is InPod => node.pod !== undefined);

export const podNames = (nodes: readonly InPod[]): string =>
  someNames([...new Set(nodes.map(({ pod }) => pod.name))].map((name) => ({ name })));
