/** Mistakes in a service's own definition, which each new container has again. */
import { ANNOUNCED_LOOPBACK } from '../../core/model/addresses/addresses';
import { GLOBAL_SENTINEL_SETTINGS } from '../../core/model/parse/sentinel';
import { text } from '../../core/model/text';
import { keyCountOf } from '../../core/model/topology';
import { isWithinPath } from '../../core/model/util/is-within-path';
import { type SourceSpan, sourceSpanOf } from '../../core/startup/traced';
import { isFullyKnownWord } from '../../core/startup/unknown-text';
import { createSettingChange } from '../change';
import type { ComposeProblem, ComposeProblemDetails } from '../problem';
import type { ComposeService } from '../read/model';
import { directivesNamed, effectiveSetting, settingNameOfDirective } from '../read/service-start';
import { nextContainerKeepsFile, nextContainerKeepsKeys, serverDataFolder } from '../saved-data';
import {
  effectiveSettingText,
  findMemberOfService,
  isServiceScaled,
  type ServerMember,
  serviceNameOf,
} from '../setup';
import { addressChooserOf } from './addressing';
import { checkEachMember, type StartCheckContext } from './check-context';
import { configuredMasterLinksIn } from './links';
import { describeUnwritableMountedFile, mayBeDeniedConfigWrite } from './permissions';
import { resolveComposeAddress, sharedNetworks } from './resolve-address';

type DefinitionCheck = (
  member: ServerMember,
  context: StartCheckContext,
) => ComposeProblemDetails | undefined;

export const serviceDefinitionProblems = (context: StartCheckContext): ComposeProblem[] =>
  DEFINITION_CHECKS.flatMap((check) =>
    checkEachMember(context.serverMembers, (member) => check(member, context)),
  );

const checkDaemonize: DefinitionCheck = (member) => {
  const setting = effectiveSetting(member.start, 'daemonize');
  // A script that goes on after the server may keep its container alive.
  const endsContainer = member.container
    ? member.container.exitCode !== undefined
    : member.start.isBehindShell !== true;
  if (setting?.text.toLowerCase() !== 'yes' || !endsContainer) return undefined;
  return {
    rule: 'daemonize',
    describeForServices: (names) => text('{0} would go into the background, which ends a container', names),
    span: setting.span,
    changes: [createSettingChange(member, 'daemonize', ['no'])],
    causedFindingKinds: ['exited', 'restarting'],
  };
};

/** A sentinel saves by replacing its file, which it cannot do with a mount. */
const checkSentinelFileWritable: DefinitionCheck = (member, context) => {
  const { isSentinel, configFile: file, command } = member.start;
  if (
    !isSentinel ||
    !command ||
    !file?.mount ||
    !(file.mount.target === file.path || file.mount.isReadOnly || hasLoggedUnwritableFile(member))
  )
    return undefined;
  const exits = file.mount.isReadOnly || hasLoggedUnwritableFile(member);
  return {
    rule: 'sentinel-file',
    isUncertain: !exits,
    describeForServices: (names) => {
      if (exits)
        return text('{0} would exit, because a sentinel must be able to write its configuration file', names);
      if (mayBeDeniedConfigWrite(context, member)) return describeUnwritableMountedFile(names);
      return text(
        '{0} would be unable to save to the mounted file, and would forget a failover at a restart',
        names,
      );
    },
    span: file.mount.span,
    changes: [{ kind: 'copyFile', service: member.service }],
    causedFindingKinds: ['unwritable-file', 'exited', 'restarting'],
  };
};

const hasLoggedUnwritableFile = ({ node }: ServerMember): boolean =>
  /is not writable/.test(node?.evidence?.fatalLine ?? '');

