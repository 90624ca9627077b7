import { describeWhyNotPolled, nodeHealth } from '../../../core/model/health/node-health';
import { topologyHealth } from '../../../core/model/health/topology-health';
import { maskSecrets } from '../../../core/model/mask';
import { joinFirstThreeNames } from '../../../core/model/node-names';
import { shortPodStatus } from '../../../core/model/observed/pod-facts';
import { secretChangedSincePodStartOf } from '../../../core/model/poll-results/refusals';
import { inferredEvidenceLine, nodeIdsOf, quotedEvidenceLine } from '../../../core/model/rules/rule';
import { symptomsOfUnresponsiveNodes } from '../../../core/model/rules/symptoms';
import { render, type Text, text } from '../../../core/model/text';
import { userActionTitle } from '../../../core/model/user-actions';
import { groupBy } from '../../../core/model/util/collections';
import { kubectlDescribeLine, kubectlLogsLine } from '../../kubernetes/kubectl-lines';
import { defineRule, evidenceOfFirstFew, type RuleMatchDraft, type SymptomList } from '../define-rule';
import { adviseRunningCommand } from '../next-step';
import { isInRestartLoop } from '../restarting';
import { joinPodNames, type PodNode, podNodesOf } from './services';

export const podNotRunningRule = defineRule({
  id: 'pod-not-running',
  optionalInputs: ['log'],
  summary: 'A pod is pending, cannot start its container, or has failed',
  severities: ['error'],
  // Every pod is pending for a moment.
  reportAfterMs: 10_000,
  find: (snapshot) =>
    groupBy(
      podNodesOf(snapshot.nodes).filter(({ pod }) => pod.state === 'waiting' || pod.state === 'exited'),
      ({ pod }) => pod.status,
    ).map((nodes): RuleMatchDraft => {
      const [{ pod, evidence }] = nodes;
      const initLogMessage =
        pod.pendingInitContainer && (evidence?.fatalLine ?? evidence?.log?.at(-1)?.message);
      return {
        what: initLogMessage
          ? text(
              '{0} is not running, because its init container {1} does not finish: {2}',
              joinPodNames(nodes),
              pod.pendingInitContainer,
              maskSecrets(initLogMessage),
            )
          : text('{0} is not running: {1}', joinPodNames(nodes), pod.status),
        messageWithoutNodes: text('{0}', shortPodStatus(pod)),
        why: text('It serves no clients, and takes no part in replication or a failover.'),
        nodes: nodeIdsOf(nodes),
        evidence: evidenceOfFirstFew(nodes, (node) => quotedEvidenceLine(node, node.pod.status)),
        remedy: adviseRunningCommand(
          pod.pendingInitContainer ? kubectlLogsLine(pod) : kubectlDescribeLine(pod),
        ),
        symptoms: symptomsOfUnresponsiveNodes(nodes, snapshot),
      };
    }),
});

export const podNotReadyRule = defineRule({
  id: 'pod-not-ready',
  summary: 'A server responds, but its pod is not ready',
  severities: ['warning'],
  // Charts wait up to 20 s before the first probe.
  reportAfterMs: 30_000,
  find: ({ nodes }) =>
    groupBy(podNodesOf(nodes), ({ pod }) => pod.uid)
      .filter((podNodes) => podNodes.every((node) => 'server' in node.pollResult && !isInRestartLoop(node)))
      .flatMap(([node]): RuleMatchDraft | [] => {
        const { pod } = node;
        if (pod.notReady === undefined || pod.isTerminating) return [];
        return {
          what: text('{0} responds, but its pod is not ready', node.name),
          why: text(
            'Services send no clients to a pod until all its containers pass their readiness probes.',
          ),
          nodes: [node.id],
          evidence: [quotedEvidenceLine(node, pod.notReady)],
          remedy: adviseRunningCommand(kubectlDescribeLine(pod)),
        };
      }),
});

/** Pods that have restarted since the change have the new password, and the others reject them. */
const CHANGED_PASSWORD_SYMPTOMS: SymptomList = [
  'link-wrong-password',
  'restarting',
  'pod-not-ready',
  'sentinel-cannot-reach',
  'unreachable-replica',
];

