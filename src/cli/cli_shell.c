/* cli_shell.c: `gossamer completion SHELL` prints what a shell sources. The script only hands over
 * the words typed so far and takes back lines "word<tab>what it is" (cli_complete.c), so an
 * installed script need not change with the commands. */
#include "cli_room.h"

/* Bash parts words at : and = of its own accord: they are put together again, and of what is
 * offered only the part behind the last of them may be given to it. */
static const char bash[] =
    "# bash completion of gossamer: source <(gossamer completion bash)\n"
    "_gossamer() {\n"
    "    local line=${COMP_LINE:0:COMP_POINT} words=() word at cut\n"
    "    for ((at = 0; at <= COMP_CWORD; at++)); do\n"
    "        word=${COMP_WORDS[at]}\n"
    "        if [[ $at -eq 0 || $line == [[:space:]]* ]]; then\n"
    "            line=${line#\"${line%%[![:space:]]*}\"}\n"
    "            words+=(\"\")\n"
    "        fi\n"
    "        [[ $at -lt $COMP_CWORD ]] || word=$line\n"
    "        line=${line#\"$word\"}\n"
    "        words[${#words[@]}-1]+=${word//\\\\/}\n"
    "    done\n"
    "    word=${words[${#words[@]}-1]}\n"
    "    cut=${word%\"${word##*[:=]}\"}\n"
    "    COMPREPLY=()\n"
    "    while IFS= read -r line; do\n"
    "        if [[ $line == " COMPLETE_FILES " ]]; then\n"
    "            compopt -o default\n"
    "            return\n"
    "        fi\n"
    "        line=${line%%$'\\t'*}\n"
    "        [[ $line != *[/=] ]] || compopt -o nospace\n"
    "        printf -v line %q \"${line#\"$cut\"}\"\n"
    "        COMPREPLY+=(\"$line\")\n"
    "    done < <(\"${words[0]}\" completion bash -- \"${words[@]:1}\" 2>/dev/null)\n"
    "}\n"
    "complete -F _gossamer gossamer\n";

static const char zsh[] =
    "#compdef gossamer\n"
    "# zsh completion of gossamer: source <(gossamer completion zsh), or a file _gossamer in "
    "$fpath\n"
    "_gossamer() {\n"
    "    local line word help\n"
    "    local -a lines plain plain_help open open_help\n"
    "    lines=(\"${(@f)$(\"${words[1]}\" completion zsh -- \"${(@Q)words[2,CURRENT-1]}\" \\\n"
    "        \"${(Q)PREFIX}\" 2>/dev/null)}\")\n"
    "    if [[ ${lines[1]} == " COMPLETE_FILES " ]]; then\n"
    "        _files\n"
    "        return\n"
    "    fi\n"
    "    for line in \"${lines[@]}\"; do\n"
    "        word=${line%%$'\\t'*}\n"
    "        help=${line#*$'\\t'}\n"
    "        [[ -n $word ]] || continue\n"
    "        [[ -z $help ]] || help=\"$word  -- $help\"\n"
    "        if [[ $word == *[/=] ]]; then\n"
    "            open+=(\"$word\")\n"
    "            open_help+=(\"${help:-$word}\")\n"
    "        else\n"
    "            plain+=(\"$word\")\n"
    "            plain_help+=(\"${help:-$word}\")\n"
    "        fi\n"
    "    done\n"
    "    (( $#open == 0 )) || compadd -l -S '' -d open_help -a open\n"
    "    (( $#plain == 0 )) || compadd -l -d plain_help -a plain\n"
    "}\n"
    "if [[ ${funcstack[1]} == _gossamer ]]; then\n"
    "    _gossamer \"$@\"\n"
    "else\n"
    "    compdef _gossamer gossamer\n"
    "fi\n";

static const char fish[] =
    "# fish completion of gossamer: gossamer completion fish | source\n"
    "function __gossamer_complete\n"
    "    set -l words (commandline -opc)\n"
    "    set -l program $words[1]\n"
    "    set -e words[1]\n"
    "    set -l lines ($program completion fish -- $words (commandline -ct) 2>/dev/null)\n"
    "    if test \"$lines[1]\" = " COMPLETE_FILES "\n"
    "        __fish_complete_path (commandline -ct)\n"
    "    else\n"
    "        printf '%s\\n' $lines\n"
    "    end\n"
    "end\n"
    "complete -c gossamer -f -a '(__gossamer_complete)'\n";

int cli_completion(struct cli *cli)
{
    static const struct cli_fact shells[] = {{"bash", bash}, {"zsh", zsh}, {"fish", fish}};

    if (cli->argument_count > 1) {
        cli_complete(cli);
        return CLI_DONE;
    }
    for (unsigned i = 0; i < sizeof(shells) / sizeof(shells[0]); i++)
        if (strcmp(cli->arguments[0], shells[i].name) == 0)
            return fputs(shells[i].text, stdout) >= 0 ? CLI_DONE : cli_unwritten();
    return cli_fail(CLI_USAGE, "use bash, zsh or fish", "unsupported shell \"%s\"",
                    cli->arguments[0]);
}