/** A sentinel does not start with a setting for a master that it does not monitor. */
const checkMasterNames: DefinitionCheck = (member) => {
  const monitoredNames = directivesNamed(member.start, 'sentinel monitor').map(
    ({ words }) => words[2]?.value,
  );
  const strayLines = directivesNamed(member.start, 'sentinel').filter(
    ({ words: [, name, master, value] }) =>
      name &&
      value &&
      !GLOBAL_SENTINEL_SETTINGS.has(name.value.toLowerCase()) &&
      !monitoredNames.includes(master?.value),
  );
  const [first] = strayLines;
  if (
    !first ||
    monitoredNames.length !== 1 ||
    !strayLines.every(({ words }) => words.every(isFullyKnownWord))
  )
    return undefined;
  return {
    rule: 'sentinel-master-name',
    describeForServices: (names) =>
      text(
        '{0} would exit, because a setting names the master “{1}” instead of “{2}”',
        names,
        first.words[2]?.value ?? '',
        monitoredNames[0] ?? '',
      ),
    span: sourceSpanOf(first.words[2]?.chars ?? []),
    changes: strayLines.flatMap((line) => {
      const [, name = '', , ...values] = line.words.map(({ value }) => value);
      // The check of logins adds the right password.
      const renameChanges =
        name.toLowerCase() === 'auth-pass'
          ? []
          : [createSettingChange(member, `sentinel ${name} ${monitoredNames[0]}`, values)];
      return [...renameChanges, createSettingChange(member, settingNameOfDirective(line))];
    }),
    causedFindingKinds: ['exited', 'restarting', 'unmonitored-name'],
  };
};

const checkDuplicateSentinelId: DefinitionCheck = (member, { sentinels, setup }) => {
  const setting = effectiveSetting(member.start, 'sentinel myid');
  const hasSameId = (other: ServerMember): boolean =>
    (other !== member || isServiceScaled(member, setup)) &&
    effectiveSettingText(other, 'sentinel myid') === setting?.text;
  if (!setting?.isKnown || !sentinels.some(hasSameId)) return undefined;
  return {
    rule: 'sentinel-myid',
    describeForServices: (names) => text('{0} would start with the id of another sentinel', names),
    span: setting.span,
    changes: [createSettingChange(member, 'sentinel myid')],
    causedFindingKinds: ['same-sentinel-id'],
  };
};

/** Checks the replicas and other sentinels that a sentinel has saved, here or on the machine of the file's author. */
const checkSentinelKnownNodes: DefinitionCheck = (member, context) => {
  if (!member.start.isSentinel) return undefined;
  const masterNames = configuredMasterLinksIn(context).flatMap((link) =>
    link.member === member ? link.name.split(' ')[2] : [],
  );
  const knownNodes = ['known-replica', 'known-sentinel']
    .flatMap((kind) =>
      masterNames.flatMap((name) => directivesNamed(member.start, `sentinel ${kind} ${name}`)),
    )
    .map((line) => ({
      line,
      destination: resolveComposeAddress(
        context,
        member,
        line.words[3]?.value ?? '',
        Number(line.words[4]?.value),
      ),
    }));
  // A sentinel that is not running finds the others again by itself.
  const isSaved = context.hasLiveTopology && member.start.configFile?.keepsSavedState === true;
  const [firstStale, ...otherStale] = knownNodes.filter(
    ({ destination }) =>
      destination.kind === 'assigned' || (!isSaved && !destination.member && destination.kind !== 'unknown'),
  );
  if (!firstStale) return undefined;
  const savedMember = firstStale.destination.member;
  const staticAddress =
    isSaved && savedMember
      ? addressChooserOf(context).assignStaticAddress(
          savedMember,
          sharedNetworks(context, member, savedMember)[0]?.name ?? '',
        )
      : undefined;
  return {
    rule: 'sentinel-known-nodes',
    describeForServices: (serviceNames) =>
      text(
        '{0} would look for replicas and sentinels at addresses that they may no longer have',
        serviceNames,
      ),
    span: sourceSpanOf(firstStale.line.words[3]?.chars ?? []),
    changes: isSaved
      ? (staticAddress?.requiredChanges ?? [])
      : [firstStale, ...otherStale].map(({ line }) =>
          createSettingChange(member, settingNameOfDirective(line)),
        ),
    advice: text('Give each node a fixed address (“ipv4_address” in Compose).'),
    causedFindingKinds: ['stale-replicas', 'stale-sentinels'],
  };
};

const checkDuplicateModules: DefinitionCheck = (member) => {
  const paths = (member.node?.evidence?.duplicateModules?.lines ?? []).map(
    (line) => line.trim().split(/\s+/)[1],
  );
  const lines = member.start.configFile?.mount
    ? paths.flatMap((path) => directivesNamed(member.start, `loadmodule ${path}`))
    : [];
  if (!lines[0]) return undefined;
  return {
    rule: 'duplicate-module',
    describeForServices: (names) =>
      text('{0} would exit, because the configuration file and the image load the same module', names),
    span: sourceSpanOf(lines[0].words[1]?.chars ?? []),
    changes: lines.map((line) => createSettingChange(member, settingNameOfDirective(line))),
    causedFindingKinds: ['modules-twice'],
  };
};

