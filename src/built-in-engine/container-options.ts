import { constants } from 'node:os';
import type { ContainerCreateOptions, HostConfig } from 'dockerode';
import { Refusal, unsupported } from './http';
import type { ImageConfig } from './image-config';

export interface Mount {
  readonly name: string;
  readonly target: string;
  readonly writable: boolean;
  /** Do not fill a new volume with what the image has at `target`. */
  readonly keepEmpty: boolean;
  /** Labels for the volume if it has to be created. */
  readonly labels: Record<string, string>;
}

/** How a container runs: the image's settings, overridden by the container's own. */
export interface ContainerConfig extends ImageConfig {
  readonly Hostname: string;
  readonly Image: string;
  readonly Tty: boolean;
  readonly OpenStdin: boolean;
  readonly StdinOnce: boolean;
  readonly StopSignal: NodeJS.Signals;
  readonly StopTimeout?: number | undefined;
}

/** Merges the settings of a new container with its image's, like Docker (moby, daemon/commit.go, merge). */
export function containerConfig(
  id: string,
  wish: ContainerCreateOptions,
  image: ImageConfig,
): ContainerConfig {
  const entrypoint = typeof wish.Entrypoint === 'string' ? [wish.Entrypoint] : wish.Entrypoint;
  // The image's command is meant for the image's entry point, so another entry point does not get it.
  const usesImages = !entrypoint || entrypoint.length === 0;
  const environment = new Map(
    [...image.Env, ...(wish.Env ?? [])].map((entry) => [entry.split('=')[0], entry]),
  );
  if (!environment.has('PATH'))
    environment.set('PATH', 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin');
  return {
    Hostname: wish.Hostname || id.slice(0, 12),
    Image: wish.Image ?? '',
    Env: [...environment.values()],
    Entrypoint: entrypoint ?? image.Entrypoint,
    Cmd: wish.Cmd?.length ? wish.Cmd : usesImages ? image.Cmd : [],
    User: wish.User || image.User,
    WorkingDir: wish.WorkingDir || image.WorkingDir,
    ExposedPorts: { ...image.ExposedPorts, ...wish.ExposedPorts },
    Volumes: { ...image.Volumes, ...(wish.Volumes as Record<string, object> | undefined) },
    Labels: { ...image.Labels, ...wish.Labels },
    Tty: wish.Tty === true,
    OpenStdin: wish.OpenStdin === true,
    StdinOnce: wish.StdinOnce === true,
    StopSignal: signalNamed(wish.StopSignal || 'SIGTERM'),
    StopTimeout: wish.StopTimeout,
  };
}

/** @param wanted a signal's name, with or without SIG, or its number. @throws Refusal */
export function signalNamed(wanted: string): NodeJS.Signals {
  const found = Object.entries(constants.signals).find(
    ([name, number]) => wanted === name || `SIG${wanted}` === name || Number(wanted) === number,
  );
  if (!found) throw new Refusal(400, `Invalid signal: ${wanted}`);
  return found[0] as NodeJS.Signals;
}

/** Docker's default capabilities for root in a container. None of them can change the host's network or disks. */
const USUAL_CAPABILITIES =
  /^(CAP_)?(AUDIT_WRITE|CHOWN|DAC_OVERRIDE|FOWNER|FSETID|KILL|MKNOD|NET_BIND_SERVICE|NET_RAW|SETFCAP|SETGID|SETPCAP|SETUID|SYS_CHROOT)$/;

/**
 * Refuses options that this engine cannot honor. Ignoring them silently would promise something it does not do. A limit
 * of processes is the exception: every container has one by default, as a safety net, and Docker drops it too where the
 * kernel cannot count them.
 * @throws Refusal
 */
export function refuseUnsupported({ Tty, HostConfig = {} }: ContainerCreateOptions): void {
  const { Memory, NanoCpus, CpuQuota, Privileged, CapAdd, RestartPolicy, Mounts } = HostConfig;
  const powers = (CapAdd ?? []).filter((name: string) => !USUAL_CAPABILITIES.test(name));
  if (Memory) throw unsupported('limit the memory of a container');
  if (NanoCpus || CpuQuota) throw unsupported('limit the processor time of a container');
  if (Privileged || powers.length > 0)
    throw unsupported(`give a container more rights${powers.length > 0 ? ` (${powers.join(', ')})` : ''}`);
  if (RestartPolicy?.Name && RestartPolicy.Name !== 'no')
    throw unsupported('restart a container by itself: use the restart policy "no"');
  if (Tty) throw unsupported('give a container a terminal; its exec can have one');
  const bound = (Mounts ?? []).find(({ Type }) => Type === 'bind')?.Source ?? hostFolder(HostConfig);
  if (bound) throw unsupported(`mount ${bound}: only volumes`);
}

const hostFolder = ({ Binds }: HostConfig): string | undefined =>
  (Binds ?? []).find((bind) => /^[/.~]/.test(bind));

/** The volumes of a new container: those it names, and an anonymous one for each other path its image declares. */
export function mountsOf(config: ContainerConfig, host: HostConfig, nameless: () => string): Mount[] {
  const usual = { writable: true, keepEmpty: false, labels: {} };
  const bound = (host.Binds ?? []).map((bind: string) => {
    const [name = '', target = '', mode = ''] = bind.split(':');
    return { ...usual, name, target, writable: !/\bro\b/.test(mode) };
  });
  const mounted = (host.Mounts ?? [])
    .filter(({ Type }) => Type === 'volume')
    .map(({ Source, Target, ReadOnly, VolumeOptions }) => ({
      name: Source || nameless(),
      target: Target,
      writable: !ReadOnly,
      keepEmpty: VolumeOptions?.NoCopy === true,
      labels: VolumeOptions?.Labels ?? {},
    }));
  const stated = [...bound, ...mounted];
  const taken = new Set([...stated.map(({ target }) => target), ...Object.keys(host.Tmpfs ?? {})]);
  const wanted = Object.keys(config.Volumes).filter((target) => !taken.has(target));
  return [...stated, ...wanted.map((target) => ({ ...usual, name: nameless(), target }))];
}
