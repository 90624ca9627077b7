import { homedir } from 'node:os';
import type { ProjectEngine } from '../../compose/projects/keep-data';
import type { ClosableApplication } from '../../core/application';
import { hasEngineAt, resolveEndpoint } from '../../core/docker/connection/endpoint';
import type { Engine } from '../../core/docker/engine';
import type { Log } from '../../core/model/log';
import type { Login } from '../../core/model/secrets';
import type { CommonOptions } from '../core/invocation';

/** The engine of `lint --fix`. Each part of the code is loaded only when a project turns out to need it. */
export class LintEngine implements ProjectEngine {
  readonly #closed = new AbortController();
  #engine: Engine | undefined;
  #connecting: Promise<Engine | undefined> | undefined;
  #app: ClosableApplication | undefined;
  #login: Promise<Login | undefined> | undefined;

  constructor(
    private readonly options: CommonOptions,
    private readonly log: Log,
  ) {}

  /** An engine that hangs is waited for once, however many projects there are. */
  connect(): Promise<Engine | undefined> {
    this.#connecting ??= this.#open();
    return this.#connecting;
  }

  async application(): Promise<ClosableApplication> {
    const { createApplication } = await import('../other-commands');
    this.#app ??= createApplication({ ...this.options, discovery: true, startsEngine: false }, this.log);
    return this.#app;
  }

  login(): Promise<Login | undefined> {
    this.#login ??= import('../other-commands').then(({ readLogin }) => readLogin(this.options));
    return this.#login;
  }

  async close(): Promise<void> {
    this.#closed.abort();
    this.#engine?.dispose();
    await this.#app?.close();
  }

  async #open(): Promise<Engine | undefined> {
    const setting = this.options.engine ?? '';
    const endpoint = await resolveEndpoint({ setting, env: process.env, home: homedir() });
    if (!(await hasEngineAt(endpoint))) return undefined;
    const { openEngine } = await import('../../compose/projects/keep-data');
    this.#engine = await openEngine(endpoint, this.#closed.signal);
    return this.#engine;
  }
}
