import { text } from '../../core/model/text';

export const SEARCH_MODULE_HANGS_MESSAGE = text(
  'Before Redis 8.10, the search module connects to the address that nodes announce to clients. In a container, 127.0.0.1 is the container itself, so FT.CREATE and FT.SEARCH never reply.',
);

export const SEARCH_MODULE_HANGS_ADVICE = text(
  'To use search, change to Redis 8.10 or later, or make the nodes announce their own addresses, as they do for clients in containers.',
);
