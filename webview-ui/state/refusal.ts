const MAX_KIND_LENGTH = 60;

/** Why a message from the extension was refused, for the extension's log. Short, and without the message's content. */
export function describeRefusedMessage(raw: unknown): string {
  const kind = typeof raw === 'object' && raw !== null && 'kind' in raw ? raw.kind : undefined;
  // `kind` can be any value, and converting it to a string could throw.
  if (typeof kind !== 'string') return `${typeof raw} without a kind`;
  return `unknown or malformed "${kind.slice(0, MAX_KIND_LENGTH)}"`;
}

/** Why a well-formed message could not be processed. */
export function describeProcessingError(kind: string, error: unknown): string {
  return `"${kind}" could not be processed: ${error instanceof Error ? error.message : String(error)}`;
}
