import { ensureStockClients } from '../../test/fixtures/client-programs';
import { programOf } from '../../test/lab/engines/program';
import { busyboxImage, ensureImages, ensureNotRedis, LAB_IMAGES, MOVING_IMAGES } from '../../test/lab/images';
import type { Say } from '../../test/lab/say';

/** Images that single core tests provide for themselves when they can. */
const EXTRA_IMAGES = ['redis:8.12'];

/** Gets the programs and images of the core tests ahead of time: nothing can be downloaded in an engine's own network namespace. */
export async function prepareOfflineEngine(
  addImage: (image: string) => Promise<void>,
  say: Say,
): Promise<void> {
  await ensureStockClients();
  await programOf('docker-compose', ['docker-compose']);
  await ensureImages(EXTRA_IMAGES, say);
  const images = [
    ...LAB_IMAGES,
    ...MOVING_IMAGES,
    ...EXTRA_IMAGES,
    await busyboxImage(),
    await ensureNotRedis(say),
  ];
  for (const image of new Set(images)) await addImage(image);
}
