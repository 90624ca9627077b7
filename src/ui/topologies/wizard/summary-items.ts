import type { PromptChoice } from '../../core/dialogs/prompt';

/** The box above a summary looks like a place for a name. Text that is typed there must not filter the summary away. */
export const alwaysShown = <T>(items: readonly PromptChoice<T>[]): PromptChoice<T>[] =>
  items.map((item) => ({ ...item, alwaysShow: true }));
