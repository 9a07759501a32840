# Finds out which flags a scheduler gets from a start script or a settings file. The shell that reads the file decides.
# It follows the file like a real start, with three exceptions: commands that only clean up are skipped, a command that would
# start a program is reported instead, and a block that writes to a new file may leave that file empty.
#
# Input: the text of the file. $0: its path. $1: `started` for a start script, `set` for a settings file. Other arguments are
# those of the script.
# Output, with a zero byte after each word:
#   started COUNT WORD…                    the command that starts the scheduler
#   environment NAME=VALUE… (empty word)   the variables of that command
#   set NAME array|text VALUE COUNT WORD…  a variable
#   unknown COMMAND                        a command that would have to be run to find out
#   removes COUNT WORD…                    an `rm` that a start would run
#   foreign WHAT                           something that /bin/sh on this host reads differently from bash
#   unset NAME                             a variable that may be set elsewhere
#   outside NAME                           the same, but also if it has a default, or is only tested
#   end                                    the last line of the file was reached

# Set if /bin/sh reads the file and is not bash. Such a shell has fewer variables, does not expand braces to lists, and its
# `echo` interprets backslashes.
_fl_plain=
_fl_bash=$BASH
if [[ -n ${_fl_sh-} && $(readlink -f /bin/sh) != *bash* ]]; then
  _fl_plain=1
  unset BASH BASH_VERSION EPOCHREALTIME EPOCHSECONDS HOSTNAME HOSTTYPE MACHTYPE OSTYPE RANDOM SECONDS SHLVL SRANDOM
  set +o braceexpand
  shopt -s xpg_echo
  if [[ $1 != judged ]]; then
    _fl_input=$(cat && printf .)
    for _fl_part in "${_fl_input%.}" "${_fl_text-}"; do
      # Bash cannot tell these quotes from others after it has read the file.
      if ! _fl_why=$(printf '%s\n' "$_fl_part" | /bin/sh -n 2>&1) || _fl_why=$(printf '%s\n' "$_fl_part" | grep -m 1 "=\$'"); then
        printf '%s\0' foreign "$_fl_why"
        exit
      fi
    done
    exec < <(printf '%s' "${_fl_input%.}")
  fi
fi

# Loads the variables and functions of the shell that found the command to judge.
if [[ $1 = judged ]]; then . /dev/fd/5 2> /dev/null; exec 5<&-; fi
shopt -s extdebug || exit
exec 3>&1 4< <(exec cat) < /dev/null > /dev/null
_fl_wanted=$1
shift

