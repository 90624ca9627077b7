import { setTimeout as sleep } from 'node:timers/promises';
import { DEFAULT_IMAGE, NEWEST_REDIS_IMAGE } from '../src/core/model/images/official-images';
import { ensureChromium } from '../test/lab/editor/chromium';
import { ensureEditor } from '../test/lab/editor/install';
import { type EditorServer, startServer } from '../test/lab/editor/server';
import { findEngine } from '../test/lab/engine';
import { buildExtension, extensionVsix } from '../test/lab/extension-package';
import { ensureImages, LAB_IMAGES, presentImage } from '../test/lab/images';
import { live } from '../test/lab/lifetime';
import { type Say, timedSay } from '../test/lab/say';
import { Unavailable } from '../test/lab/unavailable';
import { desktopCode } from './bootstrap/programs.mjs';
import { checkPage } from './start/check';
import { openDesktop } from './start/desktop';
import { packOpener, writeOpener } from './start/opener';
import { startOptions } from './start/options';
import { makeSample, removeSample, type Sample } from './start/sample';
import { describeSample, welcome } from './start/welcome';

type AtEnd = (undo: () => Promise<void>) => void;

/** Any image that is already present will do for the sample; if there is none, the default is pulled. */
async function imageForSample(say: Say): Promise<string> {
  const image = (await presentImage([DEFAULT_IMAGE, NEWEST_REDIS_IMAGE, ...LAB_IMAGES])) ?? DEFAULT_IMAGE;
  try {
    await ensureImages([image], say);
    return image;
  } catch (error) {
    if (!(error instanceof Unavailable)) throw error;
    // Without a registry, only what Debian has can be built.
    await ensureImages([NEWEST_REDIS_IMAGE], say);
    return NEWEST_REDIS_IMAGE;
  }
}

async function serve(
  vsix: readonly string[],
  port: number | undefined,
  atEnd: AtEnd,
  say: Say,
): Promise<EditorServer> {
  await ensureEditor(say);
  say('starting VS Code');
  const server = await startServer({ vsix, port });
  let stopping = false;
  void server.ended.then(() => stopping || say('VS Code has stopped unexpectedly'));
  atEnd(() => {
    stopping = true;
    return server.stop();
  });
  return server;
}

live(async (atEnd) => {
  const options = startOptions(process.argv.slice(2));
  const say = timedSay();
  const code = options.check ? undefined : desktopCode();
  await buildExtension(say);
  const engine = await findEngine(say);
  if (!options.keep) atEnd(() => engine.stop());

  let sample: Sample | undefined;
  if (!options.empty) {
    const image = await imageForSample(say);
    if (!options.keep) {
      // Registered before the sample is created, so that Ctrl-C during creation leaves nothing behind.
      atEnd(async () => {
        say('removing the sample');
        await removeSample();
      });
    }
    sample = await makeSample(image, say);
  }

  const opener = sample && writeOpener(sample.id);
  let url: string | undefined;
  if (code) {
    await openDesktop(code, opener, say);
  } else {
    const vsix = await Promise.all([extensionVsix(say), ...(opener ? [packOpener(opener)] : [])]);
    const server = await serve(vsix, options.port, atEnd, say);
    url = `${server.url}/`;
    if (options.check) {
      if (sample) console.log(`\n${describeSample(sample)}\n`);
      await ensureChromium(say);
      return (await checkPage(server, !options.empty, say)) ? 0 : 1;
    }
  }
  console.log(welcome({ sample, url, keep: options.keep }));
  // Run until Ctrl-C; the timer keeps the process alive.
  for (;;) await sleep(60_000);
});
