import type { Engine } from '../docker/engine';
import { readFile } from '../docker/files';
import { readUsersFile, USERS_FILE } from '../domain/create/acl';
import { DATA_DIR } from '../domain/create/plan-topology';
import { passwordIn } from '../domain/create/server-config';
import { CA_CERTIFICATE } from '../domain/create/tls';
import { Failure } from '../domain/failure';
import { type Login, loginAs, ownLogin, type Secrets } from '../domain/secrets';
import type { NodeSnapshot, TopologySnapshot } from '../domain/snapshot';
import type { UserName } from '../domain/spec';
import { text } from '../domain/text';
import { containerOf, hasContainer } from '../domain/topology';
import type { TlsIdentity } from '../redis/tls';
import type { Discovery } from './discovery/discovery';
import type { Store } from './store';

interface CredentialsOptions {
  readonly store: Store;
  /** Knows the logins of discovered servers. */
  readonly discovery: Discovery;
  /** Returns the connected engine. @throws Failure */
  readonly connect: () => Promise<Engine>;
}

/** The logins of servers, and the certificates that identify them over TLS. Kept in memory only. */
export class Credentials {
  readonly #options: CredentialsOptions;
  readonly #passwords = new Passwords();
  readonly #authorities = new Authorities();

  constructor(options: CredentialsOptions) {
    this.#options = options;
  }

  /**
   * All secrets of a topology created here, from memory or read back from a container. For a discovered one, only the
   * password.
   * @throws Failure if they cannot be read back
   */
  async secretsOf(topologyId: string): Promise<Secrets> {
    const engine = await this.#options.connect();
    const topology = this.#options.store.get(topologyId);
    if (topology?.origin === 'created') return this.#passwords.of(engine, topology);
    const login = await this.loginOf(topologyId, 'admin');
    return login && login.user === undefined ? { password: login.password } : {};
  }

  /**
   * How one of a topology's users logs in to its data nodes, or undefined if no login is needed. For discovered
   * servers, only one login is known, which serves for every user.
   * @throws Failure if it cannot be read back
   */
  async loginOf(topologyId: string, user: UserName): Promise<Login | undefined> {
    const topology = this.#options.store.get(topologyId);
    const engine = await this.#options.connect();
    if (!topology) return undefined;
    if (topology.origin !== 'discovered') return loginAs(await this.secretsOf(topologyId), user);
    for (const node of topology.nodes.filter((n) => n.intended !== 'sentinel')) {
      const login = await this.loginFor(engine, node, topology);
      if (login) return login;
    }
    return undefined;
  }

  /**
   * The certificate of the authority that a topology's clients trust, or undefined without TLS. For discovered servers,
   * it is the one named by the first data node that uses TLS.
   * @throws Failure if no node has it
   */
  async authorityOf(topologyId: string): Promise<string | undefined> {
    const engine = await this.#options.connect();
    const topology = this.#options.store.get(topologyId);
    if (topology?.origin === 'created') return this.#authorities.of(engine, topology);
    const node = topology?.nodes.find((n) => n.tls !== undefined && n.intended !== 'sentinel');
    return topology && node && (await this.identityOf(engine, node, topology))?.authority;
  }

