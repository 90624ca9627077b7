import { isAnonymous, mountAt as presentMountAt } from '../../core/model/config/data-files';
import type { DataKeeping } from '../../core/model/observed/next-start';
import { type Text, text } from '../../core/model/text';
import { keysOf, observedRole } from '../../core/model/topology';
import { firstOfEach, groupBy } from '../../core/model/util/collections';
import { joinedByService, WITHOUT_COMPOSE } from '../describe-start';
import { isIgnored } from '../ignored';
import { isKept, mountAt } from '../read/container-files';
import { directivesNamed, settingOf } from '../read/service-start';
import { RULES } from '../rules';
import { dataFolder, isMasterWithKeys, keepsData, lacksAof, savesAtStop } from '../saved-data';
import { isServer, type Member, nameOf, namesOf, type Setup } from '../setup';
import { addressConflicts } from './address-conflicts';
import { announcementProblems } from './announcements';
import { CheckContext, checkEach, type Group, keyOf, type LiveState, type Problem } from './check-context';
import { clusterOutlook } from './cluster';
import { definitionProblems } from './definitions';
import { exposedServers, exposureProblems } from './exposure';
import { groupsIn, isRedis } from './groups';
import { hostAliasProblems } from './host-alias';
import { invalidSettings } from './invalid-settings';
import { invisibleCharacters, isGarbled } from './invisible-characters';
import { nameProblems } from './link-problems';
import { loginProblems } from './logins';
import { type Misread, withoutMisread } from './misread';
import { permissionProblems } from './permissions';
import { quorumProblems } from './quorum';
import { networkOwner } from './reach';
import { type Roles, roleProblems, rolesIn } from './roles';
import { settingProblems } from './settings';
import { sharedKeys } from './shared-files';
import { startFaults } from './start-faults';
import { undefinedReferences } from './undefined-references';
import { withoutGuesses } from './unset-variables';

export interface StartCheck {
  readonly groups: readonly Group[];
  /** Who would be master, whom the sentinels would monitor, and what would be kept. */
  readonly outlook: readonly Text[];
  readonly problems: readonly Problem[];
  /** The problems that the user has accepted, by an option or a comment. */
  readonly ignored: readonly Problem[];
  readonly unchecked: readonly Text[];
  readonly differences: readonly Text[];
  /** What a patch must not bring about: lost data, a project that does not start, or a server that is open to strangers. */
  readonly harms: readonly Problem[];
  readonly dataKeeping: readonly DataKeeping[];
}

/**
 * What `docker compose down` and `up` would make of a running topology, or of all those that the files define.
 * @param misread the nodes whose running servers contradict our reading, from `findMisread`
 */
export function checkStart(read: Setup, live: LiveState, misread: Misread = new Map()): StartCheck {
  const setup = withoutMisread(read, misread);
  const groups = groupsIn(setup, live);
  const checks = groups.map((group) => checkGroup(new CheckContext(setup, live, group), misread));
  // A sentinel may belong to several topologies.
  const all = firstOfEach(
    checks.flatMap(({ problems }) => problems),
    (one) => (live.topology ? one : `${keyOf(one)} ${one.span?.start}`),
  );
  const ignored = new Set(all.filter((one) => isIgnored(one, setup, live.ignored)));
  // What else seems wrong with such a service may follow from the character, and a fix for it would be a guess.
  const garbled = new Set(all.flatMap((one) => (isGarbled(one) && !ignored.has(one) ? one.member : [])));
  const isShown = (one: Problem): boolean => one.rule === 'invisible-character' || !garbled.has(one.member);
  return {
    groups,
    outlook: checks.flatMap(({ outlook }) => outlook),
    // Such characters are corrected first, because other edits would copy them.
    problems: all
      .filter((one) => !ignored.has(one) && isShown(one))
      .sort((a, b) => Number(b.rule === 'invisible-character') - Number(a.rule === 'invisible-character')),
    ignored: [...ignored],
    unchecked:
      groups.length > 0 ? checks.flatMap(({ unchecked }) => unchecked) : unreadPlainServer(setup, live),
    differences: checks.flatMap(({ differences }) => differences),
    harms: checks.flatMap(({ harms }) => harms),
    dataKeeping: checks.flatMap(({ dataKeeping }) => dataKeeping),
  };
}

