import { isIpAddress } from '../../core/model/addresses/addresses';
import { moduleCleanupEntryPoint } from '../../core/model/config/bundled-modules';
import {
  describeConfigCopyInVolume,
  findMountOf,
  isAnonymousVolume,
} from '../../core/model/config/data-files';
import { canonicalDirectiveName } from '../../core/model/config/directives';
import type { ContainerMount } from '../../core/model/observed/evidence/container';
import { quoteShellArg, splitConfigLine } from '../../core/model/quoting';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { render, type Text, text } from '../../core/model/text';
import { masterOf, observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { groupBy } from '../../core/model/util/collections';
import type { ServerConfigSource } from '../../core/startup/container';
import { findKnownImageByName } from '../../core/startup/images';
import { settingValueOf as settingOf } from '../links/link-ends';
import { networksOf } from '../networks';
import {
  type NodeConfigEdit,
  type ServerReference,
  type StableAddressContext,
  StableAddressPlanner,
} from './lasting-addresses';
import { type PlannedSetting, settingsOfStep } from './planned-settings';
import type { RepairPlan } from './repair-plan';
import { type ContainerChange, type RepairStep, recreatedVolumeName, writesConfigFile } from './repair-step';

type ConfigSourcesByNode = ReadonlyMap<string, ServerConfigSource>;

/** A configuration line: the words that identify it, and its values. Without values, the line is to be removed. */
type ConfigLine = Pick<PlannedSetting, 'name'> & Partial<Pick<PlannedSetting, 'values' | 'isPassword'>>;

export interface PermanentConfigEdit {
  readonly instruction: Text;
  readonly nodeIds: readonly string[];
  readonly setting?: NodeConfigEdit['setting'];
}

/** A setting for a node. `step` is undefined if the repair leaves it as it is. */
interface WantedSetting {
  readonly node: NodeSnapshot;
  readonly source: ServerConfigSource;
  readonly setting: ConfigLine;
  readonly step?: RepairStep;
}

/**
 * The edits for the files and commands from which containers would be recreated without the repair. They are derived
 * from the containers, for `docker run` and for Compose files that cannot be read.
 * @param sources by node id
 * @param subnets by network
 */
export function planPermanentEdits(
  { repair, steps }: RepairPlan,
  snapshot: TopologySnapshot,
  sources: ConfigSourcesByNode,
  subnets: StableAddressContext['subnets'] = new Map(),
): PermanentConfigEdit[] {
  const nodesWithSource = snapshot.nodes.flatMap((node) => {
    const source = sources.get(node.id);
    return source ? { node, source } : [];
  });
  const nodesWithId = (id: string) => nodesWithSource.filter(({ node }) => node.id === id);
  const plannedSettings = steps.flatMap((step) =>
    nodesWithSource.flatMap((nodeWithSource) =>
      settingsOf(nodeWithSource.node, nodeWithSource.source, step, snapshot).map(
        (setting): WantedSetting => ({
          ...nodeWithSource,
          setting: toFileLine(setting, nodeWithSource.source),
          step,
        }),
      ),
    ),
  );
  const joinSteps = steps.filter((step) => step.kind === 'join');
  // An edit would be of no use if another link broke at the same start.
  const needsEdits =
    steps.some(({ kind }) => kind === 'join' || kind === 'recreate') ||
    plannedSettings.some((one) => linkOf(one) || !isSavedByServer(one));
  const otherLinks = (needsEdits ? nodesWithSource : [])
    .flatMap((one) =>
      configuredMasterLines(one.source).map((setting): WantedSetting => ({ ...one, setting })),
    )
    .filter(
      ({ node, setting }) =>
        !plannedSettings.some((one) => one.node === node && one.setting.name === setting.name),
    )
    .filter(({ node, setting }) => setting.name !== 'replicaof' || observedRole(node) === 'replica');
  const wantedSettings = [...plannedSettings, ...otherLinks];
  const isCluster = snapshot.shape === 'cluster';
  const isNewCluster =
    repair.kind === 'createCluster' &&
    new Set(nodesWithSource.map(({ node }) => node.container?.id)).size > 1;
  // Cluster nodes save each other's addresses, and so does a sentinel as soon as it can write its file.
  const savesAddresses = isCluster ? needsEdits || isNewCluster : repair.kind === 'moveSentinelFile';
  const keepsAllAddresses =
    repair.kind === 'reintroduceNodes' ||
    repair.kind === 'fixAddress' ||
    (savesAddresses &&
      nodesWithSource.some(({ node }) => isReachedAtContainerAddress(node, plannedSettings, isCluster)));
  const addresses = new StableAddressPlanner(
    snapshot,
    wantedSettings.flatMap((one) => linkOf(one) ?? []),
    {
      subnets,
      composeServiceOf: ({ id }) => sources.get(id)?.composeService,
      networksAfterRepair: (node) => [
        ...(networksOf(node) ?? []),
        ...joinSteps.filter((step) => step.node.id === node.id).map(({ network }) => network),
      ],
    },
    keepsAllAddresses,
  );
  const lineEdits = wantedSettings.flatMap((one) => editsFor(one, addresses));
  // A master that was promoted would otherwise start as the replica of its own replica.
  const promotedNodes = repair.kind === 'repoint' && lineEdits.length > 0 ? nodesWithId(repair.master) : [];
  const networkEdits = addresses.requiredEdits();
  const nodesWithoutVolume =
    isNewCluster || (isCluster && keepsAllAddresses && networkEdits.length > 0)
      ? nodesWithSource.filter(({ node }) => !survivesRecreation(dataFolderOf(node), node))
      : [];
  const allEdits: NodeConfigEdit[] = [
    ...networkEdits,
    ...nodesWithoutVolume.map(({ node }) => ({ node, instruction: volumeEdit(node) })),
    ...nodesWithoutVolume.map(({ node }) => ({ node, instruction: reformClusterEdit() })),
    ...lineEdits,
    ...promotedNodes.flatMap((one) => editsFor({ ...one, setting: { name: 'replicaof' } }, addresses)),
    ...steps.flatMap((step) =>
      nodesWithId(step.node.id).flatMap(({ node, source }) =>
        containerEdits(step, node, source).map((edit) => ({ node, instruction: edit })),
      ),
    ),
  ].filter(({ node }) => sources.has(node.id));
  return groupBy(allEdits, ({ instruction: edit }) => render(edit)).map((sameEdits) => {
    const names = new Set(sameEdits.map(({ node }) => sources.get(node.id)?.composeService ?? node.name));
    return {
      instruction: text('{0}: {1}', [...names].join(', '), sameEdits[0].instruction),
      nodeIds: [...new Set(sameEdits.map(({ node }) => node.id))],
      setting: sameEdits.find(({ setting: line }) => line?.isRepaired)?.setting ?? sameEdits[0].setting,
    };
  });
}

/** Whether others reach a data node at its container's address after the repair, and not at one that it announces. */
function isReachedAtContainerAddress(
  node: NodeSnapshot,
  plannedSettings: readonly WantedSetting[],
  isCluster: boolean,
): boolean {
  const name = isCluster ? 'cluster-announce-ip' : 'replica-announce-ip';
  const change = plannedSettings.find((one) => one.node === node && one.setting.name === name);
  const currentIp = isCluster ? node.evidence?.config?.announceIp : settingOf(node, name);
  const announcedIp = change ? change.setting.values?.[0] : currentIp;
  return node.intendedRole !== 'sentinel' && (!announcedIp || announcedIp === node.container?.ip);
}

function settingsOf(
  node: NodeSnapshot,
  source: ServerConfigSource,
  step: RepairStep,
  snapshot: TopologySnapshot,
): ConfigLine[] {
  if (step.kind === 'takeOver' && snapshot.shape === 'replication')
    return settingsAfterTakeOver(node, source, step.node, snapshot);
  if (node.id !== step.node.id) return [];
  return step.kind === 'renewSentinelId' ? [{ name: 'sentinel myid' }] : settingsOfStep(step);
}

/** Stopped nodes have to follow the successor too. The old master would otherwise come back as a second one. */
function settingsAfterTakeOver(
  node: NodeSnapshot,
  { optionsAsConfigLines: options, configFile: file }: ServerConfigSource,
  { id, ip, port }: RepairStep['node'],
  snapshot: TopologySnapshot,
): ConfigLine[] {
  if (node.id === id) return [{ name: 'replicaof' }];
  const hasLine = (name: string): boolean =>
    findLine(`${file?.content ?? ''}\n${options}`, name) !== undefined;
  const replicaOfLine: ConfigLine = { name: 'replicaof', values: [ip, String(port)] };
  const successor = snapshot.nodes.find((one) => one.id === id);
  if (successor && masterOf(successor, snapshot)?.id === node.id) {
    const { defaultUserAccess: unnamed = 'open' } = successor.evidence?.config?.authRules ?? {};
    const lacksLogin = unnamed !== 'open' && !hasLine('masterauth');
    return [replicaOfLine, ...(lacksLogin ? [{ name: 'masterauth', values: [], isPassword: true }] : [])];
  }
  const role = observedRole(node);
  return role === 'replica' || (role === undefined && hasLine('replicaof')) ? [replicaOfLine] : [];
}

/** In a file, the quorum is the last word of the monitor line. */
function toFileLine(
  setting: ConfigLine,
  { optionsAsConfigLines: options, configFile: file }: ServerConfigSource,
): ConfigLine {
  if (!setting.name.startsWith('sentinel quorum ')) return setting;
  const name = setting.name.replace('quorum', 'monitor');
  const line = findLine(options, name) ?? findLine(file?.content ?? '', name);
  return { name, values: [...(line?.values.slice(0, 2) ?? ['<host>', '<port>']), ...(setting.values ?? [])] };
}

/** The masters that a source names. A sentinel that resolves names may have saved an address in place of one. */
function configuredMasterLines({
  optionsAsConfigLines: options,
  configFile: file,
}: ServerConfigSource): ConfigLine[] {
  const content = `${file?.content ?? ''}\n${options}`;
  const hidesNames = findLine(content, RESOLVE_HOSTNAMES_LINE.name)?.values[0] === 'yes';
  const monitors = hidesNames ? [] : (content.match(/^sentinel monitor \S+/gm) ?? []);
  return ['replicaof', ...new Set(monitors)].flatMap((name) => {
    const line = findLine(content, name);
    return line ? { name, values: line.values } : [];
  });
}

function linkOf({
  node,
  source,
  setting: { name, values: [host, port] = [] },
}: WantedSetting): ServerReference | undefined {
  if (!/^(replicaof|sentinel monitor)/.test(name) || host === undefined || port === undefined)
    return undefined;
  const path = source.configFile?.path ?? '';
  // A sentinel replaces its file, which it cannot do if only that file is mounted.
  const savesAddresses =
    node.intendedRole === 'sentinel' &&
    survivesRecreation(path, node) &&
    mountOf(path, node)?.destination !== path;
  return { from: node, host, port: Number(port), savesAddresses };
}

const isSavedByServer = ({ node, source, step }: WantedSetting): boolean =>
  step?.kind === 'command' &&
  writesConfigFile(step) &&
  !step.configSaveObstacle &&
  survivesRecreation(step.configFilePath ?? source.configFile?.path ?? '', node);

const RESOLVE_HOSTNAMES_LINE: ConfigLine = { name: 'sentinel resolve-hostnames', values: ['yes'] };

function editsFor(wantedSetting: WantedSetting, addresses: StableAddressPlanner): NodeConfigEdit[] {
  const { node, source, setting, step } = wantedSetting;
  const link = linkOf(wantedSetting);
  const host = link && addresses.hostFor(link);
  const isSaved = isSavedByServer(wantedSetting);
  if (host === link?.host && (isSaved || (link && !step))) return [];
  const permanentSetting = host ? { ...setting, values: setting.values?.with(0, host) } : setting;
  const needsLookup = host && setting.name !== 'replicaof' && !isIpAddress(host);
  const edits = [
    needsLookup ? lineEdit(RESOLVE_HOSTNAMES_LINE, node, source) : undefined,
    lineEdit(permanentSetting, node, isSaved ? sourceAfterSaving(setting, source) : source),
  ].filter((edit) => edit !== undefined);
  const isInFile = edits.length > 0 && !findLine(source.optionsAsConfigLines, setting.name);
  const line = { name: setting.name, isRepaired: step !== undefined };
  return [...edits, ...(isInFile ? followUpsOfFileEdit(node, source) : [])].map((edit) => ({
    node,
    instruction: edit,
    setting: line,
  }));
}

/**
 * Combines the edits of several repairs. An edit that only gives a link a lasting host is dropped if another repair
 * changes that link.
 */
export const withoutOverruledEdits = (edits: readonly PermanentConfigEdit[]): PermanentConfigEdit[] =>
  edits.filter(({ setting: line, nodeIds }) => {
    const isRepairedOn = (id: string): boolean =>
      edits.some(
        (one) => one.setting?.isRepaired && one.setting.name === line?.name && one.nodeIds.includes(id),
      );
    return !line || line.isRepaired || !nodeIds.every(isRepairedOn);
  });

/** The source once the server has written a setting into its file. */
function sourceAfterSaving(
  { name, values = [] }: ConfigLine,
  source: ServerConfigSource,
): ServerConfigSource {
  if (!source.configFile) return source;
  const { path, content } = source.configFile;
  const lines = content.trimEnd().split('\n');
  const index = (findLine(content, name)?.number ?? lines.length + 1) - 1;
  return {
    ...source,
    configFile: { path, content: lines.toSpliced(index, 1, [name, ...values].join(' ')).join('\n') },
  };
}

/** The further steps that make an edit reach the next container, if its file is not mounted from the host. */
function followUpsOfFileEdit(
  node: NodeSnapshot,
  { configFile: file, composeService: service }: ServerConfigSource,
): Text[] {
  const mount = file && mountOf(file.path, node);
  const image = node.evidence?.container?.image;
  if (!file || mount?.type === 'bind') return [];
  const buildCommand = service ? 'docker compose up -d --build' : `docker build -t ${image} .`;
  // Only Compose hands an anonymous volume on to the next container.
  const isVolumeReused =
    mount?.type === 'volume' && (service !== undefined || survivesRecreation(file.path, node));
  return [
    ...(image && !findKnownImageByName(image)
      ? [text('if that file is part of the image {0}, build the image again with “{1}”', image, buildCommand)]
      : []),
    ...(isVolumeReused ? [describeConfigCopyInVolume(file.path, mount)] : []),
  ];
}

/** Undefined if the source already says so. */
function lineEdit(
  { name, values, isPassword }: ConfigLine,
  node: NodeSnapshot,
  source: ServerConfigSource,
): Text | undefined {
  const { optionsAsConfigLines: options, configFile: file } = source;
  // Options override the file.
  const targetFile = findLine(options, name) ? undefined : file;
  const oldLine = findLine(targetFile?.content ?? options, name);
  if (!isPassword && oldLine?.values.join(' ') === values?.join(' ')) return undefined;
  // The line may hold a password also if it is to be removed.
  const isSecret = isPassword || /^(masterauth|requirepass|sentinel auth-pass)/.test(name);
  const formatLine = (setting: string, args: readonly string[]) =>
    `${targetFile ? '' : '--'}${setting} ${args.join(' ')}`;
  const location = targetFile
    ? describeFileLocation(targetFile.path, oldLine?.number, node)
    : text('the command');
  const oldText = oldLine && formatLine(oldLine.name, isSecret ? ['…'] : oldLine.values);
  const newText = values && formatLine(name, isPassword ? ['<password>'] : values);
  if (oldText && newText) return text('in {0}, change “{1}” to “{2}”', location, oldText, newText);
  return newText
    ? text('in {0}, add “{1}”', location, newText)
    : text('in {0}, remove “{1}”', location, oldText ?? name);
}

/** The last line with a setting, which is the one that counts, under any of its names. */
function findLine(
  content: string,
  name: string,
): { readonly name: string; readonly values: readonly string[]; readonly number: number } | undefined {
  const { length } = name.split(' ');
  return content
    .split('\n')
    .map((line) => splitConfigLine(line))
    .map((args, i) => ({
      name: args.slice(0, length).join(' '),
      values: args.slice(length),
      number: i + 1,
    }))
    .findLast((line) => canonicalDirectiveName(line.name) === canonicalDirectiveName(name));
}

const mountOf = (path: string, { evidence }: NodeSnapshot): ContainerMount | undefined =>
  findMountOf(path, evidence?.container?.mounts ?? []);

/** Whether the next container of a node finds what the server writes to this path. */
function survivesRecreation(path: string, node: NodeSnapshot): boolean {
  const mount = mountOf(path, node);
  return (
    mount?.writable === true &&
    (mount.type === 'bind' || (mount.type === 'volume' && !isAnonymousVolume(mount)))
  );
}

const dataFolderOf = ({ evidence }: NodeSnapshot): string => evidence?.config?.dir || '/data';

const volumeEdit = (node: NodeSnapshot): Text => text('mount a volume at {0}', dataFolderOf(node));

const reformClusterEdit = (): Text =>
  text(
    'a new volume is empty, so back up their keys first, and after their next start, use {0} once to form the cluster again',
    userActionTitle('repair'),
  );

/** Undefined unless the file is mounted from the host. */
function hostPathOf(path: string, node: NodeSnapshot): string | undefined {
  const mount = mountOf(path, node);
  return mount?.type === 'bind' ? mount.source + path.slice(mount.destination.length) : undefined;
}

/** A file that is not mounted from the host comes from the image or a start script. */
function describeFileLocation(path: string, line: number | undefined, node: NodeSnapshot): Text {
  const file = hostPathOf(path, node);
  if (file === undefined) return text('the file or script from which {0} is generated', path);
  return text('{0}', line === undefined ? file : `${file}:${line}`);
}

function containerEdits(step: RepairStep, node: NodeSnapshot, source: ServerConfigSource): Text[] {
  if (step.kind === 'join') return [text('add {0} to its networks', step.network)];
  return step.kind === 'recreate' ? [recreationEdit(step.change, node, source) ?? []].flat() : [];
}

/** The file's present folder may be one such as /etc, which a mount must not hide. */
const SENTINEL_FOLDER = '/sentinel';

function recreationEdit(
  change: ContainerChange,
  node: NodeSnapshot,
  source: ServerConfigSource,
): Text | undefined {
  switch (change.kind) {
    case 'sentinelFile': {
      const file = hostPathOf(change.path, node) ?? change.path;
      return text(
        'copy {0} into a new folder for each sentinel, make both writable for the server, mount that folder at {1}, and start the sentinel with {2}',
        file,
        SENTINEL_FOLDER,
        `${SENTINEL_FOLDER}/${file.split(/[/\\]/).at(-1)}`,
      );
    }
    case 'volume':
      return text(
        'mount the volume {0}, to which the repair moves its data, at {1}',
        recreatedVolumeName(node),
        dataFolderOf(node),
      );
    case 'fixedAddress':
      // `StableAddressPlanner` fixes the addresses of all nodes.
      return undefined;
    case 'publish':
      return text('add “127.0.0.1:{0}:{0}” to its ports', node.port);
    case 'modules': {
      // To remove the lines once would help only until the server rewrites its file.
      const [program = '', ...args] = moduleCleanupEntryPoint(source.entryPoint ?? [], change.modules);
      return text(
        'so that each start removes the image’s modules from its file, give it the entry point “{0}”, and put “{1}” before its command',
        program,
        args.map(quoteShellArg).join(' '),
      );
    }
  }
}
