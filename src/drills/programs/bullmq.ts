/** How BullMQ names connections: a prefix, the queue's name in Base64, and `:w:` with a worker's name or `:qe` for events. */
const CONNECTION =
  /^(.+?):((?:[a-zA-Z\d+/]{4})*(?:[a-zA-Z\d+/]{2}==|[a-zA-Z\d+/]{3}=|[a-zA-Z\d+/]{4}))(?=$|:w:|:qe$)/;

/** Many words are valid Base64, but hardly any decodes to this. */
const PLAUSIBLE = /^[\w .{}/@#-]+$/;

interface Queue {
  readonly queue: string;
  /** What the names of all its connections begin with. */
  readonly stem: string;
}

export function bullQueueOf(name: string): Queue | undefined {
  const [stem, prefix = '', encoded] = CONNECTION.exec(name) ?? [];
  if (stem === undefined || encoded === undefined) return undefined;
  const queue = new TextDecoder().decode(Uint8Array.from(atob(encoded), (char) => char.charCodeAt(0)));
  const isCertain = prefix === 'bull' || encoded.endsWith('=') || stem !== name;
  return (isCertain ? !/[\p{Cc}\uFFFD]/u.test(queue) : PLAUSIBLE.test(queue)) ? { queue, stem } : undefined;
}
