import type { Engine } from '../../core/docker/engine';
import { exec } from '../../core/docker/exec/exec';
import { readFile } from '../../core/docker/files/files';
import { errorMessage, Failure } from '../../core/model/failure';
import { type Text, text } from '../../core/model/text';
import type { OwnCertificate, TlsIdentity } from '../../core/redis/tls';
import type { TlsFilePaths } from '../../core/startup/configuration';
import type { Startup } from '../../core/startup/read-startup';
import { timeLimits } from '../../core/time-limits';
import type { DiscoveredContainer } from './discovered-container';

/** How long certificates may be reused before they are read again, ms. They may be renewed at any time. */
const FRESH_MS = 5000;

interface Reading {
  readonly at: number;
  readonly identity: Promise<TlsIdentity>;
}

/**
 * The certificates for discovered servers: those that verify the servers, and those we present to them. They are read
 * from the containers through the engine and kept in memory only, no longer than the container is known.
 */
export class Certificates {
  readonly #read = new WeakMap<DiscoveredContainer, Reading>();

  constructor(private readonly now: () => number) {}

  /** @throws Failure if a required file is not configured or cannot be read */
  of(engine: Engine, one: DiscoveredContainer): Promise<TlsIdentity> {
    const known = this.#read.get(one);
    if (known && this.now() - known.at < FRESH_MS) return known.identity;
    const { id, name } = one.row.facts;
    const identity = readIdentity(name, one.startup, (path) => read(engine, id, path));
    this.#read.set(one, { at: this.now(), identity });
    return identity;
  }
}

/** Returns a file's content. @throws Error with the reason */
type Read = (path: string) => Promise<string>;

/**
 * The engine cannot copy files that exist only in memory (tmpfs), such as secrets in a swarm. The container reads those
 * itself.
 */
async function read(engine: Engine, id: string, path: string): Promise<string> {
  const copied = await readFile(engine, id, path);
  if (copied !== undefined) return copied.toString('utf8');
  const { exitCode, stdout, stderr } = await exec(engine, id, ['cat', path], { timeoutMs: timeLimits.exec });
  if (exitCode !== 0) throw new Error(stderr.trim() || `cat ${path}: ${exitCode}`);
  return stdout;
}

/**
 * The certificate's names cannot be predicted from the container's name, so any certificate of the authority is
 * accepted.
 */
async function readIdentity(name: string, startup: Startup | undefined, read: Read): Promise<TlsIdentity> {
  const files = startup?.tls?.files;
  if (files?.authority === undefined)
    throw new Failure(text('The configuration of {0} does not name a CA certificate', name), {
      next: text('Add this to the server’s configuration file or command line: {0}.', CA),
    });
  const unknown = text('The CA certificate of {0} could not be read', name);
  const authority = await demand(files.authority, read, unknown);
  return files.mutual ? { authority, own: await readOwn(name, files, read) } : { authority };
}

async function readOwn(name: string, { own }: TlsFilePaths, read: Read): Promise<OwnCertificate> {
  if (!own)
    throw new Failure(
      text(
        '{0} requires client certificates, but its configuration does not name a certificate and key to connect with',
        name,
      ),
      {
        next: text('Add this to the server’s configuration file or command line: {0}.', OWN),
      },
    );
  const what = text('{0} requires client certificates, but its certificate or key could not be read', name);
  const [certificate, key] = await Promise.all([
    demand(own.certificate, read, what),
    demand(own.key, read, what),
  ]);
  return { certificate, key, passphrase: own.passphrase };
}

/** The content of a file required for the connection. @throws Failure */
async function demand(path: string, read: Read, what: Text): Promise<string> {
  try {
    return await read(path);
  } catch (error) {
    const next = text('Restore the file at the configured path. The connection is retried automatically.');
    throw new Failure(what, { why: errorMessage(error), next, cause: error });
  }
}

const CA = 'tls-ca-cert-file';

const OWN = 'tls-cert-file, tls-key-file';
