// Writes the table of settings that `lint` knows, from real servers: npx tsx scripts/known-settings.ts
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { groupBy } from '../src/core/model/util/collections';
import { ensureImages } from '../test/lab/images';
import { PROBED_IMAGES, settingsOf, unite } from '../test/lab/probe-settings';

const FILE = 'src/core/model/config/known-settings.json';

/** The last version of Redis before the first that has a setting. Not 6.2, whose build for our tests may lack TLS. */
function lastWithout(name: string, servers: readonly ReadonlyMap<string, unknown>[]): string | undefined {
  const first = servers.findIndex((one) => one.has(name));
  const image = PROBED_IMAGES.slice(1, Math.max(1, first)).findLast((one) => one.startsWith('redis:'));
  return image?.replace('redis:', '');
}

async function main(): Promise<void> {
  await ensureImages(PROBED_IMAGES, (line) => process.stderr.write(`${line}\n`));
  const servers = PROBED_IMAGES.map(settingsOf);
  const settings = [...new Set(servers.flatMap((one) => [...one.keys()]))].sort().map((name) => ({
    name,
    form: {
      ...unite(servers.flatMap((one) => one.get(name) ?? [])),
      addedAfterVersion: lastWithout(name, servers),
    },
  }));
  const table = groupBy(settings, ({ form }) => JSON.stringify(form)).map((alike) => ({
    ...alike[0].form,
    names: alike.map(({ name }) => name).join(','),
  }));
  writeFileSync(FILE, JSON.stringify(table));
  execFileSync('npx', ['biome', 'format', '--write', FILE]);
}

void main();
