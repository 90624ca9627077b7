import type { ServerAuthRules } from './auth-rules';

/** Whom a server admits and what it has refused, from ACL LIST, ACL LOG, INFO and the TLS handshake. */
export interface AccessEvidence {
  /** The users that the server admits, according to its ACL. */
  readonly authRules?: ServerAuthRules | undefined;
  readonly deniedCommands?: readonly DeniedCommands[] | undefined;
  /** The users as which sentinels are connected to it. Asked only if some user is restricted. */
  readonly sentinelUsers?: readonly string[] | undefined;
  /** What its ACL has refused, newest first. */
  readonly aclLog?: readonly AclLogEntry[] | undefined;
  /** The error counts since the server started. */
  readonly errorCounts?: ErrorCounts | undefined;
  /** Whether the certificate that it presented to us may not be used by a client. Undefined without TLS. */
  readonly isCertificateForServersOnly?: boolean | undefined;
}

/** Those of the commands in `required-commands.ts` that a user may not run. */
export interface DeniedCommands {
  readonly user: string;
  readonly commands: readonly string[];
}

export interface AclLogEntry {
  readonly reason: 'auth' | 'command' | 'channel';
  /** The command or channel, in lower case. */
  readonly object: string;
  /** Undefined for a failed login. */
  readonly user: string | undefined;
  /** Where the latest attempt came from. */
  readonly host: string;
  readonly count: number;
  /** The time since the latest attempt. */
  readonly ageSeconds: number;
}

/** Refused connections, logins and commands, by their field in INFO. */
export type ErrorCounts = Readonly<Record<string, number>>;
