import { X509Certificate } from 'node:crypto';
import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { readContainerFile, writeContainerFiles } from '../../core/docker/files/files';
import { CA_CERTIFICATE_PATH, DATA_DIR } from '../../core/model/config/node-paths';
import { causeOptionsOf, Failure } from '../../core/model/failure';
import type { CertificateIssuer } from '../../core/model/secrets';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import {
  CA_KEY_PATH,
  CERTIFICATE_EXPIRY_THRESHOLD_MS,
  NODE_CERTIFICATE_PATH,
  NODE_INDEX_WITHOUT_CA_KEY,
  tlsFiles,
} from '../server-config/tls';
import { SERVER_ONLY_FILE_ATTRIBUTES } from '../servers/inspect-image';
import { findExternalHosts, loadCertificateAuthority, renewAuthorityCertificate } from './authority';

/**
 * The certificate authority of an existing topology, for issuing certificates to its nodes. An authority that expires
 * soon is renewed first, because the certificates it issues would expire with it.
 * @param extraHosts names and addresses to include in certificates, in addition to those from the settings
 * @throws Failure when no node has the authority's key any longer, or it is invalid; Cancelled
 */
export async function loadCertificateIssuer(
  monitor: NodeProvisioner,
  topology: TopologySnapshot,
  signal: AbortSignal,
  extraHosts: readonly string[] = [],
): Promise<CertificateIssuer> {
  const engine = await monitor.connect();
  const { certificate, key, containerId } = await readAuthority(engine, topology, signal);
  const now = monitor.now();
  const externalHosts = [...findExternalHosts(engine, monitor.containerSettings()), ...extraHosts];
  try {
    const isValidLongEnough =
      Date.parse(new X509Certificate(certificate).validTo) - now > CERTIFICATE_EXPIRY_THRESHOLD_MS;
    if (isValidLongEnough) return loadCertificateAuthority(certificate, key, now, externalHosts);
    // The renewed certificate is stored next to its key, so that later operations find it.
    const renewedCertificate = renewAuthorityCertificate(certificate, key, now);
    await writeContainerFiles(
      engine,
      containerId,
      DATA_DIR,
      [{ path: CA_CERTIFICATE_PATH, content: renewedCertificate, ...SERVER_ONLY_FILE_ATTRIBUTES }],
      {
        signal,
      },
    );
    monitor.credentials.rememberCaCertificate(topology.id, renewedCertificate);
    return loadCertificateAuthority(renewedCertificate, key, now, externalHosts);
  } catch (error) {
    if (error instanceof Failure) throw error;
    throw new Failure(text('The certificate authority of {0} cannot be used', topology.name), {
      ...causeOptionsOf(error),
      next: text(
        'Restore {0} and {1} in a node’s volume, or create the topology again.',
        CA_CERTIFICATE_PATH,
        CA_KEY_PATH,
      ),
    });
  }
}

/** A topology's certificate authority as stored on a node, both parts in PEM. */
interface StoredCertificateAuthority {
  readonly certificate: string;
  readonly key: string;
  /** The container whose volume has the key. */
  readonly containerId: string;
}

/**
 * Reads the certificate authority from the node that stores its key; the node need not run.
 * @throws Failure when no node has it any longer
 */
async function readAuthority(
  engine: Engine,
  topology: Pick<TopologySnapshot, 'name' | 'nodes'>,
  signal?: AbortSignal,
): Promise<StoredCertificateAuthority> {
  for (const { id } of topology.nodes.map(requireContainer)) {
    const key = await readContainerFile(engine, id, `${DATA_DIR}/${CA_KEY_PATH}`, signal);
    const certificate =
      key && (await readContainerFile(engine, id, `${DATA_DIR}/${CA_CERTIFICATE_PATH}`, signal));
    if (certificate) return { certificate: certificate.toString(), key: key.toString(), containerId: id };
  }
  throw new Failure(
    text('The private key of the certificate authority of {0} is no longer on any node', topology.name),
    {
      next: text(
        'The key is needed to issue certificates for new nodes. Restore {0} in a node’s volume, or create the topology again.',
        `${DATA_DIR}/${CA_KEY_PATH}`,
      ),
    },
  );
}

/**
 * Copies the authority's key to another node, because the one that stores it may be removed. Does nothing if the other
 * node already has it.
 * @throws Failure
 */
export async function copyCaKey(
  engine: Engine,
  topology: TopologySnapshot,
  targetContainerId: string,
): Promise<void> {
  const { key, containerId } = await readAuthority(engine, topology);
  if (containerId === targetContainerId) return;
  const file = { path: CA_KEY_PATH, content: key, ...SERVER_ONLY_FILE_ATTRIBUTES };
  await writeContainerFiles(engine, targetContainerId, DATA_DIR, [file]);
}

/**
 * Puts a new certificate for all of a container's addresses into the node's volume.
 * @returns the certificate
 * @throws Failure, Cancelled
 */
export async function issueNodeCertificate(
  { monitor, topology, operation }: TopologyOperationScope<NodeProvisioner>,
  node: NodeSnapshot,
): Promise<string | undefined> {
  const engine = await monitor.connect();
  const { id, name: container, ip } = requireContainer(node);
  const { NetworkSettings } = await inspectContainer(engine, id);
  const addresses = Object.values(NetworkSettings.Networks ?? {})
    .flatMap((network) => [network?.IPAddress, network?.IPAMConfig?.IPv4Address])
    .filter((address): address is string => Boolean(address));
  const issuer = await loadCertificateIssuer(monitor, topology, operation.signal, addresses);
  const certifiedNode = {
    container,
    name: node.name,
    address: ip ?? addresses[0] ?? '127.0.0.1',
    index: NODE_INDEX_WITHOUT_CA_KEY,
  };
  const files = tlsFiles(certifiedNode, issuer).map(({ name: path, content }) => ({
    path,
    content,
    ...SERVER_ONLY_FILE_ATTRIBUTES,
  }));
  await writeContainerFiles(engine, id, DATA_DIR, files, { signal: operation.signal });
  return files.find(({ path }) => path === NODE_CERTIFICATE_PATH)?.content;
}
