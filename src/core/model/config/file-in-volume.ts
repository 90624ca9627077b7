import type { Mount } from '../observed/evidence';
import { type Text, text } from '../text';

export const isAnonymous = ({ source }: Mount): boolean => /^[0-9a-f]{64}$/.test(source);

/** For a configuration file that an image or a script may have put into a volume only at the first start. */
export const keptInVolume = (path: string, volume: Mount): Text =>
  text(
    'the volume {0} keeps its own {1} for the next container: change that too, unless a script replaces it at each start',
    volume.source,
    path,
  );
