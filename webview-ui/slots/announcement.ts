/** Delay before an announcement, ms: while an arrow key is held, only the final position is worth announcing. */
const ANNOUNCE_DELAY_MS = 400;
let timer: ReturnType<typeof setTimeout> | undefined;
let announcement = '';

/** The latest announcement about slots. */
export const slotAnnouncement = (): string => announcement;

/** Announces something to screen readers, unless another announcement follows within the delay. */
export function announceSlot(message: string, redraw: () => void): void {
  clearTimeout(timer);
  timer = setTimeout(() => {
    announcement = message;
    redraw();
  }, ANNOUNCE_DELAY_MS);
}
