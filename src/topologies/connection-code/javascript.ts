import {
  CA_FILE_VARIABLE,
  GENERATED_CLIENT_NAME,
  PASSWORD_VARIABLE,
} from '../../core/model/client-environment';
import { type Address, allAddressMappings, type ConnectionInfo } from '../../core/model/connection-info';
import { singleQuoted } from '../../core/model/quoting';
import type { ClientLibrary } from './libraries/client-library';

export const JS_PASSWORD_EXPRESSION = `process.env.${PASSWORD_VARIABLE}`;

/** The expression that reads the authority's certificate. */
export const JS_CA_EXPRESSION = `readFileSync(process.env.${CA_FILE_VARIABLE})`;

/** @param tlsDeclaration declares the options for TLS, with {@link JS_CA_EXPRESSION} */
export const jsPreamble = ({ tls }: ConnectionInfo, importLine: string, tlsDeclaration: string): string[] =>
  tls ? ["import { readFileSync } from 'node:fs';", importLine, '', tlsDeclaration] : [importLine, ''];

const addressLiteral = ({ host, port }: Address) => `{ host: ${singleQuoted(host)}, port: ${port} }`;

export const jsAddressLines = (addresses: readonly Address[]) =>
  addresses.map((a) => `${addressLiteral(a)},`);

/** Includes the sentinels: ioredis (`updateSentinels`) and node-redis (sentinel/index.ts) ask one for the others. */
export function jsAddressMapLines(option: string, info: ConnectionInfo): string[] {
  const map = allAddressMappings(info);
  if (map.length === 0) return [];
  return [
    `${option}: {`,
    ...map.map(
      ({ announced: inside, reachable: outside }) =>
        `  ${singleQuoted(`${inside.host}:${inside.port}`)}: ${addressLiteral(outside)},`,
    ),
    '},',
  ];
}

/** Login and TLS options of a client; empty if it needs neither. */
export function jsLoginAndTlsOptions(
  { user, requiresPassword: password, tls }: ConnectionInfo,
  tlsOption?: string,
): string {
  const parts = [
    user && `username: ${singleQuoted(user)}`,
    password && `password: ${JS_PASSWORD_EXPRESSION}`,
    tls && tlsOption,
  ];
  return parts.filter((part) => part).join(', ');
}

/** Like {@link jsLoginAndTlsOptions}, after the client's name. */
export const jsClientOptions = ({ name }: ClientLibrary, info: ConnectionInfo, tlsOption?: string): string =>
  [`${name}: ${singleQuoted(GENERATED_CLIENT_NAME)}`, jsLoginAndTlsOptions(info, tlsOption)]
    .filter((part) => part)
    .join(', ');
