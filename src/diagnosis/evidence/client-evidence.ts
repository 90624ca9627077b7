import { BUILT_IN_ENGINE_SETTING } from '../../core/docker/endpoint';
import type { Engine } from '../../core/docker/engine';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import { CA_CERTIFICATE_PATH, DATA_DIR } from '../../core/model/config/node-paths';
import type { CliAccessEvidence } from '../../core/model/observed/evidence/server';
import type { ObservedSettings } from '../../core/model/observed/evidence/settings';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { requireContainer } from '../../core/model/topology';
import { type TlsFilePaths, tlsCliArgs } from '../../core/startup/configuration';
import type { EvidenceGatheringContext } from './evidence-round';

/** How the user reaches a node from a shell, as we do. @throws Failure */
export async function readRedisCliEvidence(
  node: NodeSnapshot,
  settings: ObservedSettings | undefined,
  { engine, targetTo, hasOurCertificates }: EvidenceGatheringContext,
): Promise<CliAccessEvidence> {
  const target = targetTo(node.id);
  const login = await target?.readLogin?.();
  const loginFacts = { user: login?.user, needsPassword: login !== undefined };
  if (!engine) {
    const { passwordInPod, redisCliOptions: options = [] } = target ?? {};
    const podLoginFacts = passwordInPod ? { needsPassword: false, passwordInPod } : {};
    return { ...loginFacts, ...podLoginFacts, docker: undefined, redisCliOptions: options };
  }
  const container = requireContainer(node);
  let tls: Pick<TlsFilePaths, 'caCertificate' | 'clientCertificate'> | undefined;
  if (hasOurCertificates)
    tls = { caCertificate: `${DATA_DIR}/${CA_CERTIFICATE_PATH}`, clientCertificate: undefined };
  else if (node.tls) tls = (await readServerStartup(engine, container.id)).tls?.files;
  return {
    ...loginFacts,
    docker: dockerCommand(engine, container.machine),
    engineOptions: engineCliArgs(engine),
    redisCliOptions: [
      ...hostCliArgs(settings?.bind),
      '-p',
      String(node.port),
      ...(login?.user === undefined ? [] : ['--user', login.user]),
      ...(tls ? tlsCliArgs(tls) : []),
    ],
  };
}

/** The client connects to 127.0.0.1 by default, where a server may not listen. */
function hostCliArgs(bind = ''): string[] {
  const hosts = bind.split(' ').map((host) => host.replace(/^-/, ''));
  const isLocal = hosts.some((host) => ['', '*', '0.0.0.0', '127.0.0.1', 'localhost'].includes(host));
  return isLocal ? [] : ['-h', hosts[0] === '::*' ? '::1' : (hosts[0] ?? '')];
}

/** Names the engine unless `docker` chooses the same by itself. */
function dockerCommand(engine: Engine, machine: string | undefined): string[] {
  const machineEngine =
    machine === undefined
      ? engine
      : engine.memberEngines[engine.machineFacts.findIndex(({ name }) => name === machine)];
  const { source, host, name, tls } = (machineEngine ?? engine).endpoint;
  if (source !== 'setting' && source !== 'built-in' && machine === undefined) return ['docker'];
  // `docker -H` would lack the TLS certificates, which are stored with the Docker context.
  return tls && name !== host ? ['docker', '--context', name] : ['docker', '-H', host];
}

function engineCliArgs({ endpoint: { source, name } }: Engine): string[] {
  return source === BUILT_IN_ENGINE_SETTING
    ? ['--engine', BUILT_IN_ENGINE_SETTING]
    : source === 'setting'
      ? ['--engine', name]
      : [];
}
