import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import pLimit from 'p-limit';
import type { EngineTransport } from '../engine';
import { isConnectionClosedError } from '../engine-errors';
import { SshError, SshStream, sshArguments } from './ssh-stream';

/** Time limit for logging in and getting a first reply. */
const LOGIN_TIMEOUT_MS = 30_000;

/** By default, sshd refuses logins while ten are in progress, including those of other users (MaxStartups). */
const MAX_CONCURRENT_LOGINS = 4;

/** How long to keep an unused shared login. */
const IDLE_TIMEOUT_MS = 10_000;

/** When ssh exits, its connections close a moment before we learn the reason. */
const EXIT_REASON_GRACE_MS = 500;

/** A socket's path is limited to 104 characters, and ssh needs 17 of them for a temporary name. */
const MAX_FOLDER_LENGTH = 65;

/** The exit status if ssh itself failed rather than the remote program. */
const SSH_FAILURE_EXIT_CODE = 255;

/**
 * Connects to the engine at `ssh://user@host:port/path`. All connections share one login if possible; otherwise each
 * has its own.
 */
export class SshTransport implements EngineTransport {
  /** Resolves to undefined if a login cannot be shared. */
  #login: Promise<SharedSshConnection | undefined> | undefined;
  #lastLogin: SharedSshConnection | undefined;
  readonly #limitLogins = pLimit(MAX_CONCURRENT_LOGINS);

  constructor(private readonly host: string) {}

  async connect(): Promise<Duplex> {
    const pendingLogin = this.#login ?? this.#startLogin();
    // After a failure, the next connection logs in again, which shows what is wrong on the remote machine.
    const forget = (): void => this.#forgetLogin(pendingLogin);
    try {
      const login = await pendingLogin;
      this.#lastLogin = login;
      return await (login ? login.connect(forget) : this.#connectWithSeparateLogin());
    } catch (error) {
      forget();
      throw error;
    }
  }

  #startLogin(): Promise<SharedSshConnection | undefined> {
    const pendingLogin = this.#logIn();
    this.#login = pendingLogin;
    const forget = (): void => this.#forgetLogin(pendingLogin);
    pendingLogin.then((login) => login?.whenEnded.then(forget), forget);
    return pendingLogin;
  }

  #forgetLogin(pendingLogin: Promise<SharedSshConnection | undefined>): void {
    if (this.#login === pendingLogin) this.#login = undefined;
  }

  discardSharedState(): void {
    // A login failure is reported to the connections that wait for it.
    this.#login?.then((login) => login?.end()).catch(() => {});
    this.#login = undefined;
  }

  async findDisconnectReason(error: unknown): Promise<unknown> {
    return this.#lastLogin ? this.#lastLogin.findDisconnectReason(error) : error;
  }

  async #logIn(): Promise<SharedSshConnection | undefined> {
    // OpenSSH for Windows cannot share a login.
    if (process.platform === 'win32') return undefined;
    // If the user already shares a login (ControlMaster), it may be the only way in, for example with one-time
    // passwords. ssh uses it automatically.
    if (await sshSucceeds(sshArguments(this.host, [], ['-O', 'check']))) return undefined;
    const login = new SharedSshConnection(this.host);
    try {
      if (await login.tryForwarding()) return login;
    } catch (error) {
      login.end();
      if (error instanceof SshError && error.exitStatus === SSH_FAILURE_EXIT_CODE) throw error;
    }
    // Either the server does not allow forwarding, or no engine is running. A connection with its own login will tell.
    login.end();
    return undefined;
  }

  #connectWithSeparateLogin(): Promise<Duplex> {
    const socket = socketPathIn(this.host);
    const command = ['docker', ...(socket ? ['--host', `unix://${socket}`] : []), 'system', 'dial-stdio'];
    return this.#limitLogins(() => waitForPingReply(new SshStream(sshArguments(this.host, command))));
  }
}

/**
 * A login over which ssh forwards connections to the engine's socket. sshd does not limit how many, whereas a login can
 * run only ten programs at once (MaxSessions).
 */
class SharedSshConnection {
  /** Accessible only to the current user: anyone who can connect to an engine controls its machine. */
  readonly #folder = mkdtempSync(join(tmpdir().length < MAX_FOLDER_LENGTH ? tmpdir() : '/tmp', 'ssh-'));
  readonly #controlPath = join(this.#folder, 'control');
  readonly #localSocketPath = join(this.#folder, 'engine');
  /** Keeps the login open by running a remote program that exits when this process does. */
  readonly #ssh: SshStream;
  #connectionCount = 0;
  /** Resolves with the reason when the login has ended. */
  readonly whenEnded: Promise<Error>;

