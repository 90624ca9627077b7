import { isAnonymousVolume, findMountOf as presentMountAt } from '../../core/model/config/data-files';
import type { DataRetention } from '../../core/model/observed/next-start';
import { type Text, text } from '../../core/model/text';
import { keyCountOf, observedRole } from '../../core/model/topology';
import { firstOfEach, groupBy } from '../../core/model/util/collections';
import { mergeTextsByService, UNCHECKED_WITHOUT_COMPOSE_MESSAGE } from '../describe-start';
import { isProblemIgnored } from '../ignored';
import { seemsToRunRedis } from '../is-redis';
import type { ComposeProblem } from '../problem';
import { isPathPersistent, serviceMountAt } from '../read/container-files';
import { directivesNamed, effectiveSetting } from '../read/service-start';
import { LINT_RULE_INFO } from '../rules';
import {
  isMasterWithKeys,
  lacksConfiguredAofFile,
  nextContainerKeepsKeys,
  savesKeysAtStop,
  serverDataFolder,
} from '../saved-data';
import {
  type ComposeMember,
  type ComposeSetup,
  isServerMember,
  joinServiceNames,
  serviceNameOf,
} from '../setup';
import { findAddressConflicts } from './address-conflicts';
import { announcementProblems } from './announcements';
import {
  type ComposeTopologyGroup,
  checkEachMember,
  composeProblemKey,
  type LiveTopologyState,
  StartCheckContext,
} from './check-context';
import { checkClusterStart } from './cluster';
import { serviceDefinitionProblems } from './definitions';
import { exposedServerProblems, exposureProblems } from './exposure';
import { findTopologyGroups } from './groups';
import { dockerHostAliasProblems } from './host-alias';
import { invalidSettingProblems } from './invalid-settings';
import { invisibleCharacterProblems, isInvisibleCharInService } from './invisible-characters';
import { masterLoginProblems } from './logins';
import { type MisreadSettings, withMisreadSettingsUnknown } from './misread';
import { filePermissionProblems } from './permissions';
import { quorumProblems } from './quorum';
import { networkOwnerServiceOf } from './resolve-address';
import { sentinelResolveHostnamesProblems } from './resolve-hostnames';
import { type NextStartRoles, predictRoles, roleProblems } from './roles';
import { runtimeSettingProblems } from './settings';
import { sharedDataFileProblems } from './shared-files';
import { startCommandProblems } from './start-problems';
import { undefinedReferenceProblems } from './undefined-references';
import { withoutProblemsFromUnsetVariables } from './unset-variables';

export interface StartCheckResult {
  readonly groups: readonly ComposeTopologyGroup[];
  /** Who would be master, whom the sentinels would monitor, and what would be kept. */
  readonly predictions: readonly Text[];
  readonly problems: readonly ComposeProblem[];
  /** The problems that the user has accepted, by an option or a comment. */
  readonly ignoredProblems: readonly ComposeProblem[];
  readonly notChecked: readonly Text[];
  readonly runtimeDifferences: readonly Text[];
  /**
   * The problems that a patch must not bring about: lost data, a project that does not start, or a server that is open
   * to strangers.
   */
  readonly harmfulProblems: readonly ComposeProblem[];
  readonly dataRetention: readonly DataRetention[];
}

/**
 * Predicts the result of `docker compose down` and `up` for a running topology, or for all those that the files define.
 * @param misreadSettings the nodes whose running servers contradict our reading, from `findMisreadSettings`
 */
