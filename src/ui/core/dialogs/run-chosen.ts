/**
 * When a notification closes, VS Code returns the focus to the dashboard 50 ms later, by a message (webviewElement.ts,
 * _doFocus). That would take the keyboard from a list that has opened meanwhile. No event tells when it has happened.
 */
const FOCUS_RETURN_MS = 300;

/** Runs the action of the button that has closed a notification, if one has. */
export async function runChosen(chosen: { readonly run: () => unknown } | undefined): Promise<void> {
  if (!chosen) return;
  await new Promise((resolve) => setTimeout(resolve, FOCUS_RETURN_MS));
  await chosen.run();
}
