import { mkdtemp } from 'node:fs/promises';
import { type IncomingMessage, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { getProxyForUrl } from 'proxy-from-env';
import type { Failure } from '../../core/model/failure';
import { parseJson } from '../../core/model/util/json';
import { timeLimits } from '../../core/time-limits';
import { kubernetesFailure, RunningKubectl, runKubectl } from './kubectl';

/** How the user's configuration leads to a cluster, as far as `kubectl proxy` and `get --raw` do not follow it themselves. */
export interface KubeApiServerSettings {
  /** The path of the server's URL, such as `/k8s/clusters/c-1` behind Rancher. The root may be another cluster. */
  readonly basePath: string;
  /** The options that lead to the root of that server. Some versions of kubectl put its path before a raw one, and others do not. */
  readonly rootUrlOptions: readonly string[];
  /** Whether requests go through a proxy server, which `kubectl proxy` bypasses for WebSockets. */
  readonly isBehindProxy: boolean;
  /** Whether a plugin provides the login, and may wait for the user. */
  readonly hasLoginPlugin: boolean;
  /** How long a request may take, ms. */
  readonly timeoutMs: number;
}

const KUBECONFIG_FIELDS = [
  'clusters[0].cluster.server',
  'clusters[0].cluster.proxy-url',
  'users[0].user.exec.command',
  'clusters[0].cluster.tls-server-name',
];

/** Contacts no cluster. @param context undefined in a pod, where kubectl needs no configuration @throws Failure */
export async function readKubeApiServerSettings(context: string | undefined): Promise<KubeApiServerSettings> {
  const format = `jsonpath=${KUBECONFIG_FIELDS.map((field) => `{.${field}}`).join('{"\\n"}')}`;
  const config =
    context === undefined
      ? ''
      : await runKubectl(['config', 'view', '--minify', `--context=${context}`, '-o', format]);
  const [server = '', proxyUrl = '', plugin = '', tlsName = ''] = config.split(/\r?\n/);
  const url = server.includes('://') ? server : `https://${server}`;
  const { origin = '', pathname = '' } = URL.canParse(url) ? new URL(url) : {};
  const path = pathname.replace(/\/$/, '');
  return {
    basePath: path,
    // With --server, kubectl ignores the configured name.
    rootUrlOptions: path === '' ? [] : [`--server=${origin}`, `--tls-server-name=${tlsName}`],
    isBehindProxy: proxyUrl !== '' || (server !== '' && getProxyForUrl(url) !== ''),
    hasLoginPlugin: plugin !== '',
    timeoutMs: plugin === '' ? timeLimits.kubernetes : timeLimits.kubernetesLogin,
  };
}

/** sun_path holds 104 bytes on macOS. */
const MAX_TMPDIR_BYTES = 75;

/**
 * `kubectl proxy` on a socket in a folder that only the user can enter. It lets through nothing but lists, logs and port
 * forwards of one namespace, so not even a defect of ours could change the cluster.
 */
export class KubectlProxy {
  private constructor(
    readonly socketPath: string,
    readonly kubectl: RunningKubectl,
  ) {}

  /** Undefined where there are no such sockets. A TCP port would lend the user's rights to every program. @throws Failure */
  static async start(
    options: readonly string[],
    namespace: string,
    { basePath: path, timeoutMs }: KubeApiServerSettings,
  ): Promise<KubectlProxy | undefined> {
    if (
      process.platform === 'win32' ||
      Buffer.byteLength(tmpdir()) > MAX_TMPDIR_BYTES ||
      tmpdir().includes(':')
    )
      return undefined;
    // Without a writable folder, port forwards still work.
    const folder = await mkdtemp(join(tmpdir(), 'topology-lab-')).catch(() => undefined);
    if (folder === undefined) return undefined;
    const socketPath = join(folder, 'api');
    const kubectl = new RunningKubectl(
      [
        ...options,
        'proxy',
        `--unix-socket=${socketPath}`,
        // kubectl has had this option only since 1.23.
        ...(path === '' ? [] : ['--append-server-path']),
        '--reject-methods=^(POST|PUT|PATCH|DELETE)$',
        `--accept-paths=^/api/v1/namespaces/${namespace}/(services|pods(/[^/]+/(log|portforward))?)$`,
      ],
      folder,
    );
    try {
      await kubectl.waitForFirstLine(timeoutMs);
    } catch (error) {
      if (kubectl.errorOutput.match(/listen unix|unknown flag: --append-server-path/)) return undefined;
      throw error;
    }
    return new KubectlProxy(socketPath, kubectl);
  }

  /** @throws Failure unless the reply is a success; AbortError */
  async get(path: string, signal: AbortSignal): Promise<IncomingMessage> {
    const reply = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ socketPath: this.socketPath, path, signal, agent: false }, resolve).on('error', reject).end();
    });
    if (reply.statusCode !== 200) throw await this.readFailure(reply);
    return reply;
  }

  async readFailure(reply: IncomingMessage): Promise<Failure> {
    const body = await readText(reply);
    const message = (parseJson(body) as { message?: unknown } | undefined)?.message;
    if (typeof message === 'string') return kubernetesFailure(message);
    // The proxy's own errors go to its output, through another pipe.
    await sleep(50);
    return kubernetesFailure(
      body.trim() || this.kubectl.errorOutput || `${reply.statusCode} ${reply.statusMessage}`,
    );
  }
}
