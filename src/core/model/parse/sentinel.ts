import { directivesIn, sentinelLines } from '../config/directives';
import type { SentinelFileEvidence } from '../observed/evidence';
import type { SentinelEntry, SentinelPeer, SentinelReplica, SentinelView } from '../snapshot';
import { itemsIn } from '../util/json';

/** Converts a flat reply [field, value, field, value …] to a map; undefined if the reply is not an array. */
export function fieldsOf(reply: unknown): ReadonlyMap<string, string> | undefined {
  if (!Array.isArray(reply)) return undefined;
  const fields = new Map<string, string>();
  for (let i = 0; i + 1 < reply.length; i += 2) fields.set(String(reply[i]), String(reply[i + 1]));
  return fields;
}

export const records = (reply: unknown) => itemsIn(reply).flatMap((item) => fieldsOf(item) ?? []);

/** The names in a reply to MODULE LIST; none if it is an error. */
export const moduleNames = (reply: unknown): string[] =>
  records(reply).flatMap((one) => one.get('name') ?? []);

/** One sentinel's view of one master, from SENTINEL MASTER, REPLICAS, SENTINELS and CKQUORUM. */
export function sentinelView(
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
    quorumVerdict,
    replicas: records(replicas).map(replica),
    otherSentinels: records(sentinels).map(peer),
  };
}

const entry = (f: ReadonlyMap<string, string>): SentinelEntry => ({
  ip: f.get('ip') ?? '',
  port: Number(f.get('port') ?? 0),
  runId: f.get('runid') ?? '',
  flags: (f.get('flags') ?? '').split(','),
});

function replica(f: ReadonlyMap<string, string>): SentinelReplica {
  return {
    ...entry(f),
    linkOk: f.get('master-link-status') === 'ok',
    offset: Number(f.get('slave-repl-offset') ?? 0),
    ...(f.has('slave-priority') && {
      priority: Number(f.get('slave-priority')),
      infoAgeMs: Number(f.get('info-refresh')),
    }),
  };
}

function peer(f: ReadonlyMap<string, string>): SentinelPeer {
  return {
    ...entry(f),
    lastHelloMs: Number(f.get('last-hello-message') ?? 0),
    lastReplyMs: Number(f.get('last-ok-ping-reply') ?? 0),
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
export function readSentinelFile(
  path: string,
  content: string,
  fingerprintOf: (password: string) => string | undefined = () => undefined,
): SentinelFileEvidence {
  const lines = directivesIn(content);
  const entries = sentinelLines(lines).map((line) => ({ ...line, value: line.values[0] ?? '' }));
  const all = (wanted: string): typeof entries => entries.filter(({ setting }) => setting === wanted);
  const users = new Map(all('auth-user').map(({ name, value }) => [name, value]));
  const passwords = new Map(all('auth-pass').map(({ name, value }) => [name, value]));
  const peerPassword =
    all('sentinel-pass').at(-1)?.name ?? lines.findLast(([name]) => name === 'requirepass')?.[1];
  return {
    path,
    monitors: all('monitor').map(({ name }) => name),
    settings: entries
      .filter(({ setting }) => setting !== 'monitor' && !GLOBAL_SENTINEL_SETTINGS.has(setting))
      // If the master's name was forgotten, the password is in its place.
      .filter(({ setting, value }) => setting !== 'auth-pass' || value !== '')
      .map(({ setting, name }) => ({ setting, name })),
    // Without a password, the user name is not sent either.
    logins: [...passwords]
      .filter(([, password]) => password !== '')
      .map(([name, password]) => ({ name, user: users.get(name), fingerprint: fingerprintOf(password) })),
    peerLogin: peerPassword
      ? { user: all('sentinel-user').at(-1)?.name, fingerprint: fingerprintOf(peerPassword) }
      : undefined,
    renamed: all('rename-command').map(({ value }) => value.toLowerCase()),
    wasSaved: all('current-epoch').length > 0,
  };
}
