export function focusConsole(options?: FocusOptions): void {
  const input = document.getElementById('console-input');
  input?.focus({ preventScroll: true });
  if (!options?.preventScroll) input?.closest('.console')?.scrollIntoView({ block: 'nearest' });
}

/** Setting the same value again would move the caret. */
export function setFieldValue(element: Element, value: string): void {
  const field = element as HTMLTextAreaElement | HTMLSelectElement;
  if (field.value !== value) field.value = value;
}
