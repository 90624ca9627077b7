/** Who would be master at the next start, and whether that loses data. */

import { type Text, text } from '../../core/model/text';
import { keyCountOf } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { mostCommon, onlyItem } from '../../core/model/util/collections';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import { effectiveSetting } from '../read/service-start';
import { lacksConfiguredAofFile, nextContainerKeepsKeys, serverDataFolder } from '../saved-data';
import { type ComposeMember, isServerMember, joinServiceNames, serviceNameOf } from '../setup';
import { type StartCheckContext, toMemberProblems } from './check-context';
import { masterLinkProblems, masterlessLinkProblem } from './link-problems';
import { type ConfiguredMasterLink, configuredMasterLinksIn } from './links';

export interface NextStartRoles {
  readonly masterLinks: readonly ConfiguredMasterLink[];
  /** The node that would be master at the next start, with the files as they are. */
  readonly predictedMaster: ComposeMember | undefined;
  /** The node that should be master. */
  readonly master: ComposeMember | undefined;
}

export function predictRoles(context: StartCheckContext): NextStartRoles {
  const links = configuredMasterLinksIn(context);
  const { currentMaster } = context;
  if (!context.hasLiveTopology)
    return { masterLinks: links, predictedMaster: context.group.master, master: context.group.master };
  // A server that a script starts is taken to keep its role.
  const startsAsMaster = (member: ComposeMember): boolean =>
    isServerMember(member)
      ? !member.start.isSentinel && !effectiveSetting(member.start, 'replicaof')
      : member === currentMaster;
  const linkedMasters = links.flatMap(({ destination }) => destination?.member ?? []).filter(startsAsMaster);
  const masters = context.data.filter(startsAsMaster);
  const predictedMaster =
    mostCommon(linkedMasters) ??
    (currentMaster && startsAsMaster(currentMaster) ? currentMaster : onlyItem(masters));
  if (!currentMaster || !predictedMaster)
    return { masterLinks: links, predictedMaster, master: currentMaster ?? predictedMaster };
  const isCurrentMasterSavedInFiles = links.some(
    ({ member, destination }) =>
      member.start.configFile?.keepsSavedState && destination?.member === currentMaster,
  );
  const onlyCurrentMasterKeepsData =
    isServerMember(currentMaster) &&
    nextContainerKeepsKeys(currentMaster) &&
    wouldStartWithOutdatedData(context, predictedMaster);
  return {
    masterLinks: links,
    predictedMaster,
    master:
      startsAsMaster(currentMaster) || isCurrentMasterSavedInFiles || onlyCurrentMasterKeepsData
        ? currentMaster
        : predictedMaster,
  };
}

/** Whether a node would start without keys that the present master has. */
function wouldStartWithOutdatedData(context: StartCheckContext, member: ComposeMember): boolean {
  const hasKeys = context.currentMaster?.node !== undefined && keyCountOf(context.currentMaster.node) > 0;
  return hasKeys && !(context.isInSync(member) && isServerMember(member) && nextContainerKeepsKeys(member));
}

export function roleProblems(context: StartCheckContext, roles: NextStartRoles): ComposeProblem[] {
  const { masterLinks: links, predictedMaster, master } = roles;
  if (!master)
    return context.hasLiveTopology
      ? []
      : links.flatMap((link) => toMemberProblems(link.member, masterlessLinkProblem(context, link)));
  const problems = masterLinkProblems(context, master);
  if (!predictedMaster || predictedMaster === master)
    return [...problems, ...toMemberProblems(master, masterStartsEmptyProblem(context, master))];
  // Swapping roles means removing `replicaof` from one service and adding it to another. Doing only one of these would
  // leave two masters or none, so every node has to be editable (see `cannotEditAll`).
  const losesData =
    wouldStartWithOutdatedData(context, predictedMaster) &&
    isServerMember(master) &&
    nextContainerKeepsKeys(master);
  const hasUnreadNode = context.runningNodes.some(
    ({ id, container }) => container && !context.serverMembers.some(({ node }) => node?.id === id),
  );
  const cannotEditAll = hasUnreadNode || problems.some(({ changes }) => changes.length === 0);
  return toMemberProblems(predictedMaster, {
    rule: losesData ? 'data-loss' : 'conflicting-master',
    setting: serviceNameOf(master),
    describeForServices: (names) =>
      losesData
        ? describeOutdatedMaster(names, [master])
        : text(
            '{0} would start as master, although other nodes remember {1} as the master',
            names,
            serviceNameOf(master),
          ),
    losesData,
    span: links.find(({ member }) => member === master)?.setting?.span,
    changes: cannotEditAll ? [] : problems.flatMap(({ changes }) => changes),
    advice: failBackAdvice(predictedMaster),
  });
}

const describeOutdatedMaster = (names: string, replicasLosingData: readonly ComposeMember[]): Text =>
  text(
    '{0} would start as master without the latest data, and {1} would lose it by replicating {0}',
    names,
    joinServiceNames(replicasLosingData),
  );

const failBackAdvice = (master: ComposeMember): Text =>
  text(
    'Before you stop the project, make {0} a replica of the present master, and then use {1} to make it master again.',
    serviceNameOf(master),
    userActionTitle('failover'),
  );

/** A master that starts empty empties its replicas. */
function masterStartsEmptyProblem(
  context: StartCheckContext,
  master: ComposeMember,
): ComposeProblemDetails | undefined {
  const replicasWithData = context.data.filter(
    (one) =>
      one !== master &&
      nextContainerKeepsKeys(one) &&
      (!context.hasLiveTopology || (one.node && keyCountOf(one.node) > 0)),
  );
  if (!isServerMember(master) || replicasWithData.length === 0 || lacksConfiguredAofFile(master))
    return undefined;
  const isBehind = context.currentMaster !== undefined && !context.isInSync(master);
  if (nextContainerKeepsKeys(master) && !isBehind) return undefined;
  return {
    rule: 'data-loss',
    setting: joinServiceNames(replicasWithData),
    isUncertain: !context.hasLiveTopology,
    describeForServices: (names) => describeOutdatedMaster(names, replicasWithData),
    losesData: true,
    advice: !context.hasLiveTopology
      ? text('Let {0} save its data to a volume at {1}.', serviceNameOf(master), serverDataFolder(master))
      : nextContainerKeepsKeys(master)
        ? failBackAdvice(master)
        : text(
            'Use {0} first. Then let {1} save its data to a volume at {2}, and restore the backup.',
            userActionTitle('backUp'),
            serviceNameOf(master),
            serverDataFolder(master),
          ),
  };
}
