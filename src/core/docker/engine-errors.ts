import { errorMessage, Failure, type FailureAction, ignoring, isAggregate, isError } from '../model/failure';
import { type Text, text } from '../model/text';
import { userAction } from '../model/user-actions';

/** Why an engine could not be reached. */
export type EngineTrouble = 'notRunning' | 'noPermission' | 'unreachable';

/** The images of Redis and Valkey are for Linux, and such an engine does not even list Linux containers. */
export class WindowsContainers extends Failure {
  constructor(engineName: string) {
    super(text('The Docker engine "{0}" runs Windows containers, but the servers need Linux', engineName), {
      next: text(
        'In the menu of Docker Desktop, choose “Switch to Linux containers”, or use another Docker context.',
      ),
      remedies: ['retry', 'chooseContext'],
    });
  }
}

const TROUBLE: Readonly<Record<string, EngineTrouble>> = {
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
const UNTRUSTED = /CERT|^UNABLE_TO_|^ERR_OSSL_|^ERR_SSL_.*ALERT/;

/**
 * What prevents a connection to the engine. Undefined if the engine itself answered, or if the error has another cause.
 */
export function engineTrouble(error: unknown): EngineTrouble | undefined {
  for (const cause of causes(error)) {
    if (statusOf(cause) !== undefined) return undefined;
    const code = codeOf(cause);
    if (TROUBLE[code]) return TROUBLE[code];
    if (/^ERR_(TLS|SSL)/.test(code) || UNTRUSTED.test(code)) return 'unreachable';
  }
  return undefined;
}

/** Whether the error only says that a connection closed, not why. */
export function isHangUp(error: unknown): boolean {
  return causes(error).some((cause) => /^(ECONNRESET|EPIPE|ERR_STREAM_PREMATURE_CLOSE)$/.test(codeOf(cause)));
}

/** Whether the engine said that the object does not exist. */
export const isNotFound = (error: unknown): boolean => causes(error).map(statusOf).includes(404);

/** Whether Podman failed because a container was removed during the request. That need not be the one that was asked about. */
export const hasContainerVanished = (error: unknown): boolean =>
  causes(error).some(
    (cause) =>
      statusOf(cause) === 500 && /(?:found|exist) in database: no such container/.test(errorMessage(cause)),
  );

/** For `catch`: undefined if the engine does not have what was asked for. @throws every other error */
export const ignoreNotFound = ignoring(isNotFound);

/**
 * Whether the engine said that the object already exists, is in use, or is in a state that does not allow the request.
 */
export function isConflict(error: unknown): boolean {
  return causes(error).some(
    (cause) =>
      statusOf(cause) === 409 || (statusOf(cause) === 500 && PODMAN_CONFLICT.test(engineWords(cause))),
  );
}

/** Podman reports these conflicts as internal errors. */
const PODMAN_CONFLICT = /that name is already in use|container state improper/;

/** Whether the engine said that the object is already in the requested state (HTTP 304). */
export const isAlreadyDone = (error: unknown): boolean => causes(error).map(statusOf).includes(304);

/**
 * The failure to show to the user: what failed, the cause's own words without the transport's wrapping, and what to do
 * next. A Failure is returned unchanged.
 */
export function engineFailure(engine: { readonly name: string }, what: Text, error: unknown): Failure {
  if (error instanceof Failure) return error;
  const why = engineWords(error);
  const connecting = troubleAdvice(engine.name, error);
  const { next, remedies }: Advice = connecting
    ? { next: connecting, remedies: ['retry', 'chooseContext', 'showLog'] }
    : (RULES.find(({ said }) => said.test(why)) ?? OTHERWISE);
  return new Failure(what, { why, next, remedies, cause: error });
}

function troubleAdvice(name: string, error: unknown): Text | undefined {
  const trouble = engineTrouble(error);
  if (trouble === undefined) return undefined;
  if (trouble === 'notRunning')
    return text('Start the Docker engine "{0}", or choose another Docker context.', name);
  if (trouble === 'noPermission') return permissionAdvice(socketOf(error) ?? name);
  if (causes(error).some((cause) => UNTRUSTED.test(codeOf(cause))))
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
export function engineWords(error: unknown): string {
  const isOpenSsl = isError(error) && 'reason' in error && 'library' in error;
  const said = (isOpenSsl ? String(error.reason) : errorMessage(error)).replace(
    /^\(HTTP code \d+\) .*? - /s,
    '',
  );
  return said.trim().replace(/^Error response from daemon: /, '');
}

function socketOf(error: unknown): string | undefined {
  for (const cause of causes(error)) {
    if (isError(cause) && 'address' in cause && typeof cause.address === 'string') return cause.address;
  }
  return undefined;
}

/** The error and its chain of causes. Limited to eight, which is plenty and guards against circular chains. */
function causes(error: unknown): unknown[] {
  const found: unknown[] = [];
  for (let at = error; at !== undefined && at !== null && found.length < 8;) {
    found.push(at);
    at = isAggregate(at) && at.errors.length > 0 ? at.errors[0] : isError(at) ? at.cause : undefined;
  }
  return found;
}

/** Whether the engine responded with an error, as opposed to not responding. */
export const isRefusal = (error: unknown): boolean =>
  causes(error).some((cause) => statusOf(cause) !== undefined);

function statusOf(error: unknown): number | undefined {
  const status = isError(error) && 'statusCode' in error ? error.statusCode : undefined;
  return typeof status === 'number' ? status : undefined;
}

/** Empty if it has none. */
const codeOf = (error: unknown): string =>
  isError(error) && 'code' in error && typeof error.code === 'string' ? error.code : '';

interface Advice {
  readonly next: Text;
  readonly remedies: readonly FailureAction[];
}

/** What engines say when they refuse a request, most specific first, and what to do about it. */
const RULES: readonly (Advice & { readonly said: RegExp })[] = [
  {
    said: /no space left on device/i,
    next: text(
      'The engine has run out of disk space. Remove what you do not need ("docker system prune"), then try again. Do not add --volumes: that deletes backups and the data of stopped topologies.',
    ),
    remedies: ['retry', 'showLog'],
  },
  {
    said: /socket in a way forbidden by its access permissions/i,
    next: text(
      'Windows has reserved this port. Choose other ports; "netsh interface ipv4 show excludedportrange protocol=tcp" lists the reserved ones.',
    ),
    remedies: ['choosePorts'],
  },
  {
    said: /port is already allocated|address already in use|ports are not available|bind: /i,
    next: text('Another program uses this port. Choose other ports, or stop that program.'),
    remedies: ['choosePorts', 'retry'],
  },
  {
    said: /non-overlapping IPv4 address pool|predefined address pools|could not find free subnet/i,
    next: text(
      'The engine has no free subnet for another network. Remove unused networks ("docker network prune").',
    ),
    remedies: ['retry', 'showLog'],
  },
  {
    said: /pool overlaps|subnet .* is already used/i,
    next: text('Another network took the same subnet. Try again.'),
    remedies: ['retry'],
  },
  {
    said: /network with name .* already exists|network name .* already used/i,
    next: text('A network of this name exists already. Choose another name, or remove that network.'),
    remedies: ['retry'],
  },
  {
    // Docker 20.10 has been seen to miscount endpoints after many simultaneous restarts: the network is empty, and no
    // command helps.
    said: /has active endpoints/i,
    next: text(
      'Disconnect the containers that still use the network. If there are none, restart the Docker engine, then try again.',
    ),
    remedies: ['retry', 'showLog'],
  },
  {
    said: /attaching to network failed/i,
    next: text(
      'If this machine has left the Swarm and joined again, its former id still has the address. Find that id with "docker node ls", remove it with "docker node rm", then try again.',
    ),
    remedies: ['retry', 'showLog'],
  },
  {
    said: /container name .* already in use/i,
    next: text('A container of this name exists already. Choose another name, or remove that container.'),
    remedies: ['retry'],
  },
  {
    said: /toomanyrequests|too many requests|rate limit/i,
    next: text(
      'The registry’s rate limit was reached. Wait, log in ("docker login"), or choose an image that is already on this engine.',
    ),
    remedies: ['chooseImage', 'retry'],
  },
  {
    said: /access denied|unauthorized|: denied|authentication required|no basic auth credentials|403 Forbidden/i,
    next: text(
      'Check the name of the image. If it is private, log in to its registry ("docker login"), then try again.',
    ),
    remedies: ['chooseImage', 'retry'],
  },
  {
    said: /manifest unknown|manifest for .* not found|failed to resolve reference .*: not found|no match for platform|no image found in|repository does not exist|no matching manifest|invalid reference format|name unknown/i,
    next: text('Check the name and tag of the image, and that it is available for this platform.'),
    remedies: ['chooseImage'],
  },
  {
    // Of a failed pull, Podman reports only the innermost cause.
    said: /(Get|Head) "?https?:|failed to (do request|resolve reference)|no such host|TLS handshake timeout|proxyconnect|registry|^(connection refused|network is unreachable|no route to host|i\/o timeout)$/i,
    next: text(
      'The engine cannot reach the registry. Check the engine’s network and proxy, or choose an image that is already on this engine.',
    ),
    remedies: ['chooseImage', 'retry'],
  },
  {
    said: /built-in engine cannot/,
    next: text('Use a Docker engine for this.'),
    remedies: ['chooseContext'],
  },
  {
    said: /no such image/i,
    next: text('The image is not on this engine. Pull it, or choose another one.'),
    remedies: ['chooseImage'],
  },
  {
    said: /is (already )?paused/i,
    next: text('The container is paused. Unpause it first.'),
    remedies: ['retry'],
  },
  {
    said: /is not running|can only kill running containers/i,
    next: text('The container is not running. Start it first.'),
    remedies: ['retry', 'showLog'],
  },
  {
    said: /cannot toggle freezer|pause.*rootless.*cgroup/i,
    next: text(
      'This engine cannot pause containers, because it runs without cgroups, as a rootless engine on cgroups v1 does. Stop or kill the node instead, or switch the machine to cgroups v2.',
    ),
    remedies: ['showLog'],
  },
  {
    said: /can't share a network namespace with the host|cannot share the host's network namespace/i,
    next: text(
      'This engine forbids the host’s network, as Enhanced Container Isolation does. Use a redis-cli on your own machine.',
    ),
    remedies: ['showLog'],
  },
  {
    said: /exec format error|executable file (\S+ )?not found|exec: .*no such file/i,
    next: text('The image lacks a required program or was built for another platform. Choose another image.'),
    remedies: ['chooseImage', 'showLog'],
  },
];

const OTHERWISE: Advice = {
  next: text('Use {0} for details.', userAction('showLog')),
  remedies: ['retry', 'showLog'],
};

/** Whether the error only says that a file or folder does not exist. */
export const isMissingFile = (error: unknown): boolean => ['ENOENT', 'ENOTDIR'].includes(codeOf(error));
