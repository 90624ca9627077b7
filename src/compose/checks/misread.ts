/**
 * Checks our reading of the files against the servers that were started from them. If a server contradicts it, and nothing
 * explains why, we may have misread a script or an image. What is in doubt then counts as unknown, so no patch rests on it.
 */

import { text } from '../../core/model/text';
import { plainWord, wordOf } from '../../core/startup/traced';
import { unknownText } from '../../core/startup/unknown-text';
import { isAsStarted } from '../changed-since';
import { containerPath } from '../read/container-files';
import { type Directive, type ServerStart, settingOf } from '../read/service-start';
import { dataFolder } from '../saved-data';
import { isServer, type Member, type ServerMember, type Setup, settingText } from '../setup';
import { accessOf, type LiveState } from './check-context';
import { hasUsers } from './logins';
import { differingSettings } from './settings';

/** By node id, the settings that are not as we have read them. */
export type Misread = ReadonlyMap<string, readonly string[]>;

export function findMisread(setup: Setup, live: LiveState): Misread {
  const misread = new Map<string, string[]>();
  for (const member of setup.members.filter(isServer)) {
    if (member.node?.answer.kind !== 'data') continue;
    const names = contradictedSettings(member, live);
    if (names.length > 0 && isAsStarted(member, setup)) misread.set(member.node.id, names);
  }
  return misread;
}

function contradictedSettings(member: ServerMember, live: LiveState): string[] {
  const { node, start } = member;
  const { changedSinceStart: changed, settings = {}, configFile } = node?.evidence ?? {};
  // No repair and no failover changes these.
  if (hasOtherPassword(member, live)) return ['requirepass'];
  if (differs(start, 'cluster-enabled', 'no', settings['cluster-enabled'])) return ['cluster-enabled'];
  if (start.command && configFile && containerPath('/', configFile) !== start.file?.path)
    return ['config_file'];
  // A restarted container may have loaded what its server had saved in a file that we see only as it was at first.
  const mayHaveSaved = start.file?.mount === undefined && configFile !== '';
  if (!node || !changed || (mayHaveSaved && !live.runs.get(node.id)?.isFirstRun)) return [];
  if (!changed.role && hasOtherMaster(member)) return ['replicaof'];
  if (changed.settings) return [];
  if (start.command && differs(start, 'port', '6379', settings.port)) return ['port'];
  if (differs(start, 'appendonly', 'no', settings.appendonly)) return ['appendonly'];
  if (settings.save && settingText(member, 'save') === '') return ['save'];
  const isFolderKnown = settingOf(start, 'dir')?.isKnown ?? true;
  if (isFolderKnown && settings.dir !== undefined && settings.dir !== dataFolder(member)) return ['dir'];
  return [...(hasOtherLogin(member, live) ? ['masterauth'] : []), ...differingSettings(member)];
}

/**
 * The settings on which most checks rest. If the server confirms them, a misreading of another setting concerns only
 * that one.
 */
const BASICS = [
  'requirepass',
  'cluster-enabled',
  'config_file',
  'replicaof',
  'port',
  'appendonly',
  'save',
  'dir',
];

function differs(start: ServerStart, name: string, fallback: string, running: string | undefined): boolean {
  const written = settingOf(start, name);
  if (running === undefined || written?.isKnown === false) return false;
  return (written?.text.toLowerCase() ?? fallback) !== running;
}

function hasOtherPassword(member: ServerMember, { fingerprint }: LiveState): boolean {
  const access = accessOf(member);
  const written = settingOf(member.start, 'requirepass');
  if (!access || hasUsers(member) || written?.isKnown === false) return false;
  if (!written) return access.unnamed !== 'open';
  if (access.unnamed !== 'password') return true;
  const accepted = (access.passwords ?? []).filter(({ user }) => user === 'default');
  const own = fingerprint(written.text);
  return own !== undefined && accepted.length > 0 && !accepted.some((one) => one.fingerprint === own);
}

function hasOtherLogin({ node, start }: ServerMember, { fingerprint }: LiveState): boolean {
  const config = node?.evidence?.config;
  const written = settingOf(start, 'masterauth');
  if (!config || written?.isKnown === false) return false;
  return config.masterLogin?.fingerprint !== (written && fingerprint(written.text));
}

function hasOtherMaster({ node, start }: ServerMember): boolean {
  const written = settingOf(start, 'replicaof');
  if (node?.answer.kind !== 'data' || node.answer.cluster || written?.isKnown === false) return false;
  const { replication } = node.answer;
  // FAILOVER on its master promotes a replica without any of those commands, but leaves a former history.
  if (replication.role !== 'replica') return written !== undefined && replication.former === undefined;
  // Bitnami's script writes the master's address in place of its name.
  const isOtherHost = start.command !== undefined && written?.values[0]?.value !== replication.masterHost;
  return written === undefined || isOtherHost;
}

/** The setup in which what we have misread is unknown. */
export function withoutMisread(setup: Setup, misread: Misread): Setup {
  if (misread.size === 0) return setup;
  const members = setup.members.map((member): Member => {
    const names = misread.get(member.node?.id ?? '');
    if (!names || !isServer(member)) return member;
    if (names.some((name) => BASICS.includes(name)))
      return { ...member, start: { kind: 'script', why: text('a script decides'), span: undefined } };
    const unknown = names.map(
      (name): Directive => ({
        words: [...name.split(' ').map(plainWord), wordOf(unknownText([]))],
        origin: { kind: 'image' },
      }),
    );
    return { ...member, start: { ...member.start, directives: [...member.start.directives, ...unknown] } };
  });
  return { ...setup, members };
}