function adviseOnPodAccess(node: PodNode): Text {
  const { pollResult, pod } = node;
  const reason = pollResult.kind === 'notAsked' ? pollResult.reason : undefined;
  const changedSecret = secretChangedSincePodStartOf(node);
  if (changedSecret !== undefined)
    return text(
      'Put the old password back into the Secret {0}, or restart these pods, the replicas first. Until then, a pod that restarts gets another password than the others.',
      changedSecret,
    );
  if (reason === 'outOfReach')
    return text(
      'Check that you may forward ports in this namespace, and that the server listens on 127.0.0.1 too. {0}',
      adviseRunningCommand(kubectlDescribeLine(pod)),
    );
  if (reason === 'untrusted')
    return text('Check that you may read the Secret with the pod’s certificates, and that it has their CA.');
  const isAboutTls = pollResult.kind === 'notAsked' && pollResult.cause?.includes('TLS');
  if (reason === 'noConsent' && (pod.hasSecret || isAboutTls))
    return text('To log in with the pod’s Secret, use {0}.', userActionTitle('readSecrets'));
  return pod.hasSecret
    ? text(
        'Check that you may read the pod’s Secret. For another user or password, use {0} on the command line.',
        '--user, --password-env',
      )
    : text(
        'The pod refers to no Secret with its password. Give the password with {0} on the command line.',
        '--password-env',
      );
}

function describeUnqueriedPods(podNodes: readonly [PodNode, ...PodNode[]]): Text {
  const changedSecret = secretChangedSincePodStartOf(podNodes[0]);
  return changedSecret === undefined
    ? text(
        '{0} could not be queried: {1}',
        joinFirstThreeNames(podNodes),
        describeWhyNotPolled(podNodes[0]) ?? '',
      )
    : text(
        'The Secret {1} was changed after {0} had started, and its password is rejected there',
        joinFirstThreeNames(podNodes),
        changedSecret,
      );
}

/** The pod is there, so a verdict without it would be one on a part of the topology. */
export const podNotCheckedRule = defineRule({
  id: 'pod-not-checked',
  summary: 'The server in a running pod could not be queried',
  severities: ['warning'],
  reportAfterMs: 3000,
  find: ({ nodes }) =>
    groupBy(
      podNodesOf(nodes).filter(({ pollResult }) => pollResult.kind === 'notAsked'),
      (node) => `${describeWhyNotPolled(node)?.key} ${secretChangedSincePodStartOf(node)}`,
    ).map((podNodes) => ({
      what: describeUnqueriedPods(podNodes),
      why: text('Its pod is running, but whether its server works is not known.'),
      nodes: nodeIdsOf(podNodes),
      evidence: podNodes
        .slice(0, 3)
        .flatMap((node) =>
          'cause' in node.pollResult && node.pollResult.cause
            ? quotedEvidenceLine(node, node.pollResult.cause)
            : [],
        ),
      remedy: adviseOnPodAccess(podNodes[0]),
      ...(secretChangedSincePodStartOf(podNodes[0]) !== undefined && { symptoms: CHANGED_PASSWORD_SYMPTOMS }),
    })),
});

/** Shown only if no other finding explains why a topology is not healthy (evaluate-rules.ts). */
export const podsUnhealthyRule = defineRule({
  id: 'pods-unwell',
  summary: 'Servers in pods are not healthy, and no other finding says why',
  severities: ['warning'],
  reportAfterMs: 30_000,
  find: (snapshot) => {
    const podNodes = podNodesOf(snapshot.nodes);
    const [first] = podNodes;
    if (!first) return [];
    const { level, sentence } = topologyHealth(snapshot);
    if (level !== 'warning' && level !== 'error') return [];
    const unhealthyNodes = podNodes.filter((node) => nodeHealth(node, snapshot).level !== 'ok');
    return {
      subjectKey: 'pods',
      what: sentence,
      why: text(
        'No check has found the cause. If a pod has just been replaced, this may pass within a minute.',
      ),
      nodes: nodeIdsOf(unhealthyNodes),
      evidence: evidenceOfFirstFew(unhealthyNodes, (one) =>
        inferredEvidenceLine(one, render(nodeHealth(one, snapshot).sentence)),
      ),
      remedy: adviseRunningCommand(kubectlLogsLine((unhealthyNodes[0] ?? first).pod)),
    };
  },
});
