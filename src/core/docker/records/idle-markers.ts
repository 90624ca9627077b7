/** While a topology of `run --reuse` is unused, an empty volume offers it to the next run. */

import { randomUUID } from 'node:crypto';
import { buildTopologyLabels, LABEL } from '../../stored/labels';
import type { VolumeRow } from '../../stored/node-volumes';
import type { Engine } from '../engine';
import { createVolume, listTopologyVolumes } from '../volumes/volumes';

/** While a topology of `run --reuse` is unused, an empty volume offers it to the next run. */
export interface TopologyIdleMarker {
  readonly volume: string;
  readonly topology: string;
  readonly name: string;
  /** The id of its image. */
  readonly imageId: string;
  /** A digest of what was asked for. */
  readonly requestHash: string;
  /** A digest of how it was set up when it was new. */
  readonly initialConfigHash: string;
  /** When it is due for removal, ms since 1970. */
  readonly expiresAt: number;
}

/** @throws Failure */
export function writeIdleMarker(
  engine: Engine,
  {
    topology,
    name,
    imageId: image,
    requestHash: request,
    initialConfigHash: setup,
    expiresAt: until,
  }: Omit<TopologyIdleMarker, 'volume'>,
): Promise<void> {
  const labels = {
    ...buildTopologyLabels({ topology, name }),
    [LABEL.reusable]: [until, image, request, setup].join(' '),
  };
  return createVolume(engine, { name: `${name}-unused-${randomUUID().slice(0, 8)}`, labels });
}

/** @throws Failure */
export const readIdleMarkers = async (engine: Engine): Promise<TopologyIdleMarker[]> =>
  idleMarkersIn(await listTopologyVolumes(engine));

/** The newest idle markers come first, so that spare ones expire. */
export function idleMarkersIn(volumes: readonly VolumeRow[]): TopologyIdleMarker[] {
  const idleMarkers = volumes.flatMap(({ name: volume, labels }) => {
    const [until, image, request, setup] = labels[LABEL.reusable]?.split(' ') ?? [];
    const topology = labels[LABEL.topology];
    const name = labels[LABEL.name];
    return topology && name && image && request && setup
      ? [
          {
            volume,
            topology,
            name,
            imageId: image,
            requestHash: request,
            initialConfigHash: setup,
            expiresAt: Number(until),
          },
        ]
      : [];
  });
  return idleMarkers.sort((a, b) => b.expiresAt - a.expiresAt);
}