/** A single server gets no advice. But its script or its unseen file may hide a topology. */
function unreadPlainServer(setup: Setup, live: LiveState): Text[] {
  const members = setup.members
    .filter((one) => isRedis(one) && (one.baseImage !== '' || one.service.build))
    .filter(({ start }) => start.kind !== 'unreadable' || !start.isAbsent);
  return unreadNodes(new CheckContext(setup, live, { shape: 'none', members, helpers: [] }), new Map(), []);
}

function checkGroup(context: CheckContext, misread: Misread): Omit<StartCheck, 'ignored' | 'groups'> {
  const { live } = context;
  const roles = context.shape === 'cluster' ? undefined : rolesIn(context);
  const shape = roles
    ? {
        outlook: roleOutlook(roles),
        problems: [
          ...roleProblems(context, roles),
          ...nameProblems(context),
          ...announcementProblems(context),
          ...quorumProblems(context),
        ],
      }
    : clusterOutlook(context);
  // Running servers have their ports, networks and permissions already, so some checks are for files alone.
  const ofFiles = (...checks: ((context: CheckContext) => Problem[])[]): Problem[] =>
    context.isLive ? [] : checks.flatMap((check) => check(context));
  const faults = [
    ...invisibleCharacters(context),
    ...startFaults(context),
    ...invalidSettings(context),
    ...ofFiles(addressConflicts, undefinedReferences, sharedKeys),
  ];
  const ofTopology = (): Problem[] => [
    ...shape.problems,
    ...aofProblems(context),
    ...loginProblems(context, roles),
    ...settingProblems(context),
    ...exposureProblems(context),
    ...definitionProblems(context),
    ...ofFiles(hostAliasProblems, permissionProblems),
  ];
  const found = [...faults, ...(context.shape === 'none' ? [] : ofTopology())];
  const problems = withoutGuesses(
    context,
    found.map((one) => (RULES[one.rule].severity === 'warning' ? { ...one, isUncertain: true } : one)),
  );
  return {
    outlook: [...shape.outlook, ...keptOutlook(context)],
    problems,
    harms: [
      ...problems.filter((one) => (one.losesData && !one.isUncertain) || one.blocksStart),
      ...exposedServers(context),
    ],
    dataKeeping: context.setup.members.flatMap((member) => dataKeepingOf(member, context, roles) ?? []),
    differences: context.differences,
    unchecked: [
      ...unreadNodes(context, misread, problems),
      ...(context.isLive ? [] : leftToRunTime(context)),
      ...context.unchecked,
      ...(live.isConfirmed ? [] : [WITHOUT_COMPOSE]),
    ],
  };
}

function roleOutlook({ links, wouldBe }: Roles): Text[] {
  const monitors = links.filter(({ member, destination }) => member.start.isSentinel && destination);
  const targetOf = ({ destination, address }: (typeof links)[number]) =>
    destination?.member ? nameOf(destination.member) : address;
  return [
    ...(wouldBe?.start.kind === 'server' ? [text('{0} would start as master.', nameOf(wouldBe))] : []),
    ...groupBy(monitors, targetOf).map((same) =>
      text('{0} would monitor {1}.', namesOf(same.map(({ member }) => member)), targetOf(same[0])),
    ),
  ];
}

function dataKeepingOf(
  member: Member,
  context: CheckContext,
  roles: Roles | undefined,
): DataKeeping | undefined {
  const { node, service } = member;
  if (node?.answer.kind !== 'data') return undefined;
  return {
    project: service.project,
    service: service.name,
    isMaster: roles?.wouldBe ? roles.wouldBe === member : observedRole(node) === 'master',
    keys: keysOf(node),
    keptBy: keptBy(member, context),
  };
}

/** What would keep a node's keys, such as a mount. Nothing is promised for a server whose settings are unknown. */
function keptBy(member: Member, context: CheckContext): DataKeeping['keptBy'] {
  if (!isServer(member) || !savesAtStop(member) || context.isKilledAtStop(member)) return 'nothing';
  if (keepsData(member)) return 'mount';
  const folder = dataFolder(member);
  const present = presentMountAt(folder, member.node?.evidence?.container?.mounts ?? []);
  if (present?.type === 'volume' && isAnonymous(present) && !isKept(member.service, folder))
    return 'anonymousVolume';
  const isInMemory =
    present?.type === 'tmpfs' || (!present && mountAt(member.service, folder)?.kind === 'fresh');
  return isInMemory ? 'nothing' : 'container';
}

