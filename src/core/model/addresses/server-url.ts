import { Failure } from '../failure';
import { type Text, text } from '../text';

export interface Place {
  /** A name or an address, without brackets. */
  readonly host: string;
  readonly port: number;
}

/** `redis[s]://[user[:password]@]host[:port][,host[:port]…][/database][#master]` */
export interface ServerUrl {
  readonly seeds: readonly Place[];
  readonly tls: boolean;
  readonly user?: string | undefined;
  /** Which of a sentinel's masters is meant. */
  readonly masterName?: string | undefined;
}

/** No topology's name or id has `://`. */
export const isUrl = (given: string | undefined): given is string =>
  /^\s*[a-z][\w+-]*:\/\//i.test(given ?? '');

/** Whether this can be dialed. Servers may announce any text. */
export const isPlace = ({ host, port }: Place): boolean =>
  /^[\w:][\w.:-]*$/.test(host) && port >= 1 && port <= 65_535;

/** Reads `host:port`, where an IPv6 address may be in brackets. Undefined if that cannot be dialed. */
export function parsePlace(address: string): Place | undefined {
  const [, host = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  const place = { host, port: Number(port) };
  return isPlace(place) ? place : undefined;
}

/** Never repeats what was given, which may contain a password. */
const invalid = (what: Text): Failure =>
  new Failure(what, {
    next: text('Write the address as {0}, or as {1} for TLS.', 'redis://host:6379', 'rediss://host:6379'),
  });

interface ParsedUrl {
  readonly url: ServerUrl;
  readonly password: string | undefined;
  /** Whether the user name is a single word before the `@`, which redis-cli takes for the password. */
  readonly mayBePassword: boolean;
}

/** The scheme may be left out. @throws Failure */
export function parseServerUrl(given: string): ParsedUrl {
  const [, scheme = 'redis', login = '', hosts = '', name] =
    /^(?:([\w+-]+):\/\/)?(?:(.*)@)?([^/?#]*)[^#]*(?:#(.*))?$/s.exec(given.trim()) ?? [];
  const [known, secure] = /^(?:redis|valkey)(s)?$/i.exec(scheme) ?? [];
  if (!known) throw invalid(text('This is not the address of a Redis or Valkey server'));
  const [user = '', ...rest] = login.split(':').map(decoded);
  const url: ServerUrl = {
    seeds: hosts.split(',').map(placeOf),
    tls: secure !== undefined,
    user: user === '' || user === 'default' ? undefined : user,
    masterName: name ? decoded(name) : undefined,
  };
  return {
    url,
    password: rest.join(':') || undefined,
    mayBePassword: url.user !== undefined && rest.length === 0,
  };
}

function placeOf(given: string): Place {
  const [, bracketed, host = bracketed ?? '', port = '6379'] =
    /^(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(given.trim()) ?? [];
  const place = { host, port: Number(port) };
  if (!isPlace(place)) throw invalid(text('The host or the port of this address is not valid'));
  return place;
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    // People paste passwords with a bare percent sign.
    return part;
  }
}
