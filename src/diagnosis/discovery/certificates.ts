import type { Engine } from '../../core/docker/engine';
import { execInContainer } from '../../core/docker/exec/exec';
import { readContainerFile } from '../../core/docker/files/files';
import { errorMessage, Failure } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import type { TlsIdentity } from '../../core/redis/tls';
import { timeLimits } from '../../core/time-limits';
import type { DiscoveredContainer } from './discovered-container';

/** How long certificates may be reused before they are read again. They may be renewed at any time. */
const MAX_CERTIFICATE_AGE_MS = 5000;

interface CachedIdentity {
  readonly at: number;
  readonly identity: Promise<TlsIdentity>;
}

const identityCache = new WeakMap<DiscoveredContainer, CachedIdentity>();

/**
 * The certificates for discovered servers: those that verify the servers, and those we present to them. They are read
 * from the containers through the engine and kept in memory only, no longer than the container is known.
 * @throws Failure if a required file is not configured or cannot be read
 */
export function readContainerCertificates(
  engine: Engine,
  container: DiscoveredContainer,
  now: number,
): Promise<TlsIdentity> {
  const cached = identityCache.get(container);
  if (cached && now - cached.at < MAX_CERTIFICATE_AGE_MS) return cached.identity;
  const identity = readIdentity(engine, container);
  identityCache.set(container, { at: now, identity });
  return identity;
}

/**
 * The engine cannot copy files that exist only in memory (tmpfs), such as secrets in a swarm. The container reads those
 * itself.
 */
async function readFileOrCat(engine: Engine, id: string, path: string): Promise<string> {
  const content = await readContainerFile(engine, id, path);
  if (content !== undefined) return content.toString('utf8');
  const { exitCode, stdout, stderr } = await execInContainer(engine, id, ['cat', path], {
    timeoutMs: timeLimits.exec,
  });
  if (exitCode !== 0) throw new Error(stderr.trim() || `cat ${path}: ${exitCode}`);
  return stdout;
}

/**
 * The certificate's names cannot be predicted from the container's name, so any certificate of the authority is
 * accepted.
 * @throws Failure
 */
async function readIdentity(engine: Engine, { row, startup }: DiscoveredContainer): Promise<TlsIdentity> {
  const { id, name } = row.facts;
  const files = startup?.tls?.files;
  if (files?.caCertificate === undefined)
    throw new Failure(text('The configuration of {0} does not name a CA certificate', name), {
      next: adviseAddingSettings('tls-ca-cert-file'),
    });
  const readRequiredFile = (path: string, what: Text): Promise<string> =>
    readFileOrCat(engine, id, path).catch((error: unknown) => {
      const next = text('Restore the file at the configured path. The connection is retried automatically.');
      throw new Failure(what, { why: errorMessage(error), next, cause: error });
    });
  const authority = await readRequiredFile(
    files.caCertificate,
    text('The CA certificate of {0} could not be read', name),
  );
  const { requiresClientCertificate: mutual, clientCertificate: own } = files;
  if (!mutual) return { caCertificate: authority };
  if (!own)
    throw new Failure(
      text(
        '{0} requires client certificates, but its configuration does not name a certificate and key to connect with',
        name,
      ),
      { next: adviseAddingSettings('tls-cert-file, tls-key-file') },
    );
  const what = text('{0} requires client certificates, but its certificate or key could not be read', name);
  const [certificate, key] = await Promise.all([
    readRequiredFile(own.certificate, what),
    readRequiredFile(own.key, what),
  ]);
  return { caCertificate: authority, clientCertificate: { certificate, key, passphrase: own.passphrase } };
}

const adviseAddingSettings = (settings: string): Text =>
  text('Add this to the server’s configuration file or command line: {0}.', settings);
