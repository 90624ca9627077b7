import type { Duplex } from 'node:stream';
import { ConnectionLostError, ServerError } from './reply';

export type CommandChunks = readonly Buffer[] | AsyncIterable<Buffer>;

const [LINE_FEED, MINUS] = Buffer.from('\n-');

/**
 * Writes encoded commands to a client's stream and reads their replies, which the client does not get to see.
 * @param commands in chunks, each of which is requested when the one before has been written
 * @param count the number of commands, each of which must have a reply of one line
 * @returns the error replies
 * @throws ConnectionLostError; what `commands` throws. The stream may then end within a command, and cannot be used again
 */
export function pipeCommands(stream: Duplex, commands: CommandChunks, count: number): Promise<ServerError[]> {
  return new Promise((resolve, reject) => {
    const clientListeners = stream.listeners('data') as ((chunk: Buffer) => void)[];
    const errors: ServerError[] = [];
    let pendingReplies = count;
    let partialReply = Buffer.alloc(0);
    const onClose = (): void => reject(new ConnectionLostError('connection lost'));
    const onData = (chunk: Buffer): void => {
      const replies = Buffer.concat([partialReply, chunk]);
      let start = 0;
      for (let index = 0; index < replies.length; index++) {
        if (replies[index] !== LINE_FEED) continue;
        if (replies[start] === MINUS)
          errors.push(new ServerError(replies.toString('utf8', start + 1, index - 1)));
        start = index + 1;
        pendingReplies--;
      }
      partialReply = replies.subarray(start);
      if (pendingReplies > 0) return;
      for (const listener of clientListeners) stream.on('data', listener);
      stream.off('data', onData).off('close', onClose);
      resolve(errors);
    };
    stream.on('data', onData).on('close', onClose);
    for (const listener of clientListeners) stream.off('data', listener);
    const send = async (): Promise<void> => {
      for await (const chunk of commands)
        if (await new Promise((onWritten) => stream.write(chunk, onWritten))) return onClose();
    };
    send().catch(reject);
  });
}
