import {
  errorMessage,
  Failure,
  type FailureRemedy,
  ignoreErrors,
  isAggregateError,
  isError,
} from '../model/failure';
import { type Text, text } from '../model/text';
import { userActionTitle } from '../model/user-actions';

/** Why an engine could not be reached. */
export type EngineConnectionProblem = 'notRunning' | 'noPermission' | 'unreachable';

/** The images of Redis and Valkey are for Linux, and such an engine does not even list Linux containers. */
export class WindowsContainersFailure extends Failure {
  constructor(engineName: string) {
    super(text('The Docker engine "{0}" runs Windows containers, but the servers need Linux', engineName), {
      next: text(
        'In the menu of Docker Desktop, choose “Switch to Linux containers”, or use another Docker context.',
      ),
      remedies: ['retry', 'chooseContext'],
    });
  }
}

const PROBLEM_BY_ERROR_CODE: Readonly<Record<string, EngineConnectionProblem>> = {
  ENOENT: 'notRunning',
  ECONNREFUSED: 'notRunning',
  EACCES: 'noPermission',
  EPERM: 'noPermission',
  ETIMEDOUT: 'unreachable',
  EHOSTUNREACH: 'unreachable',
  ENETUNREACH: 'unreachable',
  EHOSTDOWN: 'unreachable',
  ENOTFOUND: 'unreachable',
  EAI_AGAIN: 'unreachable',
  ECONNRESET: 'unreachable',
  ECONNABORTED: 'unreachable',
  EPIPE: 'unreachable',
  /** Our own code: the ssh program exited before the connection was established (ssh-stream.ts). */
  ESSH: 'unreachable',
};

/** Error codes of Node and OpenSSL for an invalid certificate or key, whether the engine's or ours. */
const CERTIFICATE_ERROR_CODE = /CERT|^UNABLE_TO_|^ERR_OSSL_|^ERR_SSL_.*ALERT/;

/**
 * What prevents a connection to the engine. Undefined if the engine itself answered, or if the error has another cause.
 */
export function engineConnectionProblemOf(error: unknown): EngineConnectionProblem | undefined {
  for (const cause of causeChainOf(error)) {
    if (statusOf(cause) !== undefined) return undefined;
    const code = codeOf(cause);
    if (PROBLEM_BY_ERROR_CODE[code]) return PROBLEM_BY_ERROR_CODE[code];
    if (/^ERR_(TLS|SSL)/.test(code) || CERTIFICATE_ERROR_CODE.test(code)) return 'unreachable';
  }
  return undefined;
}

/** Whether the error only says that a connection closed, not why. */
export function isConnectionClosedError(error: unknown): boolean {
  return causeChainOf(error).some((cause) =>
    /^(ECONNRESET|EPIPE|ERR_STREAM_PREMATURE_CLOSE)$/.test(codeOf(cause)),
  );
}

/** Whether the engine said that the object does not exist. */
export const isNotFoundError = (error: unknown): boolean => causeChainOf(error).map(statusOf).includes(404);

/** Whether Podman failed because a container was removed during the request. That need not be the one that was asked about. */
export const isContainerVanishedError = (error: unknown): boolean =>
  causeChainOf(error).some(
    (cause) =>
      statusOf(cause) === 500 && /(?:found|exist) in database: no such container/.test(errorMessage(cause)),
  );

/** For `catch`: undefined if the engine does not have what was asked for. @throws every other error */
export const ignoreNotFound = ignoreErrors(isNotFoundError);

/**
 * Whether the engine said that the object already exists, is in use, or is in a state that does not allow the request.
 */
export function isConflictError(error: unknown): boolean {
  return causeChainOf(error).some(
    (cause) =>
      statusOf(cause) === 409 || (statusOf(cause) === 500 && PODMAN_CONFLICT.test(engineErrorMessage(cause))),
  );
}

/** Podman reports these conflicts as internal errors. */
const PODMAN_CONFLICT = /that name is already in use|container state improper/;

/** Whether the engine said that the object is already in the requested state (HTTP 304). */
export const isNotModifiedError = (error: unknown): boolean =>
  causeChainOf(error).map(statusOf).includes(304);

/**
 * The failure to show to the user: what failed, the cause's own words without the transport's wrapping, and what to do
 * next. A Failure is returned unchanged.
 */
