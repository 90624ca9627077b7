/**
 * Checks our reading of the files against the servers that were started from them. If a server contradicts it, and nothing
 * explains why, we may have misread a script or an image. What is in doubt then counts as unknown, so no patch rests on it.
 */

import { text } from '../../core/model/text';
import { toTracedWord, toUntracedWord } from '../../core/startup/traced';
import { unknownTextPlaceholder } from '../../core/startup/unknown-text';
import { isMemberUnchangedSinceStart } from '../changed-since';
import { resolveContainerPath } from '../read/container-files';
import { type ComposeServerStartup, effectiveSetting, type TracedDirective } from '../read/service-start';
import { serverDataFolder } from '../saved-data';
import {
  type ComposeMember,
  type ComposeSetup,
  effectiveSettingText,
  isServerMember,
  type ServerMember,
} from '../setup';
import { authRulesOf, type LiveTopologyState } from './check-context';
import { hasAclUsers } from './logins';
import { settingsDifferingFromFiles } from './settings';

/** By node id, the settings that are not as we have read them. */
export type MisreadSettings = ReadonlyMap<string, readonly string[]>;

export function findMisreadSettings(setup: ComposeSetup, live: LiveTopologyState): MisreadSettings {
  const misreadByNodeId = new Map<string, string[]>();
  for (const member of setup.members.filter(isServerMember)) {
    if (member.node?.pollResult.kind !== 'data') continue;
    const names = contradictedSettings(member, live);
    if (names.length > 0 && isMemberUnchangedSinceStart(member, setup))
      misreadByNodeId.set(member.node.id, names);
  }
  return misreadByNodeId;
}

function contradictedSettings(member: ServerMember, live: LiveTopologyState): string[] {
  const { node, start } = member;
  const { changedSinceStart, settings = {}, configFile } = node?.evidence ?? {};
  // No repair and no failover changes these settings.
  if (runsWithOtherPassword(member, live)) return ['requirepass'];
  if (differsFromRunning(start, 'cluster-enabled', 'no', settings['cluster-enabled']))
    return ['cluster-enabled'];
  if (start.command && configFile && resolveContainerPath('/', configFile) !== start.configFile?.path)
    return ['config_file'];
  // A restarted container may have loaded what its server had saved in a file that we see only as it was at first.
  const mayHaveSaved = start.configFile?.mount === undefined && configFile !== '';
  if (!node || !changedSinceStart || (mayHaveSaved && !live.runFactsByNodeId.get(node.id)?.isFirstRun))
    return [];
  if (!changedSinceStart.role && runsWithOtherMaster(member)) return ['replicaof'];
  if (changedSinceStart.settings) return [];
  if (start.command && differsFromRunning(start, 'port', '6379', settings.port)) return ['port'];
  if (differsFromRunning(start, 'appendonly', 'no', settings.appendonly)) return ['appendonly'];
  if (settings.save && effectiveSettingText(member, 'save') === '') return ['save'];
  const isFolderKnown = effectiveSetting(start, 'dir')?.isKnown ?? true;
  if (isFolderKnown && settings.dir !== undefined && settings.dir !== serverDataFolder(member))
    return ['dir'];
  return [
    ...(runsWithOtherMasterLogin(member, live) ? ['masterauth'] : []),
    ...settingsDifferingFromFiles(member),
  ];
}

/**
 * The settings on which most checks rest. If the server confirms them, a misreading of another setting concerns only
 * that one.
 */
const BASIC_SETTINGS = [
  'requirepass',
  'cluster-enabled',
  'config_file',
  'replicaof',
  'port',
  'appendonly',
  'save',
  'dir',
];

function differsFromRunning(
  start: ComposeServerStartup,
  name: string,
  fallback: string,
  runningValue: string | undefined,
): boolean {
  const setting = effectiveSetting(start, name);
  if (runningValue === undefined || setting?.isKnown === false) return false;
  return (setting?.text.toLowerCase() ?? fallback) !== runningValue;
}

function runsWithOtherPassword(member: ServerMember, { hashPassword }: LiveTopologyState): boolean {
  const access = authRulesOf(member);
  const setting = effectiveSetting(member.start, 'requirepass');
  if (!access || hasAclUsers(member) || setting?.isKnown === false) return false;
  if (!setting) return access.defaultUserAccess !== 'open';
  if (access.defaultUserAccess !== 'password') return true;
  const acceptedPasswords = (access.passwordFingerprints ?? []).filter(({ user }) => user === 'default');
  const fileFingerprint = hashPassword(setting.text);
  return (
    fileFingerprint !== undefined &&
    acceptedPasswords.length > 0 &&
    !acceptedPasswords.some((one) => one.fingerprint === fileFingerprint)
  );
}

function runsWithOtherMasterLogin(
  { node, start }: ServerMember,
  { hashPassword }: LiveTopologyState,
): boolean {
  const config = node?.evidence?.config;
  const setting = effectiveSetting(start, 'masterauth');
  if (!config || setting?.isKnown === false) return false;
  return config.masterLogin?.passwordFingerprint !== (setting && hashPassword(setting.text));
}

function runsWithOtherMaster({ node, start }: ServerMember): boolean {
  const setting = effectiveSetting(start, 'replicaof');
  if (node?.pollResult.kind !== 'data' || node.pollResult.cluster || setting?.isKnown === false) return false;
  const { replication } = node.pollResult;
  // FAILOVER on its master promotes a replica without any of those commands, but leaves a former history.
  if (replication.role !== 'replica') return setting !== undefined && replication.formerHistory === undefined;
  // Bitnami's script writes the master's address in place of its name.
  const isOtherHost = start.command !== undefined && setting?.values[0]?.value !== replication.masterHost;
  return setting === undefined || isOtherHost;
}

/** Returns the setup with the misread settings marked as unknown. */
export function withMisreadSettingsUnknown(
  setup: ComposeSetup,
  misreadSettings: MisreadSettings,
): ComposeSetup {
  if (misreadSettings.size === 0) return setup;
  const members = setup.members.map((member): ComposeMember => {
    const names = misreadSettings.get(member.node?.id ?? '');
    if (!names || !isServerMember(member)) return member;
    if (names.some((name) => BASIC_SETTINGS.includes(name)))
      return { ...member, start: { kind: 'script', why: text('a script decides'), span: undefined } };
    const unknownDirectives = names.map(
      (name): TracedDirective => ({
        words: [...name.split(' ').map(toUntracedWord), toTracedWord(unknownTextPlaceholder([]))],
        origin: { kind: 'image' },
      }),
    );
    return {
      ...member,
      start: { ...member.start, directives: [...member.start.directives, ...unknownDirectives] },
    };
  });
  return { ...setup, members };
}
