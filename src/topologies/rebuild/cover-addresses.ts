import { X509Certificate } from 'node:crypto';
import { readFile } from '../../core/docker/files/files';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { Failure, failureSentence } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import type { Provisioner } from '../../core/monitor/roles';
import { NODE_CERTIFICATE } from '../create/tls';
import { issueCertificate } from '../tls/topology-certificates';

/**
 * Issues certificates to the stopped nodes whose addresses have changed. If that is impossible, the data should come back
 * all the same: a finding then names the certificates.
 * @throws Cancelled
 */
export async function coverAddresses(
  monitor: Provisioner,
  topologyId: string,
  operation: OperationContext,
): Promise<void> {
  const topology = monitor.store.get(topologyId);
  if (!topology?.spec?.tls) return;
  const engine = await monitor.connect();
  try {
    for (const node of topology.nodes) {
      const { id, ip, state } = containerOf(node);
      if (ip === undefined || (state !== 'created' && state !== 'exited')) continue;
      const certificate = await readFile(engine, id, `${DATA_DIR}/${NODE_CERTIFICATE}`, operation.signal);
      if (certificate && new X509Certificate(certificate).checkIP(ip)) continue;
      operation.step(text('Issuing a certificate for the new address of {0}', node.name));
      await issueCertificate(monitor, topology, node, operation);
    }
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    monitor.log.warn(failureSentence(error));
  }
}