export function toEngineFailure(engine: { readonly name: string }, what: Text, error: unknown): Failure {
  if (error instanceof Failure) return error;
  const why = engineErrorMessage(error);
  const connectionAdviceText = connectionAdvice(engine.name, error);
  const { next, remedies }: Advice = connectionAdviceText
    ? { next: connectionAdviceText, remedies: ['retry', 'chooseContext', 'showLog'] }
    : (ADVICE_RULES.find(({ pattern }) => pattern.test(why)) ?? DEFAULT_ADVICE);
  return new Failure(what, { why, next, remedies, cause: error });
}

function connectionAdvice(name: string, error: unknown): Text | undefined {
  const problem = engineConnectionProblemOf(error);
  if (problem === undefined) return undefined;
  if (problem === 'notRunning')
    return text('Start the Docker engine "{0}", or choose another Docker context.', name);
  if (problem === 'noPermission') return permissionAdvice(socketOf(error) ?? name);
  if (causeChainOf(error).some((cause) => CERTIFICATE_ERROR_CODE.test(codeOf(cause))))
    return text(
      'Check the certificates for "{0}": ca.pem, cert.pem and key.pem in its Docker context, or in the folder that DOCKER_CERT_PATH names.',
      name,
    );
  return text(
    'Check that the Docker engine "{0}" is running, and that its address is correct and reachable.',
    name,
  );
}

function permissionAdvice(socket: string): Text {
  switch (process.platform) {
    case 'win32':
      return text(
        'You do not have permission to use {0}. Have an administrator add your user to the group "docker-users", then sign in again.',
        socket,
      );
    case 'darwin':
      return text(
        'You do not have permission to use {0}. It may belong to another user: start the Docker engine from your own account.',
        socket,
      );
    default:
      return text(
        'You do not have permission to use {0}. Add your user to the group "docker" (sudo usermod -aG docker $USER), then log in again.',
        socket,
      );
  }
}

/**
 * Turns `(HTTP code 404) no such container - No such container: x` into `No such container: x`. In OpenSSL errors, the
 * message says where in its sources the error arose, and `reason` says what is wrong.
 */
export function engineErrorMessage(error: unknown): string {
  const isOpenSsl = isError(error) && 'reason' in error && 'library' in error;
  const message = (isOpenSsl ? String(error.reason) : errorMessage(error)).replace(
    /^\(HTTP code \d+\) .*? - /s,
    '',
  );
  return message.trim().replace(/^Error response from daemon: /, '');
}

function socketOf(error: unknown): string | undefined {
  for (const cause of causeChainOf(error)) {
    if (isError(cause) && 'address' in cause && typeof cause.address === 'string') return cause.address;
  }
  return undefined;
}

/** The error and its chain of causes. Limited to eight, which is plenty and guards against circular chains. */
function causeChainOf(error: unknown): unknown[] {
  const chain: unknown[] = [];
  for (let current = error; current !== undefined && current !== null && chain.length < 8;) {
    chain.push(current);
    current =
      isAggregateError(current) && current.errors.length > 0
        ? current.errors[0]
        : isError(current)
          ? current.cause
          : undefined;
  }
  return chain;
}

/** Whether the engine responded with an error, as opposed to not responding. */
export const isEngineErrorResponse = (error: unknown): boolean =>
  causeChainOf(error).some((cause) => statusOf(cause) !== undefined);

function statusOf(error: unknown): number | undefined {
  const status = isError(error) && 'statusCode' in error ? error.statusCode : undefined;
  return typeof status === 'number' ? status : undefined;
}

/** Empty if it has none. */
const codeOf = (error: unknown): string =>
  isError(error) && 'code' in error && typeof error.code === 'string' ? error.code : '';

/** How Windows refuses a port that it has reserved. */
export const RESERVED_PORT_ERROR = /socket in a way forbidden by its access permissions/i;

interface Advice {
  readonly next: Text;
  readonly remedies: readonly FailureRemedy[];
}