/**
 * Checks that the files have the volume to which a repair has moved the data. That volume's name is the container's,
 * plus an id.
 */
const checkVolumeAddedByRepair: DefinitionCheck = (member) => {
  const { node, service, start } = member;
  const folder = serverDataFolder(member);
  const volume = node?.evidence?.container?.mounts.find(
    ({ source, destination }) =>
      isWithinPath(folder, destination) && source.replace(/-[0-9a-f]{12}$/, '') === node.container?.name,
  );
  if (!volume || start.isSentinel || nextContainerKeepsFile(member, folder)) return undefined;
  const key = `${service.name}-data`;
  return {
    rule: 'data-loss',
    setting: 'volumes',
    describeForServices: (names) =>
      text('{0} would start without the volume to which the data was moved', names),
    losesData: true,
    changes: [
      {
        kind: 'key',
        service,
        isTopLevel: true,
        path: ['volumes', key],
        value: { name: volume.source, external: true },
      },
      { kind: 'item', service, key: 'volumes', value: `${key}:${volume.destination}` },
    ],
  };
};

/** Checks that the files have the port that a repair has published. */
const checkPortPublishedByRepair: DefinitionCheck = (member, context) => {
  const { node, service } = member;
  const isPublishedByRepair =
    context.hasOrHadFinding('publishPort') || node?.evidence?.config?.announceHostname === ANNOUNCED_LOOPBACK;
  if (
    !node ||
    !isPublishedByRepair ||
    node.container?.publishedPort !== node.port ||
    service.networkMode !== ''
  )
    return undefined;
  if (service.ports.some(({ target }) => target === node.port)) return undefined;
  return {
    rule: 'runtime-change',
    setting: 'ports',
    describeForServices: (names) => text('{0} would no longer be published on this machine', names),
    changes: [{ kind: 'item', service, key: 'ports', value: `127.0.0.1:${node.port}:${node.port}` }],
  };
};

/** A shell does not pass on the signal to stop, so the server is killed before it can save. */
const checkStopSignal: DefinitionCheck = (member, context) => {
  const { node, start } = member;
  if (!node || keyCountOf(node) === 0 || !nextContainerKeepsKeys(member) || !context.isKilledAtStop(member))
    return undefined;
  return {
    rule: 'stop-signal',
    describeForServices: (names) =>
      text(
        '{0} would lose the writes since the last snapshot, because a shell keeps the stop signal from the server',
        names,
      ),
    span: start.command?.[0]?.spanWithQuotes,
    losesData: true,
    advice: text('Put “exec” before the server’s command, and run SAVE before you stop the project.'),
  };
};

/** Compose waits for the health of a replica whose script waits for the master. */
const checkDependencyCycle: DefinitionCheck = (member, context) => {
  const link = member.start.waitsForMaster
    ? configuredMasterLinksIn(context).find((one) => one.member === member)
    : undefined;
  const master = link?.destination?.member;
  const span = master && findHealthDependency(context, master.service, member.service, new Set());
  if (!master || !span) return undefined;
  return {
    rule: 'dependency-cycle',
    describeForServices: (names) =>
      text(
        '{0} and {1} would wait for each other, unless the “depends_on” between them is reversed',
        names,
        serviceNameOf(master),
      ),
    span,
    blocksStart: true,
  };
};

/** The dependency by which a service starts only once another is healthy, directly or through others. */
function findHealthDependency(
  context: StartCheckContext,
  dependent: ComposeService,
  target: ComposeService,
  visitedNames: Set<string>,
): SourceSpan | undefined {
  for (const [name, { condition, span }] of dependent.dependsOn) {
    if (name === target.name && condition === 'service_healthy') return span;
    if (visitedNames.has(name)) continue;
    visitedNames.add(name);
    const dependency = findMemberOfService(context.setup, { projectName: dependent.projectName, name });
    const dependencySpan =
      dependency && findHealthDependency(context, dependency.service, target, visitedNames);
    if (dependencySpan) return dependencySpan;
  }
  return undefined;
}

const DEFINITION_CHECKS: readonly DefinitionCheck[] = [
  checkDaemonize,
  checkMasterNames,
  checkDuplicateSentinelId,
  checkSentinelKnownNodes,
  checkDuplicateModules,
  checkVolumeAddedByRepair,
  checkPortPublishedByRepair,
  checkSentinelFileWritable,
  checkStopSignal,
  checkDependencyCycle,
];
