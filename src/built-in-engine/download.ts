import { get as getHttp, type IncomingMessage } from 'node:http';
import { get as getHttps } from 'node:https';
import { HttpsProxyAgent } from 'https-proxy-agent';
import { getProxyForUrl } from 'proxy-from-env';
import { HttpError } from './http-error';

type Headers = Readonly<Record<string, string>>;

const MAX_REDIRECTS = 10;

/** How long a registry or a proxy may send nothing, ms. */
const IDLE_TIMEOUT_MS = 60_000;

export const isLocalHost = (host: string): boolean => /^(localhost|127(\.\d+){3})(:\d+)?$/.test(host);

/**
 * Sends a GET request and follows redirects. Like Docker, and unlike Node's `fetch`, it obeys HTTPS_PROXY, HTTP_PROXY
 * and NO_PROXY.
 * @throws HttpError if there is no response
 */
export async function getFollowingRedirects(
  url: URL,
  headers: Headers,
  redirectCount = 0,
): Promise<IncomingMessage> {
  const response = await sendRequest(url, headers);
  const { location } = response.headers;
  if (!location || ![301, 302, 303, 307, 308].includes(response.statusCode ?? 0)) return response;
  response.resume();
  if (redirectCount === MAX_REDIRECTS) throw new HttpError(500, `the registry ${url.host} keeps redirecting`);
  const redirectUrl = new URL(location, url);
  // Registries keep their layers with storage services, which must not get the login.
  const { Authorization: _, ...headersWithoutLogin } = headers;
  return getFollowingRedirects(
    redirectUrl,
    redirectUrl.origin === url.origin ? headers : headersWithoutLogin,
    redirectCount + 1,
  );
}

function sendRequest(url: URL, headers: Headers): Promise<IncomingMessage> {
  const proxy = proxyFor(url);
  return new Promise((resolve, reject) => {
    const fail = (reason: string): void => {
      const route = proxy ? ` through the proxy ${proxy.host}` : '';
      reject(new HttpError(500, `the registry ${url.host} cannot be reached${route}: ${reason}`));
    };
    const request = (url.protocol === 'https:' ? getHttps : getHttp)(url, {
      headers: { 'User-Agent': 'redis-topology-lab', ...headers },
      agent: proxy && new HttpsProxyAgent(proxy),
      timeout: IDLE_TIMEOUT_MS,
    });
    const onTimeout = (): void => {
      fail(`no reply within ${IDLE_TIMEOUT_MS / 1000} s`);
      request.destroy();
    };
    // The request's own timeout starts only once a proxy has opened its tunnel.
    const timer = setTimeout(onTimeout, IDLE_TIMEOUT_MS).unref();
    request.on('socket', () => clearTimeout(timer));
    request.on('timeout', onTimeout);
    request.on('proxyConnect', ({ statusCode }: { statusCode: number }) => {
      if (statusCode !== 200) fail(`it answers with status ${statusCode}`);
    });
    request.on('error', (error: NodeJS.ErrnoException) => fail(error.message || String(error.code)));
    request.on('response', resolve);
  });
}

function proxyFor(url: URL): URL | undefined {
  const address = isLocalHost(url.host) ? '' : getProxyForUrl(url.href);
  if (!address) return undefined;
  // For `proxy:3128`, the library assumes the scheme of the request. Docker and curl assume plain HTTP.
  const hasScheme = Object.values(process.env).includes(address);
  const proxyUrl = hasScheme ? address : address.replace(/^https:/, 'http:');
  // The address is not quoted, as it may contain a password.
  if (!URL.canParse(proxyUrl))
    throw new HttpError(500, 'the registry cannot be reached: the proxy’s address is not a URL');
  return new URL(proxyUrl);
}
