/** The settings that rules look at. None of them is secret. */
const SETTING_NAMES = [
  'aclfile',
  'appenddirname',
  'appendfilename',
  'appendonly',
  'bind',
  'bind-source-addr',
  'cluster-announce-bus-port',
  'cluster-announce-client-ipv4',
  'cluster-announce-client-port',
  'cluster-announce-client-tls-port',
  'cluster-announce-hostname',
  'cluster-announce-ip',
  'cluster-announce-port',
  'cluster-announce-tls-port',
  'cluster-config-file',
  'cluster-databases',
  'cluster-enabled',
  'cluster-node-timeout',
  'cluster-port',
  'cluster-preferred-endpoint-type',
  'cluster-replica-no-failover',
  'cluster-require-full-coverage',
  'daemonize',
  'databases',
  'dbfilename',
  'dir',
  'include',
  'logfile',
  'maxclients',
  'maxmemory',
  'maxmemory-policy',
  'min-replicas-to-write',
  'notify-keyspace-events',
  'port',
  'protected-mode',
  'replica-announce-ip',
  'replica-announce-port',
  'replica-announced',
  'replica-serve-stale-data',
  'save',
  'sentinel announce-ip',
  'sentinel announce-port',
  'sentinel resolve-hostnames',
  'tls-auth-clients',
  'tls-ca-cert-dir',
  'tls-ca-cert-file',
  'tls-cert-file',
  'tls-client-cert-file',
  'tls-client-key-file',
  'tls-cluster',
  'tls-key-file',
  'tls-port',
  'tls-protocols',
  'tls-replication',
  'user',
  'user default',
] as const;

export type SettingName = (typeof SETTING_NAMES)[number];

export type ObservedSettings = Readonly<Partial<Record<SettingName, string>>>;

/** Picks the settings from the lines of a configuration, each split into words. The last of several counts. */
export function pickObservedSettings(directives: Iterable<readonly string[]>): ObservedSettings {
  const settings: Partial<Record<SettingName, string>> = {};
  for (const words of directives) {
    const nameLength = (words[0] === 'sentinel' || words[0] === 'user') && words.length > 2 ? 2 : 1;
    const rawName = words.slice(0, nameLength).join(' ').toLowerCase();
    const name = SETTING_NAMES.find((known) => known === rawName);
    // The other rules of a user include its passwords.
    if (name === 'user default') settings[name] = words.findLast((w) => w === 'on' || w === 'off') ?? '';
    else if (words[0] === 'user') settings.user = words[1] ?? '';
    else if (name) settings[name] = words.slice(nameLength).join(' ');
  }
  return settings;
}
