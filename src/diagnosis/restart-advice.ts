/** Advice that ends a server. It says how to keep the data, and never ends one that would not come back. */

import { joinFirstNames } from '../core/model/node-names';
import type { NodeSnapshot } from '../core/model/snapshot';
import { type Text, text } from '../core/model/text';
import { userAction } from '../core/model/user-actions';

/** A node that we cannot ask may have keys. */
const mayHaveData = ({ intended, answer }: NodeSnapshot): boolean =>
  intended !== 'sentinel' &&
  answer.kind !== 'notRunning' &&
  !(answer.kind === 'data' && answer.server.keys === 0 && !answer.server.mayHaveMoreThanKeys);

const hasAof = ({ answer }: NodeSnapshot): boolean => answer.kind === 'data' && answer.server.appendOnlyFile;

const startedByHand = (nodes: readonly NodeSnapshot[]): NodeSnapshot[] =>
  nodes.filter(({ evidence }) => evidence?.isStartedByHand);

/** How to make a changed configuration take effect. */
function restartSentence(nodes: readonly NodeSnapshot[]): Text {
  const byHand = startedByHand(nodes);
  if (byHand.length > 0)
    return text(
      'The command of its container does not seem to start {0}, so leave the container running. Stop only the server with “{1}”, and start it again the way you did before.',
      joinFirstNames(byHand),
      byHand.some(mayHaveData) ? 'SHUTDOWN SAVE' : 'SHUTDOWN',
    );
  const unsaved = nodes.filter((node) => mayHaveData(node) && !hasAof(node));
  return unsaved.length > 0
    ? text(
        'Then stop your writers, run SAVE so that no keys are lost, and restart {0}.',
        joinFirstNames(nodes),
      )
    : text('Then restart {0}.', joinFirstNames(nodes));
}

/** A warning to show before containers are replaced; undefined if nothing is lost. */
function recreationWarning(nodes: readonly NodeSnapshot[]): Text | undefined {
  const byHand = startedByHand(nodes);
  const withData = nodes.filter(
    (node) => mayHaveData(node) || (node.intended !== 'sentinel' && node.answer.kind === 'notRunning'),
  );
  const saveAdvice = text(
    'A new container starts empty unless its data folder is on a named volume or mounted, so first save the data of {0} with {1}.',
    joinFirstNames(withData),
    withData.every(({ answer }) => answer.kind === 'data') ? userAction('backUp') : '“docker cp”',
  );
  const startAdvice = text(
    'You have to start {0} by hand again in the new container.',
    joinFirstNames(byHand),
  );
  if (withData.length === 0) return byHand.length > 0 ? startAdvice : undefined;
  return byHand.length > 0 ? text('{0} {1}', saveAdvice, startAdvice) : saveAdvice;
}

/** @param change a sentence on what to change in the configuration of these nodes */
export const adviseRestart = (change: Text, nodes: readonly NodeSnapshot[]): Text =>
  text('{0} {1}', change, restartSentence(nodes));

/** @param change a sentence that tells the user to replace containers, or to change what takes a new one */
export function withRecreationWarning(change: Text, nodes: readonly NodeSnapshot[]): Text {
  const warning = recreationWarning(nodes);
  return warning ? text('{0} {1}', change, warning) : change;
}
