import { isDeepStrictEqual } from 'node:util';
import { Failure } from '../../../core/model/failure';
import { type Text, text } from '../../../core/model/text';
import { type Libraries, librariesOf } from '../../compare-data/beside-keys';
import { runIfKnown, runIn, type Server } from '../../compare-data/keyspace';

/** The libraries of all shards together, since any key may end up on any master. */
export async function planFunctions(
  from: readonly Server[],
): Promise<{ libraries: Libraries; losses: Text[] }> {
  const all = (await Promise.all(from.map(librariesOf))).flatMap((libraries) => [...libraries]);
  const libraries = new Map(all);
  const conflicts = new Set(all.filter(([name, code]) => libraries.get(name) !== code).map(([name]) => name));
  const losses = [...conflicts].map((name) =>
    text(
      'The shards have different versions of the function library {0}; only the last one is restored.',
      name,
    ),
  );
  return { libraries, losses };
}

/** Replaces a master's functions, and reads them back. @throws Failure naming the master */
export async function restoreFunctions(master: Server, libraries: Libraries): Promise<void> {
  await runIfKnown(master, ['FUNCTION', 'FLUSH', 'SYNC']);
  await runIn(
    master,
    0,
    [...libraries.values()].map((code) => ['FUNCTION', 'LOAD', 'REPLACE', Buffer.from(code, 'latin1')]),
  );
  if (!isDeepStrictEqual(await librariesOf(master), libraries))
    throw new Failure(text('The functions of {0} differ from those in the backup', master.name));
}
