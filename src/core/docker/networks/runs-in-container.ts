import { networkInterfaces } from 'node:os';
import { requestContainerList } from '../containers/list-containers';
import { type Engine, engineNotRespondingText, requestEngine } from '../engine';

/** Whether this process has the network of one of the engine's containers, where no port is ever published. @throws Failure */
export async function isThisProcessInContainerOf(engine: Engine): Promise<boolean> {
  const localInterfaces = Object.values(networkInterfaces()).flatMap((all) => all ?? []);
  const containers = await requestEngine(engine, engineNotRespondingText(engine), (abortSignal) =>
    requestContainerList(engine, { abortSignal }),
  );
  return containers
    .flatMap(({ NetworkSettings }) => Object.values(NetworkSettings?.Networks ?? {}))
    .some(({ MacAddress, IPAddress }) =>
      localInterfaces.some(({ mac, address }) => mac === MacAddress && address === IPAddress),
    );
}
