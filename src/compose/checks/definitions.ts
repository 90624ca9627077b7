/** Faults of a service's own definition, which each new container has again. */
import { HOST_NAME } from '../../core/model/addresses/addresses';
import { isBelow } from '../../core/model/observed/evidence';
import { GLOBAL_SENTINEL_SETTINGS } from '../../core/model/parse/sentinel';
import { text } from '../../core/model/text';
import { keysOf } from '../../core/model/topology';
import { type Span, spanOf } from '../../core/startup/traced';
import { isKnown } from '../../core/startup/unknown-text';
import { changeSetting } from '../change';
import type { Service } from '../read/model';
import { directivesNamed, settingName, settingOf } from '../read/service-start';
import { dataFolder, keepsData, keepsFile } from '../saved-data';
import { isScaled, memberOf, nameOf, type ServerMember, settingText } from '../setup';
import { addressingOf } from './addressing';
import { type CheckContext, checkEach, type Flaw, type Problem } from './check-context';
import { linksIn } from './links';
import { deniedFile, mayBeDenied } from './permissions';
import { reach, sharedNetworks } from './reach';

type Check = (member: ServerMember, context: CheckContext) => Flaw | undefined;

export const definitionProblems = (context: CheckContext): Problem[] =>
  CHECKS.flatMap((check) => checkEach(context.nodes, (member) => check(member, context)));

const inBackground: Check = (member) => {
  const written = settingOf(member.start, 'daemonize');
  // A script that goes on after the server may keep its container alive.
  const ends = member.container
    ? member.container.exitCode !== undefined
    : member.start.isBehindShell !== true;
  if (written?.text.toLowerCase() !== 'yes' || !ends) return undefined;
  return {
    rule: 'daemonize',
    what: (names) => text('{0} would go into the background, which ends a container', names),
    span: written.span,
    changes: [changeSetting(member, 'daemonize', ['no'])],
    causes: ['exited', 'restarting'],
  };
};

/** A sentinel saves by replacing its file, which it cannot do with a mount. */
const unwritableFile: Check = (member, context) => {
  const { isSentinel, file, command } = member.start;
  if (
    !isSentinel ||
    !command ||
    !file?.mount ||
    !(file.mount.target === file.path || file.mount.isReadOnly || isDenied(member))
  )
    return undefined;
  const exits = file.mount.isReadOnly || isDenied(member);
  return {
    rule: 'sentinel-file',
    isUncertain: !exits,
    what: (names) => {
      if (exits)
        return text('{0} would exit, because a sentinel must be able to write its configuration file', names);
      if (mayBeDenied(context, member)) return deniedFile(names);
      return text(
        '{0} would be unable to save to the mounted file, and would forget a failover at a restart',
        names,
      );
    },
    span: file.mount.span,
    changes: [{ kind: 'copyFile', service: member.service }],
    causes: ['unwritable-file', 'exited', 'restarting'],
  };
};

const isDenied = ({ node }: ServerMember): boolean => /is not writable/.test(node?.evidence?.fatalLine ?? '');

/** A sentinel does not start with a setting for a master that it does not monitor. */
const unknownMaster: Check = (member) => {
  const monitors = directivesNamed(member.start, 'sentinel monitor').map(({ words }) => words[2]?.value);
  const stray = directivesNamed(member.start, 'sentinel').filter(
    ({ words: [, name, master, value] }) =>
      name &&
      value &&
      !GLOBAL_SENTINEL_SETTINGS.has(name.value.toLowerCase()) &&
      !monitors.includes(master?.value),
  );
  const [first] = stray;
  if (!first || monitors.length !== 1 || !stray.every(({ words }) => words.every(isKnown))) return undefined;
  return {
    rule: 'sentinel-master-name',
    what: (names) =>
      text(
        '{0} would exit, because a setting names the master “{1}” instead of “{2}”',
        names,
        first.words[2]?.value ?? '',
        monitors[0] ?? '',
      ),
    span: spanOf(first.words[2]?.chars ?? []),
    changes: stray.flatMap((line) => {
      const [, name = '', , ...values] = line.words.map(({ value }) => value);
      // The check of logins adds the right password.
      const moved =
        name.toLowerCase() === 'auth-pass'
          ? []
          : [changeSetting(member, `sentinel ${name} ${monitors[0]}`, values)];
      return [...moved, changeSetting(member, settingName(line))];
    }),
    causes: ['exited', 'restarting', 'unmonitored-name'],
  };
};

const sameId: Check = (member, { sentinels, setup }) => {
  const written = settingOf(member.start, 'sentinel myid');
  const isShared = (other: ServerMember): boolean =>
    (other !== member || isScaled(member, setup)) && settingText(other, 'sentinel myid') === written?.text;
  if (!written?.isKnown || !sentinels.some(isShared)) return undefined;
  return {
    rule: 'sentinel-myid',
    what: (names) => text('{0} would start with the id of another sentinel', names),
    span: written.span,
    changes: [changeSetting(member, 'sentinel myid')],
    causes: ['same-sentinel-id'],
  };
};