/** A replica gets its data again from its master. */
const aofProblems = ({ data }: CheckContext): Problem[] =>
  checkEach(data.filter(isMasterWithKeys).filter(lacksAof), (member) => ({
    rule: 'data-loss',
    setting: 'appendonly',
    what: (names) =>
      text(
        '{0} would start empty: with “appendonly yes” it ignores the RDB file, and there is no AOF yet',
        names,
      ),
    losesData: true,
    span: settingOf(member.start, 'appendonly')?.span,
    advice: text(
      'Before you stop the project, send “CONFIG SET appendonly yes” to {0}, and wait until “INFO persistence” shows aof_rewrite_in_progress:0.',
      nameOf(member),
    ),
  }));

function keptOutlook(context: CheckContext): Text[] {
  const keeping = context.data.filter(keepsData);
  const losing = context.data.filter((one) => !keepsData(one) && !lacksAof(one));
  const moving = context.nodes.filter(({ service }) =>
    networkOwner(context, service).networks.some(({ address }) => !address),
  );
  return [
    ...(keeping.length > 0 ? [text('{0} would load the saved data.', namesOf(keeping))] : []),
    ...(losing.length > 0
      ? [
          text(
            '{0} would start empty: no data is saved on a named volume or in a mounted folder.',
            namesOf(losing),
          ),
        ]
      : []),
    ...(moving.length > 0 ? [text('{0} may get other IP addresses.', namesOf(moving))] : []),
    ...(moving.length === 0 && context.nodes.length > 0 ? [text('The addresses would stay the same.')] : []),
  ];
}

/** What only running servers would show. */
function leftToRunTime({ nodes, shape, group }: CheckContext): Text[] {
  const scripts = shape === 'none' ? group.helpers.filter(({ start }) => start.kind === 'script') : [];
  const ofScripts = scripts.map((member) =>
    text('what {0} does to the servers (a script decides)', nameOf(member)),
  );
  const ofNodes = nodes.flatMap((member) => {
    const { start, service } = member;
    const isIdle = start.isSentinel && start.file && directivesNamed(start, 'sentinel monitor').length === 0;
    const { file } = start;
    const isRewritten = file && start.command && (file.mount ? start.isSentinel && file.isSaved : true);
    const isSeeded = isRewritten && isKept(service, file.path);
    return [
      ...(isIdle ? [text('the master of {0} (its files name none)', nameOf(member))] : []),
      ...(isSeeded
        ? [text('a second start of {0} (it would read the configuration that it has saved)', nameOf(member))]
        : []),
    ];
  });
  return [...ofScripts, ...ofNodes];
}

/** Notes the nodes whose settings are unknown as not checked, unless one of `problems` already says why. */
function unreadNodes(
  { group, running }: CheckContext,
  misread: Misread,
  problems: readonly Problem[],
): Text[] {
  const own = group.members;
  const isExplained = (member: Member) => problems.some((one) => one.member === member);
  const scripted = own.flatMap((member) => {
    const { start, node } = member;
    const isUnread = start.kind === 'script' || start.kind === 'creator';
    if (!isUnread || misread.has(node?.id ?? '') || isExplained(member)) return [];
    const why = start.kind === 'script' ? start.why : text('it starts no server');
    return text('the settings of {0} ({1})', nameOf(member), why);
  });
  const contradicted = own.flatMap((member) => {
    const names = misread.get(member.node?.id ?? '');
    if (!names) return [];
    return text(
      'the settings of {0} (the running server has another “{1}” than its files seem to set)',
      nameOf(member),
      names.join(', '),
    );
  });
  const unreadable = own.flatMap((member) => {
    const { start } = member;
    if (start.kind !== 'unreadable' || isExplained(member)) return [];
    return text(
      'the settings of {0} ({1} is in an image or a volume, or cannot be read)',
      nameOf(member),
      start.path,
    );
  });
  const others = running.filter((node) => node.container && !own.some((one) => one.node?.id === node.id));
  return [
    ...joinedByService([...scripted, ...contradicted, ...unreadable]),
    ...(others.length > 0
      ? [text('{0} (not defined in these files)', others.map(({ name }) => name).join(', '))]
      : []),
  ];
}
