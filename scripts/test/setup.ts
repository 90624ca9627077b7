import { isBuiltIn } from '../../test/lab/built-in-engine';
import { pullChosenImage } from '../../test/lab/chosen-image';
import { canInstallPackages } from '../../test/lab/debian';
import { ensureChromium } from '../../test/lab/editor/chromium';
import { ensureEditor } from '../../test/lab/editor/install';
import { type Engine, findEngine } from '../../test/lab/engine';
import { buildExtension, extensionVsix } from '../../test/lab/extension-package';
import { ensureImages, ensureNotRedis, imagesOfRun } from '../../test/lab/images';
import { Run } from '../../test/lab/leftovers';
import type { Say } from '../../test/lab/say';
import { Unavailable } from '../../test/lab/unavailable';

/** What tests may need. What a machine may lack altogether comes first, and each after what it needs itself. */
const NEEDS = ['apt', 'chromium', 'editor', 'engine', 'docker', 'images', 'dist', 'vsix'] as const;
export type Need = (typeof NEEDS)[number];

/** Provides what tests and benchmarks need, each thing once. */
export class Setup {
  readonly run: Run;
  readonly #made = new Map<Need, Promise<unknown>>();
  #engine: Engine | undefined;

  readonly #make: Readonly<Record<Need, (say: Say) => Promise<unknown>>> = {
    apt: async () => {
      if (!canInstallPackages()) throw new Unavailable('root and apt-get');
    },
    chromium: ensureChromium,
    editor: ensureEditor,
    engine: async (say) => {
      this.#engine = await findEngine(say);
      await this.run.useEngine();
    },
    docker: async () => {
      if (isBuiltIn()) throw new Unavailable('Docker');
    },
    images: async (say) => {
      await pullChosenImage(say);
      await ensureImages(imagesOfRun(), say);
      await ensureNotRedis(say);
    },
    dist: buildExtension,
    vsix: async (say) => {
      // The journeys' processes use this one instead of packaging their own.
      process.env.LAB_VSIX = await extensionVsix(say);
    },
  };

  constructor(private readonly say: Say) {
    this.run = new Run(say);
  }

  /** @throws Unavailable, or the error with which providing one of them failed */
  async provide(needs: readonly Need[]): Promise<void> {
    for (const need of NEEDS.filter((one) => needs.includes(one))) {
      if (!this.#made.has(need)) this.#made.set(need, this.#make[need](this.say));
      await this.#made.get(need);
    }
  }

  /** Starts to provide what takes long on a new machine. A failure is reported by the tiers that then ask for it. */
  prepare(needs: readonly Need[]): void {
    const provideAll = (...group: Need[]) => this.provide(group.filter((need) => needs.includes(need)));
    void Promise.allSettled([provideAll('chromium', 'editor'), provideAll('engine', 'images')]);
  }

  async dispose(): Promise<void> {
    // An engine that is just being started must be stopped too.
    await Promise.allSettled([this.#made.get('engine')]);
    await this.run.end().finally(() => this.#engine?.stop());
  }
}
