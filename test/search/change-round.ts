// Changes a topology with the command line, and takes the truth from its servers: whatever a command says, no data may
// differ afterwards, and what it calls done must be so.
import { setTimeout as sleep } from 'node:timers/promises';
import { listBackups } from '../../src/core/docker/volumes/volumes';
import type { Persistence } from '../../src/core/model/spec';
import { LABEL } from '../../src/core/stored/labels';
import { deleteBackups } from '../../src/topologies/backup/backup';
import { cli } from '../fixtures/command-line';
import { Fixture, work } from '../fixtures/fixture';
import { pickOne } from '../lab/random';
import { run } from '../lab/run';
import type { Change, ChangePlan } from './plan-changes';
import { BY_HAND, contentsOf, isMaster, PASSWORD, type Server, send, write } from './server-contents';

export interface ChangeResult {
  readonly course: readonly string[];
  /** Undefined if the round passed. */
  readonly problem: string | undefined;
}

/** How long replicas get to have what their masters have. ms */
const REPLICATED_MS = 30_000;

const docker = async (...args: string[]): Promise<string[]> =>
  (await run('docker', args, { timeoutMs: 120_000 })).split('\n').filter(Boolean);

export async function runChanges(plan: ChangePlan, hear: (line: string) => void): Promise<ChangeResult> {
  const fixture = new Fixture();
  const course: string[] = [];
  let id: string | undefined;
  const say = (line: string): void => {
    course.push(line);
    hear(line);
  };
  try {
    const spec = await fixture.spec(plan.shape, plan.image, plan.spec);
    const { name } = spec;
    ({ id } = await fixture.create(spec, spec.auth === 'password' ? { password: PASSWORD } : {}));
    say(`${name}: ${plan.shape} of ${plan.image}, ${JSON.stringify(plan.spec)}`);
    const round = new ChangeRound(name, spec.persistence, say);
    for (const [step, change] of plan.changes.entries()) await round.change(change, step);
    return { course, problem: undefined };
  } catch (error) {
    const problem = error instanceof Error ? error.message : String(error);
    say(`WRONG: ${problem}`);
    return { course, problem };
  } finally {
    // A version change leaves a backup.
    const { completed: saved } = await listBackups(await fixture.engine());
    await deleteBackups(
      { monitor: fixture.monitor, operation: work() },
      saved.filter(({ topology }) => topology.id === id),
    );
    await fixture.dispose();
  }
}

interface Status {
  readonly health: { readonly level: string; readonly sentence: string };
  readonly findings: readonly { readonly id: string; readonly severity: string }[];
}

class ChangeRound {
  #mastersDiffer = false;
  #byHand: readonly (typeof BY_HAND)[number][] = [];

  constructor(
    private readonly name: string,
    private persistence: Persistence,
    private readonly say: (line: string) => void,
  ) {}

