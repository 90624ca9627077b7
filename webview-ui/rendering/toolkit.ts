// The only file that imports @vscode/webview-ui-toolkit, which is deprecated and pinned. @vscode-elements/elements has
// nearly the same tags and could replace it. Imported as modules: the prebuilt dist/toolkit.min.js cannot be
// tree-shaken and is 90 KB larger. Badge and tag are not used, because their templates contain a style attribute, which
// the page's CSP rejects. Radio buttons are the browser's own, which saves 10 KB.
import {
  provideVSCodeDesignSystem,
  vsCodeCheckbox,
  vsCodeDropdown,
  vsCodeOption,
  vsCodeTextField,
} from '@vscode/webview-ui-toolkit';

/** Registers the controls used in forms; everything else on the page is our own. */
export function registerWebComponents(): void {
  provideVSCodeDesignSystem().register(vsCodeCheckbox(), vsCodeDropdown(), vsCodeOption(), vsCodeTextField());
}
