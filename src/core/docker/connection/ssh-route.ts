import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import pLimit from 'p-limit';
import type { Route } from '../engine';
import { isHangUp } from '../engine-errors';
import { SshError, SshStream, sshArguments } from './ssh-stream';

/** Time limit for logging in and getting a first reply, ms. */
const LOGIN_MS = 30_000;

/** By default, sshd refuses logins while ten are in progress, including those of other users (MaxStartups). */
const LOGINS_AT_ONCE = 4;

/** How long to keep an unused shared login, ms. */
const KEPT_MS = 10_000;

/** When ssh exits, its connections close a moment before we learn the reason. ms */
const HEARD_MS = 500;

/** A socket's path is limited to 104 characters, and ssh needs 17 of them for a temporary name. */
const MAX_FOLDER_LENGTH = 65;

/** The exit status if ssh itself failed rather than the remote program. */
const SSH_FAILED = 255;

/**
 * Connects to the engine at `ssh://user@host:port/path`. All connections share one login if possible; otherwise each
 * has its own.
 */
export class SshRoute implements Route {
  /** Resolves to undefined if a login cannot be shared. */
  #login: Promise<SharedLogin | undefined> | undefined;
  #last: SharedLogin | undefined;
  readonly #inTurn = pLimit(LOGINS_AT_ONCE);

  constructor(private readonly host: string) {}

  async connect(): Promise<Duplex> {
    const beginning = this.#login ?? this.#begin();
    // After a failure, the next connection logs in again, which shows what is wrong on the remote machine.
    const forget = (): void => this.#forget(beginning);
    try {
      const login = await beginning;
      this.#last = login;
      return await (login ? login.connect(forget) : this.#connectAlone());
    } catch (error) {
      forget();
      throw error;
    }
  }

  #begin(): Promise<SharedLogin | undefined> {
    const beginning = this.#logIn();
    this.#login = beginning;
    const forget = (): void => this.#forget(beginning);
    beginning.then((login) => login?.ended.then(forget), forget);
    return beginning;
  }

  #forget(beginning: Promise<SharedLogin | undefined>): void {
    if (this.#login === beginning) this.#login = undefined;
  }

  abandon(): void {
    // A login failure is reported to the connections that wait for it.
    this.#login?.then((login) => login?.end()).catch(() => {});
    this.#login = undefined;
  }

  async reasonFor(error: unknown): Promise<unknown> {
    return this.#last ? this.#last.reasonFor(error) : error;
  }

  async #logIn(): Promise<SharedLogin | undefined> {
    // OpenSSH for Windows cannot share a login.
    if (process.platform === 'win32') return undefined;
    // If the user already shares a login (ControlMaster), it may be the only way in, for example with one-time
    // passwords. ssh uses it automatically.
    if (await succeeds(sshArguments(this.host, [], ['-O', 'check']))) return undefined;
    const login = new SharedLogin(this.host);
    try {
      if (await login.forwards()) return login;
    } catch (error) {
      login.end();
      if (error instanceof SshError && error.status === SSH_FAILED) throw error;
    }
    // Either the server does not allow forwarding, or no engine is running. A connection with its own login will tell.
    login.end();
    return undefined;
  }

  #connectAlone(): Promise<Duplex> {
    const socket = socketIn(this.host);
    const command = ['docker', ...(socket ? ['--host', `unix://${socket}`] : []), 'system', 'dial-stdio'];
    return this.#inTurn(() => greeted(new SshStream(sshArguments(this.host, command))));
  }
}

/**
 * A login over which ssh forwards connections to the engine's socket. sshd does not limit how many, whereas a login can
 * run only ten programs at once (MaxSessions).
 */
class SharedLogin {
  /** Accessible only to the current user: anyone who can connect to an engine controls its machine. */
  readonly #folder = mkdtempSync(join(tmpdir().length < MAX_FOLDER_LENGTH ? tmpdir() : '/tmp', 'ssh-'));
  readonly #control = join(this.#folder, 'control');
  readonly #socket = join(this.#folder, 'engine');
  /** Keeps the login open by running a remote program that exits when this process does. */
  readonly #ssh: SshStream;
  #users = 0;
  /** Resolves with the reason when the login has ended. */
  readonly ended: Promise<Error>;