# These are patterns, not regular expressions, because the file may use the results of its own expressions.
_fl_stream='@(*([0-9])|&|{+([A-Za-z0-9_])})[<>]*'
_fl_literal='+([][A-Za-z0-9_./:+-])'
_fl_builtins=" $(compgen -b) "
_fl_builtins=${_fl_builtins//$'\n'/ }
_fl_looks=' arch awk base64 basename bc cat cut date dirname dnsdomainname domainname dpkg-query egrep expr facter fgrep file find
 fold free gawk getconf getent grep head hostname id ifconfig initctl ip jq logname ls lsb_release lscpu mawk md5sum nproc od paste pgrep
 pidof printenv ps readlink realpath rev route rpm run-parts sed seq sha256sum sort stat sysctl systemctl tac tail tput tr uname uniq
 wc which whoami xargs '
_fl_tidies=' chgrp chmod chown chrt cp install ionice ldconfig ln logger mkdir mkfifo mknod modprobe mount mv renice restorecon rm
 rmdir sleep swapoff sync tee touch truncate umount '
# Arguments with which one of these read-only programs changes something.
_fl_changes='^(sed .*-[a-zA-Z]*i|sed .*--in-place|sort .*-o|find .*-(delete|exec|ok|fprint|fls)|run-parts [^-]'
_fl_changes+='|ip .* (add|del|delete|set|replace|change|append|flush)( |$)|(ifconfig|route) .*(add|del|up|down|netmask|mtu)|date .*(-s|--set)'
_fl_changes+='|sed .*([^a-zA-Z]w +[^ ]|[0-9/]e([^a-zA-Z/]|$))|uniq( -[^ ]+)* [^- ][^ ]* [^- ]|[a-z]*awk .*(print[^;}]*[>|]|getline)'
_fl_changes+='|(hostname|domainname|dnsdomainname) (-[Fb]|[^-])|sysctl .*(-w|-p|--system|--load|=)|xargs( -[^ ]+)* [^- e]|[a-z]*awk .*system[(]|rpm -[^qEV]'
_fl_changes+='|(systemctl|initctl) .*(start|stop|reload|kill|emit| enable| disable|mask|reset|isolate|set-|edit|preset|halt|off|boot|suspend))'

_fl_tell() { printf '%s\0' "$@" >&3; }

# Judges a command after its words were expanded: it starts the scheduler, or it is unknown.
_fl_judge() {
  _fl_over=1
  local _fl_by=$1 _fl_word= _fl_last= _fl_named=
  shift
  for _fl_word; do
    # `su -c` has a whole command as one word.
    if [[ $_fl_last = -*c && $_fl_word == *aurora-scheduler*\ * ]]; then _fl_over=; eval "$_fl_word"; exit; fi
    _fl_last=$_fl_word _fl_word=${_fl_word%% *}
    if [[ $_fl_word != -* && ${_fl_word##*/} == aurora-scheduler* && ! -d $_fl_word ]]; then _fl_named=1; fi
  done
  if [[ " $* " == *[/\ ]'mesos-log '* ]]; then _fl_named=; fi
  if [[ $_fl_by = exec || -n $_fl_named || " $* " == *SchedulerMain\ * || " $*" == *' -mesos_master_address'* ]]; then
    local _fl_variables=()
    while IFS= read -r -d '' _fl_word; do
      _fl_variables+=("$_fl_word")
    done < <(eval "$_fl_prefix command -p cat /proc/self/environ")
    # In one piece, because a start in the background writes at the same time.
    _fl_tell started $# "$@" environment ${_fl_variables[@]+"${_fl_variables[@]}"} ''
  else
    _fl_tell unknown "$*"
  fi
  exit
}

# Returns whether a word sets a variable or an element of one. In steps, because one pattern is slow for long words.
_fl_sets() {
  local _fl_start=${1%%[!A-Za-z0-9_]*}
  if [[ $_fl_start != [A-Za-z_]* ]]; then return 1; fi
  _fl_start=${1:${#_fl_start}}
  if [[ $_fl_start == \[*]* ]]; then _fl_start=${_fl_start#*]}; fi
  [[ $_fl_start == =* || $_fl_start == +=* ]]
}

# Returns whether only bash understands this, or other shells read it differently.
_fl_is_of_bash() {
  case $1 in
    '[[ '* | 'source '* | 'declare '* | 'typeset '* | 'let '* | 'shopt '* | 'builtin '* | 'mapfile '* | 'readarray '* | 'pushd '* | \
      'printf -v '* | 'printf '*'%q'* | 'printf '*'\x'* | 'set -o pipefail'* | 'read -'[aNntsud]* | 'echo -'[eE]* | '[ '*' == '* | 'test '*' == '* | '[ -v '* | 'test -v '*) return 0 ;;
  esac
  # Redirections and variables that other shells do not have.
  if [[ $1 == *'&>'* || $1 == *'<<<'* || $1 == *'$(<'* || $1 == *'$(('*@(++|--|'**')* ]]; then return 0; fi
  if [[ $1 == *'$'?('{')@(UID|EUID|GROUPS|BASHPID|BASHOPTS|BASH_SOURCE|BASH_VERSINFO|SHELLOPTS|PIPESTATUS|DIRSTACK|FUNCNAME)* ]]; then return 0; fi
  if [[ $1 == *'${'@(!|*([A-Za-z0-9_])@([/^,@[]|:[!-=?+]))* ]]; then return 0; fi
  local _fl_start=${1%%[!A-Za-z0-9_]*}
  _fl_start=${1:${#_fl_start}}
  [[ $1 == [A-Za-z_]* && ($_fl_start == +=* || $_fl_start == =\(*) ]]
}

# Finds the end of the first word: a blank outside of quotes, commands and variables.
_fl_word_end() {
  local _fl_rest=$1 _fl_plain= _fl_open= _fl_in= _fl_char= _fl_by=
  # Most words contain none of these characters.
  _fl_plain=${1%% *}
  if [[ $_fl_plain != *[\\\'\"\`\$\(\)\{\}]* ]]; then _fl_end=${#_fl_plain}; return 0; fi
  _fl_end=0
  while [[ -n $_fl_rest ]]; do
    _fl_plain=${_fl_rest%%[\\\'\"\`\$\(\)\{\}\ ]*}
    _fl_end=$((_fl_end + ${#_fl_plain}))
    _fl_rest=${_fl_rest:${#_fl_plain}}
    _fl_in=${_fl_open:${#_fl_open}-1} _fl_char=${_fl_rest:0:1} _fl_by=1
    if [[ $_fl_in = \' || $_fl_in = \` && $_fl_char != \\ ]]; then
      if [[ $_fl_char = "$_fl_in" ]]; then _fl_open=${_fl_open%?}; fi
    else
      case $_fl_char in
        ' ') if [[ -z $_fl_open ]]; then return 0; fi ;;
        \\) _fl_by=2 ;;
        \" | \`) if [[ $_fl_in = "$_fl_char" ]]; then _fl_open=${_fl_open%?}; else _fl_open+=$_fl_char; fi ;;
        \') if [[ $_fl_in != \" ]]; then _fl_open+=\'; fi ;;
        \$) case ${_fl_rest:1:1} in [\(\{]) _fl_open+=${_fl_rest:1:1} _fl_by=2 ;; esac ;;
        \() if [[ $_fl_in != \" ]]; then _fl_open+=\(; fi ;;
        \)) if [[ $_fl_in = \( ]]; then _fl_open=${_fl_open%?}; fi ;;
        \}) if [[ $_fl_in = \{ ]]; then _fl_open=${_fl_open%?}; fi ;;
      esac
    fi
    _fl_rest=${_fl_rest:_fl_by}
    _fl_end=$((_fl_end + _fl_by))
  done
}

# Splits a command as written into its words and its redirections.
_fl_take_apart() {
  local _fl_left=$1 _fl_word= _fl_end=0
  _fl_words= _fl_name= _fl_streams= _fl_assigned=
  while [[ -n $_fl_left ]]; do
    _fl_word_end "$_fl_left"
    _fl_word=${_fl_left:0:_fl_end}
    if [[ $_fl_word == *[\<\>]* && $_fl_word == $_fl_stream && $_fl_word != [\<\>]\(* ]]; then _fl_streams=$_fl_left; return 0; fi
    if [[ -n $_fl_name ]] || ! _fl_sets "$_fl_word"; then
      _fl_name=${_fl_name:-$_fl_word} _fl_words+=" $_fl_word"
    elif [[ $_fl_word != *['`(']* ]]; then
      _fl_assigned+=" $_fl_word"
    fi
    _fl_left=${_fl_left:_fl_end+1}
  done
}

# Reports variables that a line uses and that are not set. A variable may be empty before something is appended to it.
_fl_find_unset() {
  local _fl_rest=$1 _fl_own=${1%%[+=]*} _fl_found= _fl_brace=
  while [[ $_fl_rest == *\$* ]]; do
    _fl_brace=${_fl_rest%%\$*} _fl_rest=${_fl_rest#*\$}
    # After a backslash, the dollar sign is an ordinary character.
    _fl_brace=${_fl_brace//\\\\/}
    if [[ $_fl_brace == *\\ ]]; then continue; fi
    _fl_brace=${_fl_rest%%[!{]*}
    _fl_rest=${_fl_rest#"{"}
    _fl_found=${_fl_rest%%[!A-Za-z0-9_]*}
    _fl_rest=${_fl_rest#"$_fl_found"}
    if [[ $_fl_found != [A-Za-z_]* || $_fl_found = "$_fl_own" || -n $_fl_brace && $_fl_rest == [:+-]* ]]; then continue; fi
    declare -p "$_fl_found" > /dev/null 2>&1 || _fl_tell unset "$_fl_found"
  done
  return 0
}

# Reports every variable in a line that would have to come from the service.
_fl_find_outside() {
  local _fl_rest=$1 _fl_found=
  while [[ $_fl_rest == *\$* ]]; do
    _fl_rest=${_fl_rest#*\$}
    _fl_rest=${_fl_rest#"{"}
    _fl_found=${_fl_rest%%[!A-Za-z0-9_]*}
    if [[ $_fl_found == [A-Za-z]* ]] && ! declare -p "$_fl_found" > /dev/null 2>&1; then _fl_tell outside "$_fl_found"; fi
  done
  return 0
}

# Returns whether a command writes to a file.
_fl_writes() {
  local _fl_to=${_fl_streams%%$'\n'*}
  _fl_to=${_fl_to//> \/dev\/null/}
  _fl_to=${_fl_to//>&[0-9-]/}
  [[ $_fl_to == *'>'* ]]
}

# Expands the words in a separate shell with the same variables, because this shell cannot see the commands inside them.
_fl_hand_over() {
  local _fl_options=
  _fl_prefix=$_fl_assigned
  _fl_find_unset "$_fl_words"
  if [[ $- == *f* ]]; then _fl_options='set -f'; fi
  exec "$_fl_bash" --noprofile --norc -c "$BASH_EXECUTION_STRING" "$0" judged "$@" >&3 \
    < <(printf '%s\n_fl_judge %s\n' "$_fl_options" "$_fl_by$_fl_words") 5< <(declare -p; declare -f)
}

# Runs before each command. 0: the shell runs the command. 1: the shell skips it, as if it had succeeded.
_fl_step() {
  if [[ -n $_fl_over ]]; then return 0; fi
  local _fl_line=$1 _fl_by=run _fl_first=() _fl_program= _fl_rest=
  shift
  if [[ -n $_fl_plain && ${FUNCNAME[1]-} != _fl_* ]] && _fl_is_of_bash "$_fl_line"; then
    _fl_tell foreign "$_fl_line"
    exit
  fi
  _fl_find_outside "$_fl_line"
  case $_fl_line in
    'for '*) _fl_find_unset "$_fl_line" && return 0 ;;
    '[[ '* | '(('* | 'case '* | 'select '* | '_fl_judge '*) return 0 ;;
  esac
  if _fl_sets "$_fl_line"; then
    _fl_find_unset "$_fl_line"
    if [[ ${_fl_line#*=} == \(* ]]; then return 0; fi
  fi
  _fl_take_apart "$_fl_line"
  # `command` and `builtin` only say how to run the next word.
  while [[ $_fl_name = command || $_fl_name = builtin ]]; do
    _fl_rest=${_fl_words#" $_fl_name"}
    if [[ $_fl_rest = ' -'[vV]* ]]; then return 0; fi
    _fl_rest=${_fl_rest# -p} _fl_rest=${_fl_rest# --}
    _fl_take_apart "${_fl_rest# } $_fl_streams"
  done
  if [[ -z $_fl_name ]]; then [[ -z $_fl_streams ]]; return; fi
  if [[ $_fl_name == $_fl_literal ]]; then
    _fl_first=("$_fl_name")
  elif [[ $_fl_name != *['`(']* ]]; then
    eval "_fl_first=($_fl_name)"
  fi
  _fl_program=${_fl_first[0]-}
  case $_fl_program in
    exec)
      _fl_by=exec _fl_words=${_fl_words# exec}
      if [[ -z $_fl_words ]]; then return 1; fi
      _fl_hand_over "$@" ;;
    '' | command | builtin | daemon | start_daemon | startproc) _fl_hand_over "$@" ;;
    trap | kill | suspend | ulimit | umask) return 1 ;;
  esac
  if declare -F "$_fl_program" > /dev/null || [[ $_fl_builtins == *" $_fl_program "* ]]; then ! _fl_writes; return; fi
  _fl_program=${_fl_program##*/}
  if [[ $_fl_program = rm && $_fl_words != *['`(']* ]]; then
    eval "_fl_first=($_fl_words)" && _fl_tell removes ${#_fl_first[@]} "${_fl_first[@]}"
  fi
  if [[ $_fl_tidies == *[[:space:]]"$_fl_program"[[:space:]]* ]]; then return 1; fi
  if [[ $_fl_looks != *[[:space:]]"$_fl_program"[[:space:]]* ]]; then _fl_hand_over "$@"; fi
  _fl_rest=${_fl_words#* * }
  if [[ $_fl_rest = "$_fl_words" ]]; then _fl_rest=; fi
  if ([[ "$_fl_program $_fl_rest" =~ $_fl_changes ]]) || _fl_writes; then
    if ((BASH_SUBSHELL)); then _fl_tell unknown "$_fl_line"; fi
    return 1
  fi
}

_fl_settings() {
  set +efu
  local _fl_name= _fl_kind= _fl_words=()
  while IFS= read -r _fl_name; do
    if [[ $_fl_name = @(_|_fl_*|BASH*|FUNCNAME|PIPESTATUS) || $_fl_before == *$'\n'"$_fl_name"$'\n'* ]]; then continue; fi
    _fl_kind=$(declare -p "$_fl_name" 2> /dev/null)
    if [[ ${_fl_kind%%=*} == 'declare -'*[aA]*' '* ]]; then
      eval "_fl_words=(\"\${$_fl_name[@]}\")"
      _fl_kind=array
    else
      eval "_fl_words=(\$$_fl_name)"
      _fl_kind=text
    fi
    _fl_tell set "$_fl_name" $_fl_kind "${!_fl_name}" ${#_fl_words[@]} "${_fl_words[@]}"
  done <<< "$(compgen -v)"
}

# Reads the new settings instead of the current file if the script reads that file.
_fl_source() {
  local _fl_from=$1
  # Without this, the settings would see an argument that a real start does not pass.
  shift
  if [[ $_fl_from -ef $_fl_file ]]; then builtin . <(printf '%s' "$_fl_text"); else builtin . "$_fl_from" "$@"; fi
}
if [[ -n ${_fl_file-} ]]; then
  function . { _fl_source "$@"; }
  function source { _fl_source "$@"; }
fi

_fl_over=
_fl_before=$'\n'$(compgen -v)$'\n'
set -o functrace -o noclobber
# With `&&`, a 1 does not end a script that stops at the first error.
trap '_fl_step "$BASH_COMMAND" "$@" && :' DEBUG
. /dev/fd/4
_fl_over=1
trap - DEBUG
if [[ $_fl_wanted = set ]]; then _fl_settings; fi
_fl_tell end
