import Dockerode from 'dockerode';
import type { BenchResult, BenchRow } from '../lab/bench-row';
import { median } from '../lab/median';
import { bareContainers, type Extras } from './create/bare-containers';

const RUNS = 5;

const OF_EVERY_NODE: Extras = { network: true, volumes: true, entryPoint: true };

const VARIANTS: Readonly<Record<string, Extras>> = {
  bare: {},
  'own network': { network: true },
  'and fixed addresses': { network: true, addresses: true },
  'and volumes': { network: true, addresses: true, volumes: true },
  'and entry point': { ...OF_EVERY_NODE, addresses: true },
  'and six uploads': { ...OF_EVERY_NODE, addresses: true, uploads: true },
  'shared namespace': { ...OF_EVERY_NODE, holderPorts: 6 },
  'and five spare ports': { ...OF_EVERY_NODE, holderPorts: 11 },
};

/**
 * What each option of our containers costs the engine, without any code of ours. The network keeps addresses stable across
 * restarts, the uploads keep passwords out of arguments, and the spare ports let users add nodes.
 */
export async function run(): Promise<BenchResult> {
  const docker = new Dockerode();
  const samples: { variant: string; startMs: number; removeMs: number }[] = [];
  for (let i = 0; i < RUNS; i++)
    for (const [variant, extras] of Object.entries(VARIANTS))
      samples.push({ variant, ...(await bareContainers(docker, extras)) });
  const rows = (['startMs', 'removeMs'] as const).flatMap((part) => {
    const timeOf = (variant: string): number =>
      median(samples.filter((one) => one.variant === variant).map((one) => one[part]));
    return Object.keys(VARIANTS).map((variant): BenchRow => {
      const [ours, theirs] = [timeOf(variant), timeOf('bare')];
      const what = `${part === 'startMs' ? 'start' : 'removal'}: ${variant}`;
      return { what, ours, theirs, ratio: ours / theirs, unit: 'ms', goal: 'none', met: true, runs: RUNS };
    });
  });
  return { section: 'containers', rows };
}