  /**
   * Discovered sentinels may have passwords too. If a discovered topology refers to one of our own nodes, we know its
   * login.
   */
  async loginFor(engine: Engine, node: NodeSnapshot, topology: TopologySnapshot): Promise<Login | undefined> {
    const ours = this.#ownTopologyOf(node);
    if (topology.origin !== 'discovered' || ours)
      return ownLogin(await this.#passwords.of(engine, ours ?? topology), node.intended);
    return this.#options.discovery.loginOf(node);
  }

  /**
   * How to verify a node over TLS, or undefined if it does not use TLS. Our own nodes are identified by their
   * container's name, even where a discovered topology refers to them.
   * @throws Failure if the certificates cannot be read
   */
  async identityOf(
    engine: Engine,
    node: NodeSnapshot,
    topology: TopologySnapshot,
  ): Promise<TlsIdentity | undefined> {
    const ours = topology.origin === 'created' ? topology : this.#ownTopologyOf(node);
    if (!ours) return this.#options.discovery.identityOf(node);
    const authority = await this.#authorities.of(engine, ours);
    return authority === undefined ? undefined : { authority, name: containerOf(node).name };
  }

  /** Stores the secrets of a topology that is being created, so that they need not be read back. */
  remember(topologyId: string, { issuer, ...logins }: Secrets): void {
    this.#passwords.remember(topologyId, logins);
    this.#authorities.remember(topologyId, issuer?.certificate);
  }

  /** Stores the new certificate of a topology's authority. */
  rememberAuthority(topologyId: string, certificate: string): void {
    this.#authorities.remember(topologyId, certificate);
  }

  forget(topologyId: string): void {
    this.#passwords.forget(topologyId);
    this.#authorities.forget(topologyId);
  }

  /** The topology created here that a container belongs to. */
  #ownTopologyOf({ container }: NodeSnapshot): TopologySnapshot | undefined {
    const isThis = (n: NodeSnapshot) => n.container?.id === container?.id;
    return this.#options.store.topologies.find((t) => t.origin === 'created' && t.nodes.some(isThis));
  }
}

/**
 * The passwords of topologies created here. They are read back from the nodes' files through the engine and kept in
 * memory only.
 */
class Passwords {
  readonly #known = new Map<string, Promise<Secrets>>();

  /** @throws Failure if the files cannot be read */
  of(engine: Engine, topology: TopologySnapshot): Promise<Secrets> {
    if (topology.spec?.auth === 'none') return Promise.resolve({});
    const known = this.#known.get(topology.id);
    if (known) return known;
    const reading = readSecrets(engine, topology).catch((error: unknown) => {
      this.#known.delete(topology.id);
      throw error;
    });
    this.#known.set(topology.id, reading);
    return reading;
  }

  remember(topologyId: string, secrets: Secrets): void {
    this.#known.set(topologyId, Promise.resolve(secrets));
  }

  forget(topologyId: string): void {
    this.#known.delete(topologyId);
  }
}

/**
 * Without a readable spec, it is unknown whether the topology has users or a single password, so both files are tried.
 */
async function readSecrets(engine: Engine, topology: TopologySnapshot): Promise<Secrets> {
  for (const { container } of topology.nodes.filter(hasContainer)) {
    const file = await readFile(engine, container.id, `${DATA_DIR}/${USERS_FILE}`);
    const users = file && readUsersFile(file.toString('utf8'));
    if (users) return { users };
    const conf = await readFile(engine, container.id, `${DATA_DIR}/redis.conf`);
    const password = conf && passwordIn(conf.toString('utf8'));
    if (password !== undefined) return { password };
  }
  return {};
}

/**
 * The certificate of each topology's own authority. It is read back from the nodes' files through the engine and kept
 * in memory. Undefined for topologies without TLS.
 */
class Authorities {
  readonly #known = new Map<string, Promise<string | undefined>>();

  /** @throws Failure if the topology uses TLS but no node has the certificate */
  of(engine: Engine, topology: TopologySnapshot): Promise<string | undefined> {
    if (topology.spec && !topology.spec.tls) return Promise.resolve(undefined);
    const known = this.#known.get(topology.id);
    if (known) return known;
    const reading = readCertificate(engine, topology).catch((error: unknown) => {
      this.#known.delete(topology.id);
      throw error;
    });
    this.#known.set(topology.id, reading);
    return reading;
  }

  remember(topologyId: string, certificate: string | undefined): void {
    this.#known.set(topologyId, Promise.resolve(certificate));
  }

  forget(topologyId: string): void {
    this.#known.delete(topologyId);
  }
}

async function readCertificate(engine: Engine, topology: TopologySnapshot): Promise<string | undefined> {
  for (const node of topology.nodes) {
    const content = await readFile(engine, containerOf(node).id, `${DATA_DIR}/${CA_CERTIFICATE}`);
    if (content) return content.toString('utf8');
  }
  // Without a spec, it is unknown whether the topology ever had a certificate.
  if (!topology.spec) return undefined;
  throw new Failure(text('No node of {0} has its CA certificate any longer', topology.name), {
    next: text(
      'Restore {0} in a node’s volume, or create the topology again.',
      `${DATA_DIR}/${CA_CERTIFICATE}`,
    ),
  });
}