  constructor(private readonly host: string) {
    const printHostCommand = socketPathIn(host)
      ? 'echo'
      : 'docker context inspect --format "{{.Endpoints.docker.Host}}"';
    const options = ['-M', '-S', this.#controlPath, '-o', 'ControlPersist=no'];
    this.#ssh = new SshStream(sshArguments(host, [`sh -c '${printHostCommand} && exec cat'`], options));
    const removeFolder = (): void => rmSync(this.#folder, { recursive: true, force: true });
    process.once('exit', removeFolder);
    this.whenEnded = new Promise((resolve) => {
      const onEnd = (reason: Error): void => {
        process.off('exit', removeFolder);
        removeFolder();
        resolve(reason);
      };
      this.#ssh.once('error', onEnd).once('close', () => onEnd(new SshError('the ssh login has ended')));
    });
  }

  /**
   * Whether an engine replies over a forwarded connection.
   * @throws SshError if ssh cannot log in, or if there is no `docker` command to report where its engine listens
   */
  async tryForwarding(): Promise<boolean> {
    const [, remoteHost = ''] = await waitForOutput(this.#ssh, /^(.*)\n/);
    this.#ssh.resume();
    const socket = socketPathIn(this.host) ?? /^unix:\/\/(.+)/.exec(remoteHost)?.[1];
    const options = ['-S', this.#controlPath, '-O', 'forward', '-L', `${this.#localSocketPath}:${socket}`];
    if (!socket || !(await sshSucceeds(sshArguments(this.host, [], options)))) return false;
    try {
      (await waitForPingReply(connect(this.#localSocketPath))).destroy();
      return true;
    } catch {
      return false;
    }
  }

  /** @param onRefused called if the remote machine refuses the connection, which ssh has accepted by then */
  async connect(onRefused: () => void): Promise<Duplex> {
    const connection = connect(this.#localSocketPath);
    try {
      await once(connection, 'connect');
    } catch (error) {
      throw await this.findDisconnectReason(error);
    }
    this.#connectionCount++;
    const checkRefused = (error?: Error): void => {
      if (connection.bytesRead === 0 && (!error || isConnectionClosedError(error))) onRefused();
    };
    connection.once('end', checkRefused).once('error', checkRefused);
    connection.once('close', () => {
      this.#connectionCount--;
      setTimeout(() => {
        if (this.#connectionCount === 0) this.end();
      }, IDLE_TIMEOUT_MS).unref();
    });
    return connection;
  }

  /** Why a connection broke: the end of the login, if that was the cause. */
  findDisconnectReason(error: unknown): Promise<unknown> {
    return Promise.race([this.whenEnded, sleep(EXIT_REASON_GRACE_MS, error)]);
  }

  end(): void {
    this.#ssh.destroy();
  }
}

/** The path in `ssh://host/path`. Undefined to use the same socket as the remote `docker` command. */
function socketPathIn(host: string): string | undefined {
  const { pathname } = new URL(host);
  return pathname.length > 1 ? pathname : undefined;
}

async function sshSucceeds(args: readonly string[]): Promise<boolean> {
  const ssh = new SshStream(args);
  try {
    await once(ssh.resume(), 'end');
    return true;
  } catch {
    return false;
  } finally {
    ssh.destroy();
  }
}

/**
 * Waits until an engine replies on a connection, which is then ready for requests.
 * @throws whatever ended it, SshError
 */
async function waitForPingReply(connection: Duplex): Promise<Duplex> {
  connection.write('HEAD /_ping HTTP/1.1\r\nHost: docker\r\n\r\n');
  await waitForOutput(connection, /\r\n\r\n/);
  return connection;
}

/**
 * Waits for the expected output on a connection, and destroys the connection if it does not arrive.
 * @throws whatever ended it, SshError
 */
async function waitForOutput(connection: Duplex, pattern: RegExp): Promise<RegExpExecArray> {
  const timeoutError = new SshError(`no reply within ${LOGIN_TIMEOUT_MS / 1000} s`);
  const timer = setTimeout(() => connection.destroy(timeoutError), LOGIN_TIMEOUT_MS);
  try {
    return await new Promise((resolve, reject) => {
      let output = '';
      const onReadable = (): void => {
        for (let chunk = connection.read(); chunk !== null; chunk = connection.read()) output += chunk;
        const match = pattern.exec(output);
        if (!match) return;
        connection.off('readable', onReadable).off('error', reject).off('end', onClose).off('close', onClose);
        resolve(match);
      };
      const onClose = (): void => reject(new SshError('the connection was closed'));
      connection.on('readable', onReadable).once('error', reject).once('end', onClose).once('close', onClose);
    });
  } catch (error) {
    connection.destroy();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}
