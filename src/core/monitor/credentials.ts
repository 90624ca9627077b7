import type { Engine } from '../docker/engine';
import { readContainerFile } from '../docker/files/files';
import { rememberPasswords } from '../known-passwords';
import { parseUsersFile, USERS_FILE } from '../model/config/acl';
import { parseDirectives, requirepassIn, sentinelDirectivesIn } from '../model/config/directives';
import { CA_CERTIFICATE_PATH, DATA_DIR, SENTINEL_CONF_PATH } from '../model/config/node-paths';
import { Failure } from '../model/failure';
import { adminLogin, type Login, loginForUser, type TopologySecrets } from '../model/secrets';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import type { UserName } from '../model/spec';
import { text } from '../model/text';
import { dataNodes, hasContainer, requireContainer } from '../model/topology';
import { getOrCreate } from '../model/util/collections';
import type { TlsIdentity } from '../redis/tls';
import type { ServerDiscoverer } from './discoverer';
import type { TopologyStore } from './store';

interface CredentialsOptions {
  readonly store: TopologyStore;
  /** Knows the logins of discovered servers. */
  readonly discovery: ServerDiscoverer;
  /** Returns the connected engine. @throws Failure */
  readonly connect: () => Promise<Engine>;
}

/** The logins of servers, and the certificates that identify them over TLS. Kept in memory only. */
export class Credentials {
  readonly #secrets = new Map<string, Promise<TopologySecrets>>();
  readonly #loginOverrides = new Map<string, Login>();
  readonly #caCertificates = new Map<string, Promise<string | undefined>>();

  constructor(private readonly options: CredentialsOptions) {}

  /**
   * All secrets of a topology created here, from memory or read back from a container. For a discovered one, only the
   * password.
   * @throws Failure if they cannot be read back
   */
  async secretsOf(topologyId: string): Promise<TopologySecrets> {
    const engine = await this.options.connect();
    const topology = this.options.store.get(topologyId);
    if (topology?.origin === 'created') return this.#secretsOfCreatedTopology(engine, topology);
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
    if (topology.origin !== 'discovered') return loginForUser(await this.secretsOf(topologyId), user);
    for (const node of dataNodes(topology)) {
      const login = await this.loginForNode(engine, node, topology);
      if (login) return login;
    }
    return undefined;
  }

  /**
   * The certificate of the authority that a topology's clients trust, or undefined without TLS. For discovered servers,
   * it is the one named by the first data node that uses TLS.
   * @throws Failure if no node has it
   */
  async caCertificateOf(topologyId: string): Promise<string | undefined> {
    const engine = await this.options.connect();
    const topology = this.options.store.get(topologyId);
    if (topology?.origin === 'created') return this.#caCertificateOfCreatedTopology(engine, topology);
    const node = topology?.nodes.find((n) => n.tls !== undefined && n.intendedRole !== 'sentinel');
    return topology && node && (await this.tlsIdentityOf(engine, node, topology))?.caCertificate;
  }

  /**
   * Discovered sentinels may have passwords too. If a discovered topology refers to one of our own nodes, we know its
   * login.
   */
  async loginForNode(
    engine: Engine,
    node: NodeSnapshot,
    topology: TopologySnapshot,
  ): Promise<Login | undefined> {
    const loginOverride = this.#loginOverrides.get(topology.id);
    if (loginOverride && node.intendedRole !== 'sentinel') return loginOverride;
    const owningTopology = this.#findCreatedTopology(node);
    const createdTopology = owningTopology ?? (topology.origin === 'discovered' ? undefined : topology);
    if (!createdTopology) {
      const login = await this.options.discovery.loginOf(node);
      rememberPasswords([login?.password], topologyAndNodeNames(topology));
      return login;
    }
    const login = adminLogin(
      await this.#secretsOfCreatedTopology(engine, createdTopology),
      node.intendedRole,
    );
    return login ?? (createdTopology.spec?.auth === 'password' ? readSentinelLogin(engine, node) : undefined);
  }

  /**
   * How to verify a node over TLS, or undefined if it does not use TLS. Our own nodes are identified by their
   * container's name, even where a discovered topology refers to them.
   * @throws Failure if the certificates cannot be read
   */
  async tlsIdentityOf(
    engine: Engine,
    node: NodeSnapshot,
    topology: TopologySnapshot,
  ): Promise<TlsIdentity | undefined> {
    const createdTopology = topology.origin === 'created' ? topology : this.#findCreatedTopology(node);
    if (!createdTopology) return this.options.discovery.tlsIdentityOf(node);
    const authority = await this.#caCertificateOfCreatedTopology(engine, createdTopology);
    return authority === undefined
      ? undefined
      : { caCertificate: authority, name: requireContainer(node).name };
  }

