/**
 * The shells' side of completion. Each passes the line up to the cursor on standard input, since it may hold a
 * password, and never evaluates the line or a name: names come from other people's containers. The scripts of the
 * completion libraries do both, with `eval` and `compgen -W`.
 */

const BASH_SCRIPT = `_redis_topology_lab() {
  local line=\${COMP_LINE:0:COMP_POINT} word before= broken='([^ ]*[:=])[^ :=]*$'
  # bash replaces only what follows the last colon or equals sign.
  [[ $line =~ $broken ]] && before=\${BASH_REMATCH[1]}
  COMPREPLY=()
  while IFS= read -r word; do
    printf -v word %q "\${word#"$before"}"
    COMPREPLY+=("$word")
  done < <(printf %s "$line" | redis-topology-lab completion --candidates 2>/dev/null)
}
complete -o default -F _redis_topology_lab redis-topology-lab`;

const ZSH_SCRIPT = `_redis_topology_lab() {
  local -a found
  found=(\${(f)"$(print -rn -- "\${words[1,CURRENT-1]} $PREFIX" | redis-topology-lab completion --candidates 2>/dev/null)"})
  compadd -a found || _files
}
(( $+functions[compdef] )) || { autoload -Uz compinit && compinit; }
compdef _redis_topology_lab redis-topology-lab`;

const POWERSHELL_SCRIPT = String.raw`Register-ArgumentCompleter -Native -CommandName redis-topology-lab -ScriptBlock {
  param($word, $command, $cursor)
  $length = $cursor - $command.Extent.StartOffset
  $command.Extent.Text.PadRight($length).Substring(0, $length) | redis-topology-lab completion --candidates 2>$null | ForEach-Object {
    if ($_ -match '^[\w.:=-]+$') { $_ }
    else { "'" + [Management.Automation.Language.CodeGeneration]::EscapeSingleQuotedStringContent($_) + "'" }
  }
}`;

export const COMPLETION_SCRIPTS = { bash: BASH_SCRIPT, zsh: ZSH_SCRIPT, powershell: POWERSHELL_SCRIPT };

export type CompletionShell = keyof typeof COMPLETION_SCRIPTS;
