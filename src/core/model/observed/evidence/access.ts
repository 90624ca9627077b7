import type { AclLogEntry, DeniedCommands, ErrorCounts, ServerAuthRules } from '../evidence';

/** Whom a server admits and what it has refused, from ACL LIST, ACL LOG, INFO and the TLS handshake. */
export interface AccessEvidence {
  /** The users that the server admits, according to its ACL. */
  readonly access?: ServerAuthRules | undefined;
  readonly deniedCommands?: readonly DeniedCommands[] | undefined;
  /** The users as which sentinels are connected to it. Asked only if some user is restricted. */
  readonly sentinelUsers?: readonly string[] | undefined;
  /** What its ACL has refused, newest first. */
  readonly aclLog?: readonly AclLogEntry[] | undefined;
  /** The error counts since the server started. */
  readonly errors?: ErrorCounts | undefined;
  /** Whether the certificate that it presented to us may not be used by a client. Undefined without TLS. */
  readonly isCertificateForServersOnly?: boolean | undefined;
}
