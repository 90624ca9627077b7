/** A start that depends on more than the values of its settings is not read while a variable is missing. */

import { type Text, text } from '../../core/model/text';
import type { Directive } from '../../core/startup/directives';
import { mountAt } from './container-files';
import { hasGap } from './interpolate';
import type { Service } from './model';
import { type ServiceStart, settingName } from './service-start';

/** Keys that decide what runs, or whom it can reach. */
const DECIDING_KEYS = [
  'build',
  'environment',
  'secrets',
  'working_dir',
  'network_mode',
  'extra_hosts',
  'links',
];

/** Settings that the checks take at face value. They know that hosts, passwords and the quorum may be unknown. */
const DECIDING_SETTING =
  /^(?:(?:tls-|cluster-|cluster-announce-bus-)?port|bind|protected-mode|cluster-bus-port-protected-mode|cluster-enabled|tls-cluster|daemonize|dir|logfile|appendonly|save|replica-priority|sentinel resolve-hostnames)$/;

const DECIDING_VARIABLE =
  /^ALLOW_EMPTY_PASSWORD$|^(?:REDIS|VALKEY)_(?:NODES|CLUSTER_(?:CREATOR|REPLICAS)|\w+_FILE)$/;

function isDeciding(directive: Directive): boolean {
  const { words } = directive;
  const at = words.findIndex(({ chars }) => chars.some(({ isUnknown, unset }) => isUnknown && unset));
  if (at < 0) return false;
  const name = settingName(directive);
  // After the last value, a variable may hold further options.
  const isSurplus =
    name.startsWith('sentinel ') && !/^sentinel (?:monitor|known-)/.test(name) && words.length > 4;
  return hasGap(name) || isSurplus || DECIDING_SETTING.test(name);
}

function dependsOnVariable({ unsetVariables, mounts, image }: Service, start: ServiceStart): boolean {
  if (unsetVariables.length === 0) return false;
  if (start.kind === 'script') return hasGap(image) && !/^[^?]+:/.test(image);
  const isUsedIn = (test: (key: string) => boolean): boolean =>
    unsetVariables.some(({ usedIn }) => test(usedIn));
  if (isUsedIn((key) => DECIDING_KEYS.includes(key)) || mounts.some(({ target }) => hasGap(target)))
    return true;
  if (start.kind === 'unreadable') return hasGap(mountAt({ mounts }, start.path)?.source);
  if (start.kind === 'creator') return false;
  // Bitnami's scripts look for a configuration file in some folders.
  const mayFindFile = mounts.some(({ source, target }) => hasGap(source) && !target.endsWith('/data'));
  const isByImage =
    start.variables !== undefined && (mayFindFile || isUsedIn((key) => DECIDING_VARIABLE.test(key)));
  return isByImage || start.directives.some(isDeciding);
}

export function unlessUndecided(service: Service, start: ServiceStart): ServiceStart {
  const { missingEnvFile, failure, span } = service;
  const unread = (why: Text): ServiceStart => ({ kind: 'script', why, span });
  if (failure) return unread(text('its definition cannot be read'));
  if (missingEnvFile) return unread(text('its env file is missing'));
  return dependsOnVariable(service, start) ? unread(text('a variable is not set')) : start;
}
