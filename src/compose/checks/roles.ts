/** Who would be master at the next start, and whether that loses data. */

import { type Text, text } from '../../core/model/text';
import { keysOf } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { mostCommon, only } from '../../core/model/util/collections';
import { settingOf } from '../read/service-start';
import { dataFolder, keepsData, lacksAof } from '../saved-data';
import { isServer, type Member, nameOf, namesOf } from '../setup';
import { asProblems, type CheckContext, type Flaw, type Problem } from './check-context';
import { linkProblems, lostLink } from './link-problems';
import { linksIn, type WrittenLink } from './links';

export interface Roles {
  readonly links: readonly WrittenLink[];
  /** The node that would be master at the next start, with the files as they are. */
  readonly wouldBe: Member | undefined;
  /** The node that should be master. */
  readonly master: Member | undefined;
}

export function rolesIn(context: CheckContext): Roles {
  const links = linksIn(context);
  const { present } = context;
  if (!context.isLive) return { links, wouldBe: context.group.master, master: context.group.master };
  // What a script starts is taken to keep its role.
  const startsAsMaster = (member: Member): boolean =>
    isServer(member) ? !member.start.isSentinel && !settingOf(member.start, 'replicaof') : member === present;
  const named = links.flatMap(({ destination }) => destination?.member ?? []).filter(startsAsMaster);
  const masters = context.data.filter(startsAsMaster);
  const wouldBe = mostCommon(named) ?? (present && startsAsMaster(present) ? present : only(masters));
  if (!present || !wouldBe) return { links, wouldBe, master: present ?? wouldBe };
  const isRemembered = links.some(
    ({ member, destination }) => member.start.file?.isSaved && destination?.member === present,
  );
  const savesData = isServer(present) && keepsData(present) && isOutdated(context, wouldBe);
  return { links, wouldBe, master: startsAsMaster(present) || isRemembered || savesData ? present : wouldBe };
}

/** Whether a node would start without keys that the present master has. */
function isOutdated(context: CheckContext, member: Member): boolean {
  const hasKeys = context.present?.node !== undefined && keysOf(context.present.node) > 0;
  return hasKeys && !(context.isInSync(member) && isServer(member) && keepsData(member));
}

export function roleProblems(context: CheckContext, roles: Roles): Problem[] {
  const { links, wouldBe, master } = roles;
  if (!master)
    return context.isLive ? [] : links.flatMap((link) => asProblems(link.member, lostLink(context, link)));
  const problems = linkProblems(context, master);
  if (!wouldBe || wouldBe === master)
    return [...problems, ...asProblems(master, emptyStart(context, master))];
  // Swapping roles means removing `replicaof` from one service and adding it to another.
  // Doing only one of these would leave two masters or none, so every node has to be editable (see `isStuck`).
  const losesData = isOutdated(context, wouldBe) && isServer(master) && keepsData(master);
  const isUnread = context.running.some(
    ({ id, container }) => container && !context.nodes.some(({ node }) => node?.id === id),
  );
  const isStuck = isUnread || problems.some(({ changes }) => changes.length === 0);
  return asProblems(wouldBe, {
    rule: losesData ? 'data-loss' : 'conflicting-master',
    setting: nameOf(master),
    what: (names) =>
      losesData
        ? outdatedMaster(names, [master])
        : text(
            '{0} would start as master, although other nodes remember {1} as the master',
            names,
            nameOf(master),
          ),
    losesData,
    span: links.find(({ member }) => member === master)?.written?.span,
    changes: isStuck ? [] : problems.flatMap(({ changes }) => changes),
    advice: failBack(wouldBe),
  });
}

const outdatedMaster = (names: string, losers: readonly Member[]): Text =>
  text(
    '{0} would start as master without the latest data, and {1} would lose it by replicating {0}',
    names,
    namesOf(losers),
  );

const failBack = (master: Member): Text =>
  text(
    'Before you stop the project, make {0} a replica of the present master, and then use {1} to make it master again.',
    nameOf(master),
    userAction('failover'),
  );

/** A master that starts empty empties its replicas. */
function emptyStart(context: CheckContext, master: Member): Flaw | undefined {
  const keepers = context.data.filter(
    (one) => one !== master && keepsData(one) && (!context.isLive || (one.node && keysOf(one.node) > 0)),
  );
  if (!isServer(master) || keepers.length === 0 || lacksAof(master)) return undefined;
  const isBehind = context.present !== undefined && !context.isInSync(master);
  if (keepsData(master) && !isBehind) return undefined;
  return {
    rule: 'data-loss',
    setting: namesOf(keepers),
    isUncertain: !context.isLive,
    what: (names) => outdatedMaster(names, keepers),
    losesData: true,
    advice: !context.isLive
      ? text('Let {0} save its data to a volume at {1}.', nameOf(master), dataFolder(master))
      : keepsData(master)
        ? failBack(master)
        : text(
            'Use {0} first. Then let {1} save its data to a volume at {2}, and restore the backup.',
            userAction('backUp'),
            nameOf(master),
            dataFolder(master),
          ),
  };
}
