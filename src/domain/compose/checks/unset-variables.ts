/** Drops what would be concluded from a variable that is not set. */

import type { Word } from '../../startup/traced';
import { type Text, text } from '../../text';
import type { Change } from '../change';
import { hasGap } from '../read/interpolate';
import type { LintRule } from '../rules';
import { isServer, type Member } from '../setup';
import type { CheckContext, Problem } from './check-context';
import { isHelper, isRedis } from './groups';
import { networkOwner } from './reach';

interface Dependence {
  /** Rules of which nothing can be said. */
  readonly unknown: readonly LintRule[];
  /** Rules whose warnings may be due to the variable, and whose fixes may be wrong with it. */
  readonly doubtful: readonly LintRule[];
}

/** By the key of a service in which the variable is used. */
const DEPENDENCES: Readonly<Record<string, Dependence>> = {
  image: {
    unknown: ['sentinel-resolve-hostnames', 'hostname-lookup', 'protected-mode', 'cluster-bus-protection'],
    doubtful: ['file-permissions'],
  },
  ports: {
    unknown: ['announce-address'],
    doubtful: [
      'bind',
      'protected-mode',
      'cluster-bus-protection',
      'sentinel-quorum',
      'sentinel-known-nodes',
      'host-alias',
    ],
  },
  networks: { unknown: ['no-shared-network', 'unstable-address'], doubtful: ['hostname-lookup'] },
  scale: {
    unknown: ['sentinel-quorum', 'cluster-not-created'],
    doubtful: ['hostname-lookup', 'unstable-address', 'cluster-create-nodes'],
  },
  depends_on: { unknown: [], doubtful: ['missing-file'] },
};

/** Rules to which the variables of other services make no difference. */
const OF_ONE_SERVER: readonly LintRule[] = [
  'bind',
  'protected-mode',
  'cluster-bus-protection',
  'sentinel-resolve-hostnames',
  'file-permissions',
];

/** Rules that compare an address with those of the other services, and with their ports. */
const OF_ADDRESSES: readonly LintRule[] = ['master-address', 'cluster-create-nodes'];

/** Whether a change would write what stands for an unknown value. */
function writesGap(change: Change): boolean {
  if (change.kind === 'setting')
    return change.values?.some((one) => typeof one === 'string' && hasGap(one)) === true;
  return (
    change.kind === 'key' &&
    !change.replacesStart &&
    hasGap(JSON.stringify(change.value).replace(/\$\{[^}]*\}/g, ''))
  );
}

export function withoutGuesses(context: CheckContext, problems: readonly Problem[]): Problem[] {
  const { members, helpers } = context.group;
  const keysOf = (some: readonly Member[]): Set<string> =>
    new Set(
      some
        .flatMap(({ service }) => [service, networkOwner(context, service)])
        .flatMap(({ unsetVariables }) => unsetVariables.map(({ usedIn }) => usedIn)),
    );
  const ofGroup = keysOf([...members, ...helpers]);
  // A server that is not read may be the master, on any port.
  const hasUnread = context.setup.members.some(
    (one) =>
      (one.service.unsetVariables.length > 0 || one.service.missingEnvFile) &&
      !isServer(one) &&
      isRedis(one) &&
      !isHelper(one),
  );
  return problems.flatMap((problem) => {
    const { rule, changes, isUncertain, member } = problem;
    const keys = OF_ONE_SERVER.includes(rule) ? keysOf([member]) : ofGroup;
    const dependences = Object.entries(DEPENDENCES).flatMap(([key, one]) => (keys.has(key) ? one : []));
    const isOfAddress = OF_ADDRESSES.includes(rule) && (hasUnread || (isUncertain && keys.has('ports')));
    const isDoubtful = isOfAddress || dependences.some(({ doubtful }) => doubtful.includes(rule));
    if ((isDoubtful && isUncertain) || dependences.some(({ unknown }) => unknown.includes(rule))) return [];
    const isWithheld = changes.length > 0 && (isDoubtful || (keys.size > 0 && changes.some(writesGap)));
    return isWithheld
      ? {
          ...problem,
          changes: [],
          advice: text('This is not fixed, because the cure depends on a variable that is not set.'),
        }
      : problem;
  });
}

/** Why a value is unknown, for what was not checked. */
export const whyUnknown = (words: readonly Word[]): Text =>
  words.some(({ chars }) => chars.some(({ isUnknown, unset }) => isUnknown && unset))
    ? text('a variable is not set')
    : text('a script decides');
