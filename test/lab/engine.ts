import { readFileSync } from 'node:fs';
import { isBuiltIn, useBuiltInEngine } from './built-in-engine';
import { canInstallPackages, DOCKER_COMMAND, findProgram, installPackages } from './debian';
import { type Daemon, startDaemon } from './dockerd';
import { guardEngine } from './engine-guard';
import { tryRun } from './run';
import { messageOf, type Say } from './say';

export interface Engine {
  /** The server's version, such as 20.10.24. */
  readonly version: string;
  /** Whether this run started it. */
  readonly ours: boolean;
  /** Stops the engine if this run started it; otherwise does nothing. */
  stop(): Promise<void>;
}

/**
 * Finds a Docker engine: the one that the user's `docker` reaches (DOCKER_HOST, current context, standard socket). Only
 * if none responds, and we are root on Debian, installs and starts one. Where Docker cannot run, or LAB_ENGINE is
 * `built-in`, uses the built-in engine.
 */
export async function findEngine(say: Say): Promise<Engine> {
  if (isBuiltIn()) return builtIn(say);
  // An engine may run without the command, as when a container is given its host's socket.
  if (!findProgram('docker') && canInstallPackages()) await installPackages([DOCKER_COMMAND], say);
  const found = await askEngine();
  if ('version' in found) return notOurs(found.version, say);
  if (await isSomewhereElse())
    throw new Error(
      `Docker does not answer. Start it, or check DOCKER_HOST and your context. (${found.why})`,
    );
  if (/permission denied/i.test(found.why))
    throw new Error(
      `You may not use the Docker engine. Join the group "docker", and log in again. (${found.why})`,
    );
  if (!canInstallPackages()) {
    if (findProgram('proot') && findProgram('docker')) {
      say('Docker is not running: the built-in engine takes its place');
      return builtIn(say);
    }
    const otherwise =
      process.platform === 'linux' ? ', or install proot and the docker command to work without it' : '';
    throw new Error(`Docker does not answer. Install and start it${otherwise}. (${found.why})`);
  }

  say('Docker is not running');
  if (!mayMount()) {
    say('Docker cannot run here, as in most containers: the built-in engine takes its place');
    return builtIn(say);
  }
  const missing = [
    ...(findProgram('dockerd') ? [] : ['docker.io']),
    // For `docker top`.
    ...(findProgram('ps') ? [] : ['procps']),
    ...(findProgram('iptables') ? [] : ['iptables']),
  ];
  if (missing.length > 0) await installPackages(missing, say);
  let daemon: Daemon | undefined;
  try {
    daemon = await startDaemon(async () => 'version' in (await askEngine()), say);
  } catch (error) {
    say(
      `Docker cannot run here, the built-in engine takes its place (${messageOf(error).split('\n').at(-1)})`,
    );
    return builtIn(say);
  }
  const started = await askEngine();
  if (!('version' in started)) throw new Error(`the Docker engine has gone again: ${started.why}`);
  if (!daemon) return notOurs(started.version, say);
  say(`Docker ${started.version} is running`);
  const endGuard = guardEngine(daemon, say);
  return {
    version: started.version,
    ours: true,
    stop: async () => {
      endGuard();
      say('stopping Docker');
      await daemon.stop();
    },
  };
}

/** Whether we have CAP_SYS_ADMIN (number 21 in capabilities(7)), without which no container engine starts. */
function mayMount(): boolean {
  const effective = /^CapEff:\s*([0-9a-f]+)$/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1] ?? '0';
  return ((BigInt(`0x${effective}`) >> 21n) & 1n) === 1n;
}

/** Uses the built-in engine, which needs no such capability. */
async function builtIn(say: Say): Promise<Engine> {
  const { ours, stop } = await useBuiltInEngine();
  process.env.LAB_ENGINE = 'built-in';
  say('the built-in engine is running');
  return {
    version: 'built-in',
    ours,
    stop: async () => {
      if (!ours) return;
      say('stopping the built-in engine');
      await stop();
    },
  };
}

function notOurs(version: string, say: Say): Engine {
  say(`Docker ${version} is running`);
  return { version, ours: false, stop: async () => {} };
}

async function askEngine(): Promise<{ version: string } | { why: string }> {
  const answer = await tryRun('docker', ['version', '--format', '{{.Server.Version}}'], {
    timeoutMs: 15_000,
  });
  const version = answer.stdout.trim();
  if (answer.code === 0 && version) return { version };
  return {
    why: answer.trouble ?? (answer.stderr.trim().split('\n').at(-1) || 'docker version says nothing'),
  };
}

/** Whether DOCKER_HOST or the current context points somewhere other than where our own daemon would listen. */
async function isSomewhereElse(): Promise<boolean> {
  const args = ['context', 'inspect', '--format', '{{.Endpoints.docker.Host}}'];
  const answer = await tryRun('docker', args, { timeoutMs: 15_000 });
  const host = process.env.DOCKER_HOST || (answer.code === 0 ? answer.stdout.trim() : '');
  return host !== '' && !/^unix:\/\/\/(var\/)?run\/docker\.sock$/.test(host);
}
