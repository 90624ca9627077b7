/** A reply with its type, which client libraries drop: redis-cli prints a status as OK, and a string as "OK". */
export type RespReply =
  | { readonly kind: 'status' | 'error' | 'integer'; readonly value: string }
  | { readonly kind: 'nil' }
  | { readonly kind: 'string'; readonly bytes: Uint8Array }
  /** `items` has fewer than `length` if the reply was cut. */
  | { readonly kind: 'array'; readonly length: number; readonly items: RespReply[] };

export const decodeUtf8 = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

/** Whether a command begins with one of these names, which are in capitals and may have several words. */
export const matchesCommandName = (args: readonly string[], ...names: readonly string[]): boolean =>
  names.some((name) => name.split(' ').every((part, i) => args[i]?.toUpperCase() === part));

export const hasCommandOption = (args: readonly string[], ...options: readonly string[]): boolean =>
  args.slice(1).some((word) => options.includes(word.toUpperCase()));