export function checkNextStart(
  originalSetup: ComposeSetup,
  live: LiveTopologyState,
  misreadSettings: MisreadSettings = new Map(),
): StartCheckResult {
  const setup = withMisreadSettingsUnknown(originalSetup, misreadSettings);
  const groups = findTopologyGroups(setup, live);
  const checks = groups.map((group) =>
    checkGroup(new StartCheckContext(setup, live, group), misreadSettings),
  );
  // A sentinel may belong to several topologies.
  const allProblems = firstOfEach(
    checks.flatMap(({ problems }) => problems),
    (one) => (live.topology ? one : `${composeProblemKey(one)} ${one.span?.start}`),
  );
  const ignoredProblems = new Set(
    allProblems.filter((one) => isProblemIgnored(one, setup, live.ignoredRules)),
  );
  // Other apparent problems of such a service may follow from the invisible character, and a fix for them would be a
  // guess.
  const garbledMembers = new Set(
    allProblems.flatMap((one) =>
      isInvisibleCharInService(one) && !ignoredProblems.has(one) ? one.member : [],
    ),
  );
  const isReported = (one: ComposeProblem): boolean =>
    one.rule === 'invisible-character' || !garbledMembers.has(one.member);
  return {
    groups,
    predictions: checks.flatMap(({ predictions: outlook }) => outlook),
    // Such characters are corrected first, because other edits would copy them.
    problems: allProblems
      .filter((one) => !ignoredProblems.has(one) && isReported(one))
      .sort((a, b) => Number(b.rule === 'invisible-character') - Number(a.rule === 'invisible-character')),
    ignoredProblems: [...ignoredProblems],
    notChecked:
      groups.length > 0
        ? checks.flatMap(({ notChecked: unchecked }) => unchecked)
        : describeUnreadSingleServer(setup, live),
    runtimeDifferences: checks.flatMap(({ runtimeDifferences: differences }) => differences),
    harmfulProblems: checks.flatMap(({ harmfulProblems }) => harmfulProblems),
    dataRetention: checks.flatMap(({ dataRetention: dataKeeping }) => dataKeeping),
  };
}

/** A single server gets no advice. But its script or its unseen file may hide a topology. */
function describeUnreadSingleServer(setup: ComposeSetup, live: LiveTopologyState): Text[] {
  const members = setup.members
    .filter((one) => seemsToRunRedis(one) && (one.baseImage !== '' || one.service.build))
    .filter(({ start }) => start.kind !== 'unreadable' || !start.isAbsent);
  return describeUnreadNodes(
    new StartCheckContext(setup, live, { shape: 'none', members, setupHelpers: [] }),
    new Map(),
    [],
  );
}

function checkGroup(
  context: StartCheckContext,
  misreadSettings: MisreadSettings,
): Omit<StartCheckResult, 'ignoredProblems' | 'groups'> {
  const { liveState: live } = context;
  const roles = context.shape === 'cluster' ? undefined : predictRoles(context);
  const shapeCheck = roles
    ? {
        outlook: describePredictedRoles(roles),
        problems: [
          ...roleProblems(context, roles),
          ...sentinelResolveHostnamesProblems(context),
          ...announcementProblems(context),
          ...quorumProblems(context),
        ],
      }
    : checkClusterStart(context);
  // Running servers have their ports, networks and permissions already, so some checks are for files alone.
  const checkFilesOnly = (
    ...checks: ((context: StartCheckContext) => ComposeProblem[])[]
  ): ComposeProblem[] => (context.hasLiveTopology ? [] : checks.flatMap((check) => check(context)));
  const startProblems = [
    ...invisibleCharacterProblems(context),
    ...startCommandProblems(context),
    ...invalidSettingProblems(context),
    ...checkFilesOnly(findAddressConflicts, undefinedReferenceProblems, sharedDataFileProblems),
  ];
  const topologyProblems = (): ComposeProblem[] => [
    ...shapeCheck.problems,
    ...aofProblems(context),
    ...masterLoginProblems(context, roles),
    ...runtimeSettingProblems(context),
    ...exposureProblems(context),
    ...serviceDefinitionProblems(context),
    ...checkFilesOnly(dockerHostAliasProblems, filePermissionProblems),
  ];
  const rawProblems = [...startProblems, ...(context.shape === 'none' ? [] : topologyProblems())];
  const problems = withoutProblemsFromUnsetVariables(
    context,
    rawProblems.map((one) =>
      LINT_RULE_INFO[one.rule].severity === 'warning' ? { ...one, isUncertain: true } : one,
    ),
  );
  return {
    predictions: [...shapeCheck.outlook, ...describePredictedDataAndAddresses(context)],
    problems,
    harmfulProblems: [
      ...problems.filter((one) => (one.losesData && !one.isUncertain) || one.blocksStart),
      ...exposedServerProblems(context),
    ],
    dataRetention: context.setup.members.flatMap((member) => dataRetentionOf(member, context, roles) ?? []),
    runtimeDifferences: context.runtimeDifferences,
    notChecked: [
      ...describeUnreadNodes(context, misreadSettings, problems),
      ...(context.hasLiveTopology ? [] : describeRuntimeUnknowns(context)),
      ...context.notChecked,
      ...(live.isConfirmedByCompose ? [] : [UNCHECKED_WITHOUT_COMPOSE_MESSAGE]),
    ],
  };
}

