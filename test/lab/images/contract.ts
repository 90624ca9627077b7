import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** What the official images of one generation have in common, as far as it is visible from outside. */
export interface Contract {
  readonly product: 'redis' | 'valkey';
  /** Debian packages that provide `sh` and the other programs next to the server. */
  readonly programs: readonly string[];
  readonly entryPoint: readonly string[];
  /** Which script is used as `docker-entrypoint.sh`. */
  readonly script: 'entry-point.sh' | 'entry-point-8.sh';
  /** Whether the image contains a module, which its entry point makes every server load. */
  readonly module: boolean;
  /** Mode of /data. */
  readonly dataMode: number;
}

/** Like the "alpine" images: busybox, which includes `nc`. */
export const redis7: Contract = {
  product: 'redis',
  programs: ['busybox-static'],
  entryPoint: ['docker-entrypoint.sh'],
  script: 'entry-point.sh',
  module: false,
  dataMode: 0o755,
};

/** Like the default images: Debian's programs, and no `nc`. */
export const redis8: Contract = {
  ...redis7,
  programs: ['bash', 'coreutils', 'dash', 'findutils', 'grep', 'perl-base', 'sed'],
  script: 'entry-point-8.sh',
  module: true,
};

/** Like the "alpine" images since summer 2026: the first process is `tini`, not the server. */
export const valkey: Contract = {
  ...redis7,
  product: 'valkey',
  programs: ['busybox-static', 'tini'],
  entryPoint: ['tini', '--', 'docker-entrypoint.sh'],
  dataMode: 0o1777,
};

/** The content of a script for the images. */
export function script(name: Contract['script'] | 'server.sh' | 'bus-rule.sh'): string {
  return readFileSync(fileURLToPath(new URL(`scripts/${name}`, import.meta.url)), 'utf8');
}