/** The messages with which engines refuse a request, most specific first, and the advice for each. */
const ADVICE_RULES: readonly (Advice & { readonly pattern: RegExp })[] = [
  {
    pattern: /no space left on device/i,
    next: text(
      'The engine has run out of disk space. Remove what you do not need ("docker system prune"), then try again. Do not add --volumes: that deletes backups and the data of stopped topologies.',
    ),
    remedies: ['retry', 'showLog'],
  },
  {
    pattern: RESERVED_PORT_ERROR,
    next: text(
      'Windows has reserved this port. Choose other ports; "netsh interface ipv4 show excludedportrange protocol=tcp" lists the reserved ones.',
    ),
    remedies: ['choosePorts'],
  },
  {
    pattern: /port is already allocated|address already in use|ports are not available|bind: /i,
    next: text('Another program uses this port. Choose other ports, or stop that program.'),
    remedies: ['choosePorts', 'retry'],
  },
  {
    pattern: /non-overlapping IPv4 address pool|predefined address pools|could not find free subnet/i,
    next: text(
      'The engine has no free subnet for another network. Remove unused networks ("docker network prune").',
    ),
    remedies: ['retry', 'showLog'],
  },
  {
    pattern: /pool overlaps|subnet .* is already used/i,
    next: text('Another network took the same subnet. Try again.'),
    remedies: ['retry'],
  },
  {
    pattern: /network with name .* already exists|network name .* already used/i,
    next: text('A network of this name exists already. Choose another name, or remove that network.'),
    remedies: ['retry'],
  },
  {
    // Docker 20.10 has been seen to miscount endpoints after many simultaneous restarts: the network is empty, and no
    // command helps.
    pattern: /has active endpoints/i,
    next: text(
      'Disconnect the containers that still use the network. If there are none, restart the Docker engine, then try again.',
    ),
    remedies: ['retry', 'showLog'],
  },
  {
    pattern: /attaching to network failed/i,
    next: text(
      'If this machine has left the Swarm and joined again, its former id still has the address. Find that id with "docker node ls", remove it with "docker node rm", then try again.',
    ),
    remedies: ['retry', 'showLog'],
  },
  {
    pattern: /container name .* already in use/i,
    next: text('A container of this name exists already. Choose another name, or remove that container.'),
    remedies: ['retry'],
  },
  {
    pattern: /toomanyrequests|too many requests|rate limit/i,
    next: text(
      'The registry’s rate limit was reached. Wait, log in ("docker login"), or choose an image that is already on this engine.',
    ),
    remedies: ['chooseImage', 'retry'],
  },
  {
    pattern:
      /access denied|unauthorized|: denied|authentication required|no basic auth credentials|403 Forbidden/i,
    next: text(
      'Check the name of the image. If it is private, log in to its registry ("docker login"), then try again.',
    ),
    remedies: ['chooseImage', 'retry'],
  },
  {
    pattern:
      /manifest unknown|manifest for .* not found|failed to resolve reference .*: not found|no match for platform|no image found in|repository does not exist|no matching manifest|invalid reference format|name unknown/i,
    next: text('Check the name and tag of the image, and that it is available for this platform.'),
    remedies: ['chooseImage'],
  },
  {
    // Of a failed pull, Podman reports only the innermost cause.
    pattern:
      /(Get|Head) "?https?:|failed to (do request|resolve reference)|no such host|TLS handshake timeout|proxyconnect|registry|^(connection refused|network is unreachable|no route to host|i\/o timeout)$/i,
    next: text(
      'The engine cannot reach the registry. Check the engine’s network and proxy, or choose an image that is already on this engine.',
    ),
    remedies: ['chooseImage', 'retry'],
  },
  {
    pattern: /built-in engine cannot/,
    next: text('Use a Docker engine for this.'),
    remedies: ['chooseContext'],
  },
  {
    pattern: /no such image/i,
    next: text('The image is not on this engine. Pull it, or choose another one.'),
    remedies: ['chooseImage'],
  },
  {
    pattern: /is (already )?paused/i,
    next: text('The container is paused. Unpause it first.'),
    remedies: ['retry'],
  },
  {
    pattern: /is not running|can only kill running containers/i,
    next: text('The container is not running. Start it first.'),
    remedies: ['retry', 'showLog'],
  },
  {
    pattern: /cannot toggle freezer|pause.*rootless.*cgroup/i,
    next: text(
      'This engine cannot pause containers, because it runs without cgroups, as a rootless engine on cgroups v1 does. Stop or kill the node instead, or switch the machine to cgroups v2.',
    ),
    remedies: ['showLog'],
  },
  {
    pattern: /can't share a network namespace with the host|cannot share the host's network namespace/i,
    next: text(
      'This engine forbids the host’s network, as Enhanced Container Isolation does. Use a redis-cli on your own machine.',
    ),
    remedies: ['showLog'],
  },
  {
    pattern: /exec format error|executable file (\S+ )?not found|exec: .*no such file/i,
    next: text('The image lacks a required program or was built for another platform. Choose another image.'),
    remedies: ['chooseImage', 'showLog'],
  },
];

const DEFAULT_ADVICE: Advice = {
  next: text('Use {0} for details.', userActionTitle('showLog')),
  remedies: ['retry', 'showLog'],
};

/** Whether the error only says that a file or folder does not exist. */
export const isMissingFileError = (error: unknown): boolean => ['ENOENT', 'ENOTDIR'].includes(codeOf(error));
