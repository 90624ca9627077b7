import { Failure } from '../failure';
import { type Text, text } from '../text';

export interface ServerAddress {
  /** A name or an address, without brackets. */
  readonly host: string;
  readonly port: number;
}

/** `redis[s]://[user[:password]@]host[:port][,host[:port]…][/database][#master]` */
export interface ServerUrl {
  readonly seeds: readonly ServerAddress[];
  readonly tls: boolean;
  readonly user?: string | undefined;
  /** Which of a sentinel's masters is meant. */
  readonly masterName?: string | undefined;
}

/** No topology's name or id has `://`. */
export const isUrl = (input: string | undefined): input is string =>
  /^\s*[a-z][\w+-]*:\/\//i.test(input ?? '');

/** Whether a connection to this address can be tried. Servers may announce any text. */
export const isValidAddress = ({ host, port }: ServerAddress): boolean =>
  /^[\w:][\w.:-]*$/.test(host) && port >= 1 && port <= 65_535;

/** Parses `host:port`, where an IPv6 address may be in brackets. Undefined if the host or the port is not valid. */
export function parseServerAddress(input: string): ServerAddress | undefined {
  const [, host = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(input) ?? [];
  const address = { host, port: Number(port) };
  return isValidAddress(address) ? address : undefined;
}

/** The message never repeats the input, which may contain a password. */
const invalidUrlFailure = (what: Text): Failure =>
  new Failure(what, {
    next: text('Write the address as {0}, or as {1} for TLS.', 'redis://host:6379', 'rediss://host:6379'),
  });

interface ParsedUrl {
  readonly url: ServerUrl;
  readonly password: string | undefined;
  /** Whether the user name is a single word before the `@`, which redis-cli takes for the password. */
  readonly userMayBePassword: boolean;
}

/** The scheme may be left out. @throws Failure */
export function parseServerUrl(input: string): ParsedUrl {
  const [, scheme = 'redis', login = '', hosts = '', name] =
    /^(?:([\w+-]+):\/\/)?(?:(.*)@)?([^/?#]*)[^#]*(?:#(.*))?$/s.exec(input.trim()) ?? [];
  const [knownScheme, tlsSuffix] = /^(?:redis|valkey)(s)?$/i.exec(scheme) ?? [];
  if (!knownScheme) throw invalidUrlFailure(text('This is not the address of a Redis or Valkey server'));
  const [user = '', ...passwordParts] = login.split(':').map(decodeLeniently);
  const url: ServerUrl = {
    seeds: hosts.split(',').map(parseSeed),
    tls: tlsSuffix !== undefined,
    user: user === '' || user === 'default' ? undefined : user,
    masterName: name ? decodeLeniently(name) : undefined,
  };
  return {
    url,
    password: passwordParts.join(':') || undefined,
    userMayBePassword: url.user !== undefined && passwordParts.length === 0,
  };
}

function parseSeed(input: string): ServerAddress {
  const [, bracketed, host = bracketed ?? '', port = '6379'] =
    /^(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(input.trim()) ?? [];
  const address = { host, port: Number(port) };
  if (!isValidAddress(address))
    throw invalidUrlFailure(text('The host or the port of this address is not valid'));
  return address;
}

function decodeLeniently(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    // People paste passwords with a bare percent sign.
    return part;
  }
}
