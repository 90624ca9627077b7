import { run, tryRun } from '../run';
import { recordUndo, uniqueName } from '../run-record';
import { requireRoot, Unavailable } from '../unavailable';
import { programOf } from './program';

const LIMITS = { timeoutMs: 30_000 };

/** A network that has only a loopback interface, and so no route to this machine or any other. */
export class NetworkNamespace {
  readonly name = uniqueName('lab');
  readonly path = `/run/netns/${this.name}`;
  /** Put before a command to run it there. `ip netns exec` would hide the control groups that dockerd needs. */
  readonly enter = ['nsenter', `--net=${this.path}`] as const;
  #ip = 'ip';

  /** @throws Unavailable */
  async create(): Promise<void> {
    requireRoot();
    if ((await tryRun('unshare', ['--net', '--mount', 'true'], LIMITS)).code !== 0)
      throw new Unavailable('the right to create namespaces');
    this.#ip = await programOf('ip', ['iproute2']);
    recordUndo(this.#ip, 'netns', 'delete', this.name);
    await run(this.#ip, ['netns', 'add', this.name], LIMITS);
    await this.ip('link', 'set', 'lo', 'up');
  }

  ip(...args: string[]): Promise<string> {
    return run(this.#ip, ['-n', this.name, ...args], LIMITS);
  }

  /** Does nothing if it was not created. */
  async delete(): Promise<void> {
    await tryRun(this.#ip, ['netns', 'delete', this.name], LIMITS);
  }
}
