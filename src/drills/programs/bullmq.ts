/** How BullMQ names connections: a prefix, the queue's name in Base64, and `:w:` with a worker's name or `:qe` for events. */
const CONNECTION_NAME_PATTERN =
  /^(.+?):((?:[a-zA-Z\d+/]{4})*(?:[a-zA-Z\d+/]{2}==|[a-zA-Z\d+/]{3}=|[a-zA-Z\d+/]{4}))(?=$|:w:|:qe$)/;

/** Many words are valid Base64, but hardly any decodes to text that matches this pattern. */
const PLAUSIBLE_QUEUE_NAME = /^[\w .{}/@#-]+$/;

interface BullQueue {
  readonly queue: string;
  /** The prefix that the names of all the queue's connections share. */
  readonly connectionNamePrefix: string;
}

export function bullQueueOf(clientName: string): BullQueue | undefined {
  const [connectionNamePrefix, prefix = '', encodedQueueName] =
    CONNECTION_NAME_PATTERN.exec(clientName) ?? [];
  if (connectionNamePrefix === undefined || encodedQueueName === undefined) return undefined;
  const queue = new TextDecoder().decode(
    Uint8Array.from(atob(encodedQueueName), (char) => char.charCodeAt(0)),
  );
  const isCertain =
    prefix === 'bull' || encodedQueueName.endsWith('=') || connectionNamePrefix !== clientName;
  return (isCertain ? !/[\p{Cc}\uFFFD]/u.test(queue) : PLAUSIBLE_QUEUE_NAME.test(queue))
    ? { queue, connectionNamePrefix }
    : undefined;
}
