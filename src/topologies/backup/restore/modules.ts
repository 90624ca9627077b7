import { fieldOf, listOf, type Server, tryIn } from '../../compare-data/keyspace';

export interface Module {
  readonly name: string;
  /** Its file and arguments; empty if it is built in. Servers before 7.0 do not report them. */
  readonly load: readonly string[];
}

/** The modules that a server has loaded. @throws NoRoute, NoReply */
export async function loadedModules(server: Server): Promise<Module[]> {
  const [reply] = await tryIn(server, 0, [['MODULE', 'LIST']]);
  return listOf(reply).map((module) => {
    const path = String(fieldOf(module, 'path'));
    return {
      name: String(fieldOf(module, 'name')),
      load: path.startsWith('/') ? [path, ...listOf(fieldOf(module, 'args')).map(String)] : [],
    };
  });
}