function describePredictedRoles({ masterLinks: links, predictedMaster }: NextStartRoles): Text[] {
  const monitorLinks = links.filter(({ member, destination }) => member.start.isSentinel && destination);
  const targetOf = ({ destination, address }: (typeof links)[number]) =>
    destination?.member ? serviceNameOf(destination.member) : address;
  return [
    ...(predictedMaster?.start.kind === 'server'
      ? [text('{0} would start as master.', serviceNameOf(predictedMaster))]
      : []),
    ...groupBy(monitorLinks, targetOf).map((sameTarget) =>
      text(
        '{0} would monitor {1}.',
        joinServiceNames(sameTarget.map(({ member }) => member)),
        targetOf(sameTarget[0]),
      ),
    ),
  ];
}

function dataRetentionOf(
  member: ComposeMember,
  context: StartCheckContext,
  roles: NextStartRoles | undefined,
): DataRetention | undefined {
  const { node, service } = member;
  if (node?.pollResult.kind !== 'data') return undefined;
  return {
    project: service.projectName,
    service: service.name,
    isMaster: roles?.predictedMaster ? roles.predictedMaster === member : observedRole(node) === 'master',
    keys: keyCountOf(node),
    keptBy: storageKeepingKeys(member, context),
  };
}

/**
 * The storage that would keep a node's keys, such as a mount. Nothing is promised for a server whose settings are
 * unknown.
 */
function storageKeepingKeys(member: ComposeMember, context: StartCheckContext): DataRetention['keptBy'] {
  if (!isServerMember(member) || !savesKeysAtStop(member) || context.isKilledAtStop(member)) return 'nothing';
  if (nextContainerKeepsKeys(member)) return 'mount';
  const folder = serverDataFolder(member);
  const presentMount = presentMountAt(folder, member.node?.evidence?.container?.mounts ?? []);
  if (
    presentMount?.type === 'volume' &&
    isAnonymousVolume(presentMount) &&
    !isPathPersistent(member.service, folder)
  )
    return 'anonymousVolume';
  const isInMemory =
    presentMount?.type === 'tmpfs' ||
    (!presentMount && serviceMountAt(member.service, folder)?.kind === 'fresh');
  return isInMemory ? 'nothing' : 'container';
}

/** Only masters are checked, because a replica gets its data again from its master. */
const aofProblems = ({ data }: StartCheckContext): ComposeProblem[] =>
  checkEachMember(data.filter(isMasterWithKeys).filter(lacksConfiguredAofFile), (member) => ({
    rule: 'data-loss',
    setting: 'appendonly',
    describeForServices: (names) =>
      text(
        '{0} would start empty: with “appendonly yes” it ignores the RDB file, and there is no AOF yet',
        names,
      ),
    losesData: true,
    span: effectiveSetting(member.start, 'appendonly')?.span,
    advice: text(
      'Before you stop the project, send “CONFIG SET appendonly yes” to {0}, and wait until “INFO persistence” shows aof_rewrite_in_progress:0.',
      serviceNameOf(member),
    ),
  }));

