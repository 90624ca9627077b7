import { parseDirectives, sentinelDirectivesIn } from '../config/directives';
import type { SentinelFileEvidence } from '../observed/evidence/sentinel';
import type { SentinelEntry, SentinelPeer, SentinelReplica, SentinelView } from '../snapshot';
import { asArray } from '../util/json';

/** Converts a flat reply [field, value, field, value …] to a map; undefined if the reply is not an array. */
export function flatReplyToMap(reply: unknown): ReadonlyMap<string, string> | undefined {
  if (!Array.isArray(reply)) return undefined;
  const fields = new Map<string, string>();
  for (let i = 0; i + 1 < reply.length; i += 2) fields.set(String(reply[i]), String(reply[i + 1]));
  return fields;
}

export const flatRepliesToMaps = (reply: unknown) =>
  asArray(reply).flatMap((item) => flatReplyToMap(item) ?? []);

/** The names in a reply to MODULE LIST; none if it is an error. */
export const parseModuleNames = (reply: unknown): string[] =>
  flatRepliesToMaps(reply).flatMap((one) => one.get('name') ?? []);

/** One sentinel's view of one master, from SENTINEL MASTER, REPLICAS, SENTINELS and CKQUORUM. */
export function parseSentinelView(
  master: ReadonlyMap<string, string>,
  replicas: unknown,
  sentinels: unknown,
  quorumVerdict: string,
): SentinelView {
  const failover = master.get('failover-state');
  return {
    masterName: master.get('name') ?? '',
    masterIp: master.get('ip') ?? '',
    masterPort: Number(master.get('port') ?? 0),
    masterRunId: master.get('runid') ?? '',
    flags: (master.get('flags') ?? '').split(','),
    quorum: Number(master.get('quorum') ?? 0),
    configEpoch: Number(master.get('config-epoch') ?? 0),
    downAfterMs: Number(master.get('down-after-milliseconds') ?? 0),
    ...(master.has('s-down-time') && { downForMs: Number(master.get('s-down-time')) }),
    ...(master.has('failover-timeout') && { failoverTimeoutMs: Number(master.get('failover-timeout')) }),
    failoverState: failover === undefined || failover === 'none' ? undefined : failover,
    ckquorumReply: quorumVerdict,
    replicas: flatRepliesToMaps(replicas).map(parseReplica),
    otherSentinels: flatRepliesToMaps(sentinels).map(parsePeer),
  };
}

const parseEntry = (fields: ReadonlyMap<string, string>): SentinelEntry => ({
  ip: fields.get('ip') ?? '',
  port: Number(fields.get('port') ?? 0),
  runId: fields.get('runid') ?? '',
  flags: (fields.get('flags') ?? '').split(','),
});

function parseReplica(fields: ReadonlyMap<string, string>): SentinelReplica {
  return {
    ...parseEntry(fields),
    isMasterLinkUp: fields.get('master-link-status') === 'ok',
    offset: Number(fields.get('slave-repl-offset') ?? 0),
    ...(fields.has('slave-priority') && {
      priority: Number(fields.get('slave-priority')),
      infoAgeMs: Number(fields.get('info-refresh')),
    }),
  };
}

function parsePeer(fields: ReadonlyMap<string, string>): SentinelPeer {
  return {
    ...parseEntry(fields),
    msSinceLastHello: Number(fields.get('last-hello-message') ?? 0),
    msSinceLastReply: Number(fields.get('last-ok-ping-reply') ?? 0),
  };
}

/** Settings of the sentinel itself, which are not followed by a master name. */
export const GLOBAL_SENTINEL_SETTINGS = new Set([
  'myid',
  'current-epoch',
  'deny-scripts-reconfig',
  'announce-ip',
  'announce-port',
  'resolve-hostnames',
  'announce-hostnames',
  'sentinel-user',
  'sentinel-pass',
  'loglevel',
]);

/**
 * The master names that a sentinel's configuration file monitors and has settings for, and its logins.
 * @param fingerprintOf stands in for passwords, which are never kept
 */
export function parseSentinelFile(
  path: string,
  content: string,
  fingerprintOf: (password: string) => string | undefined = () => undefined,
): SentinelFileEvidence {
  const lines = parseDirectives(content);
  const entries = sentinelDirectivesIn(lines).map((line) => ({ ...line, value: line.values[0] ?? '' }));
  const entriesFor = (settingName: string): typeof entries =>
    entries.filter(({ setting }) => setting === settingName);
  const users = new Map(entriesFor('auth-user').map(({ name, value }) => [name, value]));
  const passwords = new Map(entriesFor('auth-pass').map(({ name, value }) => [name, value]));
  const peerPassword =
    entriesFor('sentinel-pass').at(-1)?.name ?? lines.findLast(([name]) => name === 'requirepass')?.[1];
  return {
    path,
    masterNames: entriesFor('monitor').map(({ name }) => name),
    settings: entries
      .filter(({ setting }) => setting !== 'monitor' && !GLOBAL_SENTINEL_SETTINGS.has(setting))
      // If the master's name was forgotten, the password is in its place.
      .filter(({ setting, value }) => setting !== 'auth-pass' || value !== '')
      .map(({ setting, name }) => ({ setting, name })),
    // Without a password, the user name is not sent either.
    logins: [...passwords]
      .filter(([, password]) => password !== '')
      .map(([name, password]) => ({
        name,
        user: users.get(name),
        passwordFingerprint: fingerprintOf(password),
      })),
    peerLogin: peerPassword
      ? { user: entriesFor('sentinel-user').at(-1)?.name, passwordFingerprint: fingerprintOf(peerPassword) }
      : undefined,
    renamedCommands: entriesFor('rename-command').map(({ value }) => value.toLowerCase()),
    wasSaved: entriesFor('current-epoch').length > 0,
  };
}
