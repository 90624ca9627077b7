import { X509Certificate } from 'node:crypto';
import { TLSSocket } from 'node:tls';
import { errorMessage } from '../../core/model/failure';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { openRedisClient } from '../../core/redis/open-client';
import { serverTargetOf } from '../../topologies/nodes/node-handle';
import { ConditionNotMet, waitUntil } from '../../topologies/nodes/wait';
import { RELOAD_CERTIFICATES_COMMAND } from '../../topologies/server-config/tls';
import { restartNodes } from '../../topologies/start-stop/lifecycle';
import { issueNodeCertificate } from '../../topologies/tls/topology-certificates';
import type { RenewCertificatesStep } from '../repair-plans/repair-step';
import { nodeOfStep, type RepairStepContext } from './repair-context';
import { sendStepCommands } from './send-commands';

/**
 * Puts a new certificate for all of a container's addresses into the node's volume, and makes a running server load it.
 * Data nodes reload it on CONFIG SET; sentinels have no CONFIG command and are restarted.
 * @throws Failure, Cancelled
 */
export async function renewCertificate(
  context: RepairStepContext,
  step: RenewCertificatesStep,
): Promise<void> {
  const { monitor, topology, operation } = context;
  const node = nodeOfStep(topology, step);
  const certificate = await issueNodeCertificate(context, node);
  if (step.action === 'restart') await restartNodes({ monitor, operation }, [node.id]);
  if (step.action === 'reload')
    await sendStepCommands(context, { ...step, kind: 'command', commands: [RELOAD_CERTIFICATES_COMMAND] });
  if (certificate && step.action !== 'atNextStart')
    await waitUntilCertificateServed(context, node, certificate);
}

/** How long a restarted sentinel may take to accept connections. */
const CERTIFICATE_SERVED_TIMEOUT_MS = 15_000;

/** Findings judge the file, but clients get what the server has loaded. @throws Failure, Cancelled */
async function waitUntilCertificateServed(
  { monitor, operation: { signal } }: RepairStepContext,
  { id, name }: NodeSnapshot,
  certificate: string,
): Promise<void> {
  const expectedFingerprint = new X509Certificate(certificate).fingerprint256;
  const checkCertificate = async (): Promise<true | ConditionNotMet> => {
    const target = serverTargetOf(monitor, { id, name });
    const client = await openRedisClient(target, CERTIFICATE_SERVED_TIMEOUT_MS).catch(
      (error: unknown) => new ConditionNotMet(errorMessage(error)),
    );
    if (client instanceof ConditionNotMet) return client;
    const servedCertificate =
      client.stream instanceof TLSSocket ? client.stream.getPeerCertificate() : undefined;
    client.redis.disconnect();
    return (
      servedCertificate?.fingerprint256 === expectedFingerprint ||
      new ConditionNotMet('it presents another certificate')
    );
  };
  await waitUntil(text('waiting for {0} to present its new certificate', name), checkCertificate, {
    signal,
    timeoutMs: CERTIFICATE_SERVED_TIMEOUT_MS,
    pollIntervalMs: 250,
  });
}