/** What a sentinel has saved about replicas and other sentinels, here or on the machine of the file's author. */
const rememberedNodes: Check = (member, context) => {
  if (!member.start.isSentinel) return undefined;
  const names = linksIn(context).flatMap((link) => (link.member === member ? link.name.split(' ')[2] : []));
  const known = ['known-replica', 'known-sentinel']
    .flatMap((kind) => names.flatMap((name) => directivesNamed(member.start, `sentinel ${kind} ${name}`)))
    .map((line) => ({
      line,
      destination: reach(context, member, line.words[3]?.value ?? '', Number(line.words[4]?.value)),
    }));
  // A sentinel that is not running finds the others again by itself.
  const isSaved = context.isLive && member.start.file?.isSaved === true;
  const [first, ...more] = known.filter(
    ({ destination }) =>
      destination.kind === 'assigned' || (!isSaved && !destination.member && destination.kind !== 'unknown'),
  );
  if (!first) return undefined;
  const other = first.destination.member;
  const fixed =
    isSaved && other
      ? addressingOf(context).assignFixedAddress(other, sharedNetworks(context, member, other)[0]?.name ?? '')
      : undefined;
  return {
    rule: 'sentinel-known-nodes',
    what: (all) =>
      text('{0} would look for replicas and sentinels at addresses that they may no longer have', all),
    span: spanOf(first.line.words[3]?.chars ?? []),
    changes: isSaved
      ? (fixed?.changes ?? [])
      : [first, ...more].map(({ line }) => changeSetting(member, settingName(line))),
    advice: text('Give each node a fixed address (“ipv4_address” in Compose).'),
    causes: ['stale-replicas', 'stale-sentinels'],
  };
};

const modulesTwice: Check = (member) => {
  const paths = (member.node?.evidence?.modules?.lines ?? []).map((line) => line.trim().split(/\s+/)[1]);
  const lines = member.start.file?.mount
    ? paths.flatMap((path) => directivesNamed(member.start, `loadmodule ${path}`))
    : [];
  if (!lines[0]) return undefined;
  return {
    rule: 'duplicate-module',
    what: (names) =>
      text('{0} would exit, because the configuration file and the image load the same module', names),
    span: spanOf(lines[0].words[1]?.chars ?? []),
    changes: lines.map((line) => changeSetting(member, settingName(line))),
    causes: ['modules-twice'],
  };
};

/** The volume to which a repair has moved the data. Its name is that of the container, and an id. */
const addedVolume: Check = (member) => {
  const { node, service, start } = member;
  const folder = dataFolder(member);
  const volume = node?.evidence?.container?.mounts.find(
    ({ source, destination }) =>
      isBelow(folder, destination) && source.replace(/-[0-9a-f]{12}$/, '') === node.container?.name,
  );
  if (!volume || start.isSentinel || keepsFile(member, folder)) return undefined;
  const key = `${service.name}-data`;
  return {
    rule: 'data-loss',
    setting: 'volumes',
    what: (names) => text('{0} would start without the volume to which the data was moved', names),
    losesData: true,
    changes: [
      {
        kind: 'key',
        service,
        isTop: true,
        path: ['volumes', key],
        value: { name: volume.source, external: true },
      },
      { kind: 'item', service, key: 'volumes', value: `${key}:${volume.destination}` },
    ],
  };
};

/** The port that a repair has published. */
const addedPort: Check = (member, context) => {
  const { node, service } = member;
  const isOurs = context.hasSeen('publishPort') || node?.evidence?.config?.announceHostname === HOST_NAME;
  if (!node || !isOurs || node.container?.publishedPort !== node.port || service.networkMode !== '')
    return undefined;
  if (service.ports.some(({ target }) => target === node.port)) return undefined;
  return {
    rule: 'runtime-change',
    setting: 'ports',
    what: (names) => text('{0} would no longer be published on this machine', names),
    changes: [{ kind: 'item', service, key: 'ports', value: `127.0.0.1:${node.port}:${node.port}` }],
  };
};

/** A shell does not pass on the signal to stop, so the server is killed before it can save. */
const killedAtStop: Check = (member, context) => {
  const { node, start } = member;
  if (!node || keysOf(node) === 0 || !keepsData(member) || !context.isKilledAtStop(member)) return undefined;
  return {
    rule: 'stop-signal',
    what: (names) =>
      text(
        '{0} would lose the writes since the last snapshot, because a shell keeps the stop signal from the server',
        names,
      ),
    span: start.command?.[0]?.outer,
    losesData: true,
    advice: text('Put “exec” before the server’s command, and run SAVE before you stop the project.'),
  };
};

/** Compose waits for the health of a replica whose script waits for the master. */
const waitsInCircle: Check = (member, context) => {
  const link = member.start.waitsForMaster
    ? linksIn(context).find((one) => one.member === member)
    : undefined;
  const master = link?.destination?.member;
  const span = master && waitForHealth(context, master.service, member.service, new Set());
  if (!master || !span) return undefined;
  return {
    rule: 'dependency-cycle',
    what: (names) =>
      text(
        '{0} and {1} would wait for each other, unless the “depends_on” between them is reversed',
        names,
        nameOf(master),
      ),
    span,
    blocksStart: true,
  };
};

/** The dependency by which a service starts only once another is healthy, directly or through others. */
function waitForHealth(
  context: CheckContext,
  from: Service,
  on: Service,
  seen: Set<string>,
): Span | undefined {
  for (const [name, { condition, span }] of from.dependsOn) {
    if (name === on.name && condition === 'service_healthy') return span;
    if (seen.has(name)) continue;
    seen.add(name);
    const next = memberOf(context.setup, { project: from.project, name });
    const found = next && waitForHealth(context, next.service, on, seen);
    if (found) return found;
  }
  return undefined;
}

const CHECKS: readonly Check[] = [
  inBackground,
  unknownMaster,
  sameId,
  rememberedNodes,
  modulesTwice,
  addedVolume,
  addedPort,
  unwritableFile,
  killedAtStop,
  waitsInCircle,
];
