import { getProxyForUrl } from 'proxy-from-env';
import { timeLimits } from '../../core/time-limits';
import { runKubectl } from './kubectl';

/** How the user's configuration leads to a cluster, as far as `kubectl proxy` and `get --raw` do not follow it themselves. */
export interface ClusterAccess {
  /** The path of the server's URL, such as `/k8s/clusters/c-1` behind Rancher. The root may be another cluster. */
  readonly path: string;
  /** The options that lead to the root of that server. Some versions of kubectl put its path before a raw one, and others do not. */
  readonly rootOptions: readonly string[];
  /** Whether requests go through a proxy server, which `kubectl proxy` bypasses for WebSockets. */
  readonly isBehindProxy: boolean;
  /** Whether a plugin provides the login, and may wait for the user. */
  readonly hasLoginPlugin: boolean;
  /** How long a request may take, ms. */
  readonly limitMs: number;
}

const FIELDS = [
  'clusters[0].cluster.server',
  'clusters[0].cluster.proxy-url',
  'users[0].user.exec.command',
  'clusters[0].cluster.tls-server-name',
];

/** Contacts no cluster. @param context undefined in a pod, where kubectl needs no configuration @throws Failure */
export async function readClusterAccess(context: string | undefined): Promise<ClusterAccess> {
  const format = `jsonpath=${FIELDS.map((field) => `{.${field}}`).join('{"\\n"}')}`;
  const config =
    context === undefined
      ? ''
      : await runKubectl(['config', 'view', '--minify', `--context=${context}`, '-o', format]);
  const [server = '', proxyUrl = '', plugin = '', tlsName = ''] = config.split(/\r?\n/);
  const url = server.includes('://') ? server : `https://${server}`;
  const { origin = '', pathname = '' } = URL.canParse(url) ? new URL(url) : {};
  const path = pathname.replace(/\/$/, '');
  return {
    path,
    // With --server, kubectl ignores the configured name.
    rootOptions: path === '' ? [] : [`--server=${origin}`, `--tls-server-name=${tlsName}`],
    isBehindProxy: proxyUrl !== '' || (server !== '' && getProxyForUrl(url) !== ''),
    hasLoginPlugin: plugin !== '',
    limitMs: plugin === '' ? timeLimits.kubernetes : timeLimits.kubernetesLogin,
  };
}
