import { type ConnectedServer, replyField, replyItems, tryInDatabase } from '../../nodes/keyspace';

export interface LoadedModule {
  readonly name: string;
  /** Its file and arguments; empty if it is built in. Servers before 7.0 do not report them. */
  readonly loadArgs: readonly string[];
}

/** The modules that a server has loaded. @throws NoRouteError, NoReplyError */
export async function readLoadedModules(server: ConnectedServer): Promise<LoadedModule[]> {
  const [reply] = await tryInDatabase(server, 0, [['MODULE', 'LIST']]);
  return replyItems(reply).map((module) => {
    const path = String(replyField(module, 'path'));
    return {
      name: String(replyField(module, 'name')),
      loadArgs: path.startsWith('/') ? [path, ...replyItems(replyField(module, 'args')).map(String)] : [],
    };
  });
}
