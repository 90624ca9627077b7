import { changedSecretOf } from '../../../core/model/answers/refusals';
import { nodeHealth, whyNotAsked } from '../../../core/model/health/node-health';
import { topologyHealth } from '../../../core/model/health/topology-health';
import { maskSecrets } from '../../../core/model/mask';
import { someNames } from '../../../core/model/node-names';
import { shortStatus } from '../../../core/model/observed/pod-facts';
import { evidenceLine, idsOf, observation } from '../../../core/model/rules/rule';
import { symptomsOfAbsence } from '../../../core/model/rules/symptoms';
import { render, type Text, text } from '../../../core/model/text';
import { userAction } from '../../../core/model/user-actions';
import { groupBy } from '../../../core/model/util/collections';
import { describeLine, logLine } from '../../kubernetes/kubectl-lines';
import { isRestarting } from '../containers/exits';
import { defineRule, type Explained, type Found, quoteSome } from '../define-rule';
import { tryCommand } from '../next-step';
import { type InPod, inPods, podNames } from './services';

export const podNotRunning = defineRule({
  id: 'pod-not-running',
  uses: ['log'],
  summary: 'A pod is pending, cannot start its container, or has failed',
  severities: ['error'],
  // Every pod is pending for a moment.
  afterMs: 10_000,
  find: (snapshot) =>
    groupBy(
      inPods(snapshot.nodes).filter(({ pod }) => pod.state === 'waiting' || pod.state === 'exited'),
      ({ pod }) => pod.status,
    ).map((nodes): Found => {
      const [{ pod, evidence }] = nodes;
      const said = pod.waitsFor && (evidence?.fatalLine ?? evidence?.log?.at(-1)?.message);
      return {
        what: said
          ? text(
              '{0} is not running, because its init container {1} does not finish: {2}',
              podNames(nodes),
              pod.waitsFor,
              maskSecrets(said),
            )
          : text('{0} is not running: {1}', podNames(nodes), pod.status),
        brief: text('{0}', shortStatus(pod)),
        why: text('It serves no clients, and takes no part in replication or a failover.'),
        nodes: idsOf(nodes),
        evidence: quoteSome(nodes, (node) => evidenceLine(node, node.pod.status)),
        remedy: tryCommand(pod.waitsFor ? logLine(pod) : describeLine(pod)),
        explains: symptomsOfAbsence(nodes, snapshot),
      };
    }),
});

export const podNotReady = defineRule({
  id: 'pod-not-ready',
  summary: 'A server responds, but its pod is not ready',
  severities: ['warning'],
  // Charts wait up to 20 s before the first probe.
  afterMs: 30_000,
  find: ({ nodes }) =>
    groupBy(inPods(nodes), ({ pod }) => pod.uid)
      .filter((same) => same.every((node) => 'server' in node.answer && !isRestarting(node)))
      .flatMap(([node]): Found | [] => {
        const { pod } = node;
        if (pod.notReady === undefined || pod.isTerminating) return [];
        return {
          what: text('{0} responds, but its pod is not ready', node.name),
          why: text(
            'Services send no clients to a pod until all its containers pass their readiness probes.',
          ),
          nodes: [node.id],
          evidence: [evidenceLine(node, pod.notReady)],
          remedy: tryCommand(describeLine(pod)),
        };
      }),
});

/** Pods that have restarted since have the new password, and the others turn them away. */
const OF_CHANGED_PASSWORD: Explained = [
  'link-wrong-password',
  'restarting',
  'pod-not-ready',
  'sentinel-cannot-reach',
  'unreachable-replica',
];

function howToAsk(node: InPod): Text {
  const { answer, pod } = node;
  const reason = answer.kind === 'notAsked' ? answer.reason : undefined;
  const changed = changedSecretOf(node);
  if (changed !== undefined)
    return text(
      'Put the old password back into the Secret {0}, or restart these pods, the replicas first. Until then, a pod that restarts gets another password than the others.',
      changed,
    );
  if (reason === 'outOfReach')
    return text(
      'Check that you may forward ports in this namespace, and that the server listens on 127.0.0.1 too. {0}',
      tryCommand(describeLine(pod)),
    );
  if (reason === 'untrusted')
    return text('Check that you may read the Secret with the pod’s certificates, and that it has their CA.');
  const isAboutTls = answer.kind === 'notAsked' && answer.cause?.includes('TLS');
  if (reason === 'noConsent' && (pod.hasSecret || isAboutTls))
    return text('To log in with the pod’s Secret, use {0}.', userAction('readSecrets'));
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

function whatIsUnchecked(same: readonly [InPod, ...InPod[]]): Text {
  const changed = changedSecretOf(same[0]);
  return changed === undefined
    ? text('{0} could not be queried: {1}', someNames(same), whyNotAsked(same[0]) ?? '')
    : text(
        'The Secret {1} was changed after {0} had started, and its password is rejected there',
        someNames(same),
        changed,
      );
}

/** The pod is there, so a verdict without it would be one on a part of the topology. */
export const podNotChecked = defineRule({
  id: 'pod-not-checked',
  summary: 'The server in a running pod could not be queried',
  severities: ['warning'],
  afterMs: 3000,
  find: ({ nodes }) =>
    groupBy(
      inPods(nodes).filter(({ answer }) => answer.kind === 'notAsked'),
      (node) => `${whyNotAsked(node)?.key} ${changedSecretOf(node)}`,
    ).map((same) => ({
      what: whatIsUnchecked(same),
      why: text('Its pod is running, but whether its server works is not known.'),
      nodes: idsOf(same),
      evidence: same
        .slice(0, 3)
        .flatMap((node) =>
          'cause' in node.answer && node.answer.cause ? evidenceLine(node, node.answer.cause) : [],
        ),
      remedy: howToAsk(same[0]),
      ...(changedSecretOf(same[0]) !== undefined && { explains: OF_CHANGED_PASSWORD }),
    })),
});

/** Shown only if no other finding explains why a topology is not healthy (evaluate-rules.ts). */
export const podsUnwell = defineRule({
  id: 'pods-unwell',
  summary: 'Servers in pods are not healthy, and no other finding says why',
  severities: ['warning'],
  afterMs: 30_000,
  find: (snapshot) => {
    const all = inPods(snapshot.nodes);
    const [first] = all;
    if (!first) return [];
    const { level, sentence } = topologyHealth(snapshot);
    if (level !== 'warning' && level !== 'error') return [];
    const unwell = all.filter((node) => nodeHealth(node, snapshot).level !== 'ok');
    return {
      about: 'pods',
      what: sentence,
      why: text(
        'No check has found the cause. If a pod has just been replaced, this may pass within a minute.',
      ),
      nodes: idsOf(unwell),
      evidence: quoteSome(unwell, (one) => observation(one, render(nodeHealth(one, snapshot).sentence))),
      remedy: tryCommand(logLine((unwell[0] ?? first).pod)),
    };
  },
});