  constructor(private readonly host: string) {
    const tell = socketIn(host) ? 'echo' : 'docker context inspect --format "{{.Endpoints.docker.Host}}"';
    const options = ['-M', '-S', this.#control, '-o', 'ControlPersist=no'];
    this.#ssh = new SshStream(sshArguments(host, [`sh -c '${tell} && exec cat'`], options));
    const tidy = (): void => rmSync(this.#folder, { recursive: true, force: true });
    process.once('exit', tidy);
    this.ended = new Promise((resolve) => {
      const end = (reason: Error): void => {
        process.off('exit', tidy);
        tidy();
        resolve(reason);
      };
      this.#ssh.once('error', end).once('close', () => end(new SshError('the ssh login has ended')));
    });
  }

  /**
   * Whether an engine replies over a forwarded connection.
   * @throws SshError if ssh cannot log in, or if there is no `docker` command to report where its engine listens
   */
  async forwards(): Promise<boolean> {
    const [, told = ''] = await heard(this.#ssh, /^(.*)\n/);
    this.#ssh.resume();
    const socket = socketIn(this.host) ?? /^unix:\/\/(.+)/.exec(told)?.[1];
    const options = ['-S', this.#control, '-O', 'forward', '-L', `${this.#socket}:${socket}`];
    if (!socket || !(await succeeds(sshArguments(this.host, [], options)))) return false;
    try {
      (await greeted(connect(this.#socket))).destroy();
      return true;
    } catch {
      return false;
    }
  }

  /** @param onRefused called if the remote machine refuses the connection, which ssh has accepted by then */
  async connect(onRefused: () => void): Promise<Duplex> {
    const connection = connect(this.#socket);
    try {
      await once(connection, 'connect');
    } catch (error) {
      throw await this.reasonFor(error);
    }
    this.#users++;
    const judge = (error?: Error): void => {
      if (connection.bytesRead === 0 && (!error || isHangUp(error))) onRefused();
    };
    connection.once('end', judge).once('error', judge);
    connection.once('close', () => {
      this.#users--;
      setTimeout(() => {
        if (this.#users === 0) this.end();
      }, KEPT_MS).unref();
    });
    return connection;
  }

  /** Why a connection broke: the end of the login, if that was the cause. */
  reasonFor(error: unknown): Promise<unknown> {
    return Promise.race([this.ended, sleep(HEARD_MS, error)]);
  }

  end(): void {
    this.#ssh.destroy();
  }
}

/** The path in `ssh://host/path`. Undefined to use the same socket as the remote `docker` command. */
function socketIn(host: string): string | undefined {
  const { pathname } = new URL(host);
  return pathname.length > 1 ? pathname : undefined;
}

async function succeeds(args: readonly string[]): Promise<boolean> {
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
async function greeted(connection: Duplex): Promise<Duplex> {
  connection.write('HEAD /_ping HTTP/1.1\r\nHost: docker\r\n\r\n');
  await heard(connection, /\r\n\r\n/);
  return connection;
}

/**
 * Waits for the expected output on a connection, and destroys the connection if it does not arrive.
 * @throws whatever ended it, SshError
 */
async function heard(connection: Duplex, words: RegExp): Promise<RegExpExecArray> {
  const silence = new SshError(`no reply within ${LOGIN_MS / 1000} s`);
  const timer = setTimeout(() => connection.destroy(silence), LOGIN_MS);
  try {
    return await new Promise((resolve, reject) => {
      let said = '';
      const read = (): void => {
        for (let chunk = connection.read(); chunk !== null; chunk = connection.read()) said += chunk;
        const found = words.exec(said);
        if (!found) return;
        connection.off('readable', read).off('error', reject).off('end', end).off('close', end);
        resolve(found);
      };
      const end = (): void => reject(new SshError('the connection was closed'));
      connection.on('readable', read).once('error', reject).once('end', end).once('close', end);
    });
  } catch (error) {
    connection.destroy();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}
