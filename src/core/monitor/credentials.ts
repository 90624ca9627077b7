import type { Engine } from '../docker/engine';
import { readFile } from '../docker/files/files';
import { rememberPasswords } from '../known-passwords';
import { readUsersFile, USERS_FILE } from '../model/config/acl';
import { directivesIn, passwordIn, sentinelLines } from '../model/config/directives';
import { CA_CERTIFICATE, DATA_DIR, SENTINEL_CONF } from '../model/config/node-paths';
import { Failure } from '../model/failure';
import { type Login, loginAs, ownLogin, type Secrets } from '../model/secrets';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import type { UserName } from '../model/spec';
import { text } from '../model/text';
import { containerOf, dataNodes, hasContainer } from '../model/topology';
import { getOrCreate } from '../model/util/collections';
import type { TlsIdentity } from '../redis/tls';
import type { Discoverer } from './discoverer';
import type { Store } from './store';

interface CredentialsOptions {
  readonly store: Store;
  /** Knows the logins of discovered servers. */
  readonly discovery: Discoverer;
  /** Returns the connected engine. @throws Failure */
  readonly connect: () => Promise<Engine>;
}

/** The logins of servers, and the certificates that identify them over TLS. Kept in memory only. */
export class Credentials {
  readonly #passwords = new Map<string, Promise<Secrets>>();
  readonly #loaders = new Map<string, Login>();
  readonly #authorities = new Map<string, Promise<string | undefined>>();

  constructor(private readonly options: CredentialsOptions) {}

  /**
   * All secrets of a topology created here, from memory or read back from a container. For a discovered one, only the
   * password.
   * @throws Failure if they cannot be read back
   */
  async secretsOf(topologyId: string): Promise<Secrets> {
    const engine = await this.options.connect();
    const topology = this.options.store.get(topologyId);
    if (topology?.origin === 'created') return this.#ownSecrets(engine, topology);
    const login = await this.loginOf(topologyId, 'admin');
    return login && login.user === undefined ? { password: login.password } : {};
  }

  /**
   * How one of a topology's users logs in to its data nodes, or undefined if no login is needed. For discovered
   * servers, only one login is known, which serves for every user.
   * @throws Failure if it cannot be read back
   */
  async loginOf(topologyId: string, user: UserName): Promise<Login | undefined> {
    const topology = this.options.store.get(topologyId);
    const engine = await this.options.connect();
    if (!topology) return undefined;
    if (topology.origin !== 'discovered') return loginAs(await this.secretsOf(topologyId), user);
    for (const node of dataNodes(topology)) {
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
    const engine = await this.options.connect();
    const topology = this.options.store.get(topologyId);
    if (topology?.origin === 'created') return this.#ownAuthority(engine, topology);
    const node = topology?.nodes.find((n) => n.tls !== undefined && n.intended !== 'sentinel');
    return topology && node && (await this.identityOf(engine, node, topology))?.authority;
  }

  /**
   * Discovered sentinels may have passwords too. If a discovered topology refers to one of our own nodes, we know its
   * login.
   */
  async loginFor(engine: Engine, node: NodeSnapshot, topology: TopologySnapshot): Promise<Login | undefined> {
    const loader = this.#loaders.get(topology.id);
    if (loader && node.intended !== 'sentinel') return loader;
    const ours = this.#ownTopologyOf(node);
    const own = ours ?? (topology.origin === 'discovered' ? undefined : topology);
    if (!own) {
      const login = await this.options.discovery.loginOf(node);
      rememberPasswords([login?.password], namesIn(topology));
      return login;
    }
    const login = ownLogin(await this.#ownSecrets(engine, own), node.intended);
    return login ?? (own.spec?.auth === 'password' ? storedSentinelLogin(engine, node) : undefined);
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
    if (!ours) return this.options.discovery.identityOf(node);
    const authority = await this.#ownAuthority(engine, ours);
    return authority === undefined ? undefined : { authority, name: containerOf(node).name };
  }

  /** Stores the secrets of a topology that is being created, so that they need not be read back. */
  remember(topologyId: string, { issuer, ...logins }: Secrets): void {
    this.#passwords.set(topologyId, Promise.resolve(logins));
    this.#authorities.set(topologyId, Promise.resolve(issuer?.certificate));
  }

  /** Makes new connections to the data nodes of a topology use this login, or the usual one again. */
  logInAs(topologyId: string, loader: Login | undefined): void {
    if (loader) this.#loaders.set(topologyId, loader);
    else this.#loaders.delete(topologyId);
  }

  rememberAuthority(topologyId: string, certificate: string): void {
    this.#authorities.set(topologyId, Promise.resolve(certificate));
  }

  forget(topologyId: string): void {
    this.#passwords.delete(topologyId);
    this.#authorities.delete(topologyId);
  }

  /** @throws Failure if the files cannot be read */
  async #ownSecrets(engine: Engine, topology: TopologySnapshot): Promise<Secrets> {
    if (topology.spec?.auth === 'none') return {};
    const secrets = await readOnce(this.#passwords, topology.id, () => readSecrets(engine, topology));
    rememberPasswords([secrets.password, ...Object.values(secrets.users ?? {})], namesIn(topology));
    return secrets;
  }

  /** @throws Failure if the topology uses TLS but no node has the certificate */
  async #ownAuthority(engine: Engine, topology: TopologySnapshot): Promise<string | undefined> {
    if (topology.spec && !topology.spec.tls) return undefined;
    return readOnce(this.#authorities, topology.id, () => readCertificate(engine, topology));
  }

  /** The topology created here that a container belongs to. */
  #ownTopologyOf({ container }: NodeSnapshot): TopologySnapshot | undefined {
    const isThis = (n: NodeSnapshot) => n.container?.id === container?.id;
    return this.options.store.topologies.find((t) => t.origin === 'created' && t.nodes.some(isThis));
  }
}

const namesIn = ({ name, nodes }: TopologySnapshot): string[] => [name, ...nodes.map((node) => node.name)];

/** For when no data node has a container from which the password could be read. A sentinel accepts the one it sends. */
async function storedSentinelLogin(engine: Engine, node: NodeSnapshot): Promise<Login | undefined> {
  if (node.intended !== 'sentinel' || !node.container) return undefined;
  const conf = await readFile(engine, node.container.id, SENTINEL_CONF);
  const lines = sentinelLines(directivesIn(conf?.toString('utf8') ?? ''));
  const password = lines.findLast(({ setting }) => setting === 'sentinel-pass')?.name;
  return password === undefined ? undefined : ownLogin({ password }, 'sentinel');
}

/** What is read back from the files of a topology's nodes, once. A reading that fails is not kept. */
function readOnce<T>(known: Map<string, Promise<T>>, topologyId: string, read: () => Promise<T>): Promise<T> {
  return getOrCreate(known, topologyId, () =>
    read().catch((error: unknown) => {
      known.delete(topologyId);
      throw error;
    }),
  );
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

async function readCertificate(engine: Engine, topology: TopologySnapshot): Promise<string | undefined> {
  for (const node of topology.nodes) {
    const content = await readFile(engine, containerOf(node).id, `${DATA_DIR}/${CA_CERTIFICATE}`);
    if (content) return content.toString('utf8');
  }
  // Without a spec, it is unknown whether the topology ever had a certificate.
  if (!topology.spec) return undefined;
  throw new Failure(text('The CA certificate of {0} is missing from all of its nodes', topology.name), {
    next: text(
      'Restore {0} in a node’s volume, or create the topology again.',
      `${DATA_DIR}/${CA_CERTIFICATE}`,
    ),
  });
}
