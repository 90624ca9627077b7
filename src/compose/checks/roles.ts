/** Who would be master at the next start, and whether that loses data. */

import { type Text, text } from '../../core/model/text';
import { keyCountOf } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { mostCommon, onlyItem } from '../../core/model/util/collections';
import type { ComposeProblem, ProblemDetails } from '../problem';
import { effectiveSetting } from '../read/service-start';
import { dataFolder, keepsData, lacksAof } from '../saved-data';
import { type ComposeMember, isServer, joinServiceNames, serviceNameOf } from '../setup';
import { asProblems, type CheckContext } from './check-context';
import { linkProblems, masterlessLinkProblem } from './link-problems';
import { type ConfiguredLink, configuredLinksIn } from './links';

export interface NextStartRoles {
  readonly links: readonly ConfiguredLink[];
  /** The node that would be master at the next start, with the files as they are. */
  readonly predictedMaster: ComposeMember | undefined;
  /** The node that should be master. */
  readonly master: ComposeMember | undefined;
}

export function predictRoles(context: CheckContext): NextStartRoles {
  const links = configuredLinksIn(context);
  const { currentMaster } = context;
  if (!context.isLive) return { links, predictedMaster: context.group.master, master: context.group.master };
  // A server that a script starts is taken to keep its role.
  const startsAsMaster = (member: ComposeMember): boolean =>
    isServer(member)
      ? !member.start.isSentinel && !effectiveSetting(member.start, 'replicaof')
      : member === currentMaster;
  const linkedMasters = links.flatMap(({ destination }) => destination?.member ?? []).filter(startsAsMaster);
  const masters = context.data.filter(startsAsMaster);
  const predictedMaster =
    mostCommon(linkedMasters) ??
    (currentMaster && startsAsMaster(currentMaster) ? currentMaster : onlyItem(masters));
  if (!currentMaster || !predictedMaster)
    return { links, predictedMaster, master: currentMaster ?? predictedMaster };
  const isRemembered = links.some(
    ({ member, destination }) => member.start.file?.isSaved && destination?.member === currentMaster,
  );
  const savesData =
    isServer(currentMaster) && keepsData(currentMaster) && isOutdated(context, predictedMaster);
  return {
    links,
    predictedMaster,
    master: startsAsMaster(currentMaster) || isRemembered || savesData ? currentMaster : predictedMaster,
  };
}

/** Whether a node would start without keys that the present master has. */
function isOutdated(context: CheckContext, member: ComposeMember): boolean {
  const hasKeys = context.currentMaster?.node !== undefined && keyCountOf(context.currentMaster.node) > 0;
  return hasKeys && !(context.isInSync(member) && isServer(member) && keepsData(member));
}

export function roleProblems(context: CheckContext, roles: NextStartRoles): ComposeProblem[] {
  const { links, predictedMaster, master } = roles;
  if (!master)
    return context.isLive
      ? []
      : links.flatMap((link) => asProblems(link.member, masterlessLinkProblem(context, link)));
  const problems = linkProblems(context, master);
  if (!predictedMaster || predictedMaster === master)
    return [...problems, ...asProblems(master, emptyStartProblem(context, master))];
  // Swapping roles means removing `replicaof` from one service and adding it to another. Doing only one of these would
  // leave two masters or none, so every node has to be editable (see `cannotEditAll`).
  const losesData = isOutdated(context, predictedMaster) && isServer(master) && keepsData(master);
  const hasUnreadNode = context.runningNodes.some(
    ({ id, container }) => container && !context.nodes.some(({ node }) => node?.id === id),
  );
  const cannotEditAll = hasUnreadNode || problems.some(({ changes }) => changes.length === 0);
  return asProblems(predictedMaster, {
    rule: losesData ? 'data-loss' : 'conflicting-master',
    setting: serviceNameOf(master),
    what: (names) =>
      losesData
        ? describeOutdatedMaster(names, [master])
        : text(
            '{0} would start as master, although other nodes remember {1} as the master',
            names,
            serviceNameOf(master),
          ),
    losesData,
    span: links.find(({ member }) => member === master)?.written?.span,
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
    userAction('failover'),
  );

/** A master that starts empty empties its replicas. */
function emptyStartProblem(context: CheckContext, master: ComposeMember): ProblemDetails | undefined {
  const replicasWithData = context.data.filter(
    (one) => one !== master && keepsData(one) && (!context.isLive || (one.node && keyCountOf(one.node) > 0)),
  );
  if (!isServer(master) || replicasWithData.length === 0 || lacksAof(master)) return undefined;
  const isBehind = context.currentMaster !== undefined && !context.isInSync(master);
  if (keepsData(master) && !isBehind) return undefined;
  return {
    rule: 'data-loss',
    setting: joinServiceNames(replicasWithData),
    isUncertain: !context.isLive,
    what: (names) => describeOutdatedMaster(names, replicasWithData),
    losesData: true,
    advice: !context.isLive
      ? text('Let {0} save its data to a volume at {1}.', serviceNameOf(master), dataFolder(master))
      : keepsData(master)
        ? failBackAdvice(master)
        : text(
            'Use {0} first. Then let {1} save its data to a volume at {2}, and restore the backup.',
            userAction('backUp'),
            serviceNameOf(master),
            dataFolder(master),
          ),
  };
}
