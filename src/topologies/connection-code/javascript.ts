import { CA_VARIABLE, CLIENT_NAME, PASSWORD_VARIABLE } from '../../core/model/client-environment';
import { type Address, allMapped, type ConnectionInfo } from '../../core/model/connection-info';
import { singleQuoted } from '../../core/model/quoting';
import type { ClientLibrary } from './libraries/client-library';

export const FROM_ENV = `process.env.${PASSWORD_VARIABLE}`;

/** The expression that reads the authority's certificate. */
export const AUTHORITY = `readFileSync(process.env.${CA_VARIABLE})`;

/** @param trust declares the options for TLS, with {@link AUTHORITY} */
export const preamble = ({ tls }: ConnectionInfo, imported: string, trust: string): string[] =>
  tls ? ["import { readFileSync } from 'node:fs';", imported, '', trust] : [imported, ''];

const address = ({ host, port }: Address) => `{ host: ${singleQuoted(host)}, port: ${port} }`;

export const list = (addresses: readonly Address[]) => addresses.map((a) => `${address(a)},`);

/** Includes the sentinels: ioredis (`updateSentinels`) and node-redis (sentinel/index.ts) ask one for the others. */
export function addressMap(option: string, info: ConnectionInfo): string[] {
  const map = allMapped(info);
  if (map.length === 0) return [];
  return [
    `${option}: {`,
    ...map.map(
      ({ inside, outside }) => `  ${singleQuoted(`${inside.host}:${inside.port}`)}: ${address(outside)},`,
    ),
    '},',
  ];
}

/** Login and TLS options of a client; empty if it needs neither. */
export function accessOptions({ user, password, tls }: ConnectionInfo, tlsOption?: string): string {
  const parts = [
    user && `username: ${singleQuoted(user)}`,
    password && `password: ${FROM_ENV}`,
    tls && tlsOption,
  ];
  return parts.filter((part) => part).join(', ');
}

/** The same, after the client's name. */
export const clientOptions = ({ name }: ClientLibrary, info: ConnectionInfo, tlsOption?: string): string =>
  [`${name}: ${singleQuoted(CLIENT_NAME)}`, accessOptions(info, tlsOption)].filter((part) => part).join(', ');