  /** @throws Error with what is wrong */
  async change(change: Change, step: number): Promise<void> {
    this.say(JSON.stringify(change));
    for (const master of await this.#masters()) await write(master, step, step === 2);
    const before = await this.#contents();
    const mayBeEmpty = await this.#perform(change);
    const after = await this.#contents();
    const lost = before.filter((entry) => !after.includes(entry));
    const strange = after.filter((entry) => !before.includes(entry));
    if ((lost.length > 0 && !mayBeEmpty) || strange.length > 0)
      throw new Error(
        `the data differs. Gone: ${lost.slice(0, 3).join('; ')}. New: ${strange.slice(0, 3).join('; ')}`,
      );
    const { stdout } = await cli('status', this.name, '--json');
    const { health, findings } = JSON.parse(stdout) as Status;
    const problems = findings.filter(({ severity }) => severity !== 'info');
    // What was set by hand on the masters alone is rightly a warning.
    const isByHand = problems.length > 0 && problems.every(({ id }) => id.startsWith('settings-differ/'));
    if (health.level !== 'ok' && !(isByHand && this.#mastersDiffer))
      throw new Error(`the topology is not healthy: ${health.sentence}`);
  }

  /** @returns whether it stopped the last copy of data that was in memory only */
  async #perform(change: Change): Promise<boolean> {
    switch (change.kind) {
      case 'byHand':
        for (const server of await (change.on === 'all' ? this.#servers() : this.#masters()))
          await send(
            server,
            BY_HAND.map(({ make }) => make),
          );
        this.#byHand = BY_HAND;
        this.#mastersDiffer ||= change.on === 'masters';
        return false;
      case 'version':
        if (await this.#apply(['--image', change.image])) await this.#assertImage(change.image);
        return false;
      case 'apply':
        if (await this.#apply(change.args))
          this.persistence =
            (/persistence=(\w+)/.exec(change.args.join())?.[1] as Persistence) ?? this.persistence;
        return false;
      case 'remove':
        return this.#remove(change);
    }
  }

  /** @returns whether the change was made */
  async #apply(args: readonly string[]): Promise<boolean> {
    const containers = await this.#containers('--format', '{{.ID}}');
    const dry = await this.#run('apply', ...args, '--dry-run');
    const real = await this.#run('apply', ...args);
    if (dry.code === 0 && real.code !== 0 && !dry.said.includes('--accept-loss'))
      throw new Error('the dry run passed, but the change failed');
    if (real.code !== 0 && String(await this.#containers('--format', '{{.ID}}')) !== String(containers))
      throw new Error('a change that was refused has replaced containers');
    const kept = [];
    for (const made of this.#byHand) {
      const replies = await Promise.all((await this.#masters()).map((master) => send(master, [made.find])));
      if (replies.every((lines) => lines.includes(made.found))) kept.push(made);
      else if (!real.said.includes(made.name)) throw new Error(`${made.name} is gone, without a word`);
    }
    this.#byHand = kept;
    return real.code === 0;
  }

  async #assertImage(image: string): Promise<void> {
    const wanted = image.replace(/.*:/, '');
    for (const server of await this.#servers()) {
      const info = await send(server, ['INFO server']);
      if (!info.some((line) => line.includes(`_version:${wanted}.`)))
        throw new Error(`${server.container} does not run ${image}`);
    }
  }

  async #remove({ what, pick, fix }: Extract<Change, { kind: 'remove' }>): Promise<boolean> {
    const [all, servers, masters] = [await this.#containers(), await this.#servers(), await this.#masters()];
    const isOne = what === 'stoppedNode' || what === 'killedNode';
    const victims = isOne ? [pickOne(all, pick) ?? ''] : all;
    // The container that holds a shared network has no number, and all nodes restart with it.
    const isSpared = isOne && servers.length > masters.length && /\d$/.test(victims.join());
    // Writes reach the append-only file within two seconds.
    if (what === 'killedNode') await sleep(2000);
    await docker(what === 'killedNode' ? 'kill' : 'stop', ...victims);
    if (what !== 'network') await docker('rm', ...victims);
    if (what === 'network' || what === 'everything') await docker('network', 'rm', this.name);
    this.say(`  removed ${what === 'network' ? 'the network' : victims.join(', ')}`);
    // A server that is started again has only what its file says.
    this.#byHand = [];
    const mayBeEmpty =
      !isSpared && (this.persistence === 'none' || (this.persistence === 'rdb' && what === 'killedNode'));
    const command = { up: ['up'], start: ['start', '--wait'], repair: ['repair', '--yes'] }[fix];
    let { code, said } = await this.#run(...command);
    if (code !== 0 && mayBeEmpty && said.includes('--accept-loss'))
      ({ code, said } = await this.#run('start', '--wait', '--accept-loss'));
    if (code !== 0) throw new Error(`${fix} did not bring it back`);
    if ((await this.#servers()).length !== servers.length) throw new Error(`nodes are missing after ${fix}`);
    return mayBeEmpty;
  }

  async #run(...[command = '', ...args]: string[]): Promise<{ code: number | undefined; said: string }> {
    const { code, stdout, stderr } = await cli(command, this.name, ...args);
    const said = `${stderr}${stdout}`.trim();
    this.say(`  ${command} ${args.join(' ')}: exit code ${code}`);
    if (code !== 0 || !args.includes('--dry-run')) this.say(said.replace(/^/gm, '      '));
    if (/^\s+at .*:\d+:\d+\)?$/m.test(said)) throw new Error(`${command} printed a stack trace`);
    return { code, said };
  }

  #containers(...format: string[]): Promise<string[]> {
    const label = `label=${LABEL.name}=${this.name}`;
    return docker('ps', '--filter', label, ...(format.length > 0 ? format : ['--format', '{{.Names}}'])).then(
      (lines) => lines.sort(),
    );
  }

  async #servers(): Promise<Server[]> {
    return (await this.#containers()).flatMap((container) => {
      const port = Number(container.slice(this.name.length + 1));
      return port > 0 ? [{ container, port }] : [];
    });
  }

  async #masters(): Promise<Server[]> {
    const servers = await this.#servers();
    const roles = await Promise.all(servers.map(isMaster));
    return servers.filter((_, i) => roles[i]);
  }

  /** What the masters hold, once each replica holds what one of them does. */
  async #contents(): Promise<string[]> {
    for (const end = Date.now() + REPLICATED_MS; ; await sleep(500)) {
      const ofMasters = await Promise.all((await this.#masters()).map(contentsOf));
      const ofAll = await Promise.all((await this.#servers()).map(contentsOf));
      if (ofAll.every((one) => ofMasters.map(String).includes(String(one)))) return ofMasters.flat().sort();
      if (Date.now() > end) throw new Error('a replica holds other data than its master');
    }
  }
}
