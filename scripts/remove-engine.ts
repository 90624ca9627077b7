import { homedir } from 'node:os';
import { builtInEngineFolder, removeBuiltInEngine } from '../src/core/docker/built-in-engine';
import { BUILT_IN_COMMAND } from '../test/lab/built-in-engine';
import { live } from '../test/lab/lifetime';
import { timedSay } from '../test/lab/say';

live(async () => {
  await removeBuiltInEngine(BUILT_IN_COMMAND, builtInEngineFolder(process.env, homedir()));
  timedSay()('the built-in engine and all that it made are removed');
  return 0;
});
