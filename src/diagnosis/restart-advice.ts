/** Advice that ends a server. It says how to keep the data, and never ends one that would not come back. */

import { joinFirstThreeNames } from '../core/model/node-names';
import type { NodeSnapshot } from '../core/model/snapshot';
import { type Text, text } from '../core/model/text';
import { userActionTitle } from '../core/model/user-actions';

/** A node that we cannot ask may have keys. */
const mayHaveData = ({ intendedRole: intended, pollResult }: NodeSnapshot): boolean =>
  intended !== 'sentinel' &&
  pollResult.kind !== 'notRunning' &&
  !(pollResult.kind === 'data' && pollResult.server.keyCount === 0 && !pollResult.server.mayHaveNonKeyData);

const hasAof = ({ pollResult }: NodeSnapshot): boolean =>
  pollResult.kind === 'data' && pollResult.server.isAofEnabled;

const nodesStartedByHand = (nodes: readonly NodeSnapshot[]): NodeSnapshot[] =>
  nodes.filter(({ evidence }) => evidence?.isStartedByHand);

/** How to make a changed configuration take effect. */
function restartSentence(nodes: readonly NodeSnapshot[]): Text {
  const manuallyStartedNodes = nodesStartedByHand(nodes);
  if (manuallyStartedNodes.length > 0)
    return text(
      'The command of its container does not seem to start {0}, so leave the container running. Stop only the server with “{1}”, and start it again the way you did before.',
      joinFirstThreeNames(manuallyStartedNodes),
      manuallyStartedNodes.some(mayHaveData) ? 'SHUTDOWN SAVE' : 'SHUTDOWN',
    );
  const nodesWithUnsavedData = nodes.filter((node) => mayHaveData(node) && !hasAof(node));
  return nodesWithUnsavedData.length > 0
    ? text(
        'Then stop your writers, run SAVE so that no keys are lost, and restart {0}.',
        joinFirstThreeNames(nodes),
      )
    : text('Then restart {0}.', joinFirstThreeNames(nodes));
}

/** A warning to show before containers are replaced; undefined if nothing is lost. */
function recreationWarning(nodes: readonly NodeSnapshot[]): Text | undefined {
  const manuallyStartedNodes = nodesStartedByHand(nodes);
  const nodesWithData = nodes.filter(
    (node) =>
      mayHaveData(node) || (node.intendedRole !== 'sentinel' && node.pollResult.kind === 'notRunning'),
  );
  const saveAdvice = text(
    'A new container starts empty unless its data folder is on a named volume or mounted, so first save the data of {0} with {1}.',
    joinFirstThreeNames(nodesWithData),
    nodesWithData.every(({ pollResult }) => pollResult.kind === 'data')
      ? userActionTitle('backUp')
      : '“docker cp”',
  );
  const startAdvice = text(
    'You have to start {0} by hand again in the new container.',
    joinFirstThreeNames(manuallyStartedNodes),
  );
  if (nodesWithData.length === 0) return manuallyStartedNodes.length > 0 ? startAdvice : undefined;
  return manuallyStartedNodes.length > 0 ? text('{0} {1}', saveAdvice, startAdvice) : saveAdvice;
}

/** @param changeAdvice a sentence on what to change in the configuration of these nodes */
export const withRestartAdvice = (changeAdvice: Text, nodes: readonly NodeSnapshot[]): Text =>
  text('{0} {1}', changeAdvice, restartSentence(nodes));

/**
 * @param changeAdvice a sentence that tells the user to replace containers, or to make a change that needs a new
 * container
 */
export function withRecreationWarning(changeAdvice: Text, nodes: readonly NodeSnapshot[]): Text {
  const warning = recreationWarning(nodes);
  return warning ? text('{0} {1}', changeAdvice, warning) : changeAdvice;
}
