import { constants } from 'node:os';
import type { ContainerCreateOptions, HostConfig } from 'dockerode';
import { HttpError, unsupportedError } from './http-error';
import type { ImageConfig } from './image-config';

export interface VolumeMount {
  readonly name: string;
  readonly target: string;
  readonly writable: boolean;
  /** Whether a new volume stays empty, instead of getting the image's files at `target`. */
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
export function mergeContainerConfig(
  id: string,
  options: ContainerCreateOptions,
  image: ImageConfig,
): ContainerConfig {
  const entrypoint = typeof options.Entrypoint === 'string' ? [options.Entrypoint] : options.Entrypoint;
  // The image's command is meant for the image's entry point, so another entry point does not get it.
  const usesImageCommand = !entrypoint || entrypoint.length === 0;
  const environment = new Map(
    [...image.Env, ...(options.Env ?? [])].map((entry) => [entry.split('=')[0], entry]),
  );
  if (!environment.has('PATH'))
    environment.set('PATH', 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin');
  return {
    Hostname: options.Hostname || id.slice(0, 12),
    Image: options.Image ?? '',
    Env: [...environment.values()],
    Entrypoint: entrypoint ?? image.Entrypoint,
    Cmd: options.Cmd?.length ? options.Cmd : usesImageCommand ? image.Cmd : [],
    User: options.User || image.User,
    WorkingDir: options.WorkingDir || image.WorkingDir,
    ExposedPorts: { ...image.ExposedPorts, ...options.ExposedPorts },
    Volumes: { ...image.Volumes, ...(options.Volumes as Record<string, object> | undefined) },
    Labels: { ...image.Labels, ...options.Labels },
    Tty: options.Tty === true,
    OpenStdin: options.OpenStdin === true,
    StdinOnce: options.StdinOnce === true,
    StopSignal: parseSignal(options.StopSignal || 'SIGTERM'),
    StopTimeout: options.StopTimeout,
  };
}

/** @param signal a signal's name, with or without SIG, or its number. @throws HttpError */
export function parseSignal(signal: string): NodeJS.Signals {
  const entry = Object.entries(constants.signals).find(
    ([name, number]) => signal === name || `SIG${signal}` === name || Number(signal) === number,
  );
  if (!entry) throw new HttpError(400, `Invalid signal: ${signal}`);
  return entry[0] as NodeJS.Signals;
}

/** Docker's default capabilities for root in a container. None of them can change the host's network or disks. */
const DEFAULT_CAPABILITIES =
  /^(CAP_)?(AUDIT_WRITE|CHOWN|DAC_OVERRIDE|FOWNER|FSETID|KILL|MKNOD|NET_BIND_SERVICE|NET_RAW|SETFCAP|SETGID|SETPCAP|SETUID|SYS_CHROOT)$/;

/**
 * Refuses options that this engine cannot honor. Ignoring them silently would promise something it does not do. A limit
 * of processes is the exception: every container has one by default, as a safety net, and Docker drops it too where the
 * kernel cannot count them.
 * @throws HttpError
 */
export function assertOptionsSupported({ Tty, HostConfig = {} }: ContainerCreateOptions): void {
  const { Memory, NanoCpus, CpuQuota, Privileged, CapAdd, RestartPolicy, Mounts } = HostConfig;
  const extraCapabilities = (CapAdd ?? []).filter((name: string) => !DEFAULT_CAPABILITIES.test(name));
  if (Memory) throw unsupportedError('limit the memory of a container');
  if (NanoCpus || CpuQuota) throw unsupportedError('limit the processor time of a container');
  if (Privileged || extraCapabilities.length > 0)
    throw unsupportedError(
      `give a container more rights${extraCapabilities.length > 0 ? ` (${extraCapabilities.join(', ')})` : ''}`,
    );
  if (RestartPolicy?.Name && RestartPolicy.Name !== 'no')
    throw unsupportedError('restart a container by itself: use the restart policy "no"');
  if (Tty) throw unsupportedError('give a container a terminal; its exec can have one');
  const bindSource = (Mounts ?? []).find(({ Type }) => Type === 'bind')?.Source ?? findHostBind(HostConfig);
  if (bindSource) throw unsupportedError(`mount ${bindSource}: only volumes`);
}

const findHostBind = ({ Binds }: HostConfig): string | undefined =>
  (Binds ?? []).find((bind) => /^[/.~]/.test(bind));

/** The volumes of a new container: those it names, and an anonymous one for each other path its image declares. */
export function volumeMountsOf(
  config: ContainerConfig,
  hostConfig: HostConfig,
  newVolumeName: () => string,
): VolumeMount[] {
  const defaults = { writable: true, keepEmpty: false, labels: {} };
  const fromBinds = (hostConfig.Binds ?? []).map((bind: string) => {
    const [name = '', target = '', mode = ''] = bind.split(':');
    return { ...defaults, name, target, writable: !/\bro\b/.test(mode) };
  });
  const fromMounts = (hostConfig.Mounts ?? [])
    .filter(({ Type }) => Type === 'volume')
    .map(({ Source, Target, ReadOnly, VolumeOptions }) => ({
      name: Source || newVolumeName(),
      target: Target,
      writable: !ReadOnly,
      keepEmpty: VolumeOptions?.NoCopy === true,
      labels: VolumeOptions?.Labels ?? {},
    }));
  const explicitMounts = [...fromBinds, ...fromMounts];
  const usedTargets = new Set([
    ...explicitMounts.map(({ target }) => target),
    ...Object.keys(hostConfig.Tmpfs ?? {}),
  ]);
  const anonymousTargets = Object.keys(config.Volumes).filter((target) => !usedTargets.has(target));
  return [
    ...explicitMounts,
    ...anonymousTargets.map((target) => ({ ...defaults, name: newVolumeName(), target })),
  ];
}