function describePredictedDataAndAddresses(context: StartCheckContext): Text[] {
  const keepingData = context.data.filter(nextContainerKeepsKeys);
  const losingData = context.data.filter(
    (one) => !nextContainerKeepsKeys(one) && !lacksConfiguredAofFile(one),
  );
  const withDynamicAddress = context.serverMembers.filter(({ service }) =>
    networkOwnerServiceOf(context, service).networks.some(({ address }) => !address),
  );
  return [
    ...(keepingData.length > 0
      ? [text('{0} would load the saved data.', joinServiceNames(keepingData))]
      : []),
    ...(losingData.length > 0
      ? [
          text(
            '{0} would start empty: no data is saved on a named volume or in a mounted folder.',
            joinServiceNames(losingData),
          ),
        ]
      : []),
    ...(withDynamicAddress.length > 0
      ? [text('{0} may get other IP addresses.', joinServiceNames(withDynamicAddress))]
      : []),
    ...(withDynamicAddress.length === 0 && context.serverMembers.length > 0
      ? [text('The addresses would stay the same.')]
      : []),
  ];
}

/** Lists the questions that only running servers could answer. */
function describeRuntimeUnknowns({ serverMembers: nodes, shape, group }: StartCheckContext): Text[] {
  const scripts = shape === 'none' ? group.setupHelpers.filter(({ start }) => start.kind === 'script') : [];
  const scriptUnknowns = scripts.map((member) =>
    text('what {0} does to the servers (a script decides)', serviceNameOf(member)),
  );
  const nodeUnknowns = nodes.flatMap((member) => {
    const { start, service } = member;
    const monitorsNothing =
      start.isSentinel && start.configFile && directivesNamed(start, 'sentinel monitor').length === 0;
    const { configFile: file } = start;
    const isRewritten =
      file && start.command && (file.mount ? start.isSentinel && file.keepsSavedState : true);
    const keepsRewrittenFile = isRewritten && isPathPersistent(service, file.path);
    return [
      ...(monitorsNothing ? [text('the master of {0} (its files name none)', serviceNameOf(member))] : []),
      ...(keepsRewrittenFile
        ? [
            text(
              'a second start of {0} (it would read the configuration that it has saved)',
              serviceNameOf(member),
            ),
          ]
        : []),
    ];
  });
  return [...scriptUnknowns, ...nodeUnknowns];
}

/** Notes the nodes whose settings are unknown as not checked, unless one of `problems` already says why. */
function describeUnreadNodes(
  { group, runningNodes }: StartCheckContext,
  misreadSettings: MisreadSettings,
  problems: readonly ComposeProblem[],
): Text[] {
  const groupMembers = group.members;
  const isExplained = (member: ComposeMember) => problems.some((one) => one.member === member);
  const scriptedNotes = groupMembers.flatMap((member) => {
    const { start, node } = member;
    const isUnread = start.kind === 'script' || start.kind === 'creator';
    if (!isUnread || misreadSettings.has(node?.id ?? '') || isExplained(member)) return [];
    const why = start.kind === 'script' ? start.why : text('it starts no server');
    return text('the settings of {0} ({1})', serviceNameOf(member), why);
  });
  const contradictedNotes = groupMembers.flatMap((member) => {
    const names = misreadSettings.get(member.node?.id ?? '');
    if (!names) return [];
    return text(
      'the settings of {0} (the running server has another “{1}” than its files seem to set)',
      serviceNameOf(member),
      names.join(', '),
    );
  });
  const unreadableNotes = groupMembers.flatMap((member) => {
    const { start } = member;
    if (start.kind !== 'unreadable' || isExplained(member)) return [];
    return text(
      'the settings of {0} ({1} is in an image or a volume, or cannot be read)',
      serviceNameOf(member),
      start.path,
    );
  });
  const undefinedNodes = runningNodes.filter(
    (node) => node.container && !groupMembers.some((one) => one.node?.id === node.id),
  );
  return [
    ...mergeTextsByService([...scriptedNotes, ...contradictedNotes, ...unreadableNotes]),
    ...(undefinedNodes.length > 0
      ? [text('{0} (not defined in these files)', undefinedNodes.map(({ name }) => name).join(', '))]
      : []),
  ];
}