  /** Stores the secrets of a topology that is being created, so that they need not be read back. */
  rememberSecrets(topologyId: string, { certificateIssuer: issuer, ...logins }: TopologySecrets): void {
    this.#secrets.set(topologyId, Promise.resolve(logins));
    this.#caCertificates.set(topologyId, Promise.resolve(issuer?.certificate));
  }

  /** Makes new connections to the data nodes of a topology use this login, or the usual one again. */
  overrideLogin(topologyId: string, login: Login | undefined): void {
    if (login) this.#loginOverrides.set(topologyId, login);
    else this.#loginOverrides.delete(topologyId);
  }

  rememberCaCertificate(topologyId: string, certificate: string): void {
    this.#caCertificates.set(topologyId, Promise.resolve(certificate));
  }

  forget(topologyId: string): void {
    this.#secrets.delete(topologyId);
    this.#caCertificates.delete(topologyId);
  }

  /** @throws Failure if the files cannot be read */
  async #secretsOfCreatedTopology(engine: Engine, topology: TopologySnapshot): Promise<TopologySecrets> {
    if (topology.spec?.auth === 'none') return {};
    const secrets = await readCached(this.#secrets, topology.id, () => readSecrets(engine, topology));
    rememberPasswords(
      [secrets.password, ...Object.values(secrets.userPasswords ?? {})],
      topologyAndNodeNames(topology),
    );
    return secrets;
  }

  /** @throws Failure if the topology uses TLS but no node has the certificate */
  async #caCertificateOfCreatedTopology(
    engine: Engine,
    topology: TopologySnapshot,
  ): Promise<string | undefined> {
    if (topology.spec && !topology.spec.tls) return undefined;
    return readCached(this.#caCertificates, topology.id, () => readCaCertificate(engine, topology));
  }

  /** The topology created here that a container belongs to. */
  #findCreatedTopology({ container }: NodeSnapshot): TopologySnapshot | undefined {
    const hasSameContainer = (n: NodeSnapshot) => n.container?.id === container?.id;
    return this.options.store.topologies.find(
      (t) => t.origin === 'created' && t.nodes.some(hasSameContainer),
    );
  }
}

const topologyAndNodeNames = ({ name, nodes }: TopologySnapshot): string[] => [
  name,
  ...nodes.map((node) => node.name),
];

/**
 * The login from a sentinel's configuration, for when no data node has a container to read the password from. A
 * sentinel accepts the password that it sends to others.
 */
async function readSentinelLogin(engine: Engine, node: NodeSnapshot): Promise<Login | undefined> {
  if (node.intendedRole !== 'sentinel' || !node.container) return undefined;
  const conf = await readContainerFile(engine, node.container.id, SENTINEL_CONF_PATH);
  const lines = sentinelDirectivesIn(parseDirectives(conf?.toString('utf8') ?? ''));
  const password = lines.findLast(({ setting }) => setting === 'sentinel-pass')?.name;
  return password === undefined ? undefined : adminLogin({ password }, 'sentinel');
}

/** Caches a value that is read back from the files of a topology's nodes. A failed read is not cached. */
function readCached<T>(
  cache: Map<string, Promise<T>>,
  topologyId: string,
  read: () => Promise<T>,
): Promise<T> {
  return getOrCreate(cache, topologyId, () =>
    read().catch((error: unknown) => {
      cache.delete(topologyId);
      throw error;
    }),
  );
}

/**
 * Without a readable spec, it is unknown whether the topology has users or a single password, so both files are tried.
 */
async function readSecrets(engine: Engine, topology: TopologySnapshot): Promise<TopologySecrets> {
  for (const { container } of topology.nodes.filter(hasContainer)) {
    const file = await readContainerFile(engine, container.id, `${DATA_DIR}/${USERS_FILE}`);
    const users = file && parseUsersFile(file.toString('utf8'));
    if (users) return { userPasswords: users };
    const conf = await readContainerFile(engine, container.id, `${DATA_DIR}/redis.conf`);
    const password = conf && requirepassIn(conf.toString('utf8'));
    if (password !== undefined) return { password };
  }
  return {};
}

async function readCaCertificate(engine: Engine, topology: TopologySnapshot): Promise<string | undefined> {
  for (const node of topology.nodes) {
    const content = await readContainerFile(
      engine,
      requireContainer(node).id,
      `${DATA_DIR}/${CA_CERTIFICATE_PATH}`,
    );
    if (content) return content.toString('utf8');
  }
  // Without a spec, it is unknown whether the topology ever had a certificate.
  if (!topology.spec) return undefined;
  throw new Failure(text('The CA certificate of {0} is missing from all of its nodes', topology.name), {
    next: text(
      'Restore {0} in a node’s volume, or create the topology again.',
      `${DATA_DIR}/${CA_CERTIFICATE_PATH}`,
    ),
  });
}
